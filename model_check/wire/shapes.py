"""Recognises which field of a recorded Raft message has which meaning, from the names and types.

``raft-ref wire`` checks a *wire*, a recording of the messages of an unmodified Raft, and each
implementation names its fields differently. A field's *role* is its meaning in Figure 2.

A *value* is a request, a reply, a log entry or an applied command. Its *shape* maps roles to
fields, such as ``prev_log_index`` to ``PrevIdx``. `ShapeTable.shape` computes it once for all
values with the same field names and types, and `ValueShape.read` extracts the contents.

The fields that the user has named get their roles first. Each other role takes a remaining field of
the right type whose `plain` name (lower case, no separators) fits its patterns in `ROLES`: a
top-level field, else a nested one, else a misspelt one. If two fields fit, or a required role has
none, reading raises `NotUnderstood`, since a wrong guess could cause a false positive.

The leftover fields are classified too, since they may change the meaning. For example, LastIndex=5
in a successful reply may acknowledge only part of the request, and an unknown flag in a RequestVote
may make it a pre-vote.
"""

import json
import re
from collections.abc import Callable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field
from functools import lru_cache
from operator import itemgetter
from typing import Any

from model_check.inputs.loggers import plain
from model_check.wire.corrections import FieldCorrections
from raft_ref.support.field_names import (
    AFFIRMING_FLAG,
    CHANGE_FIELD,
    MAY_BE_PROGRESS,
    MAY_COUNT,
    MAY_MARK_PRE_VOTE,
    MEMBERSHIP_FIELD,
    METHODS,
    NO_PROGRESS,
    RAFT_FIELD,
    READ_ORDER,
    ROLES,
    TRANSFER_FLAG,
    FieldRole,
    MethodKind,
    respelt,
)
from raft_ref.support.text import listed

type FieldPath = tuple[str, ...]
type FieldGetter = Callable[[Mapping[str, Any]], Any]

_MOST_SHAPES = 4096
_NUMBER = re.compile(r"0|-?[1-9][0-9]{0,19}")
_QUALIFIER_TYPES = {"append reply": (bool, int), "snapshot reply": (bool,)}
"""By kind of reply, the types of the further fields that may restrict an acknowledgement."""
_SERVER_ID_FIELD = r"(?!.*(last|log|pre)).*id|me|from|to|leader|candidate|.*version"
"""The names of numbers that identify a server or a version, and so are no term or index."""


class NotUnderstood(Exception):
    """A value cannot be read without a guess. The argument says why."""


@dataclass(slots=True)
class ValueShape:
    """Says how to read the values that have one set of field names and types."""

    kind: str
    getters: dict[str, FieldGetter] = field(default_factory=dict)
    names: dict[str, str] = field(default_factory=dict)
    """The name of the field that has each role."""
    flags: list[tuple[str, bool]] = field(default_factory=list)
    """A reply's flags without a role, each with its value in an unrestricted acknowledgement."""
    numbers: list[str] = field(default_factory=list)
    """A reply's numbers without a role that may show its server to hold more than was sent."""
    limits: list[tuple[str, bool]] = field(default_factory=list)
    """Those that may show it to accept less than was sent, each with whether it may be a count."""
    modes: list[str] = field(default_factory=list)
    """The other fields of a vote request that may tell a pre-vote from a vote."""
    must_be_empty: list[str] = field(default_factory=list)
    """Fields without a role that may be entries or mark a pre-vote. If set, reading fails."""
    membership_fields: list[str] = field(default_factory=list)
    """Fields that may be a configuration, or mark a change of one."""
    unread_lists: list[str] = field(default_factory=list)
    """A request's lists without a role that cannot be its entries, and so are skipped."""
    problem: str = ""
    """The reason why such values cannot be read; empty if they can."""
    keys: tuple[Any, ...] = ()
    """The fields in `READ_ORDER`, as a fast path; empty if any is nested or needs a check."""

    def read(self, value: Mapping[str, Any]) -> Iterable[Any]:
        """The contents of ``value`` in `READ_ORDER`, with None for a role that no field has.

        Raises:
            NotUnderstood: if it lacks a role, or has more than the roles account for.
        """
        if self.keys:
            return map(value.get, self.keys)
        if self.problem:
            raise NotUnderstood(self.problem)
        for name in self.must_be_empty:
            if value[name]:
                raise NotUnderstood(f"its field {name} is not understood")
        return [get and get(value) for get in map(self.getters.get, READ_ORDER[self.kind])]

    def may_be_partial(self, reply: Mapping[str, Any], before: int, end: int) -> bool:
        """Return whether a reply may accept only some entries after ``before``, as LastIndex=5 does
        for entries 5 to 7. A 0 is taken as a field that was not set. A count, such as LogLen, may
        be one more than the last index."""
        return any(
            max(before, 1) <= reply[name] < end + (may_count and end > before + 1)
            for name, may_count in self.limits
        )


