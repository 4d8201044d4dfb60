"""The rules of Raft as formulas about one step of a user's server.

The formulas are the guards of `spec.proof`, and the evidence is updated by its actions. Both are
translated by the code that does so for raft-ref's own Raft (`model_check.proof.core`). This module
only says what their symbols mean in the `views` of an adapter.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import cache, cached_property, partial
from typing import Any, cast

from model_check.proof.adapter.views import (
    KIND_NUMBERS,
    Entries,
    MessageView,
    ServerView,
    with_view_terms,
)
from model_check.proof.core.evidence import OwnEvidence, StepEvidence, as_meanings
from model_check.proof.core.translation import SAME_ENTRIES, StepTranslation, constants, of_output
from model_check.proof.core.views import ConfigView
from model_check.proof.interpreter.terms import (
    FALSE,
    TRUE,
    ZERO,
    Sym,
    SymFunction,
    conjunction,
    indicator,
    ite,
    maximum,
    term_of,
    weighted_sum,
)
from model_check.proof.interpreter.values import Single, SymObject, SymSequence
from model_check.proof.symbolic.formulas import POSITION, always, at, unknown, within
from raft_ref import events
from spec.proof import vocabulary
from spec.proof.actions.action import READ, SERVER
from spec.proof.decomposition import step_hypotheses
from spec.proof.guards import READ_GUARDS
from spec.proof.logic.formulas import And, Expr, constant, subexpressions
from spec.proof.received import of_answered, of_received, of_unchecked
from spec.proof.state import PRE
from spec.proof.step import ANY_STEP, SymbolicServer
from spec.proof.vocabulary import ASSUMPTIONS, SCALARS

FIRST_REMOVED = "the first index removed"
"""The beginning of the names of the constants that `StepGoals.definitions` defines."""
APPLY_ORDER = "APPLY-ORDER"
LEADER = term_of(int(vocabulary.LEADER.head))
ANY_POSITION = unknown("any position")()
"""A goal about this position of a list is one about all."""
REQUESTED = unknown("the last index that the leader is known to have")()
"""Evidence that a reply carries: an index that the leader of the reply's term has, since it has
sent it or the follower knows it to be committed; or 0. It bounds the hints by which a follower
tells its leader where to go on."""
IS_CURRENT = unknown("the reply has the term of its request", 0, True)()

_GHOSTS = ("discarded-are-kept", "definitions")
"""The hypotheses of a step that only define ghost variables."""
_RULES = {
    "candidates-vote-for-themselves": "VOTE-SELF",
    "single-event": "TERM-ADOPT",
    "nonnegative": "COMMIT-MONOTONIC",
    "bases-are-not-after-end": "SNAPSHOT-KEEPS",
    "discarded-is-applied-unchanged": "APPLY-COMMITTED",
}
"""For each other hypothesis that is no rule, the rule by which its failure is reported."""
_INDEX = constant("index", "Int")


def _hypotheses() -> dict[str, Expr]:
    left_out = (*ASSUMPTIONS, *_GHOSTS, *READ_GUARDS)
    return {name: it for name, it in step_hypotheses().items() if name not in left_out}


_HYPOTHESES = _hypotheses()
_ON_OUTPUTS = frozenset(
    name
    for name, formula in _HYPOTHESES.items()
    if any(each.head in of_output(None) for each in subexpressions(formula))
)
RULES = (*(name for name in _HYPOTHESES if name not in _RULES), APPLY_ORDER)


class Evidence:
    """The unknowns for what the rules record of one server's past."""

    def __init__(self, size: int) -> None:
        peers = range(1, size)
        self.votes = {rank: unknown(f"S{rank} has granted its vote", 0, True)() for rank in peers}
        self.acknowledged = {
            rank: unknown(f"the index acknowledged by S{rank}")() for rank in peers
        }
        self.confirmed = unknown("the index confirmed by the leader")()
        self.claimed = unknown("the commit index of the leader")()
        self.ever_applied = unknown("the highest index ever applied")()
        self.last_applied = unknown("the last index applied")()
        self.may_skip_to = unknown("the last index that the state machine may hold")()
        self.numbers = self.confirmed, self.claimed, self.ever_applied
        self.of_applying = self.last_applied, self.may_skip_to
        every = *self.votes.values(), *self.acknowledged.values(), *self.numbers, *self.of_applying
        self.initial = {each.data: FALSE if each.is_bool else ZERO for each in every}

    def as_fields(self) -> OwnEvidence:
        """The evidence by the names of `spec.proof.state`."""
        return {
            "votes_granted": lambda rank: self.votes.get(rank.data, FALSE),
            "acknowledged_index": lambda rank: self.acknowledged.get(rank.data, ZERO),
            "confirmed_index": lambda: self.confirmed,
            "received_leader_commit": lambda: self.claimed,
            "ever_applied": lambda: self.ever_applied,
        }

    def binding(self, own: OwnEvidence) -> dict[SymFunction, Sym]:
        """The terms that the unknowns of `as_fields` have in other evidence."""
        by_server = (("votes_granted", self.votes), ("acknowledged_index", self.acknowledged))
        names = ("confirmed_index", "received_leader_commit", "ever_applied")
        return {
            **{
                it.data: own[name](term_of(rank))
                for name, each in by_server
                for rank, it in each.items()
            },
            **{each.data: own[name]() for name, each in zip(names, self.numbers, strict=True)},
        }


