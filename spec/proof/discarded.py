"""Defines, for the proof of Raft's safety, the entries that a snapshot has replaced (§7).

They are a *ghost variable*: no server has them. A log's *base* is the last of them, and a *guard*
is one of Raft's rules as a formula.

The proof keeps them in the log, before its base, so that invariants can speak of whole logs. No
guard depends on them, so the proof may give them any value. They stay what they were, unless a
snapshot replaces the log: then the entries that were not known to be committed become those of the
leader that sent it.
"""

from spec.proof.logic.formulas import And, Equal, Expr, ForAll, Implies, Not, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import SymbolicLog


def are_kept(step: SymbolicStep) -> Expr:
    """The definition of the discarded entries that stay what they were."""
    before, after = step.before.log, step.after.log
    return ForAll(
        ("Int",),
        lambda i: Implies(
            And(after.has_discarded(i), _stays(step, i)), Equal(after.at(i), before.at(i))
        ),
    )


def are_received(step: SymbolicStep, sender: SymbolicLog) -> Expr:
    """The definition of all other discarded entries."""
    after = step.after.log
    return ForAll(
        ("Int",),
        lambda i: Implies(
            And(after.has_discarded(i), Not(_stays(step, i))), Equal(after.at(i), sender.at(i))
        ),
    )


def _stays(step: SymbolicStep, index: Expr) -> Expr:
    before = step.before
    return Or(Not(step.replaces_log), index <= before.log.base, step.knows_committed(before, index))


def is_applied_unchanged(step: SymbolicStep) -> Expr:
    """An assumption: an entry applied at an index that an earlier step has discarded is the
    discarded one. APPLY-COMMITTED cannot compare it. Only StateMachineSafety depends on this."""
    output = step.output
    log = step.before.log
    is_discarded = And(output.is_apply, log.has_discarded(output.index))
    return Implies(is_discarded, Equal(output.entry, log.at(output.index)))
