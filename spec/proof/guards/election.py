"""The rules on becoming leader (§5.2) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.election`.
"""

from spec.proof.logic.formulas import And, Equal, Exists, Expr, Implies, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import CANDIDATE


def elect_quorum(step: SymbolicStep) -> Expr:
    return Implies(step.is_elected, Exists(("Quorum",), step.is_elected_by))


def elect_candidate(step: SymbolicStep) -> Expr:
    was_candidate = And(Equal(step.before.role, CANDIDATE), step.keeps_term)
    return Implies(step.is_elected, Or(was_candidate, step.is_alone))
