"""Checks a Raft that owns its threads, and repeats single runs of it.

Such a Raft cannot be stepped. A *harness*, a program built with it, runs a whole cluster under
random faults that a seed chooses, and `model_check.world` checks what each run records.
`ThreadedCheck.check` starts that search and turns its result into an outcome: it names the known
bugs, updates the baseline, and locates crashes in the source. `replay_seed` and `replay_bug` do
less: they repeat one run, or look for one known bug.

The harness of a user's own Raft is the *world* (`model_check.world.judges`). Its runs
can be saved, which `replay_file` repeats, and made without faults, which `self_test` does.
"""

import json
import shlex
import shutil
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cached_property, partial
from itertools import chain
from math import ceil
from pathlib import Path

from msgspec import structs

from model_check.building.base import BuiltBase
from model_check.building.coverage.meter import hits_files
from model_check.building.errors import TargetError
from model_check.building.known_bugs import KnownBug, signatures_of
from model_check.building.session import BuildSession
from model_check.building.target import Target
from model_check.conform.known_bugs import BugNames
from model_check.conform.locations import with_locations
from model_check.conform.measurement import Measurement
from model_check.conform.observer import CheckObserver
from model_check.conform.options import CheckOptions
from model_check.conform.outcome import BaselineUse, BaseResult, CheckOutcome, CheckVerdict
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import kind_of
from model_check.findings.baseline_file import NewEntry
from model_check.findings.conditions import LOST_WRITE
from model_check.findings.controls import why_inconclusive
from model_check.findings.grouping import ViolationGroup, numbered
from model_check.findings.known import known_text, unknown_first
from model_check.findings.location import CauseLocation
from model_check.findings.races import accepts
from model_check.findings.settings import settings_phrase
from model_check.findings.signature import Signature
from model_check.locating.locator import Locator
from model_check.support.advice import Advice
from model_check.support.deadline import Deadline, enforced, interrupts_confined
from model_check.world.against import ThreadedBase
from model_check.world.calm import CALM_RUNS, Calibration, calibrated
from model_check.world.controls import control_results
from model_check.world.evidence import can_locate, program_locations, threaded_locations
from model_check.world.examples.saved import Replay, SavedRun, saved_text
from model_check.world.functions import has_snapshots, unshared_functions
from model_check.world.harness import Harness
from model_check.world.judges.dependency_bugs import dependency_bug_of
from model_check.world.judges.notes import Omission
from model_check.world.pools import RayWorkers
from model_check.world.replay import replay_saved
from model_check.world.runner.keeper import close_keepers
from model_check.world.runs import HarnessRun, RunManner, run_and_check
from model_check.world.scenes import round_length
from model_check.world.search import (
    RUNS,
    WORLD_RUNS,
    ThreadedResult,
    ThreadedSearch,
    findings_of_seed,
    search_runs,
)
from model_check.world.tally import SimilarViolations

_CALM = "making runs without faults"
_CONTROLS = "making control runs"
_WORLD_UNUSUAL = frozenset({LOST_WRITE})
"""The loss of unsynced data shows as almost any violation, as a race does."""
_MOST_UPDATES = 8


@dataclass(frozen=True, kw_only=True)
class ThreadedWork:
    """The record of a check through a harness."""

    result: ThreadedResult
    is_one_seed: bool = False
    """Whether the user has asked for a single run, and not for a search."""
    replay: Replay | None = None
    """The comparison with the saved run, if one was repeated."""
    output: Path | None = None
    """The file with what the servers have printed in a single run of the world."""
    wire_doubt: str = ""
    """The evidence that the messages are misread."""


type ThreadedOutcome = CheckOutcome[SimilarViolations, ThreadedWork]


