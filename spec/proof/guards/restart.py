"""The rules on what a restart keeps as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.restart`.
"""

from spec.proof.logic.formulas import Expr, Implies
from spec.proof.step import SymbolicStep


def restart_term(step: SymbolicStep) -> Expr:
    return Implies(step.event.is_restart, step.keeps_term)


def restart_vote(step: SymbolicStep) -> Expr:
    return Implies(step.event.is_restart, step.keeps_vote)


def restart_log(step: SymbolicStep) -> Expr:
    return Implies(step.event.is_restart, step.keeps_log)
