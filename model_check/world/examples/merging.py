"""Tells which findings in the world probably have one cause, and which must be kept apart.

The *world* is the Go program that simulates a user's cluster. Similar violations of its runs form a
*group*, whose *example* is its best run. A *cause* is one presumed bug.

One bug shows in many ways. A missing sync loses a term in one run, a vote in another, and a
committed entry in a third. So the groups whose examples need the loss of the same kind of file are
one cause, and those that need different files are not, even if they violate the same. A cause lists
all its groups, and a baseline gets an entry for each, so a wrong guess hides nothing for good.
"""

from collections.abc import Callable, Sequence
from dataclasses import replace

from model_check.findings.base import kind_of
from model_check.findings.consequence import CLIENT_ANSWERS, CONSEQUENCES, SAFETY_VIOLATIONS
from model_check.findings.grouping import ViolationGroup
from model_check.world.examples.attempts import shown_by, sparing
from model_check.world.judges.messages import UNELECTED
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import HarnessRun
from model_check.world.sources import STALE_READ
from model_check.world.tally import SimilarViolations

_CRASHES = "bad-record", "torn-record", "read-error", "sync-error", "write-error", "power", "kill"
"""The kinds of faults that test what a server has stored, the hardest first."""
_MOST_FAULTS = 8
"""A run with more faults was not shortened enough to show that it needs its crashes."""
_MOST_TRIED = 3
"""The number of other sets of lost files that `split_by_losses` tries."""
_ABOVE_THE_LOG = CLIENT_ANSWERS, STALE_READ, "StateMachineOrder"
"""The violations that a Raft can show although its committed log is intact."""


def without_foreign_harm(groups: Sequence[SimilarViolations]) -> list[SimilarViolations]:
    """Return ``groups``, in which no example has a consequence that is a bug of its own.

    A run shows only that one violation came before another. If the later one also occurs alone, it
    would probably have occurred without the first.
    """
    own = frozenset(
        (it.finding.rule, it.finding.signature.key)
        for it in groups
        if it.finding.rule not in SAFETY_VIOLATIONS or _has_intact_log(it)
    )
    cleared = (replace(it, foreign_harms=own).with_example(it.run, it.finding) for it in groups)
    return sorted(cleared, key=lambda group: (group.severity, group.order))


def _has_intact_log(group: SimilarViolations) -> bool:
    """Return whether the example goes wrong although states show no loss of a committed entry."""
    checks = group.run.world.checks if group.run.world else ()
    return group.finding.rule in _ABOVE_THE_LOG and "LeaderCompleteness" in checks


def same_bug(
    new: ViolationGroup[SimilarViolations], causes: Sequence[ViolationGroup[SimilarViolations]]
) -> list[ViolationGroup[SimilarViolations]]:
    """Return the first of the ``causes`` that is probably the same bug as ``new``, if any. The
    evidence is too weak to merge two causes; see `model_check.findings.grouping.SameBug`."""
    for cause in causes:
        if _fits(new.worst, cause.findings) and any(
            _share_cause(new.worst, other) for other in cause.findings
        ):
            return [cause]
    return []


def explaining_first(group: SimilarViolations) -> tuple[bool, int, bool]:
    """Return the sort key by which a cause begins with the group that explains most: the worst,
    and a broken rule before a violation that is no worse than that rule's consequence."""
    return group.is_undecided, group.severity, group.finding.rule in CONSEQUENCES


def _fits(group: SimilarViolations, cause: Sequence[SimilarViolations]) -> bool:
    """Return whether no experiment has told ``group`` from ``cause``."""
    own = group.lost_forms
    others = {form for it in cause for form in it.lost_forms}
    is_split = kind_of(group.finding.signature) in (kind_of(it.finding.signature) for it in cause)
    return not (is_split or (own and others and own.isdisjoint(others)))


def split_by_losses(
    group: SimilarViolations,
    play: Callable[[HarnessRun, RunSchedule], HarnessRun],
    shorter: Callable[[SimilarViolations], SimilarViolations],
) -> list[SimilarViolations]:
    """Return ``group``, and a second group if another of its runs needs other losses than its
    example. Only its most frequent sets of lost files are tried."""
    own = group.lost_forms
    parts = [it for forms, it in group.by_losses.items() if forms != own]
    others = sorted((it for it in parts if it.run.seed != group.run.seed), key=lambda it: -it.runs)
    for part in others[:_MOST_TRIED] if _is_explained(group) and not group.exceeded else ():
        # If this run fails even when the example's files are kept, it has another cause.
        other = shown_by(play(part.run, sparing(part.run, own)), part)
        if other:
            other = shorter(other)
            if not _is_explained(other) or other.lost_forms == own:
                break
            other = replace(other, why_new=group.why_new, is_undecided=group.is_undecided)
            return [replace(group, run_bits=group.run_bits & ~other.run_bits), other]
    return [group]


def _is_explained(group: SimilarViolations) -> bool:
    """Return whether its needed losses are known. A long run may need one only for its timing."""
    return group.lost_files is not None and _crash(group) is not None


def _share_cause(first: SimilarViolations, second: SimilarViolations) -> bool:
    # Keep apart an accepted finding that has become too frequent, and one that may be old.
    if first.exceeded or second.exceeded or first.is_undecided != second.is_undecided:
        return False
    # Both need a rare event or a lost file, and `_fits` has found no difference in those files.
    if all(it.needs & it.run.unusual or it.lost_files for it in (first, second)):
        return True
    # Two forms of sending entries without having won an election.
    if {first.finding.rule, second.finding.rule} == UNELECTED:
        return True
    if any(map(_has_intact_log, (first, second))):
        return first.finding.rule == second.finding.rule == "StateMachineOrder"
    is_of_storage = all(map(_concerns_storage, (first, second)))
    if is_of_storage and _crash(first) and _crash(first) == _crash(second):
        return True
    return _follows(first, second) or _follows(second, first)


def _concerns_storage(group: SimilarViolations) -> bool:
    return group.finding.rule in SAFETY_VIOLATIONS or group.finding.rule.startswith("RESTART-")


def _crash(group: SimilarViolations) -> str | None:
    """Return the hardest kind of crash that the group needs; empty for none, and None if its run is
    too long to tell."""
    schedule = group.run.world.schedule if group.run.world else None
    if schedule and len(schedule.faults) > _MOST_FAULTS:
        return None
    kinds = {item["kind"] for item in (schedule.items if schedule else ())}
    return next((kind for kind in _CRASHES if kind in kinds), "")


def _follows(later: SimilarViolations, earlier: SimilarViolations) -> bool:
    """Return whether ``later`` violates safety as most runs of ``earlier`` go on to do, or some do
    with the same kind of crash."""
    rule = later.finding.rule
    runs = earlier.followers.get(rule, 0)
    is_alike = _crash(later) is not None and _crash(later) == _crash(earlier)
    is_common = 2 * runs > earlier.runs or (runs > 0 and is_alike)
    return rule in SAFETY_VIOLATIONS and is_common
