"""The rules on how a log may change (§5.3) as formulas, for the proof of safety.

Each *guard* says that a symbolic step obeys the rule of the same name in `spec.rules.log`.
"""

from spec.proof.logic.formulas import And, Distinct, Equal, Exists, Expr, ForAll, Implies, Not
from spec.proof.step import SymbolicStep
from spec.proof.vocabulary import (
    APPEND_ENTRIES,
    SymbolicLog,
    entry_term,
    has_entry_for,
    last_new_index,
    message_term,
    prev_log_index,
    prev_log_term,
    sent_entry,
)


def leader_append_only(step: SymbolicStep) -> Expr:
    return Implies(step.leads, step.before.log.length < step.first_removed)


def leader_entry_term(step: SymbolicStep) -> Expr:
    before, after = step.before.log, step.after
    are_of_current_term = ForAll(
        ("Int",),
        lambda i: Implies(
            And(before.length < i, i <= after.log.length),
            after.log.has_term(i, after.current_term),
        ),
    )
    return Implies(step.leads, are_of_current_term)


def log_source(step: SymbolicStep) -> Expr:
    return Implies(step.changes_log, step.received(APPEND_ENTRIES))


def follower_current_term(step: SymbolicStep) -> Expr:
    is_current = Equal(message_term(step.event.message), step.after.current_term)
    return Implies(step.changes_log_on_append, is_current)


def follower_prev_match(step: SymbolicStep) -> Expr:
    request = step.event.message
    adds = Exists(("Int",), step.adds)
    matches = step.before.log.accepts(prev_log_index(request), prev_log_term(request))
    return Implies(And(step.changes_log_on_append, adds), matches)


def follower_splice_source(step: SymbolicStep) -> Expr:
    request = step.event.message
    after = step.after.log

    def is_sent(index: Expr) -> Expr:
        return And(
            has_entry_for(request, index), Equal(after.at(index), sent_entry(request, index))
        )

    are_sent = ForAll(("Int",), lambda i: Implies(step.adds(i), is_sent(i)))
    return Implies(step.changes_log_on_append, are_sent)


def follower_splice_conflict(step: SymbolicStep) -> Expr:
    request = step.event.message
    before = step.before.log
    after = step.after.log

    def conflicts(log: SymbolicLog, index: Expr) -> Expr:
        terms = entry_term(log.at(index)), entry_term(sent_entry(request, index))
        return And(has_entry_for(request, index), log.covers(index), Distinct(*terms))

    has_earlier = Exists(("Int",), lambda i: And(i < step.first_removed, conflicts(before, i)))
    is_first_conflict = And(conflicts(before, step.first_removed), Not(has_earlier))
    removes_rest = And(is_first_conflict, after.length <= last_new_index(request))
    # A follower may also drop its log from ``prev_log_index`` on, if the term there differs.
    removes_from_mismatch = And(
        Equal(step.first_removed, prev_log_index(request)),
        Distinct(entry_term(before.at(step.first_removed)), prev_log_term(request)),
        after.length < step.first_removed,
    )
    removes_otherwise = And(step.first_removed <= before.length, Not(removes_from_mismatch))
    keeps_conflict = Exists(("Int",), lambda i: conflicts(after, i))
    return And(
        Implies(And(step.changes_log_on_append, removes_otherwise), removes_rest),
        Implies(step.changes_log_on_append, Not(keeps_conflict)),
    )