@dataclass(frozen=True)
class ThreadedCheck:
    """The ways to check ``target``. The fields are the arguments of `model_check.conform.check`."""

    target: Target
    options: CheckOptions
    session: BuildSession
    observer: CheckObserver

    def check(self, base: BuiltBase | None) -> ThreadedOutcome:
        """Return the outcome of random runs. A finding that ``base`` has too is no cause."""
        options = self.options
        plan = options.plan
        measurement = Measurement(self.target, options, base, self.session)
        harness, doubt, scenes = self._calibrated(base)
        command = tuple(measurement.command)
        runs = (WORLD_RUNS if harness.is_world else RUNS)[plan.depth]
        if plan.depth == "quick" and self.target.has_own_adapter:
            runs = ceil(runs * (self.target.quick_share or 1))
        search = replace(
            self._search(round_length(scenes) + runs),
            scenes=scenes,
            harness=replace(harness, command=command, writable=hits_files(command)),
            fail_on=plan.fail_on,
            may_end_early=options.baseline.extend is None,
            workers=plan.local_workers,
            ray=RayWorkers(plan.address, plan.workers) if plan.uses_ray else None,
            stop_at_first=plan.stop_at_first,
            known=signatures_of(self.target.known_bugs),
            keep=options.recordings,
        )
        entries = tuple(self._with_files(entry, search) for entry in options.baseline.entries)
        search = replace(search, baseline=entries)
        if base:
            old = replace(harness, command=tuple(base.command))
            unshared = unshared_functions(self.target.package, harness.program, old.program)
            search = replace(search, base=ThreadedBase(base.name, old, base.known, unshared))
            if self.target.has_rolling_upgrades:
                search = replace(search, harness=search.harness.upgrading_from(base))
        search = replace(search, without_upgrades=self._without_upgrades(base))
        search = replace(search, on_finding=partial(self._show_finding, search))
        search = replace(search, before_shortening=self._build_probes)
        with interrupts_confined():  # no finding must be lost
            result = self._with_baseline_updated(self._named_result(search))
            result = self._with_controls(result, harness, doubt)
            if not (result.inconclusive_reasons or any(it.fails for it in result.causes)):
                allowed = options.allow_untested
                lacks = result.adequacy(allowed), result.report_adequacy(allowed)
                reasons = [it.reason for it in lacks if it.untested]
                result = replace(result, inconclusive_reasons=reasons)
            outcome = self._outcome(ThreadedWork(result=result, wire_doubt=doubt))
            reached_code = measurement.finish(fails=bool(outcome.causes))
            return self._located(replace(outcome, reached_code=reached_code), base)

    def replay_seed(self) -> ThreadedOutcome:
        """Return the outcome of the one run that the seed and the settings of `options` choose."""
        harness, doubt, _ = self._calibrated(None)
        search = replace(self._search(1), harness=harness, shortens=False)
        work = ThreadedWork(result=self._named_result(search), is_one_seed=True, wire_doubt=doubt)
        if harness.is_world:  # a search keeps no output of a run without findings
            manner = RunManner(is_detailed=True)
            directory = self.session.scratch()
            run = run_and_check(
                harness, search.seed, directory, frozenset(), search.options, manner
            )
            work = replace(work, output=run.files["harness"])
        return self._outcome(work)

    def replay_file(self, saved: SavedRun) -> ThreadedOutcome:
        """Return the outcome of a saved run. Options of the user's replace those in the file.

        Raises:
            UnknownBase: if it is an upgrade from a base that is not there.
        """
        search = self._search(1)
        base = None
        harness = saved.harness_from(search.harness)
        if saved.base:
            base = self.target.base(saved.base, self.options.settings, self.session)
            harness = harness.upgrading_from(base)
        search = replace(search, harness=harness, options={**saved.options, **search.options})
        with self.observer.status("repeating the run"):
            result, replay = replay_saved(saved, search)
        outcome = self._outcome(ThreadedWork(result=result, replay=replay, output=replay.output))
        if outcome.search_verdict == "conforms":
            outcome = replace(outcome, search_verdict="not reproduced")
        return self._located(outcome, base)

    def self_test(self) -> ThreadedOutcome:
        """Return the outcome of a few runs of the world without faults, each of which is made
        twice."""
        harness, doubt, _ = self._calibrated(None)
        search = replace(self._search(CALM_RUNS), harness=harness, is_calm=True, shortens=False)
        result = self._with_controls(self._named_result(search), harness, doubt)
        return self._outcome(ThreadedWork(result=result, wire_doubt=doubt))

    def replay_bug(self, bug: KnownBug) -> ThreadedOutcome:
        """Return the outcome of a search for ``bug`` alone; inconclusive if no run shows it.

        The bug's recorded seed is tried first. An edit of the target changes the run of a seed, so
        further runs follow if need be.
        """
        seed = bug.seeds.get(self.target.version or "", bug.seeds.get("".join(bug.versions[:1]), 0))
        search = replace(self._search(RUNS["quick"]), seed=seed, options={}, stop_at_first=True)
        result = self._named_result(replace(search, wanted=tuple(bug.signatures)))
        if not result.causes:
            unseen = f"{result.runs:,} runs do not show {bug.name}: it is fixed, or rare"
            result = replace(result, inconclusive_reasons=[unseen, *result.inconclusive_reasons])
        return self._outcome(ThreadedWork(result=result))

    @cached_property
    def _harness(self) -> Harness:
        harness = Harness(self.target.command(self.session))
        options = self.options
        if not self.target.runs_in_world:
            return harness
        self.session.callback(close_keepers)
        harness = replace(harness, is_world=True, is_program=self.target.is_program)
        return replace(
            harness.with_profile(options.profile),
            servers=options.settings.servers if options.keeps_servers else 0,
            may_snapshot=harness.is_program or has_snapshots(harness.program),
        )

    def _calibrated(self, base: BuiltBase | None) -> Calibration:
        """Return the harness without the rules for which its messages are probably misread, and
        the evidence. A rule that the ``base`` keeps is not in doubt, but broken by the change."""
        harness = self._harness
        options = dict(self.options.settings.options)
        if not harness.is_world:
            return Calibration(harness, "", {})
        deadline = self.options.deadline()
        with self.observer.status(_CALM) as update, enforced(deadline), deadline.phase(_CALM):
            tested, doubt, scenes = calibrated(harness, options, update)
            if doubt and base:
                old = calibrated(replace(harness, command=tuple(base.command)), options, update)
                tested = replace(tested, doubted=tested.doubted & old.harness.doubted)
        return Calibration(tested, doubt if tested.doubted else "", scenes)

    def _with_controls(
        self, result: ThreadedResult, harness: Harness, doubt: str
    ) -> ThreadedResult:
        """Return ``result`` with its control runs, unless it is no pass anyway. A ``doubt`` about
        the messages costs the pass, too."""
        if not result.scope or any(it.fails for it in result.causes):
            return result
        controls = []
        deadline = self.options.deadline()
        try:
            if not result.inconclusive_reasons:
                with self.observer.status(_CONTROLS), enforced(deadline), deadline.phase(_CONTROLS):
                    controls = control_results(harness, result.search.options, result.scope)
        except KeyboardInterrupt as interrupt:
            stop = deadline.interrupted(interrupt)
            return replace(result, inconclusive_reasons=[f"stopped by {stop}"], stopped_by=stop)
        remedy = harness.worded(Advice("decide-on-messages"))
        doubts = [f"the messages were not judged in full, since {doubt}; {remedy}"] * bool(doubt)
        reasons = [*doubts, *result.inconclusive_reasons, *why_inconclusive(controls)]
        is_tested = result.search.is_calm or result.reached.get("runs with snapshots")
        if result.scope.has_fixed_threshold and not is_tested:
            problem = "the Raft may take snapshots, but no run shows one"
            reasons.append(harness.kit.with_advice(problem, Advice("decide-on-snapshots")))
        return replace(result, controls=controls, inconclusive_reasons=reasons)

    def _without_upgrades(self, base: BuiltBase | None) -> Omission | None:
        """Return why a check may lack upgrades; None if the user can expect none."""
        if not self.target.has_rolling_upgrades:
            return Omission(what="upgrades", advice=Advice("allow-upgrades")) if base else None
        if base:
            return Omission(what="upgrades", why="each such run has ended before its first")
        return Omission(what="upgrades", advice=Advice("give-base"))

    def _show_finding(self, search: ThreadedSearch, group: SimilarViolations, number: int) -> None:
        """Show and save the first run of ``group``, the search's run of this ``number``."""
        if not (sightings := self.options.sightings):
            return
        run = group.run
        finding = group.finding
        compared = f", not yet compared with {search.base.name}" if search.base else ""
        if known := dependency_bug_of(finding.signature, search.harness.program):
            compared += f" ({known_text(known)})"
        words = f"a violation of {finding.rule} in run {number}{compared}: {finding.summary}"
        name = f"{number}-{finding.rule}.{'json' if run.world else 'ndjson'}"
        given = [name] if run.world else [str(run.seed), *option_words(run)]
        text = saved_text(group, search.harness) if run.world else run.files["wire"].read_text()
        replay = "raft-ref", "conform", "replay", *given, *self.target.arguments
        sightings.add(words, name, text.encode(), replay)

    def _search(self, runs: int) -> ThreadedSearch:
        unusual = _WORLD_UNUSUAL if self._harness.is_world else self.target.unusual_conditions
        return ThreadedSearch(
            harness=self._harness,
            unusual=unusual,
            runs=runs,
            seed=self.options.seed,
            options=dict(self.options.settings.options),
        )

    def _named_result(self, search: ThreadedSearch) -> ThreadedResult:
        """Return the result of ``search``, with the known bugs named and after the other causes. A
        cause that is new against a base gets no name."""
        deadline = self.options.deadline()
        with self.observer.status("making the first runs") as update:
            result = search_runs(search, deadline, update)
        if search.base or not result.causes:
            return result
        names = BugNames(self.target, self.options.settings, self.session, deadline)
        seen = frozenset(chain.from_iterable(result.run_counts))
        causes = [_named(cause, names, seen, search.harness, deadline) for cause in result.causes]
        causes.sort(key=lambda cause: (unknown_first(cause.known), bool(cause.candidates)))
        return replace(result, causes=numbered(causes))

    def _with_files(self, entry: Signature, search: ThreadedSearch) -> Signature:
        """Return ``entry`` with the files whose loss it accepts. If it names none, these are the
        files that the first run with its own violation needs."""
        if entry.files or LOST_WRITE not in entry.needs or not search.harness.is_world:
            return entry
        wanted = replace(entry, needs=frozenset())
        first = replace(search, wanted=(wanted,), stop_at_first=True, keep=self.session.scratch())
        with self.observer.status("finding the files of a baseline's entry") as update:
            causes = search_runs(first, self.options.deadline(), update).causes
        files = causes[0].worst.needed_files if causes else frozenset()
        if files:
            self.observer.say(
                f"the baseline's entry {entry} accepts the loss of these files only; to save "
                f"this search, add: files = {json.dumps(sorted(files))}"
            )
        return replace(entry, files=files)

    def _with_baseline_updated(self, result: ThreadedResult, updates: int = 1) -> ThreadedResult:
        """If the user has asked for it, add the causes to the baseline, and return ``result`` with
        them accepted. Only an entry with files changes the runs, which are then made again."""
        if (extend := self.options.baseline.extend) is None or updates > _MOST_UPDATES:
            return result
        search = result.search
        groups = [group for cause in result.causes for group in cause.findings]
        added: list[NewEntry] = []
        for group in groups:
            entry = group.baseline_entry(result.run_counts)
            earlier = (new.signature for new in added if new.signature.files >= entry.files)
            is_covered = any(accepts(other, entry, search.unusual) for other in earlier)
            if group.exceeded or not is_covered:
                added.append(NewEntry(entry, (f"For example: {group.finding.summary}.",)))
        baseline = extend(added)
        if baseline is None:
            return result
        if search.keep is None:  # the answer names none of these recordings
            for folder in {group.run.files["wire"].parent for group in groups}:
                shutil.rmtree(folder)
        if added:
            self.observer.say(f"added {len(added)} to {self.options.baseline.path}")
        # The earlier entries keep the files that `_with_files` has found for them.
        search = replace(search, baseline=(*search.baseline, *baseline[len(search.baseline) :]))
        if any(new.signature.files for new in added) and not self.options.deadline().ended:
            return self._with_baseline_updated(self._named_result(search), updates + 1)
        return replace(result, causes=(), search=search)

    def _outcome(self, work: ThreadedWork) -> ThreadedOutcome:
        """Return the outcome of ``work``. A cause outweighs an incomplete search, unless it may be
        old."""
        result = work.result
        search = result.search
        before = search.baseline[: len(self.options.baseline.entries)]
        reasons = [*result.inconclusive_reasons]
        verdict: CheckVerdict = "inconclusive" if reasons else "conforms"
        is_complete = result.runs == result.planned
        failing = [cause for cause in result.causes if cause.fails] or result.causes
        if failing:
            verdict = "inconclusive" if all(it.worst.is_undecided for it in failing) else "violates"
        return CheckOutcome(
            target=self.target,
            work=replace(work, result=replace(result, inconclusive_reasons=reasons)),
            search_verdict=verdict,
            causes=result.causes,
            why_incomplete=reasons[0] if reasons else "",
            baseline=BaselineUse.of(before, search.baseline, result.seen, is_complete=is_complete),
            against=BaseResult(search.base.name, result.old) if search.base else None,
            availability_limits=tuple(self._with_run(limit, run) for limit, run in result.limits),
        )

    def _with_run(self, limit: AvailabilityLimit, run: HarnessRun) -> AvailabilityLimit:
        """Return ``limit`` with the settings of its run, and the command that repeats that run."""
        words = "conform", "replay", str(run.seed), *self.target.arguments, *option_words(run)
        replay = shlex.join(["raft-ref", *words])
        return structs.replace(limit, settings=settings_phrase(run.settings), replay=replay)

    def _build_probes(self, groups: Sequence[SimilarViolations]) -> None:
        """Make the build that locates ``groups``. Unlike shortening, it cannot be cut short."""
        if self.target.has_sources and groups:
            with suppress(TargetError, OSError):  # `_located` reports it
                self.target.probed_for_locating(self.options.settings, self.session)

    def _located(self, outcome: ThreadedOutcome, base: BuiltBase | None = None) -> ThreadedOutcome:
        """Return ``outcome`` with the places in the target's source at which to look."""
        harness = outcome.work.result.search.harness

        def locations() -> Iterator[CauseLocation]:
            own = (it for it in outcome.causes if not any(bug.dependency for bug in it.known))
            causes = [cause for cause in own if can_locate(cause.worst)]
            if causes and harness.is_program:
                with self.observer.status("explaining the findings") as update:
                    yield from program_locations(causes, harness, self.session.scratch(), update)
            elif causes:
                build = self.target.probed_for_locating(self.options.settings, self.session)
                with self.observer.status("locating the findings in the source") as update:
                    scratch = self.session.scratch()
                    locator = Locator(build, base)
                    yield from threaded_locations(causes, harness, locator, scratch, update)

        if not (self.target.has_sources or harness.is_program):
            return outcome
        # A library's crash is located from its stack, but the world must make further runs.
        deadline = self.options.deadline() if harness.is_world else None
        return with_locations(outcome, locations(), deadline)


def _named(
    cause: ViolationGroup[SimilarViolations],
    names: BugNames,
    seen: frozenset[Signature],
    harness: Harness,
    deadline: Deadline,
) -> ViolationGroup[SimilarViolations]:
    """Return ``cause`` with the known bugs that it matches, given the findings ``seen`` in all
    runs. Only the conditions that all its runs have count."""
    group = cause.worst
    if group.exceeded:
        return cause
    run = group.run
    found = replace(group.finding.signature, needs=group.needs)
    if of_dependency := dependency_bug_of(found, harness.program):
        return replace(cause, known=of_dependency)

    def is_shown_by(command: tuple[str, ...]) -> bool:
        other = replace(harness, command=command)
        with enforced(deadline):
            shown = findings_of_seed(other, run.seed, None, run.unusual, run.options)
        return kind_of(found) in map(kind_of, shown or ())

    known, candidates = names.of_threaded_cause(found, run.settings, seen, is_shown_by)
    return replace(cause, known=known, candidates=candidates)


def option_words(run: HarnessRun) -> list[str]:
    """Return the options of a command line that give a run the settings of ``run``."""
    return [f"--option={name}={value}" for name, value in run.options.items()]
