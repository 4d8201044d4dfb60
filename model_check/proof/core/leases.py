"""The proof goals for reads by a leader's lease (dissertation §6.4.1), on one symbolic step.

`spec.proof.leases` proves such reads linearizable, if each step meets some conditions (*guards*).
These speak of ghost variables, the *evidence*, such as the last numbered heartbeat (*round*) that a
peer has answered. `at_start` and `at_end` update them for a step of the core, `lease_goals` states
the guards, and `lease_invariant` ties the server's fields to its evidence.

A server is *bound* once it has answered a round, until its timer fires or its term changes. The
evidence has "expired_round", the last round whose lease has ended, only in a case with leases.

The guards apply only with ``lease_reads``. All other goals hold whenever timers fire.
"""

from collections.abc import Callable, Iterator
from functools import cache, partial
from typing import NamedTuple

from model_check.proof.core.configurations import has_quorum, have_same_voters
from model_check.proof.core.evidence import OwnEvidence, with_values
from model_check.proof.core.views import (
    ConfigView,
    ServerView,
    StepView,
    if_a,
    is_a,
    kinds_of,
    optional,
    part,
    term,
)
from model_check.proof.interpreter.binders import for_all
from model_check.proof.interpreter.sequences import for_some
from model_check.proof.interpreter.terms import (
    FALSE,
    SERVERS,
    TRUE,
    ZERO,
    Sym,
    disjunction,
    ite,
    maximum,
    minimum,
)
from model_check.proof.interpreter.values import SymObject
from raft_ref import events
from raft_ref.messages import AppendEntriesReply, TimeoutNow
from raft_ref.types import Follower, Leader

HAS_QUORUM = "a quorum has given the lease"
"""A part of the local invariant."""


def _has_answered(
    config: ConfigView, voters: ServerView, evidence: OwnEvidence, number: Sym
) -> Sym:
    """Whether a quorum of the members that ``voters`` knows has answered this round or a later."""
    acknowledged = evidence["acknowledged_round"]
    return has_quorum(
        config, voters, lambda it: it.equals(config.id) | (acknowledged(it) >= number)
    )


class LeaseGivers(NamedTuple):
    """The servers that have answered the round which a leader has confirmed."""

    server: ServerView
    evidence: OwnEvidence
    voters: ServerView
    """The state by whose members they are counted."""


def more_are_a_quorum(config: ConfigView, old: LeaseGivers, new: LeaseGivers) -> Sym:
    """The law that a superset of a quorum is a quorum of the same voters. Solvers miss it."""

    def holds(first: SymObject, second: SymObject) -> Sym:
        one, other = (term(each, "reads", "confirmed") for each in (first, second))
        had, has = (each.evidence["acknowledged_round"] for each in (old, new))
        are_more = for_all(SERVERS, lambda it: (had(it) >= one).implies(has(it) >= other))
        was_quorum = _has_answered(config, old.voters, old.evidence, one)
        given = have_same_voters(config, old.voters, new.voters) & are_more & was_quorum
        return given.implies(_has_answered(config, new.voters, new.evidence, other))

    return if_a(
        old.server.role, Leader, lambda first: if_a(new.server.role, Leader, partial(holds, first))
    )


def confirms_reads(config: ConfigView, server: ServerView, evidence: OwnEvidence) -> Sym:
    """Whether the action ``check-lease`` confirms a read. Any round would do as its witness."""
    if "expired_round" not in evidence:
        return FALSE

    def holds(leader: SymObject) -> Sym:
        number = term(leader, "reads", "confirmed")
        runs = ~evidence["has_transferred"]() & (evidence["expired_round"]() < number)
        return runs & _has_answered(config, server, evidence, number)

    return config.has("lease_reads") & is_a(server.role, Leader) & if_a(server.role, Leader, holds)


