"""All runs of a solution, and their verdict.

A calm run comes first: it shows whether the Raft works at all, and whether its messages are
understood. The plan ends at the first run that fails, or breaks a rule in a way that can do harm.
"""

from __future__ import annotations

import json
import shutil
import tempfile
from collections import Counter, deque
from collections.abc import Callable, Generator, Iterator, Sequence
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing
from dataclasses import dataclass
from functools import partial
from itertools import islice
from pathlib import Path
from threading import Event
from typing import NamedTuple

from msgspec.structs import replace

from model_check.findings.cost import risks_no_data
from model_check.kernel.deadline import Deadline
from model_check.wiretap.corrections import FieldCorrections
from model_check.wiretap.elections import VOTE_FOR_WINNER
from model_check.wiretap.files import judge_file
from model_check.wiretap.lab.checkout import LabCheckout, LabError
from model_check.wiretap.lab.edits import BuildKind
from model_check.wiretap.lab.failures import failure_of, standstill_cause
from model_check.wiretap.lab.process import CLOCK_STANDS, EndedRun, RunOrder, run_once
from model_check.wiretap.lab.program import LabProgram, build
from model_check.wiretap.lab.report import LabFailure, LabReport, LabRun, LabWord
from model_check.wiretap.lab.statuses import is_proved, learnt_successes
from model_check.wiretap.lab.toolchain import find_go
from model_check.wiretap.report import WireFinding, WireVerdict
from model_check.wiretap.text import wire_headline

STEERED_RUNS = {"virtual": 100, "real": 16}
TEST_RUNS = {"virtual": 20, "real": 4}
"""The number for each test."""
SLEEPERS = 4
"""In real time a run mostly sleeps, so each job makes so many steered runs at once."""

_NOTES = {
    "busy": "the loop at {} turns without sleeping; it was slowed down, so that time passes",
    "unexported": "the field {} begins in lower case, so it is never sent",
    "reused": "a reply of {} is decoded into a value that is not empty: gob sends no zero, so "
    "a field that should be zero or false keeps its old value",
    "parameter": "Make has a further parameter of type {}; steered runs give it the zero value",
}
"""By the kind of the hook's note."""
_HARMLESS = "with seed {}, {}. That breaks {}, but does no harm by itself, so the search went on"
_REAL_TIME = "the runs are in real time, since {}"
_NO_LEADER = "no leader is elected"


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
    corrections: FieldCorrections | None = None
    keep: Path | None = None
    """The directory for the files of the run that is shown; by default, a new temporary one."""
    jobs: int = 1


class JudgedRun(NamedTuple):
    """A run with its verdict."""

    ended: EndedRun
    wire: WireVerdict
    failure: LabFailure | None

    @property
    def faults(self) -> list[str]:
        """The rules that it breaks, and the kind of its failure."""
        kinds = [self.failure.kind] if self.failure else []
        return [*(each.rule for each in self.wire.findings), *kinds]

    @property
    def is_harmful(self) -> bool:
        """Whether it fails, or has a finding that can do harm."""
        return bool(self.failure) or not all(map(is_harmless, self.wire.findings))


def is_harmless(finding: WireFinding) -> bool:
    """Whether the rule serves only liveness, or the second vote elects nobody."""
    return risks_no_data(finding.rule) or finding.key == VOTE_FOR_WINNER


class _ClockStands(Exception):
    """Virtual time does not work for this solution. The argument says why."""