_UNCORRECTED: dict[tuple[object, ...], ValueShape] = {}
"""A cache of shapes for all wires without corrections. Computing them takes longer than checking a
short wire."""


class ShapeTable:
    """Computes and caches the shapes of one wire."""

    def __init__(self, corrections: FieldCorrections) -> None:
        self._corrections = corrections
        self.ignored = corrections.ignore
        self._known: dict[tuple[object, ...], ValueShape] = {}
        self._shared = _UNCORRECTED if corrections == FieldCorrections() else {}
        self.reading: dict[tuple[str, str], dict[str, str]] = {}
        """By method and kind of value, the field of each role."""
        self.unread_lists: dict[str, None] = {}
        self.may_have_pre_votes = False
        """Whether some of the requests that were read as votes may be pre-votes."""
        self._modes: dict[str, dict[str, object]] = {}
        """By method, the values of the `ValueShape.modes` in its first vote request."""
        self.is_quoted = False
        """Whether the wire has the JSON of Protocol Buffers: quoted numbers, and omitted zeros."""

    def shape(self, method: str, kind: str, value: Mapping[str, Any]) -> ValueShape:
        """Return the shape of a value. For a request, ``kind`` is empty and is inferred here."""
        key = (method, kind, *value, *map(type, value.values()))
        return self._known.get(key) or self._add(key, method, kind, value)

    def unquoted(
        self, method: str, kind: str, value: dict[str, Any]
    ) -> tuple[ValueShape, dict[str, Any]]:
        """Return a value's shape, and the value with quoted numbers converted if the wire
        `is_quoted`. The first value that is understood only after conversion sets `is_quoted`."""
        plain_value = without_quotes(value)
        if not self.is_quoted:
            # Try the conversion on a separate table, so that a failure leaves this one unchanged.
            trial = ShapeTable(self._corrections)
            trial._expect_quotes()
            if plain_value == value or trial.shape(method, kind, plain_value).problem:
                return self.shape(method, kind, value), value
            self._expect_quotes()
        return self.shape(method, kind, plain_value), plain_value

    def note(self, method: str, kind: str, names: Mapping[str, str]) -> None:
        """Add fields to the `reading` of a kind of value."""
        if len(self.reading) < _MOST_SHAPES:
            self.reading.setdefault((method, kind), {}).update(names)

    def _expect_quotes(self) -> None:
        self.is_quoted = True
        self._known = {}
        self._shared = {}

    def require_one_mode(self, method: str, shape: ValueShape, value: Mapping[str, Any]) -> None:
        """Require that fields such as ``Phase`` are the same in a vote request as in its method's
        first.

        Raises:
            NotUnderstood: if one of the two may be a pre-vote.
        """
        mode = {name: value[name] for name in shape.modes if value[name]}
        first = self._modes.setdefault(method, mode)
        if first != mode:
            self.may_have_pre_votes = True
            name = min(name for name, _ in mode.items() ^ first.items())
            raise NotUnderstood(f"its field {name} has several values, and may mark a pre-vote")

    def _add(
        self, key: tuple[object, ...], method: str, kind: str, value: Mapping[str, Any]
    ) -> ValueShape:
        for shapes in (self._known, self._shared):
            if len(shapes) > _MOST_SHAPES:
                shapes.clear()
        whole = key
        # `_shared` is shared between recordings, so it must also tell apart the fields of nested
        # objects.
        if dict in key:
            whole = (*key, *((path, type(content)) for path, content in leaf_fields(value)))
        found = self._shared.get(whole)
        if found is None:
            found = self._assign_roles(kind, value) if kind else self._request_shape(method, value)
        self._known[key] = self._shared[whole] = found
        if not found.problem and len(self.reading) < _MOST_SHAPES:
            self.note(method, found.kind, found.names)
            self.unread_lists |= dict.fromkeys(found.unread_lists)
        return found

    def _request_shape(self, method: str, value: Mapping[str, Any]) -> ValueShape:
        """Return a request's shape. Its kind comes from the user, the method's name, or the
        fields."""
        given = self._corrections.methods.get(method)
        name = plain(method.rpartition(".")[2])
        kind = given or kind_by_name(method)
        if kind == "pre-vote":  # its fields need not be understood, so they are read separately
            return ValueShape(kind)
        if given:
            return self._assign_roles(given, value)
        names = [plain(path[-1]) for path, _ in leaf_fields(value)]
        if kind is None and not any(map(RAFT_FIELD.search, names)):
            return ValueShape("other")
        if kind is None:
            return self._shape_of_unknown_method(value)
        found = self._assign_roles(kind, value)
        # A heartbeat that has more than a term and a commit index may confirm entries.
        is_bare = not any(re.search(r"pre|last|log.", field_name) for field_name in names)
        if found.problem and re.search("beat|appendentr", name) and is_bare:
            return self._assign_roles("heartbeat", value)
        return found

    def _shape_of_unknown_method(self, value: Mapping[str, Any]) -> ValueShape:
        """Return the shape for an unknown method. Only an AppendEntries is certain from its
        fields."""
        found = self._assign_roles("append", value)
        if found.problem or "entries" not in found.names:
            return ValueShape("other", problem="it may be a message of Raft, but of no known kind")
        return found

    def _assign_roles(self, kind: str, value: Mapping[str, Any]) -> ValueShape:
        found = ValueShape(kind)
        ignored = self.ignored
        unassigned = {
            path: content for path, content in leaf_fields(value) if ignored.isdisjoint(path)
        }
        fields = self._corrections.fields
        given = fields.get(kind) or fields.get(kind.removeprefix("pre-"), {})
        try:
            for role, text in given.items():
                self._take_given(found, role, text, unassigned)
            for role, wanted in ROLES[kind].items():
                if role not in given and (path := _find_field(role, wanted, unassigned)):
                    found.getters[role] = _getter(path, wanted)
                    found.names[role] = ".".join(path)
                    del unassigned[path]
            if self.is_quoted:
                _assume_zeros(found, unassigned)
            _require_roles(found, value, unassigned)
        except NotUnderstood as problem:
            found.problem = str(problem)
        if ROLES[kind]:
            _note_others(
                found, {path[0]: content for path, content in unassigned.items() if len(path) == 1}
            )
        # If all roles are plain top-level fields, `read` can fetch them by `keys` alone.
        is_flat = all(isinstance(getter, itemgetter) for getter in found.getters.values())
        if is_flat and not (found.problem or found.must_be_empty):
            found.keys = tuple(map(found.names.get, READ_ORDER[kind]))
        return found

    def _take_given(
        self, shape: ValueShape, role: str, text: str, unassigned: dict[FieldPath, Any]
    ) -> None:
        """Give a role to the field that the user names, as ``Name``, ``Outer.Inner`` or
        ``Name=value``."""
        name, is_test, literal = text.partition("=")
        path = tuple(name.split("."))
        wanted = ROLES[shape.kind][role]
        if path not in unassigned:
            return
        if is_test and wanted.type is bool:
            get = _getter(path, FieldRole(object, ()))
            expected = _literal(literal)
            shape.getters[role] = lambda value: get(value) == expected
        elif _fits(unassigned[path], wanted) and not is_test:
            shape.getters[role] = _getter(path, wanted)
        else:
            raise NotUnderstood(f"its field {name} has the wrong type for {role}")
        shape.names[role] = text
        del unassigned[path]


