"""The rules on voting (§5.2, §5.4.1) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.vote`.
"""

from spec.proof.logic.formulas import And, Equal, Expr, Implies, Not
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    CANDIDATE,
    REQUEST_VOTE,
    destination,
    is_up_to_date,
    is_vote,
    last_log_index,
    last_log_term,
    message_term,
    source,
)


def vote_once(step: SymbolicStep) -> Expr:
    is_given = And(step.keeps_term, step.before.has_voted, Not(step.event.is_restart))
    return Implies(is_given, step.keeps_vote)


def vote_self(step: SymbolicStep) -> Expr:
    is_own = step.after.has_vote_for(step.server)
    return Implies(Equal(step.after.role, CANDIDATE), is_own)


def vote_requested(step: SymbolicStep) -> Expr:
    request = step.event.message
    is_requested = And(
        step.received(REQUEST_VOTE),
        Equal(source(request), step.after.voted_for),
        Equal(message_term(request), step.after.current_term),
    )
    return Implies(step.votes_for_another, is_requested)


def vote_up_to_date(step: SymbolicStep) -> Expr:
    request = step.event.message
    log = step.before.log
    return Implies(
        And(step.votes_for_another, step.received(REQUEST_VOTE)),
        is_up_to_date(last_log_term(request), last_log_index(request), log.last_term, log.length),
    )


def vote_truthful(step: SymbolicStep) -> Expr:
    receiver = destination(step.output.message)
    is_recorded = And(step.after.has_voted, Equal(receiver, step.after.voted_for))
    return Implies(_sends_vote(step), is_recorded)


def vote_grant_term(step: SymbolicStep) -> Expr:
    return Implies(_sends_vote(step), step.sends_current_term)


def vote_request_truthful(step: SymbolicStep) -> Expr:
    request = step.output.message
    log = step.after.log
    is_not_overstated = is_up_to_date(
        log.last_term, log.length, last_log_term(request), last_log_index(request)
    )
    return Implies(step.sends(REQUEST_VOTE), And(step.sends_current_term, is_not_overstated))


def _sends_vote(step: SymbolicStep) -> Expr:
    return And(step.output.is_send, is_vote(step.output.message))
