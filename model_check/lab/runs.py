"""Makes all runs of a student's built Raft, and decides the verdict.

``raft-ref lab`` checks a solution of the Raft lab of MIT's 6.5840. It is built with a *hook*, a Go
package that injects faults, writes *notes* on problems, and records all messages as a *wire*. A
*control* is a run with planted damage, which shows that the checks can fail.

A run is one of the course's tests, or is *steered*: the hook injects random faults. Before steered
runs, `LabRuns.make_all` makes a *calm* run, without faults. It shows whether the Raft works at all
and whether its messages are understood, and adapts the later runs. The `scripts` follow.

`_weigh` then takes the runs in order. The first that fails, cannot be judged, or breaks a rule
harmfully decides the verdict. A harmless finding or a stall is only remembered, since a later run
may show something worse. If none does, a finding gives ``violates``, and a stall ``inconclusive``.
A pass also needs the damage of each control to be noticed.

The hook's notes include ``stall`` if the servers reach no agreement, ``forgetful`` if they persist
nothing, and ``cut`` if the recording ends early. The verdict on a wire has ``findings`` (broken
rules), ``reasons`` why it could not be checked in full, and a ``reading`` of the recognised
messages.

A *scene* is a scripted situation, such as a silent minority, in which the others must still commit.
In *virtual* time, the clock jumps whenever all goroutines sleep.
"""

import json
from collections import Counter
from collections.abc import Callable, Generator, Iterable, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from itertools import islice
from pathlib import Path
from threading import Event
from typing import NamedTuple

from msgspec.structs import replace

from model_check.adequacy import OF_RECORDING, Adequacy, adequacy
from model_check.findings.consequence import risks_no_data
from model_check.findings.controls import Control, ControlResult, why_inconclusive
from model_check.lab.checkout import LabCheckout
from model_check.lab.failures import failure_of, standstill_cause
from model_check.lab.program import LabProgram
from model_check.lab.reasons import NO_LEADER, InconclusiveReason, ReasonKind, after_stop
from model_check.lab.report import LabFailure, LabReport, LabRun, LabVerdictName
from model_check.lab.scripts import SCENES, ScriptedSpec, control_results
from model_check.lab.statuses import is_proved, learnt_successes
from model_check.output.files.failures import kept_in
from model_check.output.files.writer import write_new
from model_check.support.deadline import Deadline
from model_check.wire.controls import noticed_in, noticed_in_record
from model_check.wire.corrections import FieldCorrections
from model_check.wire.elections import VOTE_FOR_WINNER
from model_check.wire.files import check_wire_file
from model_check.wire.report import WireFinding, WireVerdict, wire_headline
from model_check.world.runner.process import EndedRun, RunSpec, run_once
from model_check.world.runner.series import RunProgress, event_counts, results_in_order

STEERED_RUNS = {"virtual": 100, "real": 16}
"""The default number of steered runs, by clock."""
TEST_RUNS = {"virtual": 20, "real": 4}
"""The default number of runs of each test, by clock."""
REAL_TIME_RUNS_PER_JOB = 4
"""The number of steered runs that a job makes at once in real time, where runs mostly sleep."""

_NOTES = {
    "busy": "the loop at {} turns without sleeping; it was slowed down, so that time passes",
    "unexported": "the field {} begins in lower case, so it is never sent",
    "reused": "a reply of {} is decoded into a value that is not empty: gob sends no zero, so "
    "a field that should be zero or false keeps its old value",
    "parameter": "Make has a further parameter of type {}; steered runs give it the zero value",
}
"""The warning for the user, by the kind of the hook's note."""
_HARMLESS = "with seed {}, {}. That breaks {}, but is harmless by itself, so the search went on"


@dataclass(frozen=True, kw_only=True)
class LabOptions:
    """The options of ``raft-ref lab``."""

    seed: int = 1
    runs: int | None = None
    test: str | None = None
    is_real_time: bool = False
    has_restarts: bool = True
    has_snapshots: bool = True
    has_duplicates: bool = False
    allow_untested: frozenset[str] = frozenset()
    corrections: FieldCorrections | None = None
    """The user's statements on what the fields of messages mean, from ``--fields``."""
    keep: Path | None = None
    """The directory for the files of the run that is shown; by default, a new temporary one."""
    jobs: int = 1


