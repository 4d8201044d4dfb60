"""The rules on sending and acknowledging AppendEntries (§5.3) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.append`.
"""

from spec.proof.logic.formulas import And, Equal, Expr, Implies
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    LEADER,
    is_acknowledgement,
    leader_commit,
    match_index,
)


def append_leader(step: SymbolicStep) -> Expr:
    is_leader = And(Equal(step.after.role, LEADER), step.sends_current_term)
    return Implies(step.sends(APPEND_ENTRIES), is_leader)


def append_truthful(step: SymbolicStep) -> Expr:
    return Implies(step.sends(APPEND_ENTRIES), step.after.log.matches(step.output.message))


def append_commit(step: SymbolicStep) -> Expr:
    is_committed = leader_commit(step.output.message) <= step.after.commit_index
    return Implies(step.sends(APPEND_ENTRIES), is_committed)


def ack_term(step: SymbolicStep) -> Expr:
    return Implies(_acknowledges(step), step.sends_current_term)


def ack_confirmed(step: SymbolicStep) -> Expr:
    is_confirmed = match_index(step.output.message) <= step.evidence.confirmed_index
    return Implies(_acknowledges(step), is_confirmed)


def _acknowledges(step: SymbolicStep) -> Expr:
    return And(step.output.is_send, is_acknowledgement(step.output.message))
