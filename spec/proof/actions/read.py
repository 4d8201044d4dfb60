"""The transitions of the proof's model of Raft in which a read begins, is confirmed, or ends.

A leader *confirms* a read by a quorum's answers to a *round*, a numbered heartbeat (dissertation
§6.4). Each function returns a `ProofAction`: formulas for one step of ``SERVER`` from the cluster's
state ``PRE``. They change only the record of pending reads, as in
`spec.observation.extensions.reads.ReadEvidence` without leases, and *ghost variables*, which record
history for the invariants.

Each action is about one read, ``READ``; a step takes it for every read that it concerns.
"""

from collections.abc import Callable
from dataclasses import replace

from spec.proof.actions.action import (
    NO_OUTPUT,
    READ,
    SERVER,
    ProofAction,
    SkolemConstants,
    step_to,
    updated,
)
from spec.proof.logic.formulas import (
    FALSE,
    TRUE,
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
from spec.proof.state import PRE, ClusterState, StateSymbol
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import LEADER, entry_term, is_confirming, is_member


def _with(**values: Expr) -> ClusterState:
    """The state in which these parts have other values for `READ` at `SERVER`."""

    def changed(part: StateSymbol, value: Expr) -> StateSymbol:
        return lambda n, r: If(And(Equal(n, SERVER), Equal(r, READ)), value, part(n, r))

    return replace(PRE, **{name: changed(getattr(PRE, name), new) for name, new in values.items()})


def begin_read() -> ProofAction:
    """A read is requested. From now on it requires all that any server has committed."""
    post = _with(
        read_is_pending=TRUE,
        read_round=PRE.sent_round(SERVER),
        read_commit_index=PRE.led_commit_index(SERVER),
        read_has_led=FALSE,
        read_is_confirmed=FALSE,
        required_index=PRE.highest_commit(),
        required_term=PRE.highest_commit_term(),
        required_quorum=PRE.election_quorum(PRE.highest_commit_term()),
    )
    return ProofAction(
        "begin-read", "is asked for a read", step_to(PRE.server(SERVER)), post, _is_new
    )


def _is_new(step: SymbolicStep) -> dict[str, Expr]:
    return {"new-read": Not(step.evidence.read.is_pending)}


def check_read(
    is_quorum: Callable[[Expr], Expr] = is_confirming, after: Expr | None = None
) -> ProofAction:
    """The server leads while a read is unconfirmed. The read is confirmed if a quorum has
    answered a round that was first sent after it began.

    ``is_quorum`` says which values of the sort `Quorum` count. With a lease, all rounds
    ``after`` another one count."""
    quorum = constant("confirmers", "Quorum")
    old = PRE.read_round(SERVER, READ) if after is None else after

    def has_answered(m: Expr) -> Expr:
        is_later = old < PRE.acknowledged_round(SERVER, m)
        return Or(Equal(m, SERVER), is_later)

    def confirms(q: Expr) -> Expr:
        have_answered = ForAll(("Node",), lambda m: Implies(is_member(m, q), has_answered(m)))
        return And(is_quorum(q), have_answered)

    post = _with(
        read_has_led=TRUE,
        read_inherited_index=PRE.inherited_index(SERVER),
        read_is_confirmed=confirms(quorum),
    )
    term = PRE.current_term(SERVER)
    required_term = PRE.required_term(SERVER, READ)
    requires = expr_of(0) < PRE.required_index(SERVER, READ)
    log = PRE.leader_log(term)
    last = PRE.committed_index(required_term)
    lemmas = {
        "no-later-term-is-required": Implies(
            And(requires, confirms(quorum)), required_term <= term
        ),
        "earlier-commit-is-in-log": Implies(
            And(requires, required_term < term),
            And(log.covers(last), entry_term(log.at(last)) < term),
        ),
    }
    return ProofAction(
        "check-read",
        "counts the answers to its rounds for a read",
        step_to(PRE.server(SERVER)),
        post,
        _is_unconfirmed_at_leader,
        {"confirmers": SkolemConstants(("Quorum",), confirms, (quorum,))},
        lemmas,
        "read",
    )


def _is_unconfirmed_at_leader(step: SymbolicStep) -> dict[str, Expr]:
    read = step.evidence.read
    return {
        "leader": Equal(step.before.role, LEADER),
        "unconfirmed-read": And(read.is_pending, Not(read.is_confirmed)),
    }


def answer_read() -> ProofAction:
    """One read is answered, of all that a step may answer."""
    index = constant("answered_index", "Int")
    required = If(PRE.read_is_pending(SERVER, READ), PRE.required_index(SERVER, READ), 0)

    def is_answered(least: Expr, i: Expr, most: Expr) -> Expr:
        is_this = And(Equal(least, required), Equal(i, index), Equal(most, PRE.highest_commit()))
        return Or(PRE.answered(least, i, most), is_this)

    step = step_to(PRE.server(SERVER), output=replace(NO_OUTPUT, is_answer=TRUE, index=index))
    post = replace(_with(read_is_pending=FALSE), answered=is_answered)
    return ProofAction("answer-read", "answers a read", step, post)


def drop_read() -> ProofAction:
    """A read ends without an answer."""
    post = _with(read_is_pending=FALSE)
    return ProofAction("drop-read", "gives up a read", step_to(PRE.server(SERVER)), post)


def forget() -> ProofAction:
    """A restart ends all pending reads, and nothing has been applied since."""
    post = replace(
        PRE,
        read_is_pending=lambda n, r: And(Distinct(n, SERVER), PRE.read_is_pending(n, r)),
        last_applied=updated(PRE.last_applied, expr_of(0)),
    )
    does = "forgets its reads in a restart"
    return ProofAction("forget", does, step_to(PRE.server(SERVER)), post, _is_restart)


def _is_restart(step: SymbolicStep) -> dict[str, Expr]:
    return {"restart": step.event.is_restart}
