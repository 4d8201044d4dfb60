"""Every step of a server with a disk and configurations is a sequence of actions.

This follows `spec.proof.decomposition`, with two differences. A candidacy begins together with its
term. And the disk acts once the log has changed: the step submits its writes, and some are
completed, before the server becomes leader, commits, or lets a message leave.

A crash is no part of a step: a restart is judged from the state that the crash has left.
"""

from __future__ import annotations

from dataclasses import dataclass, replace

from spec.proof import decomposition
from spec.proof.extended.actions.action import NO_WRITE, NOTHING_LEAVES
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.step import (
    ANY_EXTENDED_STEP,
    ExtendedStep,
    MembersAt,
    extended_step,
    follow_entries,
    persistent_of,
)
from spec.proof.extended.vocabulary import AXIOMS, is_active
from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import FALSE, TRUE, And, Distinct, Equal, Expr, If, Implies, Not
from spec.proof.step import SymbolicServer, SymbolicStep
from spec.proof.vocabulary import ASSUMPTIONS, CANDIDATE, FOLLOWER, LEADER

_STEP = ANY_EXTENDED_STEP


@dataclass(frozen=True, slots=True)
class ExtendedSubstep:
    """The part of a step that one action takes: see `spec.proof.decomposition.Substep`."""

    action: str
    is_taken: Expr
    step: ExtendedStep
    is_skipped: Expr

    @property
    def changes_nothing(self) -> Expr:
        """Whether the server's state is the same before and after the substep."""
        basic = decomposition.Substep(self.action, self.is_taken, self.step, self.is_skipped)
        return And(basic.changes_nothing, self.step.keeps_base_members)


def step_hypotheses() -> dict[str, Expr]:
    """All that is assumed of the whole step: it obeys every rule, and its server did so before."""
    replaced = {*ASSUMPTIONS, *GUARDS, "candidates-vote-for-themselves"}
    basic = decomposition.step_hypotheses()
    has_own_vote = persistent_of(_STEP.before).has_vote_for(_STEP.server)
    return {
        **AXIOMS,
        **{name: condition(_STEP) for name, condition in STEP_CONDITIONS.items()},
        **{name: formula for name, formula in basic.items() if name not in replaced},
        "candidates-and-leaders-have-own-vote": Implies(is_active(_STEP.before.role), has_own_vote),
        "members-follow-entries": follow_entries(_STEP.members_after, _STEP.after.log),
        "first-unwritten": _STEP.defines_first_unwritten,
    }


def substeps() -> tuple[ExtendedSubstep, ...]:
    """The substeps of any step, in order."""
    before, after, keeps_term = _STEP.before, _STEP.after, _STEP.keeps_term
    ends_as_leader, stands = Equal(after.role, LEADER), is_active(after.role)
    # The state between two substeps is named after the earlier one.
    in_term = replace(
        before,
        current_term=after.current_term,
        has_voted=If(keeps_term, before.has_voted, stands),
        voted_for=If(keeps_term, before.voted_for, _STEP.server),
        role=If(keeps_term, before.role, If(stands, CANDIDATE, FOLLOWER)),
    )
    voted = replace(in_term, has_voted=after.has_voted, voted_for=after.voted_for)
    in_role = replace(voted, role=If(ends_as_leader, voted.role, after.role))
    logged = replace(in_role, log=after.log)
    elected = replace(logged, role=after.role)
    is_leader, of_log = Equal(in_role.role, LEADER), _between(in_role, logged)
    keeps_log, keeps_base, shortens = _STEP.keeps_log, _STEP.keeps_base, _STEP.shortens_log
    changes_log = And(Not(keeps_log), keeps_base)
    wins = And(ends_as_leader, Distinct(logged.role, LEADER))
    writes = replace(_between(logged, logged), write=replace(_STEP.write, is_submitted=TRUE))
    leaves = replace(_between(after, after), leaving=replace(_STEP.leaving, is_leaving=TRUE))
    outputs = (each for each in decomposition.substeps() if each.step.before == after)
    return (
        ExtendedSubstep("enter-term", Not(keeps_term), _between(before, in_term), keeps_term),
        ExtendedSubstep("vote", TRUE, _between(in_term, voted), FALSE),
        ExtendedSubstep(
            "change-role", Not(ends_as_leader), _between(voted, in_role), ends_as_leader
        ),
        ExtendedSubstep("append", And(changes_log, Not(is_leader)), of_log, keeps_log),
        ExtendedSubstep("propose", And(changes_log, is_leader), of_log, keeps_log),
        ExtendedSubstep("compact", shortens, of_log, keeps_log),
        ExtendedSubstep("replace-log", And(Not(keeps_base), Not(shortens)), of_log, keeps_log),
        ExtendedSubstep("submit", _STEP.write.is_submitted, writes, FALSE),
        ExtendedSubstep("win-election", wins, _between(logged, elected), Not(wins)),
        ExtendedSubstep("commit", TRUE, _between(elected, after), FALSE),
        *(ExtendedSubstep(it.action, it.is_taken, _with_disk(it.step), FALSE) for it in outputs),
        ExtendedSubstep("release", _STEP.leaving.is_leaving, leaves, FALSE),
    )


def _between(before: SymbolicServer, after: SymbolicServer) -> ExtendedStep:
    return _with_disk(decomposition.between(before, after))


def _with_disk(step: SymbolicStep) -> ExtendedStep:
    """A part of the step, with the members of its logs, and the disk as the whole step leaves it.
    Only the guards of substeps after ``submit`` look at the disk."""

    def members(server: SymbolicServer) -> MembersAt:
        return _STEP.members_before if server.log == _STEP.before.log else _STEP.members_after

    return extended_step(
        step,
        members_before=members(step.before),
        members_after=members(step.after),
        durable=_STEP.durable,
        write=NO_WRITE,
        leaving=NOTHING_LEAVES,
    )
