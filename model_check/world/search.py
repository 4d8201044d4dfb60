"""Makes all runs of a Raft with threads, in parallel, and collects what they have found.

Each run is one process of a *harness*, a Go program that runs a whole cluster under random faults.
It is a shipped library's own, or the *world*, which runs a user's Raft. Similar violations form a
*group*, whose *example* is its best run. The *base* is the build before the user's change.

`search_runs` makes the runs, groups their findings, and drops the groups that the base has too. It
then *reduces* each group: it looks for an example with fewer non-default settings. Last, it keeps
the examples' files, and checks that each example can be shown again. An example
of the world is shortened instead, and saved; see `model_check.world.judges`.

A finding's *signature* is its identity across runs, and the *baseline* lists those that the user
accepts. A *cause* is one presumed bug, with its groups.
"""

import tempfile
from collections import Counter
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import chain
from pathlib import Path

from model_check.adequacy import (
    OF_HISTORY,
    OF_RECORDING,
    OF_SERVICE,
    Adequacy,
    adequacy,
    report_adequacy,
)
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import OldViolations
from model_check.findings.controls import ControlResult
from model_check.findings.grouping import ViolationGroup, grouped, numbered
from model_check.output.rows import count
from model_check.scenes import SCENES, Scene
from model_check.support.advice import Advice
from model_check.support.deadline import Deadline, enforced
from model_check.world.batch import Batch
from model_check.world.examples.keeping import (
    kept,
    shorten_examples,
    with_copied_files,
    with_saved_runs,
)
from model_check.world.examples.merging import explaining_first, same_bug
from model_check.world.examples.unfinished import saved_unfinished
from model_check.world.judges.scope import CheckScope
from model_check.world.planning import (
    RUNS,
    WORLD_RUNS,
    ThreadedSearch,
    findings_of_seed,
    seeds_from,
)
from model_check.world.reduce import reduce_settings
from model_check.world.runner.activity import naming_long_runs
from model_check.world.runs import HarnessRun, run_and_check
from model_check.world.tally import RunCounts, SimilarViolations, consequence_of
from model_check.world.upgrades import with_versions

__all__ = ["RUNS", "WORLD_RUNS", "ThreadedSearch", "findings_of_seed", "search_runs", "seeds_from"]

_SHARE_TO_LOCATE = 0.2
"""The share of the budget that a failed search of the world leaves for locating."""


@dataclass(frozen=True, kw_only=True)
class ThreadedResult:
    """The findings of a `ThreadedSearch`, and what its runs have reached."""

    search: ThreadedSearch
    runs: int
    planned: int
    """The number of runs of the complete search."""
    causes: tuple[ViolationGroup[SimilarViolations], ...]
    """The new causes, the worst first. The evidence of each is its groups."""
    seen: frozenset[int]
    """The indexes of the baseline's entries that have accepted a finding."""
    reached: Mapping[str, int]
    """The numbers of events such as elected leaders, summed over all runs."""
    inconclusive_reasons: Sequence[str]
    """The reasons why the check is incomplete: an interrupt, or runs that could not be checked."""
    stopped_by: str = ""
    """The time limit or interrupt that has ended the check early, as a `StopReason`."""
    unrepeated: frozenset[int] = frozenset()
    """The seeds of the examples whose finding did not show when the run was repeated."""
    unfinished: Sequence[Path] = ()
    """The saved runs that have ended at a limit."""
    old: OldViolations = field(default_factory=Counter)
    """The findings that the base has too."""
    run_counts: RunCounts = field(default_factory=Counter)
    limits: Sequence[tuple[AvailabilityLimit, HarnessRun]] = ()
    """The limits of availability that are no `causes`, each with a run whose files are gone."""
    scope: CheckScope | None = None
    """The checks and faults that the runs have had, if the world has made them."""
    controls: Sequence[ControlResult] = ()
    """The results of the control runs, which are made only for a check that would pass."""
    milestones: frozenset[str] = frozenset()

    def adequacy(self, allowed: Collection[str]) -> Adequacy:
        """Return what the runs have left untested. A Raft that tells of no leader is judged by
        what its clients see."""
        harness = self.search.harness
        has = self.scope.has if self.scope else ()
        has_clients = "read" in has and "write" in has
        # Choose the milestones, such as a commit, that a pass requires. A single server cannot
        # reach those of a cluster, so they count as out of bounds.
        usual = OF_SERVICE if has_clients else OF_RECORDING
        if (has_clients or harness.is_program) and "election" not in self.milestones:
            usual = OF_HISTORY
        bounded = OF_RECORDING if harness.servers == 1 else ()
        remedy = "give a greater --depth, or leave out fewer faults"
        needs = dict(usual)
        reached = {*self.milestones}
        for scene, runs in self.scenes.items():
            reached |= {scene.goal} if runs else set()
            if name := scene.main_property:
                needs[name] = [*needs.get(name, ()), scene.goal]
        if self.milestones.issuperset(chain(*usual.values())):
            missed = (it for it in self.missed_scenes.items() if it[0].main_property not in allowed)
            whys = dict.fromkeys(why for scene, why in missed if scene.main_property)
            steps = Advice("check-timeout") if "state" in has else Advice("show-steps")
            remedy = "; ".join([*whys, harness.worded(steps)])
        return adequacy(needs, reached, remedy, allowed=allowed, bounded=bounded)

    def report_adequacy(self, allowed: Collection[str]) -> Adequacy:
        """Return what is untested since the user's adapter has not shown it."""
        if not self.scope:  # the harness of a shipped library shows all
            return Adequacy()
        harness = self.search.harness
        lacking = self.scope.unreported(is_program=harness.is_program)
        return report_adequacy({name: harness.worded(it) for name, it in lacking}, allowed)

    @property
    def scenes(self) -> dict[Scene, int]:
        """The scenes that the Raft can play, each with the number of runs that show its goal."""
        goals = self.scope.goals if self.scope else Counter()
        return {scene: goals[scene.name] for scene in SCENES if scene.name in self.search.scenes}

    @property
    def missed_scenes(self) -> dict[Scene, str]:
        """Those of the `scenes` whose goal no run shows, each with the reason."""
        scope = self.scope or CheckScope()
        return {it: scope.why_missed(it.name) for it, runs in self.scenes.items() if not runs}

    def repeats(self, group: SimilarViolations) -> bool:
        """Return whether the finding of the group's example can be shown again."""
        needs_run = group.finding.judge == "harness" or group.run.world is not None
        return not (needs_run and group.run.seed in self.unrepeated)


