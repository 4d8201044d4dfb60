"""Proves that a server of raft-ref's own Raft, the *core*, knows all configurations in its log but
the last to be committed.

This matters if a configuration takes effect *on apply*, and not when it is appended.
`on_apply_obligations` returns the formulas that ``raft-ref prove`` gives to an SMT solver. A
*guard* is a condition that each step of a server is assumed to meet.

MEMBERS-KNOWN-COMMITTED demands that of a candidate. The core does not test it before an election:
a request that brings a configuration also commits the configurations before it. The rules allow a
lower ``leaderCommit``, so this is an induction on top of the extended proof, with one more guard.
"""

from collections.abc import Callable, Iterator

from spec.proof.actions.action import DELIVERY, EVENT, SERVER
from spec.proof.established import established
from spec.proof.extended.vocabulary import ON_APPLY, is_configuration
from spec.proof.induction import Obligation
from spec.proof.logic.formulas import And, Equal, Expr, ForAll, If, Implies, Or, expr_of
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.state import ClusterState
from spec.proof.step import SymbolicEvent, SymbolicServer, SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    has_entry_for,
    kind,
    leader_commit,
    message_term,
    prev_log_index,
    prev_log_term,
    sent_entry,
)

GUARD = "a-request-commits-earlier-configurations"
_INVARIANT = "requests-commit-earlier-configurations"
_FACT = "request-commits-configurations"
_OF_REQUESTS = (
    *(_INVARIANT, "append-entries-are-from-leaders", "append-entries-match-leader-log"),
    "leaders-have-reached-term",
)
_FOR_INVARIANT = (
    *(*_OF_REQUESTS, GUARD, "APPEND-LEADER", "leader-logs-are-recorded", "leaders-are-recorded"),
    *("APPEND-TRUTHFUL", "only-appends", "log-is-recorded"),
)
_FOR_FACT = (
    *(*_OF_REQUESTS, "delivery", "bases-are-in-whole-log"),
    *("logs-have-leader-prefixes", "leader-logs-have-leader-prefixes"),
)


def _commits_earlier(when: Expr, request: Expr, is_needed: Callable[[Expr], Expr]) -> Expr:
    """Whether an AppendEntries commits each needed index that precedes a configuration in it."""

    def commits(last: Expr, i: Expr) -> Expr:
        is_sent = And(has_entry_for(request, last), is_configuration(sent_entry(request, last)))
        is_earlier = And(is_sent, expr_of(1) <= i, i < last, is_needed(i))
        return Implies(is_earlier, i <= leader_commit(request))

    is_request = And(ON_APPLY, when, Equal(kind(request), APPEND_ENTRIES))
    return Implies(is_request, ForAll(("Int", "Int"), commits))


def of_sent_request(step: SymbolicStep) -> Expr:
    """The `GUARD`. A discarded entry may have been a configuration."""
    log = step.after.log
    output = step.output
    return _commits_earlier(
        output.is_send, output.message, lambda i: Or(i <= log.base, is_configuration(log.at(i)))
    )


def of_received_request(server: SymbolicServer, event: SymbolicEvent) -> Expr:
    """The fact that the proof of the core assumes, about the log that a request would leave."""
    log = server.log
    request = event.message
    previous = prev_log_index(request)

    def names_members(i: Expr) -> Expr:
        is_kept = And(log.covers(i), log.has_term(previous, prev_log_term(request)))
        is_own = And(is_kept, is_configuration(log.at(i)))
        return If(previous < i, is_configuration(sent_entry(request, i)), is_own)

    return _commits_earlier(event.is_receipt, request, names_members)


def _invariant(state: ClusterState) -> Expr:
    def holds(m: Expr) -> Expr:
        log = state.leader_log(message_term(m))
        return _commits_earlier(state.sent(m), m, lambda i: is_configuration(log.at(i)))

    return ForAll(("Message",), holds)


def on_apply_obligations() -> Iterator[Obligation]:
    """That the fact holds of every request, if all servers obey the guard."""
    _, theory = established(with_changes=True)
    before = {_INVARIANT: _invariant(theory.pre)}
    yield theory.obligation("initiation", _INVARIANT, "", _invariant(theory.initial), {}, ())
    for action in theory.actions:
        given = {**before, **action.known, GUARD: of_sent_request(action.step)}
        if not is_alpha_equivalent(goal := _invariant(action.post), before[_INVARIANT]):
            yield theory.obligation(
                "consecution", _INVARIANT, action.name, goal, given, _FOR_INVARIANT
            )
    fact = of_received_request(theory.pre.server(SERVER), EVENT)
    yield theory.obligation("lemma", _FACT, "", fact, {**before, "delivery": DELIVERY}, _FOR_FACT)
