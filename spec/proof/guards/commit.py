"""The rules on the commit index (§5.3, §5.4.2) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.commit`.
"""

from spec.proof.logic.formulas import And, Equal, Exists, Expr, ForAll, Implies, Not, Or
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import entry_term


def commit_monotonic(step: SymbolicStep) -> Expr:
    return Or(step.event.is_restart, step.before.commit_index <= step.after.commit_index)


def commit_quorum(step: SymbolicStep) -> Expr:
    return Implies(step.commits_as_leader, Exists(("Int",), step.is_replicated))


def commit_current_term(step: SymbolicStep) -> Expr:
    after = step.after
    has_current = Exists(
        ("Int",),
        lambda i: And(
            step.is_replicated(i), Equal(entry_term(after.log.at(i)), after.current_term)
        ),
    )
    return Implies(And(step.commits_as_leader, Exists(("Int",), step.is_replicated)), has_current)


def commit_confirmed(step: SymbolicStep) -> Expr:
    is_confirmed = step.after.commit_index <= step.evidence.confirmed_index
    return Implies(step.commits_as_follower, is_confirmed)


def commit_claimed(step: SymbolicStep) -> Expr:
    is_claimed = step.after.commit_index <= step.evidence.leader_commit
    return Implies(step.commits_as_follower, is_claimed)


def commit_stable(step: SymbolicStep) -> Expr:
    before, after = step.before.log, step.after.log

    def is_kept(index: Expr) -> Expr:
        is_absent = And(Not(before.covers(index)), Not(after.covers(index)))
        return Or(is_absent, And(before.covers(index), after.has(index, before.at(index))))

    are_kept = ForAll(
        ("Int",),
        lambda i: Implies(
            And(before.base < i, after.base < i, i <= step.before.commit_index), is_kept(i)
        ),
    )
    return Or(step.event.is_restart, are_kept)
