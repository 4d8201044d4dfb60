"""The rules on membership changes (§6; dissertation §4) as formulas (*guards*), which the proof
assumes.

Each function takes a symbolic step, and has the name of its rule, whose docstring states it; most
are in `spec.extensions.membership.rules`. Tests check that the two forms agree.
"""

from collections.abc import Callable

from spec.proof.extended.step import ExtendedStep, last_committed
from spec.proof.extended.vocabulary import (
    CHANGES_MEMBERS,
    ON_APPLY,
    are_adjacent,
    is_configuration,
    is_direct_change,
    sent_members,
)
from spec.proof.guards import restart
from spec.proof.logic.formulas import And, Distinct, Equal, Expr, ForAll, Implies, Min, Not, Or
from spec.proof.vocabulary import CANDIDATE, LEADER


def members_adjacent(step: ExtendedStep) -> Expr:
    return _of_new(step, lambda i: are_adjacent(step.voters_at(i - 1), step.voters_at(i)))


def members_one(step: ExtendedStep) -> Expr:
    settled = step.settled_index

    def is_only_change(index: Expr) -> Expr:
        old = step.voters_at(index - 1)
        are_old = ForAll(
            ("Int",), lambda i: Implies(And(settled <= i, i < index), Equal(step.voters_at(i), old))
        )
        is_change = Distinct(step.voters_at(index), old)
        return Implies(is_change, And(step.after.log.base <= settled, are_old))

    return _of_new(step, is_only_change)


def members_own_term(step: ExtendedStep) -> Expr:
    has_committed = step.before.log.has_term(step.settled_index, step.before.current_term)
    return _of_new(
        step,
        lambda i: Implies(
            And(Not(ON_APPLY), is_direct_change(step.voters_at(i - 1), step.voters_at(i))),
            has_committed,
        ),
    )


def members_candidate(step: ExtendedStep) -> Expr:
    before, after = step.before, step.after
    has_own_vote = after.has_vote_for(step.server)
    is_allowed = And(
        Implies(step.keeps_term, Equal(before.role, CANDIDATE)),
        Implies(And(step.becomes_leader, Not(step.keeps_term)), has_own_vote),
        Equal(before.log.length, after.log.length),
        Equal(before.log.last_term, after.log.last_term),
    )
    return Implies(And(CHANGES_MEMBERS, _is_candidate(step)), is_allowed)


def members_known_committed(step: ExtendedStep) -> Expr:
    resumes = And(step.event.is_restart, Equal(step.after.role, LEADER))
    is_bound = And(ON_APPLY, Or(_is_candidate(step), resumes))
    return Implies(is_bound, step.has_one_change_after(last_committed(step.after)))


def campaign_applied(step: ExtendedStep) -> Expr:
    log = step.after.log
    known = Min(last_committed(step.before), step.effective_after)

    def is_known(i: Expr) -> Expr:
        is_new = And(known < i, i <= step.after.commit_index, log.covers(i))
        return Implies(is_new, Not(is_configuration(log.at(i))))

    return Implies(
        And(ON_APPLY, _is_candidate(step)), And(log.base <= known, ForAll(("Int",), is_known))
    )


def snapshot_members(step: ExtendedStep) -> Expr:
    base = step.after.log.base
    members = step.members_after(base)
    is_allowed = Or(
        step.event.is_restart,
        base < step.before.log.base,
        And(Not(step.replaces_log), Equal(members, step.members_before(base))),
        And(step.installs, Equal(members, sent_members(step.event.message))),
        And(step.replaces_log, Not(step.installs)),
    )
    return Implies(CHANGES_MEMBERS, is_allowed)


def restart_log(step: ExtendedStep) -> Expr:
    return And(restart.restart_log(step), Implies(step.event.is_restart, step.keeps_base_members))


def commits_are_separate_steps(step: ExtendedStep) -> Expr:
    """On apply, a leader commits nothing in the step in which it is elected or compacts its log.
    This is no rule: monitors split such a step (`spec.monitor.checker.atomic_steps`)."""
    return Implies(And(ON_APPLY, step.commits_as_leader), And(step.leads, step.keeps_base))


def _is_candidate(step: ExtendedStep) -> Expr:
    return Or(Equal(step.after.role, CANDIDATE), step.becomes_leader)


def _of_new(step: ExtendedStep, claim: Callable[[Expr], Expr]) -> Expr:
    """Whether ``claim`` holds of the index of each configuration entry that a leader appends."""
    of_all = ForAll(("Int",), lambda i: Implies(step.appends_configuration(i), claim(i)))
    return Implies(CHANGES_MEMBERS, of_all)