@lru_cache(_MOST_SHAPES)
def kind_by_name(method: str) -> MethodKind | None:
    """The kind of request that the name of a method shows, if it shows one."""
    name = plain(method.rpartition(".")[2])
    return next((kind for kind, pattern in METHODS if re.search(pattern, name)), None)


def without_quotes(value: Mapping[str, Any]) -> dict[str, Any]:
    """Return a value with its quoted numbers converted to integers, down to the second level.

    >>> without_quotes({"term": "7", "prev": {"index": "0"}, "data": "007"})
    {'term': 7, 'prev': {'index': 0}, 'data': '007'}
    """

    def number(content: Any) -> Any:
        return int(content) if type(content) is str and _NUMBER.fullmatch(content) else content

    def converted(content: Any) -> Any:
        if type(content) is dict:
            return {name: number(inner) for name, inner in content.items()}
        return number(content)

    return {name: converted(content) for name, content in value.items()}


def _assume_zeros(shape: ValueShape, unassigned: Mapping[FieldPath, Any]) -> None:
    """Read omitted numbers as 0, unless an unrecognised number may be the omitted field."""
    others = (
        plain(path[-1]) for path, content in unassigned.items() if type(content) in (int, float)
    )
    if "term" in shape.getters and all(re.fullmatch(_SERVER_ID_FIELD, name) for name in others):
        for role, wanted in ROLES[shape.kind].items():
            if wanted.is_required and wanted.type is int:
                shape.getters.setdefault(role, lambda _: 0)


def _require_roles(
    shape: ValueShape, value: Mapping[str, Any], unassigned: Mapping[FieldPath, Any]
) -> None:
    """Raise `NotUnderstood` if a required role has no field."""
    roles = ROLES[shape.kind]
    missing = [role for role in roles if roles[role].is_required and role not in shape.getters]
    for role in missing:
        for path, content in unassigned.items():
            is_named = any(
                re.fullmatch(pattern, plain(path[-1])) for pattern in roles[role].patterns
            )
            if is_named and re.fullmatch(r"-?\d+\.0", str(content)):
                raise NotUnderstood(
                    f"its field {'.'.join(path)} is {json.dumps(content)}: record its numbers "
                    "without a point"
                )
    if missing:
        raise NotUnderstood(
            f"none of its fields ({listed(value)}) is known as {' or '.join(missing)}"
        )


