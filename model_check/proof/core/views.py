"""Convenient access to the fields of a symbolic Raft state, for writing the formulas of the proof.

The interpreter represents a server's state as nested objects whose numbers are a solver's terms
(`Sym`). `ServerView`, `ConfigView` and `StepView` wrap these. So a goal can say
``step.after.term_at(index)``, and gets a term, not a number. Likewise, "whether" in a docstring
here means a formula, and ``holds`` is a function that returns one.

The core's own methods are being proved, so none of them is called here.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from model_check.proof.interpreter.binders import total
from model_check.proof.interpreter.sequences import as_dict, at, described, for_each, length
from model_check.proof.interpreter.terms import (
    FALSE,
    SERVERS,
    TRUE,
    Sym,
    conjunction,
    disjunction,
    ite,
    term_of,
    variable,
)
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SymDict,
    SymObject,
    SymSequence,
    SymSet,
    SymValue,
    lifted,
    options_of,
)
from raft_ref.events import Send
from raft_ref.types import Entry, Leader

NO_ENTRY = lifted(Entry(0, None))
type QuorumTest = Callable[["ConfigView", Callable[[Sym], Sym]], Sym]
"""Whether the servers with some property are a quorum for the server with this configuration."""


def part(value: SymValue, *names: str) -> SymValue:
    """A field, of a field, and so on.

    Raises:
        OutsideSubset: if the core no longer declares it so. The same holds for the next functions.
    """
    for name in names:
        if not (isinstance(value, SymObject) and name in value.fields):
            raise OutsideSubset(f"{described(value)} without a field {name}")
        value = value.fields[name]
    return value


def _part_as[V](kind: type[V], value: SymValue, names: tuple[str, ...]) -> V:
    if not isinstance(found := part(value, *names), kind):
        raise OutsideSubset(f"{'.'.join(names) or 'a field'} as {described(found)}")
    return found


def with_fields(value: SymValue, **changes: SymValue) -> SymObject:
    """An object with other values in some fields."""
    assert isinstance(value, SymObject)
    return SymObject(value.kind, {**value.fields, **changes})


def term(value: SymValue, *names: str) -> Sym:
    """A `part` that is a number or a truth value."""
    return _part_as(Sym, value, names)


def items(value: SymValue, *names: str) -> SymSequence:
    """A `part` that is a tuple."""
    return _part_as(SymSequence, value, names)


def members(value: SymValue, *names: str) -> SymSet:
    """A `part` that is a set."""
    return _part_as(SymSet, value, names)


def table(value: SymValue, *names: str) -> SymDict:
    """A `part` that is an `IndexMap`."""
    found = as_dict(items(value, *names, "pairs"))
    return found if found.value is not None else SymDict(found.key, found.member, term_of(0))


def optional(value: SymValue) -> tuple[Sym, Sym]:
    """Whether a value is a number and not None; and that number."""
    numbers = [(when, each) for when, each in options_of(value) if isinstance(each, Sym)]
    return numbers[0] if numbers else (term_of(False), term_of(0))


def is_a(value: SymValue, *kinds: type) -> Sym:
    """Whether a value is an instance of one of these dataclasses."""
    return disjunction(when for when, it in options_of(value) if getattr(it, "kind", None) in kinds)


def if_a(value: SymValue, kind: type, holds: Callable[[SymObject], Sym]) -> Sym:
    """Whether ``holds`` for a value, or it is no instance of this dataclass."""
    return conjunction(
        when.implies(holds(each))
        for when, each in options_of(value)
        if isinstance(each, SymObject) and each.kind is kind
    )


def kinds_of(output: SymValue) -> Iterator[tuple[Sym, SymObject]]:
    """The outputs that a value may be, each of one kind, and with a message of one kind."""
    for when, each in options_of(output):
        assert isinstance(each, SymObject)
        if each.kind is not Send:
            yield when, each
            continue
        for also, message in options_of(part(each, "message")):
            yield when & also, SymObject(Send, {"message": message})


def for_outputs(outputs: SymSequence, holds: Callable[[SymObject], Sym]) -> Sym:
    """Whether ``holds`` for each output, which it is given as one of `kinds_of`."""
    return for_each(
        outputs, lambda each: conjunction(when.implies(holds(it)) for when, it in kinds_of(each))
    )


def entry_at(entries: SymSequence, before: Sym, index: Sym) -> SymValue:
    """The entry for an index, of those that follow the index ``before``; any if there is none."""
    return at(entries, index - before - 1) or NO_ENTRY


@dataclass(frozen=True)
class ConfigView:
    """A `Config`."""

    value: SymObject
    quorums: Mapping[str, QuorumTest] | None = None
    """The tests for the quorums that "elect" and "commit"; None if these are majorities."""

    @cached_property
    def id(self) -> Sym:
        """The server's own id."""
        return term(self.value, "id")

    @cached_property
    def changes(self) -> Sym:
        """Whether the members can change."""
        return self.has("single_server_changes", "joint_consensus")

    @cached_property
    def on_apply(self) -> Sym:
        """Whether configurations take effect when they are applied."""
        return self.has("members_on_apply")

    @property
    def may_change(self) -> bool:
        """Whether the case has a feature with which the members can change."""
        return self.changes is not FALSE

    def is_server(self, server: Sym) -> Sym:
        """Whether a number is one of the servers."""
        return members(self.value, "servers").has(server)

    def is_peer(self, server: Sym) -> Sym:
        """Whether a number is one of the other servers."""
        return self.is_server(server) & ~server.equals(self.id)

    def count(self, holds: Callable[[Sym], Sym]) -> Sym:
        """The number of servers for which ``holds``."""
        server = variable(SERVERS)
        return total(server, self.is_server(server) & holds(server))

    def is_majority(self, holds: Callable[[Sym], Sym]) -> Sym:
        """Whether ``holds`` for more than half of the servers."""
        return self.count(holds) * 2 > self.count(self.is_server)

    def is_quorum(self, kind: str, holds: Callable[[Sym], Sym]) -> Sym:
        """Whether the servers for which ``holds`` are a quorum of this kind for this server."""
        test = (self.quorums or {}).get(kind)
        return self.is_majority(holds) if test is None else test(self, holds)

    def has(self, *features: str) -> Sym:
        """Whether one of these features is on."""
        # A switch is a truth value, or a setting that is None while the feature is off.
        switches = (part(self.value, name) for name in features)
        return disjunction(
            each
            if isinstance(each, Sym)
            else disjunction(w for w, it in options_of(each) if it is not None)
            for each in switches
        )