@cache
def evidence_for(size: int) -> Evidence:
    """The evidence in a cluster of this size."""
    return Evidence(size)


@dataclass(frozen=True, slots=True)
class _Cluster:
    """The part of a `ConfigView` that the guards need, for a known number of servers."""

    size: int
    id: Sym = ZERO
    may_change: bool = False

    def is_quorum(self, _: str, holds: Callable[[Sym], Sym]) -> Sym:
        """Whether the servers with a property are a majority."""
        ones = ((indicator(holds(term_of(rank))), 1) for rank in range(self.size))
        return weighted_sum(0, ones) > self.size // 2


@dataclass(frozen=True, slots=True)
class StepView:
    """A step of the server with rank 0."""

    size: int
    event: str
    """``timeout``, ``restart``, ``receipt`` or ``other``."""
    message: MessageView | None
    before: ServerView
    after: ServerView
    sent: tuple[MessageView, ...] = ()
    applied: Entries = Entries()  # noqa: RUF009 - it is frozen
    restored: tuple[Sym, Sym] | None = None
    reports_restores: bool = False

    @property
    def keeps_log(self) -> bool:
        """Whether the log has the very same terms before and after."""
        one, other = ((it.log, it.base, it.base_term) for it in (self.before, self.after))
        return one == other


def _scalar(name: str, message: MessageView | None) -> Sym:
    own = dict(message.scalars) if message else {}
    if message:
        own |= {"source": message.source, "destination": message.destination, "round": ZERO}
    return own[name] if name in own else unknown(f"no {name}", 0, SCALARS[name].type is bool)()


def _entry(entries: Entries, position: Sym) -> tuple[Sym, Sym]:
    return at(entries.term, position), at(entries.command, position)


def _logged(server: ServerView, index: Sym) -> tuple[Sym, Sym]:
    """The entry at an index. A discarded one may be any."""
    term, command = _entry(server.log, index - server.base - 1)
    if server.base is ZERO:
        return term, command
    ghosts = unknown("discarded term", 1)(index), unknown("discarded command", 1)(index)
    is_kept = index > server.base
    return ite(is_kept, term, ghosts[0]), ite(is_kept, command, ghosts[1])


def _of_server(symbols: SymbolicServer, server: ServerView) -> dict[str, Callable[..., Any]]:
    values = {
        symbols.current_term: server.term,
        symbols.has_voted: server.has_voted,
        symbols.voted_for: server.vote,
        symbols.role: server.role,
        symbols.log.length: server.last,
        symbols.log.base: server.base,
        symbols.log.base_term: server.base_term,
        symbols.commit_index: server.commit,
    }
    return {**constants(values), symbols.log.at(_INDEX).head: partial(_logged, server)}


_OF_MESSAGES: dict[str, Callable[..., Any]] = {
    **{name: partial(_scalar, name) for name in SCALARS},
    vocabulary.message_term.name: partial(_scalar, "term"),
    vocabulary.kind.name: lambda message: term_of(message.kind if message else len(KIND_NUMBERS)),
    vocabulary.last_new_index.name: lambda message: (
        _scalar("prev_log_index", message) + (message.entries.length if message else 0)
    ),
    vocabulary.sent_entry.name: lambda message, index: _entry(
        message.entries if message else Entries(), index - _scalar("prev_log_index", message) - 1
    ),
    vocabulary.names_other_members.name: lambda _: FALSE,
    vocabulary.entry_term.name: lambda entry: entry[0],
    SAME_ENTRIES: lambda one, other: one[0].equals(other[0]) & one[1].equals(other[1]),
}


