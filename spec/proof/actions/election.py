"""The transitions of the proof's model of Raft that change a server's term, vote or role.

Each function returns a `ProofAction`: formulas for one step of ``SERVER``, and for the cluster's
state after it in terms of the state before, ``PRE``. That includes *ghost variables*, which record
history for the invariants, such as the leader of each term. The rules on when the step is allowed
are added as guards; see `action`.
"""

from dataclasses import replace

from spec.proof.actions.action import (
    READ,
    SERVER,
    ProofAction,
    SkolemConstants,
    step_to,
    updated,
    was_no_leader,
)
from spec.proof.logic.formulas import (
    FALSE,
    And,
    Distinct,
    Equal,
    Expr,
    ForAll,
    If,
    Implies,
    Not,
    Or,
    constant,
    expr_of,
)
from spec.proof.state import PRE
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import FOLLOWER, LEADER, SymbolicLog, entry_term

_NEW_ROLE = constant("new_role", "Int")


def enter_term() -> ProofAction:
    """The term changes. Vote and evidence belonged to the old term, and are reset; the log is
    recorded as the one with which the server enters the new term. Unconfirmed reads begin anew."""
    own = PRE.server(SERVER)
    term = constant("new_term", "Int")

    def is_entered(n: Expr, t: Expr) -> Expr:
        return And(Equal(n, SERVER), Equal(t, term))

    def begins_anew(n: Expr, r: Expr) -> Expr:
        return And(Equal(n, SERVER), Not(PRE.read_is_confirmed(n, r)))

    post = replace(
        PRE,
        current_term=updated(PRE.current_term, term),
        has_voted=updated(PRE.has_voted, FALSE),
        role=updated(PRE.role, _NEW_ROLE),
        votes_granted=lambda n, m: And(Distinct(n, SERVER), PRE.votes_granted(n, m)),
        acknowledged_index=lambda n, m: If(Equal(n, SERVER), 0, PRE.acknowledged_index(n, m)),
        confirmed_index=updated(PRE.confirmed_index, expr_of(0)),
        received_leader_commit=updated(PRE.received_leader_commit, expr_of(0)),
        sent_round=updated(PRE.sent_round, expr_of(0)),
        received_round=updated(PRE.received_round, expr_of(0)),
        led_commit_index=updated(PRE.led_commit_index, expr_of(0)),
        acknowledged_round=lambda n, m: If(Equal(n, SERVER), 0, PRE.acknowledged_round(n, m)),
        read_round=lambda n, r: If(begins_anew(n, r), 0, PRE.read_round(n, r)),
        read_commit_index=lambda n, r: If(begins_anew(n, r), 0, PRE.read_commit_index(n, r)),
        read_has_led=lambda n, r: And(Not(begins_anew(n, r)), PRE.read_has_led(n, r)),
        start_entry=lambda n, t, i: If(
            is_entered(n, t), PRE.log_entry(SERVER, i), PRE.start_entry(n, t, i)
        ),
        start_length=lambda n, t: If(is_entered(n, t), own.log.length, PRE.start_length(n, t)),
    )
    after = replace(own, current_term=term, has_voted=FALSE, role=_NEW_ROLE)
    step = step_to(after, evidence=post.evidence(SERVER, READ))
    return ProofAction("enter-term", "enters a new term, without a vote", step, post, _enters)


def _enters(step: SymbolicStep) -> dict[str, Expr]:
    # TERM-STEP-DOWN forbids to remain leader. If that rule is left out, the action must allow it:
    # then an invariant shows what goes wrong, rather than a step that cannot be decomposed.
    role = Or(Equal(step.after.role, FOLLOWER), step.leads_with_peers)
    return {"changes-term": Not(step.keeps_term), "follower": role}


def vote() -> ProofAction:
    """The vote changes, within the term; or stays absent."""
    own = PRE.server(SERVER)
    has_voted = constant("has_new_vote", "Bool")
    candidate = constant("new_vote", "Node")
    post = replace(
        PRE,
        has_voted=updated(PRE.has_voted, has_voted),
        voted_for=updated(PRE.voted_for, candidate),
        voted=lambda n, t, c: Or(
            PRE.voted(n, t, c),
            And(has_voted, Equal(n, SERVER), Equal(t, own.current_term), Equal(c, candidate)),
        ),
    )
    step = step_to(replace(own, has_voted=has_voted, voted_for=candidate))
    return ProofAction("vote", "votes", step, post)


def change_role() -> ProofAction:
    """The role changes, but not to leader."""
    post = replace(PRE, role=updated(PRE.role, _NEW_ROLE))
    step = step_to(replace(PRE.server(SERVER), role=_NEW_ROLE))
    does = "becomes a follower or a candidate"
    return ProofAction("change-role", does, step, post, _is_no_leader)


def _is_no_leader(step: SymbolicStep) -> dict[str, Expr]:
    return {"not-a-leader": Distinct(step.after.role, LEADER)}


def win_election() -> ProofAction:
    """The role changes to leader: from now on, the server's log is the log of the leader of its
    term."""
    own = PRE.server(SERVER)
    quorum = constant("voters", "Quorum")
    term = own.current_term
    log = own.log.whole
    known = PRE.known_index(SERVER)
    step = step_to(replace(own, role=LEADER))
    raises_commit = PRE.leader_commit_index(term) < known
    inherited = constant("last_inherited", "Int")
    has_led = PRE.was_leader(SERVER, term)

    def is_own(t: Expr) -> Expr:
        return Equal(t, term)

    post = replace(
        PRE,
        role=updated(PRE.role, LEADER),
        inherited_index=updated(
            PRE.inherited_index, If(has_led, PRE.inherited_index(SERVER), inherited)
        ),
        was_leader=lambda n, t: Or(PRE.was_leader(n, t), And(Equal(n, SERVER), is_own(t))),
        has_leader=lambda t: Or(PRE.has_leader(t), is_own(t)),
        leader=lambda t: If(is_own(t), SERVER, PRE.leader(t)),
        election_quorum=lambda t: If(is_own(t), quorum, PRE.election_quorum(t)),
        leader_entry=lambda t, i: If(is_own(t), log.at(i), PRE.leader_entry(t, i)),
        leader_length=lambda t: If(is_own(t), log.length, PRE.leader_length(t)),
        matched=lambda n, t, i: Or(
            PRE.matched(n, t, i), And(Equal(n, SERVER), is_own(t), log.covers(i))
        ),
        leader_commit_index=lambda t: If(
            And(is_own(t), raises_commit), known, PRE.leader_commit_index(t)
        ),
        leader_commit_term=lambda t: If(
            And(is_own(t), raises_commit), PRE.commit_term(SERVER), PRE.leader_commit_term(t)
        ),
    )
    return ProofAction(
        "win-election",
        "becomes leader",
        step,
        post,
        was_no_leader,
        {"voters": SkolemConstants(("Quorum",), step.is_elected_by, (quorum,))},
        {"no-other-leader": Implies(PRE.has_leader(term), has_led)},
        "election",
        {"last-inherited": _is_last_before(own.log, term, inherited)},
    )


def _is_last_before(log: SymbolicLog, term: Expr, index: Expr) -> Expr:
    """Whether an index is that of the last entry of a term before ``term``; of the base if there is
    none."""

    def is_earlier(i: Expr) -> Expr:
        return And(log.covers(i), entry_term(log.at(i)) < term)

    is_last = ForAll(("Int",), lambda i: Implies(is_earlier(i), i <= index))
    return And(Or(Equal(index, log.base), is_earlier(index)), is_last)