class ServerView:
    """A `NodeState`."""

    def __init__(self, value: SymValue) -> None:
        self.value = value
        self.role = part(value, "role")
        self.term = term(value, "persistent", "current_term")
        self.has_voted, self.vote = optional(part(value, "persistent", "voted_for"))
        self.log = part(value, "persistent", "log")
        self.entries = items(self.log, "entries")
        self.base = term(self.log, "snapshot_index")
        self.base_term = term(self.log, "snapshot_term")
        self.last = self.base + length(self.entries)
        self.commit = term(value, "commit_index")
        self.applied = term(value, "last_applied")

    def covers(self, index: Sym) -> Sym:
        """Whether the log has an entry at an index."""
        return (self.base < index) & (index <= self.last)

    def entry(self, index: Sym) -> SymValue:
        """The entry at an index that the log `covers`."""
        return entry_at(self.entries, self.base, index)

    def term_at(self, index: Sym) -> Sym:
        """The term of the base, or of an entry that the log `covers`."""
        return ite(index.equals(self.base), self.base_term, term(self.entry(index), "term"))


class StepView(NamedTuple):
    """A step of the rules. A step of the core may be several; only the first has the event."""

    config: ConfigView
    before: ServerView
    event: SymObject | None
    after: ServerView
    outputs: SymSequence

    @property
    def keeps_term(self) -> Sym:
        """Whether the term is the same before and after."""
        return self.before.term.equals(self.after.term)

    @property
    def counting(self) -> ServerView:
        """The state by whose members answers to rounds are counted. On apply, a reply may commit
        other members than those whose round it answers."""
        return self.before if self.config.on_apply is TRUE else self.after

    @property
    def leads(self) -> Sym:
        """Whether the server leads the same term before and after."""
        return self.keeps_term & is_a(self.before.role, Leader) & is_a(self.after.role, Leader)