def _translation(step: StepView, number: int = 0) -> StepTranslation:
    """The symbols of `ANY_STEP`, but for its evidence and its output."""
    event = ANY_STEP.event
    before, after = step.before, step.after
    is_kept = step.keeps_log
    first_removed = before.last + 1 if is_kept else unknown(f"{FIRST_REMOVED} {number}")()
    values = {
        ANY_STEP.server: ZERO,
        event.is_timeout: term_of(step.event == "timeout"),
        event.is_restart: term_of(step.event == "restart"),
        event.is_receipt: term_of(step.event == "receipt"),
        event.message: step.message,
        ANY_STEP.first_removed: first_removed,
    }
    meanings: dict[str, Callable[..., Any]] = {
        **_OF_MESSAGES,
        vocabulary.is_majority_alone.name: lambda _: term_of(step.size == 1),
        **constants(values),
        **_of_server(ANY_STEP.before, before),
        **_of_server(ANY_STEP.after, after),
    }
    translation = StepTranslation(cast(ConfigView, _Cluster(step.size)), meanings)
    keeps_log = translation.function(And(ANY_STEP.keeps_base, ANY_STEP.keeps_entries))
    meanings[ANY_STEP.keeps_log.head] = (lambda: TRUE) if is_kept else keeps_log
    return translation


def _output(kind: type, **fields: Any) -> SymObject:
    return SymObject(kind, fields)


@cache
def facts_of_receipt(size: int, before: ServerView, message: MessageView) -> Sym:
    """What `spec.proof` shows of a message that arrives: it is well-formed, and fits the log."""
    step = _translation(StepView(size, "receipt", message, before, before))
    sender = {**constants({ANY_STEP.server: message.source})}
    sender |= of_output(_output(events.Send, message=message))
    facts = of_received(ANY_STEP.before, ANY_STEP.event)
    facts |= of_unchecked(ANY_STEP.before, ANY_STEP.event)
    is_well_formed = step.extended(sender).of(_HYPOTHESES["MESSAGE-WELL-FORMED"])
    return conjunction(
        (is_well_formed, *map(step.of, facts.values()), _of_request(size, before, message))
    )


def _of_request(size: int, before: ServerView, reply: MessageView) -> Sym:
    """What `spec.proof` shows of `REQUESTED`. Only the term and the last index of the request
    matter, so it is given as one without entries."""
    if reply.kind != KIND_NUMBERS["AppendEntriesReply"]:
        return TRUE
    scalars = ("term", _scalar("term", reply)), ("prev_log_index", REQUESTED)
    request = MessageView(KIND_NUMBERS["AppendEntries"], ZERO, reply.source, scalars, Entries())
    step = _translation(StepView(size, "receipt", request, before, before))
    return conjunction(map(step.of, of_answered(ANY_STEP.before, ANY_STEP.event.message).values()))


def evidence_of_reply(
    before: ServerView | None, received: MessageView | None, sent: MessageView | None
) -> dict[SymFunction, Sym]:
    """The terms of `REQUESTED` and `IS_CURRENT` for a message that a step sends."""
    if not (before and sent and received and received.kind == KIND_NUMBERS["AppendEntries"]):
        return {REQUESTED.data: ZERO, IS_CURRENT.data: FALSE}
    term = _scalar("term", received)
    is_current = term.equals(_scalar("term", sent)) & (before.term <= term)
    last = _OF_MESSAGES[vocabulary.last_new_index.name](received)
    known = maximum(last, maximum(before.commit, before.base))
    return {REQUESTED.data: ite(is_current, known, ZERO), IS_CURRENT.data: is_current}


