"""Learns which fields of a server or a message vary, and how.

A *field* is a place in the objects, such as ``node.next_index[*]``. Random runs show what it holds,
and so does every symbolic step after them. From that, `Field.role` says whether the proof keeps its
value known, or makes it an unknown. A wrong choice costs time or a proof, but never soundness:
`shapes` covers every value that arrives.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, field, replace
from enum import Enum, auto

from model_check.proof.adapter.forms import (
    COMMAND,
    MOST_CONSTANTS,
    is_flat,
    labels_of,
    resolved,
    with_form,
)
from model_check.proof.adapter.names import ServerNames
from model_check.proof.symbolic.descriptions import (
    NO_ROWS,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Reference,
    Rows,
    Subset,
    is_option,
    kind_of,
    within_description,
)
from model_check.proof.symbolic.domains import COLLECTIONS
from model_check.proof.symbolic.opaques import joined, opaque_of, widened

_MOST_KEY_SETS = 8
_ENOUGH_SIGHTINGS = 20
_LISTS = (list, tuple, deque)


class Role(Enum):
    """How the proof treats a field."""

    KNOWN = auto()
    """Each value, or each structure, is a case of its own."""
    INTEGER = auto()
    SERVER = auto()
    """An unknown one of the servers, or of a few other constants."""
    CHOICE = auto()
    """An unknown one of a few constants."""
    TEXT = auto()
    ROWS = auto()
    SUBSET = auto()
    OPAQUE = auto()


_COLLAPSED = (Role.ROWS, Role.OPAQUE)
"""The roles of containers whose parts are no fields."""


@dataclass(slots=True)
class Field:
    """All that a field has been seen to hold."""

    values: dict[Constant, set[object]] = field(default_factory=dict)
    """By constant, the roles of the servers that have held it."""
    by_owner: dict[Hashable, set[Hashable]] = field(default_factory=lambda: defaultdict(set))
    """By server, or by sender and receiver: the constants, lengths or keys that it has had."""
    forced: set[Role] = field(default_factory=set)
    """The roles that a symbolic value has called for."""
    kinds: set[type | None] = field(default_factory=set)
    holds_only_servers: bool = True
    sightings: int = 0
    is_of_message: bool = False
    is_route: bool = True
    """Whether it has always named the sender or the receiver of its message."""
    some_member: object = None
    """A name of a server that it has held."""
    is_by_server: bool = False
    is_sorted: bool = True
    forms: Rows = NO_ROWS
    """The structures of a list's elements, with 0 for each term."""
    elements: set[Description] = field(default_factory=set)
    """Those that `forms` has been learnt from."""
    can_be_rows: bool = True
    example: Description | None = None
    opaque: Opaque | None = None
    """If its content is not followed, the description of all that it has held."""
    role: Role = Role.KNOWN

    @property
    def variety(self) -> int:
        """The most values that it has had at one owner."""
        return max(map(len, self.by_owner.values()), default=0)

    def with_value(self, value: Description) -> Opaque:
        """The description of a value that is not followed, and of all that the field has held."""
        new = widened(opaque_of(value))
        both = new if self.opaque is None else joined(self.opaque, new)
        return replace(both, example=self.example, origin=None, is_frozen=False)


def is_data(value: Description) -> bool:
    """Whether a value at a field that is not followed is opaque. A None, or a flag, stays known."""
    if isinstance(value, OneOf):
        return value.may_be_text
    return isinstance(value, Opaque) or kind_of(value) is not type(None)


def is_list(value: Description) -> bool:
    """Whether a value is a plain list, tuple or deque."""
    return isinstance(value, Compound) and value.kind in _LISTS


