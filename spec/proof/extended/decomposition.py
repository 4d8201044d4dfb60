"""Reduces a step of a Raft server with a disk and changing members to atomic *actions*.

The proof of safety shows only that single actions, such as a vote or a write, preserve its
invariants. So this module cuts an arbitrary step into *substeps*, and builds the formulas which say
that each is a legal action, or changes nothing.

This follows `spec.proof.decomposition`, with two differences. A candidacy begins together with its
term. And the disk acts once the log has changed: the step submits its writes, and some are
completed, before the server becomes leader, commits, or lets a message leave.

A crash is no part of a step: a restart is judged from the state that the crash has left.
"""

from dataclasses import dataclass, replace

from spec.proof import decomposition
from spec.proof.decomposition import Substep
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.guards import STEP_CONDITIONS
from spec.proof.extended.own_step import NO_WRITE, NOTHING_LEAVES
from spec.proof.extended.step import (
    ANY_EXTENDED_STEP,
    ExtendedStep,
    MembersAt,
    extended_step,
    follow_entries,
)
from spec.proof.extended.step_lemmas import LEADER_MIGHT_COUNT, WITHIN_STEP
from spec.proof.extended.vocabulary import AXIOMS, is_active
from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import FALSE, TRUE, And, Expr, If, Implies
from spec.proof.step import SymbolicServer, SymbolicStep
from spec.proof.vocabulary import ASSUMPTIONS, CANDIDATE, FOLLOWER

_STEP = ANY_EXTENDED_STEP


@dataclass(frozen=True, slots=True)
class ExtendedSubstep(Substep):
    """A substep with the members of its logs, and the disk."""

    step: ExtendedStep

    @property
    def goals(self) -> dict[str, Expr]:
        """By name: that the substep satisfies the rules and side conditions of its action."""
        (action,) = (each for each in EXTENDED_ACTIONS if each.name == self.action)
        guards = {rule: STEP_CONDITIONS[rule](self.step) for rule in action.rules}
        return guards | action.side_conditions(self.step)

    @property
    def changes_nothing(self) -> Expr:
        """Whether the server's state and members are the same before and after the substep."""
        return And(super(ExtendedSubstep, self).changes_nothing, self.step.keeps_base_members)


def step_hypotheses() -> dict[str, Expr]:
    """All that is assumed of the whole step: it obeys every rule, and its server did so before."""
    replaced = {*ASSUMPTIONS, *GUARDS, "candidates-vote-for-themselves"}
    basic = decomposition.step_hypotheses()
    has_own_vote = _STEP.before.has_vote_for(_STEP.server)
    return {
        **AXIOMS,
        **{name: condition(_STEP) for name, condition in STEP_CONDITIONS.items()},
        **{name: formula for name, formula in basic.items() if name not in replaced},
        "candidates-and-leaders-have-own-vote": Implies(is_active(_STEP.before.role), has_own_vote),
        "members-follow-entries": follow_entries(_STEP.members_after, _STEP.after.log),
        "members-followed-entries": follow_entries(_STEP.members_before, _STEP.before.log),
        "leader-might-count": LEADER_MIGHT_COUNT,
        "effective-follows-commit": _STEP.follows_commit_index,
        "first-unwritten": _STEP.defines_first_unwritten,
    }


def substeps() -> tuple[ExtendedSubstep, ...]:
    """The substeps of any step, in order."""
    before = _STEP.before
    keeps_term = _STEP.keeps_term
    stands = is_active(_STEP.after.role)
    # The state after the term has changed. A server that ends as a candidate or leader enters the
    # new term as a candidate, with its own vote.
    in_term = replace(
        before,
        current_term=_STEP.after.current_term,
        has_voted=If(keeps_term, before.has_voted, stands),
        voted_for=If(keeps_term, before.voted_for, _STEP.server),
        role=If(keeps_term, before.role, If(stands, CANDIDATE, FOLLOWER)),
    )
    basic = [*map(_extended, decomposition.substeps_through(in_term))]
    elected = [each.action for each in basic].index("win-election")
    logged = basic[elected].step.before
    after = _STEP.after
    writes = replace(_staying_in(logged), write=replace(_STEP.write, is_submitted=TRUE))
    leaves = replace(_staying_in(after), leaving=replace(_STEP.leaving, is_leaving=TRUE))
    return (
        *basic[:elected],
        ExtendedSubstep("submit", _STEP.write.is_submitted, writes, FALSE),
        *basic[elected:],
        ExtendedSubstep("release", _STEP.leaving.is_leaving, leaves, FALSE),
    )


def _extended(basic: Substep) -> ExtendedSubstep:
    # The substep of an output changes no state, so skipping it needs no proof.
    is_skipped = FALSE if basic.step.before == _STEP.after else basic.is_skipped
    return ExtendedSubstep(basic.action, basic.is_taken, _with_disk(basic.step), is_skipped)


def _staying_in(state: SymbolicServer) -> ExtendedStep:
    return _with_disk(decomposition.between(state, state))


def _with_disk(step: SymbolicStep) -> ExtendedStep:
    """A part of the step, with the members of its logs, and the disk as the whole step leaves it.
    Only the guards of substeps after ``submit`` look at the disk."""

    def members(server: SymbolicServer) -> MembersAt:
        return _STEP.members_before if server.log == _STEP.before.log else _STEP.members_after

    return extended_step(
        step,
        members_before=members(step.before),
        members_after=members(step.after),
        effective_before=WITHIN_STEP,
        effective_after=WITHIN_STEP,
        durable=_STEP.durable,
        write=NO_WRITE,
        leaving=NOTHING_LEAVES,
    )