def judge_lab(
    directory: Path,
    options: LabOptions,
    deadline: Deadline,
    on_progress: Callable[[str], None] = lambda _: None,
) -> LabReport:
    """Build the solution in or below ``directory``, run it, and judge the runs.

    Raises:
        OSError: if a file cannot be read or written.
    """
    try:
        with tempfile.TemporaryDirectory(prefix="raft-ref-build-") as place:
            checkout = LabCheckout(directory)
            tests = checkout.tests(options.test) if options.test is not None else []
            go = find_go(checkout.raft)

            def attempt(notes: list[str], *, is_virtual: bool) -> LabReport:
                on_progress("building (the first build also compiles Go's library)")
                kind = BuildKind(is_test=bool(tests), is_virtual=is_virtual)
                own = Path(place).resolve() / ("virtual" if is_virtual else "real")
                with deadline.phase("building"):
                    program = build(checkout, go, kind, own)
                report = LabPlan(checkout, program, options, notes).carry_out(deadline, on_progress)
                return replace(report, go=go.version)

            if tests and checkout.daemons():
                cause = "this harness gives each server a process"
            elif options.is_real_time:
                return attempt([], is_virtual=False)
            elif not (go.root / "src" / "runtime" / "time_fake.go").exists():
                cause = f"{go.version} has no virtual time"
            else:
                try:
                    virtual = attempt([], is_virtual=True)
                except _ClockStands as problem:
                    cause = str(problem)
                else:
                    if _elects_nobody(virtual):
                        return _either(virtual, partial(attempt, is_virtual=False))
                    return virtual
            return attempt([_REAL_TIME.format(cause)], is_virtual=False)
    except LabError as error:
        return LabReport(verdict="malformed", reason=str(error), details=error.details)


def _elects_nobody(report: LabReport) -> bool:
    is_test = bool(report.run and report.run.failure and report.run.failure.kind == "test")
    is_read = bool(report.wire and not (report.wire.reasons and report.wire.reading))
    return _NO_LEADER in report.reason or (is_test and is_read and not report.reached["leaders"])


def _either(virtual: LabReport, in_real_time: Callable[[list[str]], LabReport]) -> LabReport:
    """In virtual time, code takes no time, so servers without random timeouts stay in step."""
    real = in_real_time([_REAL_TIME.format(f"{_NO_LEADER} in virtual time")])
    if _elects_nobody(real):
        return replace(virtual, notes=[*virtual.notes, f"{_NO_LEADER} in real time, either"])
    return real


