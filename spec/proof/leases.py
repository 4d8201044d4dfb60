"""Proves that a Raft leader's reads under a lease are linearizable, given one assumption about
timers (dissertation §6.4.1).

`lease_obligations` returns the formulas that ``raft-ref prove`` gives to an SMT solver. A *round*
is a numbered heartbeat, whose answers give the lease. A *guard* is a condition on each step of a
server, and the *core* is raft-ref's own Raft.

The assumption: a server's election timer does not fire while the lease of a round that it has
answered still runs at the leader (`_timer_may_fire`). All servers must obey `lease_guards`.

A leader may *confirm* a read at once if a quorum has answered a round that has not expired. Suppose
that a later leader exists. One of those servers has then voted for the first later leader. But
until there is one, only a timer or a transfer takes such a server out of its term. So none exists.

This is an induction on top of either proof of the rules. It adds ghost variables, three actions and
some invariants, and shows that the new actions keep the invariants of that proof. LinearizableReads
then follows as it does there. The core is proved to obey the guards. They allow less than the rules
on leases do.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, replace
from typing import Annotated, get_type_hints

from spec.proof.actions import read
from spec.proof.actions.action import SERVER, updated
from spec.proof.established import established
from spec.proof.extended import state as extended_state
from spec.proof.extended.in_force import leader_has_voters
from spec.proof.extended.invariants.read import NO_INDEX
from spec.proof.extended.own_step import UNCHANGED
from spec.proof.extended.vocabulary import intersect
from spec.proof.induction import Induction, InductionAction, Obligation
from spec.proof.logic.formulas import (
    FALSE,
    And,
    Equal,
    Expr,
    ForAll,
    FunctionSymbol,
    If,
    Implies,
    Max,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.logic.smtlib import is_alpha_equivalent
from spec.proof.state import PRE, ClusterState, StateSymbol
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    APPEND_ENTRIES_REPLY,
    INSTALL_SNAPSHOT,
    LEADER,
    REQUEST_VOTE,
    TIMEOUT_NOW,
    by_transfer,
    is_confirming,
    is_electing,
    is_member,
    kind,
    message_round,
    message_term,
)

_TERM = PRE.current_term(SERVER)


@dataclass(frozen=True, slots=True)
class LeaseGhosts:
    """The further state."""

    expired_round: Annotated[StateSymbol, "Int", 1]
    """By leader: the last round whose lease has expired."""
    has_transferred: Annotated[StateSymbol, "Bool", 1]
    """By leader: whether it has sent TimeoutNow."""
    is_bound: Annotated[StateSymbol, "Bool", 1]
    """By server: whether it has answered a round of its term since its timer last fired."""
    is_superseded: Annotated[StateSymbol, "Bool", 1]
    """By term: whether a leader of a later term was elected."""
    electors: Annotated[StateSymbol, "Quorum", 1]
    """By term: the quorum that elected the first of these."""


GHOSTS = LeaseGhosts(
    **{
        name: FunctionSymbol(name, *part.__metadata__)
        for name, part in get_type_hints(LeaseGhosts, include_extras=True).items()
    }
)
_INITIAL = replace(
    GHOSTS,
    expired_round=lambda _: expr_of(0),
    **dict.fromkeys(("has_transferred", "is_bound", "is_superseded"), lambda _: FALSE),
)


HAS_RECEIVED = constant("has_received", "Bool")
EARLIER_MESSAGE = constant("earlier", "Message")
"""A message that the server has received, in this step or an earlier one."""


def lease_guards(step: SymbolicStep, is_bound: Expr, has_led: Expr) -> dict[str, Expr]:
    """What a step must obey, if the server ``is_bound`` before it, and ``has_led`` the term that
    it has afterwards."""
    term = step.before.current_term
    received = step.event.message
    sent = step.output.message
    is_released = Or(
        And(step.received(TIMEOUT_NOW), term <= message_term(received)),
        And(step.received(APPEND_ENTRIES), term < message_term(received)),
        And(step.received(INSTALL_SNAPSHOT), term < message_term(received)),
        And(step.received(REQUEST_VOTE), by_transfer(received), term < message_term(received)),
    )
    leads = Equal(step.after.role, LEADER)
    is_told = And(HAS_RECEIVED, Equal(kind(EARLIER_MESSAGE), TIMEOUT_NOW))
    is_asked = And(is_told, Equal(message_term(EARLIER_MESSAGE) + 1, message_term(sent)))
    return {
        "LEASE-KEPT": Implies(And(is_bound, Not(step.keeps_term)), is_released),
        "LEASE-TRANSFER": And(
            Implies(step.sends(TIMEOUT_NOW), And(leads, step.sends_current_term)),
            Implies(And(step.sends(REQUEST_VOTE), by_transfer(sent)), is_asked),
        ),
        "a-term-is-led-once": Implies(And(leads, Not(step.leads)), Not(has_led)),
    }


# --- invariants ----------------------------------------------------------------------------------


def _may_hold(state: ClusterState, ghosts: LeaseGhosts, leader: Expr) -> Expr:
    return And(Equal(state.role(leader), LEADER), Not(ghosts.has_transferred(leader)))


def _depends_on(state: ClusterState, ghosts: LeaseGhosts, leader: Expr, server: Expr) -> Expr:
    """Whether a server has answered a round whose lease still runs."""
    answered = state.answered_round(server, state.current_term(leader))
    return And(_may_hold(state, ghosts, leader), ghosts.expired_round(leader) < answered)


def _invariants(state: ClusterState, ghosts: LeaseGhosts) -> dict[str, Expr]:
    def has_ended(term: Expr) -> Expr:
        def is_over(n: Expr) -> Expr:
            return Not(And(_may_hold(state, ghosts, n), Equal(state.current_term(n), term)))

        return And(state.has_leader(term), ForAll(("Node",), is_over))

    # Once a transfer was sent, the leader of its term holds no lease.
    def ends_leases(m: Expr) -> Expr:
        is_marked = And(Equal(kind(m), REQUEST_VOTE), by_transfer(m))
        return And(
            Implies(And(state.sent(m), Equal(kind(m), TIMEOUT_NOW)), has_ended(message_term(m))),
            Implies(And(state.sent(m), is_marked), has_ended(message_term(m) - 1)),
        )

    # If the lease of n depends on m, then m stays in that term while no later leader exists, and is
    # not among the electors of the first one.
    def is_protected(n: Expr, m: Expr) -> Expr:
        term = state.current_term(n)
        stays = And(Equal(state.current_term(m), term), ghosts.is_bound(m))
        is_free = And(Not(is_member(m, ghosts.electors(term))), ghosts.is_superseded(term))
        is_kept = Or(is_free, And(Not(ghosts.is_superseded(term)), stays))
        return Implies(_depends_on(state, ghosts, n, m), is_kept)

    def has_moved_on(t: Expr, m: Expr) -> Expr:
        has_elected = And(ghosts.is_superseded(t), is_member(m, ghosts.electors(t)))
        return Implies(has_elected, t < state.current_term(m))

    formulas = {
        "expired-rounds-are-nonnegative": ForAll(
            ("Node",), lambda n: expr_of(0) <= ghosts.expired_round(n)
        ),
        "later-leaders-supersede": ForAll(
            ("Int", "Int"),
            lambda t, u: Implies(And(state.has_leader(u), t < u), ghosts.is_superseded(t)),
        ),
        "electors-have-moved-on": ForAll(("Int", "Node"), has_moved_on),
        "transfers-end-leases": ForAll(("Message",), ends_leases),
        "leases-are-protected": ForAll(("Node", "Node"), is_protected),
    }
    if isinstance(state, extended_state.ExtendedClusterState):
        # No log has an entry at `NO_INDEX`, so every later leader "overrules" it. The extended
        # proof thus already records the first later leader of each term.
        def has_overruled(t: Expr) -> Expr:
            quorum = state.election_quorum(state.overruled_in(t, NO_INDEX))
            return And(
                Equal(ghosts.is_superseded(t), state.overruled(t, NO_INDEX)),
                Implies(ghosts.is_superseded(t), Equal(ghosts.electors(t), quorum)),
            )

        formulas["electors-have-overruled"] = ForAll(("Int",), has_overruled)
    else:
        formulas["electors-are-electing"] = ForAll(
            ("Int",), lambda t: Implies(ghosts.is_superseded(t), is_electing(ghosts.electors(t)))
        )
    return formulas


# --- actions -------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True)
class _LeaseAction:
    """An action, with its effect on the ghosts, and the lemmas that are proved for it here."""

    own: InductionAction
    ghosts: LeaseGhosts = GHOSTS
    lemmas: tuple[tuple[str, Expr], ...] = ()


def _with_ghosts(action: InductionAction) -> _LeaseAction:
    """An action of the proof of the rules, with `lease_guards` and its effect on the ghosts."""
    step = action.step
    sent = action.step.output.message
    has_led = PRE.was_leader(SERVER, step.after.current_term)
    guards = lease_guards(step, GHOSTS.is_bound(SERVER), has_led)
    guards["earlier-delivery"] = Implies(HAS_RECEIVED, PRE.sent(EARLIER_MESSAGE))
    action = action._replace(hypotheses={**action.hypotheses, **guards})

    def set_if(part: StateSymbol, condition: Expr) -> StateSymbol:
        return updated(part, Or(part(SERVER), condition))

    if action.name == "enter-term":
        return _LeaseAction(action, replace(GHOSTS, is_bound=updated(GHOSTS.is_bound, FALSE)))
    if action.name == "send":
        answers = And(step.sends(APPEND_ENTRIES_REPLY), expr_of(0) < message_round(sent))
        transfers = set_if(GHOSTS.has_transferred, step.sends(TIMEOUT_NOW))
        bound = set_if(GHOSTS.is_bound, answers)
        return _LeaseAction(action, replace(GHOSTS, is_bound=bound, has_transferred=transfers))
    return _elected(action) if action.name == "win-election" else _LeaseAction(action)


def _elected(action: InductionAction) -> _LeaseAction:
    voters = action.post.election_quorum(_TERM)
    ghosts = replace(
        GHOSTS,
        expired_round=updated(GHOSTS.expired_round, expr_of(0)),
        has_transferred=updated(GHOSTS.has_transferred, FALSE),
        is_superseded=lambda t: Or(GHOSTS.is_superseded(t), t < _TERM),
        electors=lambda t: If(GHOSTS.is_superseded(t), GHOSTS.electors(t), voters),
    )
    lemmas = {
        "is-first-leader": Not(PRE.has_leader(_TERM)),
        "no-round-was-answered": ForAll(("Node",), lambda m: PRE.answered_round(m, _TERM) <= 0),
        "voters-have-reached-term": ForAll(
            ("Node",), lambda m: Implies(is_member(m, voters), PRE.current_term(m) >= _TERM)
        ),
    }
    return _LeaseAction(action, ghosts, (*lemmas.items(),))


def _timer_may_fire(server: Expr) -> Expr:
    """The assumption about timers."""
    return ForAll(("Node",), lambda n: Not(_depends_on(PRE, GHOSTS, n, server)))


def _timers(pre: ClusterState) -> Iterator[_LeaseAction]:
    """Each comes first in the step of its event."""
    step = UNCHANGED
    later = Max(GHOSTS.expired_round(SERVER), constant("expiring_round", "Int"))
    yield _LeaseAction(
        InductionAction("time-out", step, pre, {"timer-may-fire": _timer_may_fire(SERVER)}),
        replace(GHOSTS, is_bound=updated(GHOSTS.is_bound, FALSE)),
    )
    yield _LeaseAction(
        InductionAction("expire-lease", step, pre, {}),
        replace(GHOSTS, expired_round=updated(GHOSTS.expired_round, later)),
    )


def _check_lease(theory: Induction) -> _LeaseAction:
    """As ``check-read``, but any round counts that has not expired."""
    is_extended = theory.pre is extended_state.PRE
    is_quorum = UNCHANGED.is_quorum if is_extended else is_confirming
    basic = read.check_read(is_quorum, after=GHOSTS.expired_round(SERVER))
    known = {**basic.hypotheses(), "no-transfer": Not(GHOSTS.has_transferred(SERVER))}
    post = extended_state.extended_post(basic.post) if is_extended else basic.post
    confirmers = basic.skolem_constants["confirmers"]
    electors = GHOSTS.electors(_TERM)
    (quorum,) = confirmers.constants
    confirms = confirmers.condition(quorum)
    is_superseded = GHOSTS.is_superseded(_TERM)
    known |= {"may-count": UNCHANGED.may_count} if is_extended else {}
    has_voters = leader_has_voters.proof().shows
    lemmas = {
        **({"has-voters": has_voters} if is_extended else {}),
        "quorums-meet": Implies(And(confirms, is_superseded), intersect(quorum, electors)),
        "is-not-superseded": Implies(confirms, Not(is_superseded)),
        **basic.lemmas,
    }
    return _LeaseAction(
        InductionAction("check-lease", basic.step, post, known), GHOSTS, (*lemmas.items(),)
    )


# --- obligations ---------------------------------------------------------------------------------

_LEADS = "leader leaders-are-recorded leaders-have-reached-term "
_OF_ACTIONS = (
    "TERM-MONOTONIC RESTART-TERM TERM-STEP-DOWN changes-term follower no-leader not-a-leader "
    "is-first-leader voters-have-reached-term unconfirmed-read "
)
_NEEDED: Mapping[str, str] = {
    "is-first-leader": "a-term-is-led-once not-a-leader candidate no-other-leader "
    "leader-of-term-was-leader",
    "no-round-was-answered": "is-first-leader answered-rounds-were-sent rounds-are-sent-by-leaders",
    "voters-have-reached-term": "is-first-leader ELECT-QUORUM not-a-leader voters "
    "received-votes-were-given votes-are-durable votes-are-of-terms-reached",
    "electors-have-moved-on": _OF_ACTIONS,
    "electors-are-electing": "is-first-leader ELECT-QUORUM not-a-leader voters "
    "majority-alone-is-only-server",
    "electors-have-overruled": "is-first-leader first-overruling-leaders-follow-directly",
    "transfers-end-leases": f"{_OF_ACTIONS} {_LEADS} LEASE-TRANSFER earlier-delivery "
    "one-leader-per-term leaders-are-unique-and-durable",
    "leases-are-protected": f"{_OF_ACTIONS} LEASE-KEPT READ-ROUND delivery timer-may-fire "
    "no-round-was-answered expired-rounds-are-nonnegative electors-have-moved-on "
    "transfers-end-leases later-leaders-supersede append-entries-are-from-leaders "
    "leaders-have-reached-term sent-snapshots-match-leader-log",
    "has-voters": "leader may-count leader-has-voters",
    "quorums-meet": f"{_LEADS} majorities-intersect has-voters electors-have-overruled "
    "electors-are-electing may-count overruling-quorums-meet-leader",
    "is-not-superseded": "leader no-transfer quorums-meet electors-have-moved-on "
    "leases-are-protected received-answers-were-given",
    "no-later-term-is-required": "unconfirmed-read is-not-superseded later-leaders-supersede "
    "required-index-is-committed committed-is-on-majority committed-index-is-counted",
    "earlier-commit-is-in-log": f"{_LEADS} unconfirmed-read required-index-is-committed "
    "committed-is-on-majority committed-index-is-counted later-leaders-have-committed-entries "
    "leaders-inherit-counted-entries leaders-inherit-earlier-entries",
    "confirmed-reads-cover-required-index": "unconfirmed-read leader leaders-are-recorded "
    "earlier-commit-is-in-log earlier-entries-are-inherited no-later-term-is-required "
    "required-index-is-committed",
}
"""By lemma or invariant: the hypotheses from which it follows, besides the invariant itself."""


def lease_obligations(*, with_changes: bool) -> Iterator[Obligation]:
    """Those on top of `spec.proof`; ``with_changes``, also of `spec.proof.extended`."""
    for theory in established(with_changes=with_changes):
        for name, goal in _invariants(theory.initial, _INITIAL).items():
            yield theory.obligation("initiation", name, "", goal, {}, ())
        added = (*_timers(theory.pre), _check_lease(theory))
        for action in (*map(_with_ghosts, theory.actions), *added):
            yield from _of_action(theory, action, is_added=action in added)


def _of_action(theory: Induction, action: _LeaseAction, *, is_added: bool) -> Iterator[Obligation]:
    name = action.own.name
    before = _invariants(theory.pre, GHOSTS)
    given = {**before, **action.own.known}
    for about, goal in action.lemmas:
        yield theory.obligation("lemma", about, name, goal, given, _NEEDED[about].split())
        given[about] = goal
    after = _invariants(action.own.post, action.ghosts)
    for each in theory.invariants if is_added else ():
        before[each.name] = theory.known[each.name]
        after[each.name] = each.formula(action.own.post)
    for about, goal in after.items():
        if not is_alpha_equivalent(goal, before[about]):
            needed = about, *_NEEDED.get(about, "unconfirmed-read").split()
            yield theory.obligation("consecution", about, name, goal, given, needed)