def at_start(step: StepView, evidence: OwnEvidence) -> OwnEvidence:
    """The evidence once the step's read has begun, and its timer has fired."""
    event = step.event
    if event is None or "expired_round" not in evidence:
        return evidence
    if event.kind in (events.ContactLost, events.ElectionTimeout):
        return with_values(evidence, is_bound=FALSE)
    if event.kind is events.LeaseExpired:  # no timer runs for a round that was not sent
        number = minimum(term(event, "round"), evidence["sent_round"]())
        return with_values(evidence, expired_round=maximum(evidence["expired_round"](), number))
    if event.kind is not events.ReadRequest:
        return evidence
    confirms = confirms_reads(step.config, step.before, evidence)

    def changed(name: str, value: Sym) -> Callable[[Sym], Sym]:
        old = evidence[name]
        return cache(lambda it: ite(confirms & it.equals(term(event, "id")), value, old(it)))

    values = {"read_is_confirmed": TRUE, "read_has_led": TRUE}
    values["read_inherited_index"] = evidence["inherited_index"]()
    return {**evidence, **{name: changed(name, value) for name, value in values.items()}}


def at_end(step: StepView, evidence: OwnEvidence) -> OwnEvidence:
    """The evidence after the step's term, role and messages."""
    if "expired_round" not in evidence:
        return evidence
    transfers = _sends(step, TimeoutNow, lambda _: TRUE)
    return with_values(
        evidence,
        is_bound=(evidence["is_bound"]() & step.keeps_term) | _answers_round(step),
        has_transferred=(evidence["has_transferred"]() & step.leads) | transfers,
        expired_round=ite(step.leads, evidence["expired_round"](), ZERO),
    )


def _sends(step: StepView, kind: type, holds: Callable[[SymObject], Sym]) -> Sym:
    def is_one(output: SymObject) -> Sym:
        sent = output.fields.get("message")
        return holds(sent) if isinstance(sent, SymObject) and sent.kind is kind else FALSE

    return for_some(
        step.outputs, lambda each: disjunction(when & is_one(it) for when, it in kinds_of(each))
    )


def _answers_round(step: StepView) -> Sym:
    return _sends(step, AppendEntriesReply, lambda reply: term(reply, "round") > 0)


def lease_goals(step: StepView) -> Iterator[tuple[str, Sym]]:
    """A driver keeps the assumption about timers by counting from `ResetElectionTimer`."""
    resets = for_some(step.outputs, lambda each: is_a(each, events.ResetElectionTimer))
    is_bound = step.config.has("lease_reads") & _answers_round(step)
    yield "a server that answers a round resets its timer", is_bound.implies(resets)


def lease_invariant(
    config: ConfigView, server: ServerView, evidence: OwnEvidence, voters: ServerView
) -> Iterator[tuple[str, Sym]]:
    """The members that have confirmed its rounds are those that ``voters`` knows."""
    is_on = config.has("lease_reads")

    def knows_ends(leader: SymObject) -> Sym:
        has_begun = evidence["has_transferred"]() | optional(part(leader, "transferee"))[0]
        has_expired = evidence["expired_round"]() <= term(leader, "reads", "expired")
        is_natural = term(leader, "reads", "revoked") >= 0
        return (
            has_expired & is_natural & has_begun.implies(term(leader, "reads", "has_transferred"))
        )

    def has_quorum_behind(leader: SymObject) -> Sym:
        number = term(leader, "reads", "confirmed")
        is_new = term(leader, "reads", "revoked") < number
        return is_new.implies(_has_answered(config, voters, evidence, number))

    in_contact = if_a(server.role, Follower, lambda it: term(it, "in_contact"))
    is_kept = is_a(server.role, Follower) & in_contact & (server.term >= 1)
    yield "a server that is bound is in contact", (is_on & evidence["is_bound"]()).implies(is_kept)
    yield (
        "a leader knows that a lease has ended",
        is_on.implies(if_a(server.role, Leader, knows_ends)),
    )
    yield (
        HAS_QUORUM,
        is_on.implies(if_a(server.role, Leader, has_quorum_behind)),
    )