class CheckedLabRun(NamedTuple):
    """A run with its verdict."""

    ended: EndedRun
    wire: WireVerdict
    failure: LabFailure | None

    @property
    def problems(self) -> list[str]:
        """The rules that the run breaks, and the kind of its failure."""
        kinds = [self.failure.kind] if self.failure else []
        return [*(finding.rule for finding in self.wire.findings), *kinds]

    @property
    def is_harmful(self) -> bool:
        """Whether the run fails, or has a finding that may have a consequence."""
        return bool(self.failure) or not all(map(is_harmless, self.wire.findings))


def is_harmless(finding: WireFinding) -> bool:
    """Return whether only liveness is at stake, or a second vote went to an elected leader."""
    return risks_no_data(finding.rule) or finding.key == VOTE_FOR_WINNER


class ClockStuck(Exception):
    """Virtual time does not work for this solution. The argument says why."""


class LabRuns:
    """The runs of one built program, and the state from which their verdict is made."""

    def __init__(
        self, checkout: LabCheckout, program: LabProgram, options: LabOptions, notes: list[str]
    ) -> None:
        self._program = program
        self._options = options
        self._package = str(checkout.raft)
        self._notes = list(notes)
        clock = "virtual" if program.is_virtual else "real"
        tests: Sequence[str | None] = (
            [None] if options.test is None else checkout.tests(options.test)
        )
        count = options.runs or (STEERED_RUNS if options.test is None else TEST_RUNS)[clock]
        seeds = range(options.seed, options.seed + count)
        self._specs = (RunSpec(seed=seed, test=test) for seed in seeds for test in tests)
        self._progress = RunProgress(planned=count * len(tests))
        self._reached: Counter[str] = Counter()
        self._milestones: set[str] = set()
        self._scenes = Counter(dict.fromkeys(SCENES, 0))
        self._noticed: set[Control] = set()
        self._controls: list[ControlResult] = []
        self._fullest_reading: WireVerdict | None = None
        """The verdict with the most kinds of messages. A pass shows how it read their fields."""
        self._inconclusive_reason: InconclusiveReason | None = None
        """The reason not to say ``conforms``. The first reason that a run shows is kept."""
        self._inconclusive_run: CheckedLabRun | None = None
        """The run that shows that reason, if any."""
        self._harmless_run: CheckedLabRun | None = None
        """The first run whose findings are harmless. The search goes on after it."""
        self._corrections = options.corrections or FieldCorrections()
        self._learnt: dict[str, str] = {}
        """The guessed test for success, by the kind of reply that has a status and no flag."""
        demands = checkout.demands
        self._settings: dict[str, object] = {
            "RESTARTS": int(options.has_restarts),
            "SNAPSHOTS": int(options.has_snapshots and demands.has_snapshots),
            "DUPLICATES": int(options.has_duplicates),
            "ASKS_TO_INSTALL": int(demands.asks_to_install),
            "ORDER": demands.order,
            "AGREES": 1,
        }
        """The settings that the hook gets in each run."""

    def make_all(self, deadline: Deadline, on_progress: Callable[[str], None]) -> LabReport:
        """Make the runs, and return the report. After an interrupt, it never says ``conforms``.

        Raises:
            LabError: if the hook does not fit the checkout.
        """
        try:
            if self._options.test is None and (report := self._calm_run() or self._scripted_runs()):
                return report
            with closing(self._make_runs(self._specs)) as runs:
                for run in self._progress.track(runs, deadline, on_progress):
                    if report := self._weigh(run):
                        return report
            self._controls = control_results(self._noticed, is_test=bool(self._options.test))
        except KeyboardInterrupt as interrupt:
            stopped_by = deadline.interrupted(interrupt)
            self._inconclusive_reason = after_stop(stopped_by, self._inconclusive_reason)
        if self._harmless_run:
            if self._inconclusive_reason:
                self._notes.append(str(self._inconclusive_reason))
            return self._violation_report(self._harmless_run)
        passes = "" if self._options.test is None else "the test passes, and "
        reason = self._inconclusive_reason
        # A Raft that cannot replicate yet also stalls, but the control says more.
        if (unshown := why_inconclusive(self._controls)) and not (
            reason and self._settings["AGREES"]
        ):
            only_elects = self._noticed == {Control.FORGOTTEN_VOTE}
            shown = "the elections break no rule" if only_elects else "no rule is broken"
            kind: ReasonKind | None = "control" if only_elects else None
            reason = InconclusiveReason(f"{passes}{shown}, but {unshown[0]}", kind)
        tested = self._adequacy()
        if tested.untested and not reason:
            reason = InconclusiveReason(f"no rule is broken, but {tested.reason}", "untested")
        if reason:
            return self._report("inconclusive", reason, self._inconclusive_run)
        self._notes += filter(None, [tested.caveat])
        return self._report("conforms", f"{passes}no run breaks a rule", None)

    def _adequacy(self) -> Adequacy:
        """Return what the runs have left untested. A test of the lab is the user's own choice."""
        options = self._options
        return adequacy(
            OF_RECORDING,
            self._milestones,
            "raise --runs",
            allowed=options.allow_untested,
            bounded=OF_RECORDING if options.test else (),
        )

    def _calm_run(self) -> LabReport | None:
        """Make the calm run. Return the report if it decides the verdict, or else adapt later runs.

        For example, a Raft that persists nothing yet is not restarted in later runs.
        """
        run = self._make_run(RunSpec(seed=self._options.seed, is_calm=True))
        # The Raft works, but its wire was not fully checked: replies may have a status and no flag.
        if run.wire.reasons and not run.problems and "stall" not in run.ended.notes:
            run = self._reread_with_statuses(run)
        notes = run.ended.notes
        wire = run.wire
        if run.is_harmful:
            self._notes.append("this run had no faults: first check how the fields are read")
        elif "stall" in notes and not wire.reading:
            self._add_to_totals(run)
            reason = InconclusiveReason(f"no server sends a request: {NO_LEADER}", "no requests")
            return self._report("inconclusive", reason, run)
        elif "stall" in notes and not wire.reasons and not wire.reached["leaders"]:
            self._add_to_totals(run)
            reason = InconclusiveReason(f"{NO_LEADER} on a calm network", "no leader")
            return self._report("inconclusive", reason, run)
        elif "stall" in notes:
            self._settings["AGREES"] = 0  # await no agreement; elections can still be checked
        if "forgetful" in notes and self._options.has_restarts and not run.is_harmful:
            self._settings["RESTARTS"] = 0
            self._notes.append("no server was restarted, since the calm run has persisted nothing")
            if "stall" not in notes:
                self._inconclusive_reason = InconclusiveReason(
                    "the Raft persists nothing yet; --no-restarts accepts that", "nothing persisted"
                )
        self._stage_control(run)
        return self._weigh(run)

    def _stage_control(self, calm: CheckedLabRun) -> None:
        """Make the control run, if the calm run conforms. Only the broken rules are kept, since the
        run's findings and failures are not the student's."""
        if calm.wire.verdict == "conforms" and not calm.failure:
            ended = self._run_program(
                ScriptedSpec(seed=self._options.seed, script="control"), Event()
            )
            self._noticed |= noticed_in(check_wire_file(ended.wire, self._corrections))

    def _scripted_runs(self) -> LabReport | None:
        """Play the scenes with three and five servers. Return the report if they decide it."""
        sizes = (3, 5) if self._settings["AGREES"] else ()
        seed = self._options.seed
        specs = (ScriptedSpec(seed=seed, script="scenes", servers=size) for size in sizes)
        with closing(self._make_runs(specs)) as runs:
            return next(filter(None, map(self._weigh, runs)), None)

    def _reread_with_statuses(self, calm: CheckedLabRun) -> CheckedLabRun:
        """Check the calm run again, with a guess at which status of a reply means success.

        The guess, such as ``Err="OK"``, is adopted for all runs if the calm run then conforms.
        """
        learnt = learnt_successes(calm.ended.wire, calm.wire)
        given = self._corrections.fields
        fields = {kind: {**given.get(kind, {}), "success": test} for kind, test in learnt.items()}
        corrections = replace(self._corrections, fields={**given, **fields})
        wire = check_wire_file(calm.ended.wire, corrections)
        if wire.verdict != "conforms":
            return calm
        self._corrections = corrections
        self._learnt = learnt
        for kind, test in learnt.items():
            toml = f"[fields.\"{kind}\"] with success = '{test}'"
            self._notes.append(
                f"the calm run shows what a success is; for --fields, that is {toml}"
            )
        return calm._replace(wire=wire)

    def _violation_report(self, run: CheckedLabRun) -> LabReport:
        """Return ``violates`` for a run with findings; ``inconclusive`` if they rest on a guess."""
        reason = wire_headline(run.wire)
        if is_proved(run.problems, self._learnt):
            return self._report("violates", reason, run)
        tests = " and ".join(dict.fromkeys(self._learnt.values()))
        condition = f"if only {tests} means success: confirm that with --fields"
        return self._report("inconclusive", f"{reason}, {condition}", run)

    def _weigh(self, run: CheckedLabRun) -> LabReport | None:
        """Take a run into account, and return the report if that run decides the verdict."""
        self._add_to_totals(run)
        ended = run.ended
        wire = run.wire
        if not all(map(is_harmless, wire.findings)):
            return self._violation_report(run)
        if run.failure:
            return self._report("failed", run.failure.summary, run)
        if wire.findings and self._harmless_run is None:
            first = wire.findings[0]
            self._harmless_run = run
            self._notes.append(_HARMLESS.format(ended.spec.seed, first.summary, first.rule))
            return None
        if wire.reasons:
            unjudged = f"a run cannot be judged: {wire.reasons[0]}"
            if self._harmless_run is None:
                return self._report("inconclusive", unjudged, run)
            self._notes.append(unjudged)
            return self._violation_report(self._harmless_run)
        # This serves a test of the lab, and a Raft that has resisted the control run.
        self._noticed |= noticed_in_record(ended.wire, wire, self._corrections, self._noticed)
        if (reason := _inconclusive_reason_of(ended)) and self._inconclusive_run is None:
            self._inconclusive_reason = reason
            self._inconclusive_run = run
        else:
            ended.discard()
        return None

    def _add_to_totals(self, run: CheckedLabRun) -> None:
        self._reached.update(event_counts(run.wire))
        self._milestones.update(run.wire.milestones)
        self._scenes.update(run.ended.notes.get("scene", ()))
        fullest = self._fullest_reading
        if fullest is None or len(run.wire.reading) > len(fullest.reading):
            self._fullest_reading = run.wire
        for kind, sentence in _NOTES.items():
            self._notes += map(sentence.format, run.ended.notes.get(kind, ()))

    def _make_runs(self, specs: Iterable[RunSpec]) -> Generator[CheckedLabRun]:
        """Yield the checked runs in order, while the next are made. Closing the generator kills the
        unfinished runs."""
        program = self._program
        jobs = self._options.jobs
        stop = Event()
        if not (program.is_virtual or program.is_test):
            jobs *= REAL_TIME_RUNS_PER_JOB

        def start(spec: RunSpec) -> Future[EndedRun]:
            return pool.submit(self._run_program, spec, stop)

        with ThreadPoolExecutor(jobs) as pool:
            try:
                yield from map(self._check, results_in_order(start, specs, jobs))
            finally:
                stop.set()

    def _run_program(self, spec: RunSpec, stop: Event) -> EndedRun:
        settings = self._settings
        if isinstance(spec, ScriptedSpec):
            settings = settings | {"SCRIPT": spec.script, "SERVERS": spec.servers}
        return run_once(self._program, spec, settings, self._program.binary.parent, stop)

    def _make_run(self, spec: RunSpec) -> CheckedLabRun:
        (run,) = self._make_runs([spec])
        return run

    def _check(self, ended: EndedRun) -> CheckedLabRun:
        """Check a run's messages and its end. Raise `ClockStuck` if it has only hung the clock."""
        wire = check_wire_file(ended.wire, self._corrections)
        wire = replace(wire, findings=sorted(wire.findings, key=is_harmless))
        run = CheckedLabRun(ended, wire, failure_of(ended, self._program.solution))
        if ended.is_clock_stuck and not run.is_harmful:
            cause = standstill_cause(ended, self._program.solution)
            raise ClockStuck(f"{cause}, which stops a virtual clock")
        return run

    def _report(self, verdict: LabVerdictName, reason: str, run: CheckedLabRun | None) -> LabReport:
        """Return the report with this verdict. ``run`` is the run to show, whose files are kept."""
        kept = None
        wire = None
        if run is not None:
            kept = self._keep(run)
            wire = replace(run.wire, file=kept.recording)
        elif self._fullest_reading is not None:  # its recording is deleted, so no line may be cited
            wire = replace(self._fullest_reading, file="", hints=())
        return LabReport(
            verdict=verdict,
            reason=reason,
            package=self._package,
            time="virtual" if self._program.is_virtual else "real",
            seed=self._options.seed,
            runs=self._progress.done,
            planned=self._progress.planned,
            reached=dict(self._reached),
            scenes={} if self._options.test else dict(self._scenes),
            not_injected=[] if self._options.has_duplicates else ["duplicated requests"],
            controls=self._controls,
            notes=list(dict.fromkeys(self._notes)),
            run=kept,
            wire=wire,
        )

    def _keep(self, run: CheckedLabRun) -> LabRun:
        """Copy a run's files out of the build directory, and return its part of the report."""
        ended = run.ended

        def copies(directory: Path) -> tuple[Path, Path]:
            return (
                write_new(directory / ended.wire.name, ended.wire.read_bytes()),
                write_new(directory / ended.printed.name, ended.output().encode()),
            )

        recording, output = kept_in(self._options.keep, copies)
        return LabRun(
            seed=ended.spec.seed,
            test=ended.spec.test,
            recording=str(recording),
            output=str(output),
            failure=run.failure,
            places=dict(_source_places(recording, run.wire)),
            repeats=self._repeats(run),
        )

    def _repeats(self, run: CheckedLabRun) -> bool | None:
        """Return whether the run's seed gives the same problems again; None if that is unknown."""
        if not run.problems or not self._program.is_virtual:
            return None
        try:
            return self._make_run(run.ended.spec).problems == run.problems
        except KeyboardInterrupt, ClockStuck:  # the finding must not be lost
            return None