def _note_others(shape: ValueShape, others: Mapping[str, Any]) -> None:
    """Classify the fields without a role by how they may change the meaning of the value.

    For example, an unknown flag in a RequestVote may mark a pre-vote, so it must be false. An
    unknown list in an AppendEntries must be empty, unless another field has the entries.
    """
    is_request = shape.kind in ("vote", "append", "heartbeat", "snapshot")
    for name, value in others.items():
        if type(value) in _QUALIFIER_TYPES.get(shape.kind, ()):
            _note_qualifier(shape, name, value)
        elif type(value) is bool and shape.kind == "vote":
            if not TRANSFER_FLAG.fullmatch(plain(name)):
                shape.must_be_empty.append(name)
                shape.modes.append(name)
        elif type(value) in (int, str) and shape.kind == "vote":
            shape.modes += [name] if MAY_MARK_PRE_VOTE.fullmatch(plain(name)) else []
        elif MEMBERSHIP_FIELD.fullmatch(plain(name)):
            shape.membership_fields.append(name)
        elif shape.kind == "entry":
            shape.membership_fields += [name] if CHANGE_FIELD.fullmatch(plain(name)) else []
        elif type(value) is list and is_request and not re.search("snap|data", plain(name)):
            is_harmless = "entries" in shape.names or shape.kind == "vote"
            (shape.unread_lists if is_harmless else shape.must_be_empty).append(name)


def _note_qualifier(shape: ValueShape, name: str, value: int) -> None:
    """Classify an extra flag or number in the reply to a leader."""
    if type(value) is bool:
        shape.flags.append((name, bool(AFFIRMING_FLAG.fullmatch(plain(name)))))
        return
    if MAY_BE_PROGRESS.fullmatch(plain(name)):
        shape.numbers.append(name)
    if not (NO_PROGRESS.fullmatch(plain(name)) or "match_index" in shape.names):
        shape.limits.append((name, bool(MAY_COUNT.fullmatch(plain(name)))))


def leaf_fields(value: Mapping[str, Any]) -> Iterator[tuple[FieldPath, Any]]:
    """Yield the path and the content of each field of a value, and of the objects directly in
    it."""
    for name, content in value.items():
        yield (name,), content
        if isinstance(content, dict):
            yield from (((name, inner), part) for inner, part in content.items())


def _find_field(
    role: str, wanted: FieldRole, unassigned: Mapping[FieldPath, Any]
) -> FieldPath | None:
    """Return the field that fits a role, trying top-level, nested and then misspelt names."""
    # Optional numbers and commands are sought only at the top level: a nested field of that name
    # may belong to a client's command.
    depths = (1, 2) if wanted.is_required or wanted.type in (list, bool) else (1,)
    for depth in depths:
        fitting = [
            path for path in unassigned if len(path) == depth and _fits(unassigned[path], wanted)
        ]
        for pattern in wanted.patterns:
            found = [path for path in fitting if re.fullmatch(pattern, plain(path[-1]))]
            found = found or [
                path for path in fitting if re.fullmatch(pattern, plain("".join(path)))
            ]
            if len(found) > 1 and wanted.may_be_unread:
                return None
            if len(found) > 1:
                names = " and ".join(".".join(path) for path in found)
                raise NotUnderstood(f"each of {names} may be its {role}")
            if found:
                return found[0]
    # Misspelt names are tried only for the roles that no check can do without.
    if not wanted.is_required and role not in ("entries", "success"):
        return None
    fitting = [path for path in unassigned if len(path) == 1 and _fits(unassigned[path], wanted)]
    misspelt = [
        path
        for path in fitting
        if any(re.fullmatch(pattern, respelt(path[0])) for pattern in wanted.patterns[:2])
    ]
    return misspelt[0] if len(misspelt) == 1 else None


def _fits(value: object, wanted: FieldRole) -> bool:
    if value is None and (wanted.type is list or wanted.may_be_null):
        return True
    return wanted.type is object or type(value) is wanted.type


def _getter(path: FieldPath, wanted: FieldRole) -> FieldGetter:
    # The type of a top-level field is part of the shape's key, and needs no further check.
    if len(path) == 1:
        return itemgetter(path[0])

    def get(value: Mapping[str, Any]) -> Any:
        found = value[path[0]].get(path[1])
        if not _fits(found, wanted):
            raise NotUnderstood(f"its field {'.'.join(path)} changes its type")
        return found

    return get


def _literal(text: str) -> object:
    try:
        return json.loads(text)
    except ValueError, RecursionError:
        return text
