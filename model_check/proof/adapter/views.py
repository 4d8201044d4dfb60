"""Reads what an adapter reports, in the symbolic run, as terms in the words of Figure 2.

Reading goes one way only. Nothing is ever converted back into the user's objects, so a field that
`AdapterServer.state` hides stays a part of the proof. Servers are given by their ranks (`names`).
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, fields, replace
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, ite, term_of
from model_check.proof.symbolic.descriptions import (
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Rows,
    as_one_of,
    integer_of,
    with_codes,
    within_description,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import as_rows, copy_described, items_of
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.paths import Place
from model_check.proof.symbolic.scalars import decided
from raft_ref.tracing import kind_name
from spec.proof import vocabulary
from spec.proof.vocabulary import KINDS, SCALARS

KIND_NUMBERS = {kind_name(kind): number for number, kind in enumerate(KINDS)}
ROLE_NUMBERS = {
    "follower": int(vocabulary.FOLLOWER.head),
    "pre_candidate": int(vocabulary.FOLLOWER.head),
    "candidate": int(vocabulary.CANDIDATE.head),
    "leader": int(vocabulary.LEADER.head),
}
ROLE_NAMES = {number: name for name, number in reversed(ROLE_NUMBERS.items())}
_STATE_FIELDS = ("current_term", "voted_for", "role", "log", "commit_index")
_NO_COMMAND = with_codes([Constant(None)])
_NOBODY = term_of(-1)


@dataclass(frozen=True, slots=True)
class Entries:
    """A list of entries. The columns are terms over `POSITION`."""

    length: Sym = ZERO
    term: Sym = ZERO
    command: Sym = ZERO
    index: Sym = ZERO
    """Only applied entries have it."""


@dataclass(frozen=True, slots=True)
class ServerView:
    """The result of `AdapterServer.state`."""

    term: Sym
    has_voted: Sym
    vote: Sym
    role: Sym
    commit: Sym
    base: Sym
    base_term: Sym
    log: Entries
    """The entries after the base."""

    @property
    def last(self) -> Sym:
        """The last index of the log."""
        return self.base + self.log.length


@dataclass(frozen=True, slots=True)
class MessageView:
    """A message of a kind that the rules can read."""

    kind: int
    source: Sym
    destination: Sym
    scalars: tuple[tuple[str, Sym], ...]
    entries: Entries


def with_view_terms(view: Any, new: Callable[..., Sym], *others: Any) -> Any:
    """A view in which each term is ``new`` of that term, and of those of the ``others``."""
    if isinstance(view, Sym):
        return new(view, *others)
    if isinstance(view, tuple):
        return tuple(
            with_view_terms(own, new, *rest) for own, *rest in zip(view, *others, strict=True)
        )
    if not isinstance(view, Entries | ServerView | MessageView):
        return view
    parts = {
        name: with_view_terms(getattr(view, name), new, *(getattr(it, name) for it in others))
        for name in (each.name for each in fields(view))
    }
    return replace(view, **parts)


def origin_in(value: Description | None) -> Place | None:
    """The line that has made the first part of a value whose content is not followed."""
    parts = within_description(value) if value else ()
    return next((each.origin for each in parts if isinstance(each, Opaque)), None)


def _refuse(what: str, value: Description | None = None) -> NoReturn:
    RUN.refuse(
        f"{what}, as the adapter reports it",
        "Report terms and indexes as integers, and commands as the strings that were proposed. The "
        "proof cannot follow them through texts, or through dicts with ever new keys.",
        origin_in(value),
    )


def _integer(value: Description | None, what: str) -> Sym:
    term = None if value is None else integer_of(value)
    return _refuse(what, value) if term is None else term


def _parts(value: Description, what: str) -> dict[Any, Description]:
    if not (isinstance(value, Compound) and value.kind is dict):
        _refuse(what, value)
    return dict(zip(value.keys, value.parts, strict=True))


def entries_in(value: Any, what: str, *, has_index: bool = False) -> Entries:
    """The entries in a list of dicts."""
    if type(value) not in (list, tuple, SymbolicList):
        _refuse(what)
    rows = as_rows(items_of(value))
    result = Entries(rows.length)
    for when, form in rows.cases():
        parts = _parts(form, f"an entry of {what}")
        command = as_one_of(parts["command"]) if "command" in parts else None
        if (
            command is None
            or parts.get("members", Constant(None)) != Constant(None)
            or "count" in parts
        ):
            _refuse(f"a command in {what}", parts.get("command"))
        term = _integer(parts.get("term"), f"the term of an entry of {what}")
        index = _integer(parts.get("index"), f"the index of {what}") if has_index else ZERO
        own = Entries(rows.length, term, command.code, index)
        result = with_view_terms(own, lambda new, old, when=when: ite(when, new, old), result)
    return result


def server_view(state: Mapping[str, Any], ranks: Mapping[int, int]) -> ServerView:
    """The view of the result of ``state()``. ``ranks`` has the rank of each server."""
    if missing := [name for name in _STATE_FIELDS if name not in state]:
        RUN.refuse(
            f"a `state` without `{missing[0]}`", "Let it report all five fields of Figure 2."
        )

    def integer(name: str) -> Sym:
        return _integer(copy_described(state.get(name, 0)), f"`{name}`")

    role = decided(state["role"])
    if role not in ROLE_NUMBERS:
        _refuse("`role`")
    has_voted, vote = _vote(copy_described(state["voted_for"]), ranks)
    return ServerView(
        term=integer("current_term"),
        has_voted=has_voted,
        vote=vote,
        role=term_of(ROLE_NUMBERS[role]),
        commit=integer("commit_index"),
        base=integer("snapshot_index"),
        base_term=integer("snapshot_term"),
        log=entries_in(state["log"], "`log`"),
    )


def _vote(value: Description, ranks: Mapping[int, int]) -> tuple[Sym, Sym]:
    """Whether there is a vote, and the rank of its server."""
    if isinstance(value, Integer):
        rank = _NOBODY
        for node, own in ranks.items():
            rank = ite(value.term.equals(node), term_of(own), rank)
        return TRUE, rank
    one_of = value if isinstance(value, OneOf) else as_one_of(value)
    if one_of is None or one_of.may_be_text:
        _refuse("`voted_for`", value)
    has_voted = one_of.mapped(lambda option: term_of(option.value is not None), FALSE)
    return has_voted, one_of.mapped(lambda it: term_of(ranks.get(it.value, -1)), _NOBODY)


def described_fields(kind: str, given: Mapping[str, Any]) -> Description:
    """The fields of a message that the rules read, each with a term that can be generalised."""
    if kind not in KIND_NUMBERS:
        return Constant(None)
    if kind == "AppendEntriesReply" and "last_log_term" in given:
        RUN.refuse("a reply that names its last entry", "`conform` checks such a Raft.")
    declared = [each.name for each in fields(KINDS[KIND_NUMBERS[kind]])]
    parts: dict[str, Description] = {}
    for name in declared:
        if name == "entries":
            entries = entries_in(given.get(name), f"`entries` of an {kind}")
            columns = Integer(entries.term), OneOf(entries.command, _NO_COMMAND, may_be_text=True)
            form = Compound(dict, ("term", "command"), columns)
            parts[name] = Compound(list, (), (Rows(entries.length, (form,)),))
        elif name in ("vote_granted", "success"):
            parts[name] = Constant(bool(given[name]))
        elif name in SCALARS and name not in ("source", "destination", "by_transfer", "round"):
            value = copy_described(given[name]) if name in given else None
            parts[name] = Integer(_integer(value, f"`{name}` of a {kind}"))
    return Compound(dict, tuple(parts), tuple(parts.values()))


def message_view(
    kind: str, described: Description, source: int, destination: int
) -> MessageView | None:
    """The view of `described_fields`, or of their shape; None for a kind that the rules lack."""
    if not isinstance(described, Compound):
        return None
    scalars = []
    entries = Entries()
    for name, part in zip(described.keys, described.parts, strict=True):
        match part:
            case Compound(parts=(Rows(length, (Compound(parts=(Integer(term), OneOf(code))),)),)):
                entries = Entries(length, term, code)
            case Constant(value):
                scalars.append((str(name), term_of(value)))
            case _:
                assert isinstance(part, Integer)
                scalars.append((str(name), part.term))
    route = term_of(source), term_of(destination)
    return MessageView(KIND_NUMBERS[kind], *route, tuple(scalars), entries)
