"""Gathers the calls that have a known part in the run of a finding, each with its stack.

The run is the *example* of a group of similar violations, made by the *world*, which simulates a
user's cluster. The calls are those that hold a lock in a stall, get an error from a disk, write
what a power loss takes, or are cut off by a crash.
"""

from collections.abc import Iterator, Set

from model_check.findings.location import Clue
from model_check.findings.signature import MIN_SAMPLES
from model_check.world.examples.attempts import MILLISECOND, schedule_of
from model_check.world.explained_runs import ExplainedRun, Explainer
from model_check.world.judges.file_calls import (
    DISK_CONDITIONS,
    file_calls,
    file_clues,
    last_changes,
)
from model_check.world.judges.interruptions import interruption
from model_check.world.sources import Crash
from model_check.world.story_effects import SHORTENED
from model_check.world.tally import SimilarViolations

FEW_FAULTS = 12
"""A run with more faults was not shortened enough to show that it needs them."""
_CRASHES = "kill", "power"
_OF_DAMAGE = DISK_CONDITIONS | {"torn record", "bad record"}
"""The conditions after which the loader has to cope with whatever it finds."""
_MOST_CRASHES = 2
"""The number of last crashes that are tested for an interrupted operation."""
_AT_WORK = 20
"""The milliseconds after a call on a file within which a crash may interrupt its operation."""


def needed_conditions(group: SimilarViolations) -> frozenset[str]:
    """Return the conditions, such as a lost write, that the example seems to need."""
    needs = group.needs & group.finding.signature.needs
    schedule = group.run.world.schedule if group.run.world else None
    if schedule and len(schedule.faults) <= FEW_FAULTS:
        needs |= {SHORTENED}
    elif schedule and group.runs < MIN_SAMPLES:
        needs &= group.run.unusual  # it may have met the others by chance
    return needs | group.run.unusual if group.lost_files else needs


def clues_of(
    group: SimilarViolations, needs: Set[str], own: ExplainedRun | None, explainer: Explainer
) -> list[Clue]:
    """Return the clues, the likeliest first, given the example's ``own`` run with its calls."""
    finding = group.finding
    clues = [*finding.evidence.clues] if isinstance(finding.evidence, Crash) else []
    if own is None:
        return clues
    if needs & DISK_CONDITIONS:
        files = {loss.file for loss in group.lost_files or ()}
        clues += file_clues(own.noted, finding, needs, files)
    clues += _interruptions(group, own, explainer)
    if finding.signature.key.startswith("start") and not (clues or needs & _OF_DAMAGE):
        clues += last_changes(own.noted, finding)
    return clues


def _interruptions(
    group: SimilarViolations, own: ExplainedRun, explainer: Explainer
) -> Iterator[Clue]:
    """Yield the functions that a crash of the finding's servers cuts off, if the run passes when
    that crash comes just after their work."""
    finding = group.finding
    schedule = schedule_of(group)
    calls = file_calls(own.noted)
    servers = {it.server or it.subject for it in finding.moments}
    crashes = [
        item
        for item in schedule.faults
        if item["kind"] in _CRASHES and item["at"] < finding.time * MILLISECOND
        if servers & {*item.get("servers", ())}
    ]
    for crash in crashes[::-1][:_MOST_CRASHES]:
        time = crash["at"] / MILLISECOND
        recent = {it.server for it in calls if time - _AT_WORK < it.t <= time}
        if not (busy := sorted(recent & servers & {*crash["servers"]})):
            continue
        others = [item for item in schedule.items if item is not crash]
        unbroken = explainer.changed(group, schedule._replace(items=tuple(others)))
        if found := interruption(file_calls(unbroken.noted), busy[0], time):
            at = int(found.end * MILLISECOND) + MILLISECOND // 1000
            items = sorted([*others, crash | {"at": at}], key=lambda item: item["at"])
            later = schedule._replace(items=tuple(items), end=max(schedule.end, at + 1))
            if not explainer.changed(group, later).finding_like(finding):
                yield found.clue
