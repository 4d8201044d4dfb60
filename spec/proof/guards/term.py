"""The rules on the term (§5.1) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.term`.
"""

from spec.proof.logic.formulas import And, Distinct, Equal, Expr, Implies, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import LEADER, PRE_VOTE, TIMEOUT_NOW, message_term


def term_monotonic(step: SymbolicStep) -> Expr:
    return Or(step.event.is_restart, step.before.current_term <= step.after.current_term)


def term_adopt(step: SymbolicStep) -> Expr:
    term = message_term(step.event.message)
    new = step.after.current_term
    is_allowed = Or(
        step.event.is_timeout,
        And(step.event.is_receipt, Equal(term, new)),
        step.received(TIMEOUT_NOW),
        step.is_alone,
        And(step.received(PRE_VOTE), Equal(term - 1, new)),
    )
    return Implies(step.before.current_term < new, is_allowed)


def term_step_down(step: SymbolicStep) -> Expr:
    return Or(step.keeps_term, Distinct(step.after.role, LEADER), step.is_alone)