class Layout:
    """The fields of all servers and messages."""

    def __init__(self, names: ServerNames) -> None:
        self.names = names
        self.fields: dict[str, Field] = defaultdict(Field)
        self.version = 0
        """It rises whenever a field gets another role, or more values for its unknown."""
        self._is_settled = False
        self._seen: set[Hashable] = set()
        """The parts without references that this version has learnt from, with their fields."""
        self._part_names: dict[Hashable, list[str]] = {}

    def field_of(self, name: str, value: Description) -> Field:
        """The field for a value. A container has another one than a constant in the same place."""
        if isinstance(value, Compound | Subset):
            is_plain = value.kind in (*_LISTS, set, frozenset) or _is_dict(value)
            return self.fields[f"{name} {value.kind.__name__ if is_plain else 'object'}"]
        if isinstance(value, Opaque) and value.kind in COLLECTIONS:
            return self.fields[f"{name} {value.kind.__name__}"]
        return self.fields[name]

    def parts_of(self, name: str, value: Compound | Subset) -> list[str]:
        """The names of the fields of an object's parts. Those for all servers are one field."""
        key = name, value.kind, value.keys, len(value.parts)
        if (names := self._part_names.get(key)) is None:
            names = self._part_names[key] = [*self._names_of_parts(name, value)]
        return names

    def _names_of_parts(self, name: str, value: Compound | Subset) -> Iterator[str]:
        for place, label in enumerate(labels_of(value)):
            is_by_server = _is_dict(value) and self.names.node_of(value.keys[place])
            yield f"{name}[*]" if is_by_server else name + label

    def learn(self, name: str, value: Description, owner: Hashable, role: object = None) -> None:
        """Take note of the state of a server in a role, or of a message."""
        touched: dict[int, tuple[Field, object]] = {}
        self._learn(name, value, _Sighting(value, owner, role, touched))
        if self._is_settled:
            for own, before in touched.values():
                self._settle(own)
                if _signature(own) != before:
                    self._next_version()

    def _next_version(self) -> None:
        self.version += 1
        self._seen.clear()

    def settle(self) -> None:
        """End the random runs, and give each field its role."""
        self._is_settled = True
        for own in self.fields.values():
            self._settle(own)

    def keep_known(self, names: Iterable[str]) -> None:
        """Make no unknowns of some fields that hold flags."""
        for own in map(self.fields.__getitem__, names):
            if own.role is Role.CHOICE:
                own.forced.add(Role.KNOWN)
                own.role = Role.KNOWN
                self._next_version()

    def _learn(self, name: str, value: Description, sighting: _Sighting) -> None:
        key = name, value, sighting.owner
        if isinstance(value, Reference) or (self._is_settled and key in self._seen):
            return
        own = self.field_of(name, value)
        if self._is_settled:
            sighting.touched.setdefault(id(own), (own, _signature(own)))
            if Reference not in map(type, within_description(value)):
                self._seen.add(key)
        own.kinds.add(kind_of(value))
        if isinstance(value, Compound | Subset):
            self._learn_container(own, value, sighting)
            role = own.role if self._is_settled else self._of_container(own)
            if role is Role.OPAQUE:
                own.opaque = own.with_value(value)
            if role not in _COLLAPSED:
                for part_name, part in zip(self.parts_of(name, value), value.parts, strict=True):
                    if not isinstance(part, Rows):
                        self._learn(part_name, part, sighting)
        else:
            self._learn_leaf(own, value, sighting)
            if isinstance(value, Opaque) or (own.role is Role.OPAQUE and is_data(value)):
                own.opaque = own.with_value(value)

    def _learn_leaf(self, own: Field, value: Description, sighting: _Sighting) -> None:
        if isinstance(value, Integer | Opaque):
            own.forced.add(Role.INTEGER if isinstance(value, Integer) else Role.OPAQUE)
        elif isinstance(value, OneOf):
            own.forced.update([Role.TEXT] * value.may_be_text)
            for _, option in value.options:
                self._learn_constant(own, option, sighting)
        elif isinstance(value, Constant):
            self._learn_constant(own, value, sighting)

    def _learn_constant(self, own: Field, value: Constant, sighting: _Sighting) -> None:
        if type(value.value) is str and COMMAND.fullmatch(value.value):
            own.forced.add(Role.TEXT)
        elif value in own.values or len(own.values) <= 4 * MOST_CONSTANTS:
            roles = own.values.setdefault(value, set())
            roles.update(() if self._is_settled else (sighting.role,))
            own.by_owner[sighting.owner].add(value)
        if value.value is not None:
            own.example = value
            own.sightings += not self._is_settled
        if isinstance(sighting.owner, tuple):
            own.is_of_message = True
            names = value.value, self.names.node_of(value.value)
            own.is_route &= value.value is None or any(it in sighting.owner for it in names)

    def _learn_container(self, own: Field, value: Compound | Subset, sighting: _Sighting) -> None:
        own.holds_only_servers &= all(map(_is_leaf, value.parts))
        if isinstance(value, Subset):
            own.forced.add(Role.SUBSET)
            own.is_sorted &= value.is_sorted
            return
        members: list[object] = [*value.keys]
        if is_list(value):
            members = [each.value if isinstance(each, Constant) else None for each in value.parts]
            self._learn_rows(own, value, sighting)
        elif not (_is_dict(value) or value.kind in (set, frozenset)):
            return
        nodes = [self.names.node_of(each) for each in members if own.holds_only_servers]
        own.holds_only_servers &= None not in nodes and len({*nodes}) == len(nodes)
        own.holds_only_servers &= value.kind in (list, dict, set, frozenset)
        if own.holds_only_servers and members:
            own.some_member = members[0]
        own.is_by_server |= any(self.names.node_of(each) for each in value.keys[:1])
        own.is_sorted &= own.holds_only_servers and is_list(value) and members == sorted(members)  # type: ignore[type-var]
        own.by_owner[sighting.owner].add((*members,))
        if is_list(value) and not own.holds_only_servers:  # then only its length counts
            for owner, seen in own.by_owner.items():
                own.by_owner[owner] = {len(it) if type(it) is tuple else it for it in seen}
        if not self._is_settled and own.example is None:
            own.example = resolved(value, sighting.root)

    def _learn_rows(self, own: Field, value: Compound, sighting: _Sighting) -> None:
        for part in value.parts:
            # A part with a reference is never among the elements, since it is not its own copy.
            if part in own.elements or (copy := resolved(part, sighting.root)) in own.elements:
                continue
            own.elements.add(copy)
            own.forced.update([Role.ROWS] * isinstance(part, Rows))
            for form in part.forms if isinstance(part, Rows) else [copy]:
                own.can_be_rows &= is_flat(form)
                if own.can_be_rows:
                    own.forms = with_form(own.forms, form)

    def _settle(self, own: Field) -> None:
        is_container = not own.kinds.isdisjoint((*_LISTS, set, frozenset)) or not own.values
        own.role = self._of_container(own) if is_container else self._of_constants(own)
        for constant in filter(is_data, own.values) if own.role is Role.OPAQUE else ():
            own.opaque = own.with_value(constant)

    def _of_container(self, own: Field) -> Role:
        for role in (Role.OPAQUE, Role.TEXT, Role.INTEGER):
            if role in own.forced:
                return role
        has_lists = not own.kinds.isdisjoint(_LISTS)
        has_sets = not own.kinds.isdisjoint((set, frozenset))
        is_varied = own.variety > (1 if has_sets else 2) or Role.SUBSET in own.forced
        if own.holds_only_servers and is_varied:
            return Role.SUBSET
        if has_lists and (own.variety > 2 or Role.ROWS in own.forced):
            is_regular = own.can_be_rows and len(own.forms.forms) <= MOST_CONSTANTS
            return Role.ROWS if is_regular else Role.OPAQUE
        # Such dicts are mostly statistics, which gain a key with each new kind of event.
        is_tally = not own.is_by_server and not own.kinds.isdisjoint((Counter, defaultdict))
        return Role.OPAQUE if own.variety > (1 if is_tally else _MOST_KEY_SETS) else Role.KNOWN

    def _of_message(self, own: Field, values: list[object]) -> Role:
        """The role of a message's field that has had only constants."""
        if float in own.kinds or (int not in own.kinds and own.variety > MOST_CONSTANTS):
            return Role.OPAQUE
        is_fixed = len(values) == 1 and own.sightings > _ENOUGH_SIGHTINGS
        return Role.INTEGER if int in own.kinds and not (own.is_route or is_fixed) else Role.KNOWN

    def _of_constants(self, own: Field) -> Role:
        for role in (Role.OPAQUE, Role.TEXT, Role.INTEGER):
            if role in own.forced:
                return role
        values = [each.value for each in own.values]
        if own.is_of_message:
            return self._of_message(own, values)
        if own.variety <= 1 or not all(map(is_option, values)):
            return Role.KNOWN
        if len(values) <= 4 and all(len(roles) == 1 for roles in own.values.values()):
            return Role.KNOWN  # such as the role itself
        others = [each for each in values if self.names.node_of(each) is None]
        if len(others) <= 1 and len(values) - len(others) == len(self.names.nodes):
            return Role.SERVER
        if float in own.kinds or (int not in own.kinds and len(values) > MOST_CONSTANTS):
            return Role.OPAQUE
        if int in own.kinds:
            return Role.INTEGER
        return Role.KNOWN if Role.KNOWN in own.forced else Role.CHOICE


@dataclass(frozen=True, slots=True)
class _Sighting:
    """One state or message that the layout learns from."""

    root: Description
    owner: Hashable
    role: object
    touched: dict[int, tuple[Field, object]]


def _signature(own: Field) -> object:
    """All of a field that the shapes depend on."""
    options = len(own.values) if own.role in (Role.SERVER, Role.CHOICE) else None
    forms = own.forms if own.role is Role.ROWS else None
    opaque = own.opaque if own.role is Role.OPAQUE else None
    return own.role, options, forms, opaque, own.is_sorted and own.role is Role.SUBSET


def _is_dict(value: Compound | Subset) -> bool:
    return isinstance(value.kind, type) and issubclass(value.kind, dict)


def _is_leaf(value: Description) -> bool:
    return isinstance(value, Constant | Integer | OneOf)
