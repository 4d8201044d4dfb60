"""The rule on applying entries (§5.3) as a formula, for the proof of safety.

This *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.apply`.
"""

from spec.proof.logic.formulas import And, Expr, If, Implies, Or
from spec.proof.step import SymbolicStep


def apply_committed(step: SymbolicStep) -> Expr:
    output = step.output
    before = step.before.log
    after = step.after.log
    index = output.index
    entry = output.entry
    is_committed = step.knows_committed(step.after, index)
    was_in_log = Or(before.has_discarded(index), before.has(index, entry))
    may_apply = And(
        is_committed,
        Implies(step.replaces_log, step.knows_committed(step.before, index)),
        If(after.base < index, after.has(index, entry), was_in_log),
    )
    may_restore = Or(is_committed, index <= after.base)
    return And(Implies(output.is_apply, may_apply), Implies(output.is_restore, may_restore))