class LabPlan:
    """The runs of one program."""

    def __init__(
        self, checkout: LabCheckout, program: LabProgram, options: LabOptions, notes: list[str]
    ) -> None:
        self._program, self._options, self._package = program, options, str(checkout.raft)
        self._notes = dict.fromkeys(notes)
        clock = "virtual" if program.kind.is_virtual else "real"
        tests: Sequence[str | None] = (
            [None] if options.test is None else checkout.tests(options.test)
        )
        count = options.runs or (STEERED_RUNS if options.test is None else TEST_RUNS)[clock]
        seeds = range(options.seed, options.seed + count)
        self._orders = (RunOrder(seed=seed, test=test) for seed in seeds for test in tests)
        self._planned, self._done = count * len(tests), 0
        self._reached: Counter[str] = Counter()
        self._richest: WireVerdict | None = None
        self._doubt: tuple[str, JudgedRun | None] | None = None
        """The first reason not to say ``conforms``."""
        self._mild: JudgedRun | None = None
        """The first run whose findings cannot do harm. The search goes on after it."""
        self._corrections = options.corrections or FieldCorrections()
        self._learnt: dict[str, str] = {}
        demands = checkout.demands
        self._settings: dict[str, object] = {
            "RESTARTS": int(options.has_restarts),
            "SNAPSHOTS": int(options.has_snapshots and demands.has_snapshots),
            "DUPLICATES": int(options.has_duplicates),
            "ASKS_TO_INSTALL": int(demands.asks_to_install),
            "ORDER": demands.order,
            "AGREES": 1,
        }

    def carry_out(self, deadline: Deadline, on_progress: Callable[[str], None]) -> LabReport:
        """The verdict. An interrupt makes it ``inconclusive``.

        Raises:
            LabError: if the hook does not fit the checkout.
        """
        try:
            if self._options.test is None and (report := self._calm_run()):
                return report
            with closing(self._runs(self._orders)) as runs:
                for run in runs:
                    self._done += 1
                    if report := self._take(run):
                        return report
                    on_progress(f"{self._done:,} of {self._planned:,} runs")
                    if self._done < self._planned:
                        deadline.check()
        except KeyboardInterrupt as interrupt:
            reason = f"stopped by {deadline.interrupted(interrupt)}"
            if self._doubt:
                reason += f"; {self._doubt[0]}"
            self._doubt = reason, self._doubt[1] if self._doubt else None
        if self._mild:
            if self._doubt:
                self._notes[self._doubt[0]] = None
            return self._finding(self._mild)
        if self._doubt:
            return self._report("inconclusive", *self._doubt)
        passes = "" if self._options.test is None else "the test passes, and "
        return self._report("conforms", f"{passes}no run breaks a rule", None)

    def _calm_run(self) -> LabReport | None:
        run = self._one(RunOrder(seed=self._options.seed, is_calm=True))
        if run.wire.reasons and not run.faults and "stall" not in run.ended.notes:
            run = self._with_statuses(run)
        notes, wire = run.ended.notes, run.wire
        if run.is_harmful:
            self._notes["this run had no faults: first check how the fields are read"] = None
        elif "stall" in notes and not wire.reading:
            self._count(run)
            return self._report("inconclusive", f"no server sends a request: {_NO_LEADER}", run)
        elif "stall" in notes and not wire.reasons and not wire.reached["leaders"]:
            self._count(run)
            return self._report("inconclusive", f"{_NO_LEADER} on a calm network", run)
        elif "stall" in notes:
            self._settings["AGREES"] = 0  # its elections can still be judged
        if "forgetful" in notes and self._options.has_restarts and not run.is_harmful:
            self._settings["RESTARTS"] = 0
            self._notes["no server was restarted, since the calm run has persisted nothing"] = None
            if "stall" not in notes:
                self._doubt = "the Raft persists nothing yet; --no-restarts accepts that", None
        return self._take(run)

    def _with_statuses(self, calm: JudgedRun) -> JudgedRun:
        learnt, given = learnt_successes(calm.ended.wire, calm.wire), self._corrections.fields
        fields = {kind: {**given.get(kind, {}), "success": test} for kind, test in learnt.items()}
        corrections = replace(self._corrections, fields={**given, **fields})
        wire = judge_file(calm.ended.wire, corrections)
        if wire.verdict != "conforms":
            return calm
        self._corrections, self._learnt = corrections, learnt
        for kind, test in learnt.items():
            toml = f"[fields.\"{kind}\"] with success = '{test}'"
            self._notes[f"the calm run shows what a success is; for --fields, that is {toml}"] = (
                None
            )
        return calm._replace(wire=wire)

    def _finding(self, run: JudgedRun) -> LabReport:
        reason = wire_headline(run.wire)
        if is_proved(run.faults, self._learnt):
            return self._report("violates", reason, run)
        tests = " and ".join(dict.fromkeys(self._learnt.values()))
        condition = f"if only {tests} means success: confirm that with --fields"
        return self._report("inconclusive", f"{reason}, {condition}", run)

    def _take(self, run: JudgedRun) -> LabReport | None:
        """Returns the verdict if this run decides it."""
        self._count(run)
        ended, wire = run.ended, run.wire
        if not all(map(is_harmless, wire.findings)):
            return self._finding(run)
        if run.failure:
            return self._report("failed", run.failure.summary, run)
        if wire.findings and self._mild is None:
            first, self._mild = wire.findings[0], run
            self._notes[_HARMLESS.format(ended.order.seed, first.summary, first.rule)] = None
            return None
        if wire.reasons:
            unjudged = f"a run cannot be judged: {wire.reasons[0]}"
            if self._mild is None:
                return self._report("inconclusive", unjudged, run)
            self._notes[unjudged] = None
            return self._finding(self._mild)
        if (reason := _doubt_about(ended)) and not (self._doubt and self._doubt[1]):
            self._doubt = reason, run
        else:
            ended.discard()
        return None

    def _count(self, run: JudgedRun) -> None:
        self._reached.update({name: n for name, n in run.wire.reached.items() if name != "servers"})
        if self._richest is None or len(run.wire.reading) > len(self._richest.reading):
            self._richest = run.wire
        for kind, sentence in _NOTES.items():
            self._notes |= dict.fromkeys(map(sentence.format, run.ended.notes.get(kind, ())))

    def _runs(self, orders: Iterator[RunOrder]) -> Generator[JudgedRun, None, None]:
        """In order, while the next ones are being made."""
        kind, stop = self._program.kind, Event()
        jobs = self._options.jobs * (1 if kind.is_virtual or kind.is_test else SLEEPERS)
        arguments = self._settings, self._program.binary.parent, stop
        pending: deque[Future[EndedRun]] = deque()
        with ThreadPoolExecutor(jobs) as pool:
            try:
                while True:
                    for order in islice(orders, jobs - len(pending)):
                        pending.append(pool.submit(run_once, self._program, order, *arguments))
                    if not pending:
                        return
                    yield self._judged(pending.popleft().result())
            finally:
                stop.set()

    def _one(self, order: RunOrder) -> JudgedRun:
        (run,) = self._runs(iter([order]))
        return run

    def _judged(self, ended: EndedRun) -> JudgedRun:
        wire = judge_file(ended.wire, self._corrections)
        wire = replace(wire, findings=sorted(wire.findings, key=is_harmless))
        run = JudgedRun(ended, wire, failure_of(ended, self._program.solution))
        if ended.stopped_by == CLOCK_STANDS and not run.is_harmful:
            cause = standstill_cause(ended, self._program.solution)
            raise _ClockStands(f"{cause}, which stops a virtual clock")
        return run

    def _report(self, verdict: LabWord, reason: str, run: JudgedRun | None) -> LabReport:
        kept = run and self._keep(run)
        wire = replace(run.wire, file=kept.recording) if run and kept else self._richest
        return LabReport(
            verdict=verdict,
            reason=reason,
            package=self._package,
            time="virtual" if self._program.kind.is_virtual else "real",
            seed=self._options.seed,
            runs=self._done,
            planned=self._planned,
            reached=dict(self._reached),
            notes=list(self._notes),
            run=kept,
            wire=wire if kept or not wire else replace(wire, file="", hints=()),
        )

    def _keep(self, run: JudgedRun) -> LabRun:
        ended = run.ended
        place = self._options.keep or Path(tempfile.mkdtemp(prefix="raft-ref-lab-"))
        place.mkdir(parents=True, exist_ok=True)
        recording, output = place / ended.wire.name, place / ended.printed.name
        shutil.copyfile(ended.wire, recording)
        output.write_text(ended.output(), "utf-8")
        return LabRun(
            seed=ended.order.seed,
            test=ended.order.test,
            recording=str(recording),
            output=str(output),
            failure=run.failure,
            places=dict(_places(recording, run.wire)),
            repeats=self._repeats(run),
        )

    def _repeats(self, run: JudgedRun) -> bool | None:
        if not run.faults or not self._program.kind.is_virtual:
            return None
        try:
            return self._one(run.ended.order).faults == run.faults
        except (KeyboardInterrupt, _ClockStands):  # the finding must not be lost
            return None


def _doubt_about(ended: EndedRun) -> str | None:
    if ended.stopped_by or "cut" in ended.notes:
        return f"a run was cut short: {ended.stopped_by or ended.notes['cut'][0]}"
    if "stall" not in ended.notes:
        return None
    patience, _, indexes = ended.notes["stall"][0].partition("\t")
    when = "on a calm network" if ended.order.is_calm else "after the faults have ended"
    return (
        f"no rule is broken, but {when}, no command reaches all servers in {patience}: they have "
        f"applied up to the indexes {', '.join(indexes.strip('[]').split())}"
    )


def _places(recording: Path, wire: WireVerdict) -> Iterator[tuple[str, str]]:
    wanted = {each.line for finding in wire.findings for each in finding.messages}
    with recording.open(encoding="utf-8", errors="replace") as file:
        for number, line in enumerate(islice(file, max(wanted, default=0)), start=1):
            if number in wanted and (place := (record := json.loads(line)).get("at")):
                yield str(number), f"{'sent' if record['e'] == 'send' else 'handled'} at {place}"