def _inconclusive_reason_of(ended: EndedRun) -> InconclusiveReason | None:
    """Return why a run without findings is no pass: it was cut short, or it has stalled."""
    if ended.stopped_by or "cut" in ended.notes:
        cause = ended.stopped_by or ended.notes["cut"][0]
        return InconclusiveReason(f"a run was cut short: {cause}", "run cut short")
    if "stall" not in ended.notes:
        return None
    # The note has the time waited, a tab, and a Go list of indexes such as ``[3 3 1]``.
    waited, _, indexes = ended.notes["stall"][0].partition("\t")
    if "majority" in ended.notes:
        scene, _, servers = ended.notes["majority"][0].partition("\t")
        absent = ", ".join(f"server {server}" for server in servers.strip("[]").split())
        return InconclusiveReason(
            f"no rule is broken, but with {scene} ({absent}), the other servers agree on no "
            f"command in {waited}, although they are a majority",
            "no majority",
        )
    when = "on a calm network" if ended.spec.is_calm else "after the faults have ended"
    return InconclusiveReason(
        f"no rule is broken, but {when}, no command reaches all servers in {waited}: they have "
        f"applied up to the indexes {', '.join(indexes.strip('[]').split())}",
        "no agreement",
    )


def _source_places(recording: Path, wire: WireVerdict) -> Iterator[tuple[str, str]]:
    """Yield each quoted line's number, with a text such as ``sent at raft.go:9``."""
    wanted = {message.line for finding in wire.findings for message in finding.messages}
    with recording.open(encoding="utf-8", errors="replace") as file:
        for number, line in enumerate(islice(file, max(wanted, default=0)), start=1):
            record = json.loads(line) if number in wanted else {}
            if location := record.get("at"):
                yield str(number), f"{'sent' if record['e'] == 'send' else 'handled'} at {location}"