def search_runs(
    search: ThreadedSearch, deadline: Deadline, on_progress: Callable[[str], None] = lambda _: None
) -> ThreadedResult:
    """Make and check the runs. After an interrupt, return the result of the runs so far.

    The deadline cuts short any run. Only the last replay of each example may take its overtime.

    Raises:
        TargetError: if the harness cannot work.
        OSError: if a file cannot be written.
    """
    with (
        tempfile.TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name,
        naming_long_runs(Path(name), on_progress) as show,
    ):
        batch = Batch(search, Path(name), deadline, show)
        batch.make_runs()
        with deadline.finishing():
            groups = batch.new_groups()
        # A search that ends after one run is taken for the replay of a seed, which a library's
        # harness shows unchanged.
        is_replay = batch.runs == 1 and not (
            search.base or search.baseline or search.harness.is_world
        )
        # The seconds to leave for finding the bugs' places in the code; none for a library's
        # harness.
        spare = _SHARE_TO_LOCATE * (deadline.seconds or 0) * search.harness.is_world
        if search.shortens and not (batch.stopped_by or is_replay):
            # This only simplifies the examples, so an interrupt here loses no finding.
            with suppress(KeyboardInterrupt), deadline.sparing(spare), enforced(deadline):
                if search.harness.is_world:
                    search.before_shortening(groups)
                    shorten_examples(groups, search.harness, Path(name), deadline, show)
                else:
                    reduce_settings(groups, search, Path(name), deadline, show)
        if search.base:
            others = search.harness, search.base, Path(name), deadline, show
            with deadline.sparing(spare / 2):
                groups = [with_versions(group, *others) for group in groups]
        with deadline.finishing():
            show(f"saving the runs of {count(len(groups), 'finding')}")
            late = deadline.with_overtime()
            if search.harness.is_world:
                given = search.harness, Path(name), search.keep, late, batch.passed
                groups, unrepeated = with_saved_runs(groups, *given)
            else:
                groups = _with_kept_files(groups, search.keep)
                lost = (it for it in groups if not _repeats(it, search, Path(name), late))
                unrepeated = {it.run.seed for it in lost}
            unfinished = saved_unfinished(
                batch.unfinished, search.harness, search.keep, has_findings=bool(groups)
            )
    new = {group.finding.limit.name for group in groups if group.finding.limit}
    return ThreadedResult(
        search=search,
        runs=batch.runs,
        planned=batch.planned,
        causes=numbered(causes_of(groups, search)),
        seen=batch.tally.seen,
        reached=dict(batch.reached),
        inconclusive_reasons=[*batch.inconclusive_reasons()],
        stopped_by=batch.stopped_by,
        unrepeated=frozenset(unrepeated),
        unfinished=unfinished,
        old=batch.comparison.old if batch.comparison else Counter(),
        run_counts=batch.tally.run_counts,
        limits=[batch.limits[name] for name in sorted(batch.limits.keys() - new)],
        milestones=frozenset(batch.milestones),
        scope=batch.scope if search.harness.is_world else None,
    )


def causes_of(
    groups: Sequence[SimilarViolations], search: ThreadedSearch
) -> Iterator[ViolationGroup[SimilarViolations]]:
    """Yield the causes of the ``groups``."""
    is_world = search.harness.is_world
    ordered = sorted(groups, key=explaining_first) if is_world else groups
    alone = [ViolationGroup(findings=(group,)) for group in ordered]
    # The tally has already joined those findings of a library's harness that one race explains.
    for cause in grouped(alone, same_bug) if is_world else alone:
        consequence = consequence_of([it.finding for it in cause.findings], search.fail_on)
        yield replace(
            cause,
            why_new="; ".join(filter(None, (cause.worst.versions, cause.worst.why_new))),
            consequence=consequence if is_world else None,
        )


def _with_kept_files(
    groups: Sequence[SimilarViolations], directory: Path | None
) -> list[SimilarViolations]:
    """Copy each example's files to ``directory``, and return groups that name the copies."""

    def copies(folder: Path) -> list[SimilarViolations]:
        return [with_copied_files(group, lambda _, path: folder / path.name) for group in groups]

    return kept(directory, copies) if groups else []


def _repeats(
    group: SimilarViolations, search: ThreadedSearch, directory: Path, deadline: Deadline
) -> bool:
    """Return whether the user can see the group's example again.

    A finding in the messages or the clients' history can be checked again from the saved file. A
    finding of the harness itself needs its seed to repeat the run, which is tried if time allows.
    """
    if group.finding.judge != "harness":
        return True
    try:
        with enforced(deadline), deadline.phase("repeating a run"):
            again = run_and_check(
                search.harness, group.run.seed, directory, search.unusual, group.run.options
            )
    except KeyboardInterrupt as interrupt:  # the finding must not be lost
        deadline.interrupted(interrupt)
        return True
    return any(finding.signature == group.finding.signature for finding in again.findings)