class StepGoals:
    """The goals of one step, and the evidence after it."""

    def __init__(self, step: StepView) -> None:
        self._step = step
        self._evidence = evidence_for(step.size)
        self._parts: list[tuple[StepView, StepTranslation, OwnEvidence]] = []
        own = self._evidence.as_fields()
        for number, part in enumerate(_steps_of_the_rules(step)):
            translation = _translation(part, number)
            updated = StepEvidence(translation, own, None, _last_outputs(part), lambda it: it)
            self._parts.append((part, translation, updated.for_guards))
            own = updated.after
        self._in_order, of_applying = _applying(step, self._evidence)
        self.evidence = self._evidence.binding(own) | of_applying
        """The term of each unknown of `Evidence` after the step."""

    @cached_property
    def definitions(self) -> Sym:
        """The definitions of the constants that only the goals have."""
        changing = (translation for part, translation, _ in self._parts if not part.keeps_log)
        return conjunction(each.of(ANY_STEP.definitions) for each in changing)

    @cached_property
    def goals(self) -> dict[str, Sym]:
        """By rule, what must hold; without those that hold as they are written."""
        found = {APPLY_ORDER: self._in_order}
        for part, translation, evidence in self._parts:
            for name, formula in _guards(part, translation, evidence):
                rule = _RULES.get(name, name)
                found[rule] = found.get(rule, TRUE) & formula
        return {rule: found[rule] for rule in RULES if found.get(rule, TRUE) is not TRUE}


step_goals = cache(StepGoals)


def _steps_of_the_rules(step: StepView) -> list[StepView]:
    """A new leader that also appends or commits takes two steps of the rules. The first has the
    event, the second the outputs."""
    before, after = step.before, step.after
    is_elected = after.role.equals(LEADER) & ~before.role.equals(LEADER)
    own = {name: getattr(before, name) for name in ("log", "base", "base_term", "commit")}
    elected = with_view_terms(replace(after, **own), partial(ite, is_elected), after)
    if elected == after:
        return [step]
    first = StepView(step.size, step.event, step.message, before, elected)
    return [first, replace(step, event="other", message=None, before=elected)]


def _last_outputs(step: StepView) -> SymSequence:
    """The outputs that the evidence depends on. Entries are applied in order, which is a goal, so
    the last one stands for all."""
    applied = step.applied
    last = _output(events.Apply, index=at(applied.index, applied.length - 1))
    parts = [Single(applied.length > 0, last)]
    if step.restored:
        parts.append(Single(TRUE, _output(events.Restore, index=step.restored[0])))
    return SymSequence(tuple(parts))


def _guards(
    step: StepView, translation: StepTranslation, evidence: OwnEvidence
) -> Iterator[tuple[str, Sym]]:
    shown = translation.extended(as_meanings(evidence, ZERO))
    own = translation.extended(shown.paired(ANY_STEP.evidence, PRE.evidence(SERVER, READ)))
    outputs = [(TRUE, _output(events.Send, message=message)) for message in step.sent]
    if step.applied.length is not ZERO:
        entry = _entry(step.applied, ANY_POSITION)
        applied = _output(events.Apply, index=at(step.applied.index, ANY_POSITION), entry=entry)
        outputs.append((within(ANY_POSITION, step.applied.length), applied))
    if step.restored:
        outputs.append((TRUE, _output(events.Restore, index=step.restored[0], entry=(ZERO, ZERO))))
    without_output = own.extended(of_output(None))
    for name, formula in _HYPOTHESES.items():
        if name not in _ON_OUTPUTS:
            yield name, without_output.of(formula)
    for when, output in outputs:
        with_output = own.extended(of_output(output))
        for name in _ON_OUTPUTS:
            yield name, when.implies(with_output.of(_HYPOTHESES[name]))


def _applying(step: StepView, evidence: Evidence) -> tuple[Sym, dict[SymFunction, Sym]]:
    """APPLY-ORDER, which has no guard since Figure 3 does not need it; and its own evidence.

    After a restart, a state machine may begin anew, at the snapshot, or where it had been."""
    last, most = evidence.last_applied, evidence.may_skip_to
    after = step.after
    holds = TRUE
    if step.event == "restart":
        last, most = ZERO, maximum(evidence.ever_applied, after.base)
    elif not step.reports_restores:
        most = maximum(most, after.base) if after.base is not ZERO else most
    if step.restored:
        index, term = step.restored
        has_term = ite(index.equals(after.base), after.base_term, _logged(after, index)[0]).equals(
            term
        )
        is_earlier = (index < after.base) & (term <= after.base_term)
        holds = (last <= index) & (is_earlier | (has_term & (index <= after.last)))
        last = most = index
    applied = step.applied
    first = at(applied.index, ZERO)
    has_any = applied.length > 0
    holds &= has_any.implies((last < first) & (first <= most + 1))
    holds &= always(
        within(POSITION, applied.length).implies(applied.index.equals(first + POSITION))
    )
    end = at(applied.index, applied.length - 1)
    following = {evidence.last_applied.data: last, evidence.may_skip_to.data: most}
    return holds, {name: ite(has_any, end, term) for name, term in following.items()}
