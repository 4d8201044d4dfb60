"""The rules on snapshots (§7) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in
`spec.extensions.snapshots.rules`.
"""

from spec.proof.logic.formulas import And, Equal, Expr, Implies, Not, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import INSTALL_SNAPSHOT, LEADER, last_included_index, last_included_term


def snapshot_committed(step: SymbolicStep) -> Expr:
    compacts = And(step.shortens_log, Not(step.installs))
    return Implies(compacts, step.knows_committed(step.before, step.after.log.base))


def snapshot_truthful(step: SymbolicStep) -> Expr:
    request = step.output.message
    after = step.after
    index = last_included_index(request)
    is_truthful = And(
        Equal(after.role, LEADER),
        step.sends_current_term,
        Or(step.knows_committed(after, index), index <= after.log.base),
        after.log.has_term(index, last_included_term(request)),
        Not(step.misnames_members(request)),
    )
    return Implies(step.sends(INSTALL_SNAPSHOT), is_truthful)


def snapshot_source(step: SymbolicStep) -> Expr:
    return Implies(step.replaces_log, step.installs)


def snapshot_ahead(step: SymbolicStep) -> Expr:
    return Or(step.event.is_restart, step.keeps_base, step.advances_base)


def snapshot_keeps(step: SymbolicStep) -> Expr:
    log = step.after.log
    return And(
        Implies(step.shortens_log, step.keeps_entries),
        Implies(step.replaces_log, Equal(log.length, log.base)),
    )
