"""Makes one run of a library with threads, and turns its records into findings.

A Raft library that owns its threads cannot be fed single events. So its *harness*, a Go program,
runs a whole cluster under random faults, once for each seed. A *finding* is a violated rule or
property, from one of three sources:

- the *wire*, the recording of all messages, whose line numbers serve as the run's clock;
- the *history* of the clients' operations, which must be linearizable;
- the harness itself, which sees the servers' disks and writes *notes*, or crashes. Its notes have
  its own findings, and the steps of each server for `model_check.wiretap.threaded.steps`.

The harness also notes *conditions*: events such as a failed write, which help to tell bugs apart.
The *unusual* conditions are rare, and identify races. Once a finding has corrupted the cluster,
later findings count only as its *harm*.
"""

from __future__ import annotations

import re
import sys
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from pathlib import Path
from threading import Event
from typing import Any, Literal, TypeAlias

import msgspec

from model_check.findings.cost import CONSEQUENCES, rank, risks_no_data
from model_check.findings.promises import LibraryPromise, is_promise
from model_check.findings.settings import SettingValue, changed_settings
from model_check.findings.severity import severity_of
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.libraries.catalogue import LibraryError
from model_check.linearizability.check import SearchBudget
from model_check.linearizability.files import HistoryFile, read_history
from model_check.linearizability.history import Completed
from model_check.linearizability.judging import JudgedHistory, judge_history, verdict_of
from model_check.linearizability.stores.check import RefutedLines
from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep
from model_check.present.text.linearizable_answer import history_causes
from model_check.present.text.severity import rule_row
from model_check.wiretap.answer import wire_causes
from model_check.wiretap.files import check_wire_file
from model_check.wiretap.report import WireFinding
from model_check.wiretap.runner.process import (
    PANIC,
    ClusterProgram,
    EndedRun,
    RunSpec,
    run_once,
)
from model_check.wiretap.runner.series import event_counts
from model_check.wiretap.threaded.steps import BrokenStep, broken_steps
from raft_ref.files.text import abridged

FindingSource: TypeAlias = Literal["wire", "history", "harness"]
"""The record that proves a finding."""

_STALE, _UNCONFIRMED = "LinearizableReads", "READ-CONFIRMED"
_LATENT = _STALE, _UNCONFIRMED, "SNAPSHOT-KEEPS", "VOTE-STORED-WITH-TERM"
"""The violations that do not corrupt the cluster, so that later findings are bugs of their own."""
_FALSE_REQUESTS = "APPEND-TRUTHFUL", "APPEND-COMMIT"
"""The rules that a request breaks if it misstates its sender's log or commit index. From such a
request on, the wire suggests harm that may not exist."""
_HISTORY_BUDGET = SearchBudget(max_states=200_000)
_FRAME = re.compile(
    r"^(\S+)\(.*\)\n\t(?!runtime/|harness/|\S*/raftrefprobes/)\S*/(\w+\.go):(\d+)", re.MULTILINE
)
"""Matches a frame of the library in a Go traceback. The groups are function, file and line."""
_MOST_FRAMES = 5
_SETTINGS_BITS = 40
"""The number of low bits of a seed from which a harness draws its settings."""
_GOAL = (
    "After the faults have ended, any majority commits, each member catches up, each call ends, "
    "and each voter can lead."
)
"""The requirement that is shown with a finding of no progress."""


class RefusedSettings(LibraryError):
    """The harness does not take the options of a run."""


@dataclass(frozen=True, kw_only=True)
class RunFinding:
    """A violation in one run."""

    signature: Signature
    """The finding's identity across runs. Its ``needs`` are the conditions met by then."""
    judge: FindingSource
    line: int
    """The line of the wire at which the violation is proved."""
    cause: AnswerCause
    """The finding as the user sees it: a title, the rule, and the steps that lead to it."""
    harm: tuple[str, int] | None = None
    """The worst consequence in the run from there on, with its line."""
    symptom: str = ""
    """The harness's name for a finding that is recognisable without any unusual condition."""
    promise: LibraryPromise | None = None

    @property
    def rule(self) -> str:
        """The rule or property."""
        return self.signature.violates


@dataclass(frozen=True, kw_only=True)
class HarnessRun:
    """A run with its files."""

    seed: int
    findings: Sequence[RunFinding]
    """The findings that are no consequence of an earlier finding."""
    inconclusive_reason: str
    """The reason why the run could not be checked in full; empty if it could."""
    reached: Mapping[str, int]
    """The numbers of events such as elected leaders and client operations."""
    files: Mapping[FindingSource, Path]
    """The wire, the history if there is one, and what the harness has printed."""
    unusual: frozenset[str]
    """All unusual conditions of the library; see `model_check.findings.races`."""
    options: Mapping[str, str] = field(default_factory=dict)
    """The options with which its seed repeats it."""
    settings: Sequence[SettingValue] = ()

    @property
    def changed_options(self) -> frozenset[str]:
        """The options of the settings that are not at their defaults."""
        return frozenset(setting.option for setting in changed_settings(self.settings))

    def discard(self) -> None:
        """Delete its files."""
        for path in self.files.values():
            path.unlink(missing_ok=True)


class _NotedStep(msgspec.Struct):
    line: int
    text: str


class _NotedFrame(msgspec.Struct):
    function: str
    place: str


class _NotedFinding(msgspec.Struct):
    """A finding as the harness writes it. ``format`` is the format string of its summary."""

    key: str
    line: int
    summary: str
    format: str
    steps: list[_NotedStep]
    rule: str = ""
    promise: LibraryPromise | None = None
    """The promise that is broken instead of a rule. `key` then tells its parts apart."""
    symptom: str = ""
    stack: list[_NotedFrame] = []
    """Where a goroutine is blocked, the innermost call first."""


def varied(seed: int, variation: int) -> int:
    """Return a seed with the settings and kinds of faults of ``seed``, but another schedule.

    >>> varied(7, 0), varied(7, 1) - 2**40
    (7, 7)
    """
    return seed ^ (variation << _SETTINGS_BITS)


def run_and_check(
    harness: Path,
    seed: int,
    work_directory: Path,
    unusual: frozenset[str],
    options: Mapping[str, str] | None = None,
) -> HarnessRun:
    """Make and check the run of this seed, with its files in ``work_directory``. The ``options``
    pin settings that the seed would otherwise choose.

    Raises:
        LibraryError: if the harness cannot work.
    """
    program = ClusterProgram(binary=harness, root=work_directory, is_virtual=True)
    pinned = {"OPTIONS": msgspec.json.encode(options or {}).decode()}
    ended = run_once(program, RunSpec(seed=seed), pinned, work_directory, Event())
    if refusals := ended.notes.get("refused"):
        raise RefusedSettings(refusals[0])
    files: dict[FindingSource, Path] = {"wire": ended.wire, "harness": ended.printed}
    wire = check_wire_file(ended.wire)
    found = [
        *map(_wire_finding, wire.findings),
        *_harness_findings(ended),
        *map(_step_finding, broken_steps(ended.notes.get("step", ()))),
        *_crash_findings(ended, wire.lines),
    ]
    has_requests = any(reading.method for reading in wire.reading)  # a sole member sends none
    # Messages cannot always tell the members, but the steps of the servers show all quorums.
    reasons = [
        reason for reason in wire.reasons if has_requests and reason not in wire.hidden_changes
    ]
    reasons += [*ended.notes.get("cut", ()), ended.stopped_by]
    reached = event_counts(wire)
    if noted := ended.notes.get("history"):
        files["history"] = ended.wire.with_suffix(".history.ndjson")
        history = _checked_history(noted, files["history"])
        found += _history_findings(history)
        if verdict_of(history) == "linearizable" and (reads := ended.notes.get("unconfirmed")):
            found = _with_stale_read(found, [noted[0], reads[0]], files["history"])
        if verdict_of(history) == "undecided":
            reasons.append("its history is too hard to check")
        reached["operations"] = history.operations
    conditions = [msgspec.json.decode(text) for text in ended.notes.get("condition", ())]
    reached |= {f"runs with {condition['name']}": 1 for condition in conditions}
    reached["recoveries"] = int("recovered" in ended.notes)
    found = [_with_conditions(finding, conditions, unusual) for finding in found]
    findings = list(_independent_findings(found, unusual))
    inconclusive_reason = "" if any(map(_corrupts, findings)) else next(filter(None, reasons), "")
    return HarnessRun(
        seed=seed,
        findings=findings,
        inconclusive_reason=inconclusive_reason,
        reached=reached,
        files=files,
        unusual=unusual,
        options=options or {},
        settings=msgspec.json.decode(
            ended.notes.get("settings", ["[]"])[0], type=list[SettingValue]
        ),
    )


def _corrupts(finding: RunFinding) -> bool:
    """Return whether correct code may break further rules after this finding."""
    return not (risks_no_data(finding.rule) or is_promise(finding.rule) or finding.rule in _LATENT)


def _time_order(finding: RunFinding) -> tuple[int, ...]:
    """Return the key that sorts findings by line, and within a line by how likely they came first.

    A false request leads, then come the wire's findings by severity, then the others as noted.
    """
    severity = rank(finding.rule) if finding.judge == "wire" else sys.maxsize
    return finding.line, finding.rule not in _FALSE_REQUESTS, severity


def _may_be_harm(later: RunFinding, unusual: frozenset[str], *, of: RunFinding) -> bool:
    """Return whether ``later`` can count as a consequence of the finding ``of``.

    The harness or a client must have observed it. A stall has no consequence but itself. And an
    unusual condition between the two, such as a torn write, may be the real cause. A promise, and a
    finding with a symptom, have causes of their own.
    """
    further = later.signature.needs - of.signature.needs
    is_seen = (
        later.rule in CONSEQUENCES
        and later.judge != "wire"
        and not (later.promise or later.symptom)
    )
    return is_seen and of.rule != PROGRESS and further.isdisjoint(unusual)


def _independent_findings(found: list[RunFinding], unusual: frozenset[str]) -> Iterator[RunFinding]:
    """Yield the findings up to the first that corrupts the run, which gets its worst consequence.

    For example, a second vote in a term and then two leaders make one finding: VOTE-ONCE, with the
    harm ElectionSafety.
    """
    found = sorted(found, key=_time_order)
    for position, finding in enumerate(found):
        later = [other for other in found[position:] if _may_be_harm(other, unusual, of=finding)]
        worst = min(later, key=lambda other: rank(other.rule), default=None)
        if worst and _corrupts(finding) and rank(worst.rule) < rank(finding.rule):
            yield replace(finding, harm=(worst.rule, worst.line))
        else:
            yield finding
        if _corrupts(finding):
            return


def _with_conditions(
    finding: RunFinding, conditions: list[dict[str, Any]], unusual: frozenset[str]
) -> RunFinding:
    """Return the finding with the conditions that the run had met by its line."""
    met = frozenset(
        condition["name"] for condition in conditions if condition["line"] <= finding.line
    )
    if finding.symptom:
        met = met.difference(unusual)
    return replace(finding, signature=replace(finding.signature, needs=met))


def _without_numbers(text: str) -> str:
    """Return ``text`` with ``#`` for its numbers, so that it fits other runs, too.

    >>> _without_numbers("server 2 commits index 31, which only servers 0, 2 and 4 hold")
    'server # commits index #, which only servers # hold'
    """
    return re.sub(r"0x[0-9a-f]+|\d+((, | and )\d+)*|%[dvq]", "#", text)


def _wire_finding(finding: WireFinding) -> RunFinding:
    (cause,) = wire_causes([finding], {})
    return RunFinding(
        signature=Signature(finding.rule, finding.key, detail=_without_numbers(finding.summary)),
        judge="wire",
        line=max([finding.line, *(message.line for message in finding.messages)]),
        cause=replace(cause, rows=[row for row in cause.rows if row[0] == "rule"]),
    )


def _harness_findings(ended: EndedRun) -> Iterator[RunFinding]:
    for text in ended.notes.get("finding", ()):
        noted = msgspec.json.decode(text, type=_NotedFinding)
        steps = [KeyStep(f"line {step.line}", step.text, weight=step.line) for step in noted.steps]
        rule, key, symptom = noted.rule, _without_numbers(noted.key), noted.symptom
        row = ("goal", _GOAL) if rule == PROGRESS else rule_row(rule)
        if promise := noted.promise:
            rule, row = promise.violates, ("promise", str(promise))
            key = f"{promise.name}/{key}" if key else promise.name
        if rule != PROGRESS:
            broken = promise.name if promise else rule
            steps.append(KeyStep(f"line {noted.line}", noted.summary, f"breaks {broken}"))
        rows = [row, _stack_row((frame.function, frame.place) for frame in noted.stack)]
        yield RunFinding(
            signature=Signature(rule, key, detail=_without_numbers(noted.format)),
            judge="harness",
            line=noted.line,
            symptom=symptom,
            promise=promise,
            cause=AnswerCause(
                severity=severity_of([rule]), title=noted.summary, rows=rows, steps=steps
            ),
        )


def _stack_row(frames: Iterable[tuple[str, str]]) -> AnswerRow:
    """Return a row with the innermost of these functions and their places."""
    return "stack", ", ".join(f"{name} ({place})" for name, place in islice(frames, _MOST_FRAMES))


def _step_finding(broken: BrokenStep) -> RunFinding:
    *earlier, (line, last) = broken.steps
    steps = [KeyStep(f"line {place}", text, weight=place) for place, text in earlier]
    detail = _without_numbers(broken.mismatch.conjunct)
    return RunFinding(
        signature=Signature(broken.rule, broken.key, detail=detail),
        judge="harness",
        line=line,
        cause=AnswerCause(
            severity=severity_of([broken.rule]),
            title=f"at server {broken.server}, {broken.mismatch}",
            rows=[rule_row(broken.rule)],
            steps=[*steps, KeyStep(f"line {line}", last, f"breaks {broken.rule}")],
        ),
    )


def _crash_findings(ended: EndedRun, lines: int) -> Iterator[RunFinding]:
    """Yield a finding if the library has panicked, or has stopped the clock by an endless loop."""
    if "done" in ended.notes or (ended.stopped_by and not ended.is_clock_stuck):
        return
    output = ended.output()
    if ended.stopped_by:
        title, stack = "a goroutine runs without end", output.partition("[running")[2]
        key = "endless-loop"
    elif panic := PANIC.search(output):
        title, stack = f"panic: {abridged(panic[1], 200)}", output[panic.end() :]
        key = _without_numbers(
            f"panic: {abridged(panic[1], 200)}"
        )  # stays if the title is reworded
    else:
        last = abridged("".join(output.strip().splitlines()[-1:]), 200) or "no message"
        raise LibraryError(
            f"the harness has ended with code {ended.exit_code} ({last}): check the free memory "
            "and disk space, and run the command again"
        )
    frames = _FRAME.findall(stack.partition("\n\ngoroutine")[2] or stack)[:_MOST_FRAMES]
    steps = [
        KeyStep(f"{file}:{line}", f"in {function.rpartition('.')[2]}", weight=-depth)
        for depth, (function, file, line) in enumerate(frames)
    ]
    location = f" in {frames[0][0].rpartition('.')[2]}" if frames else ""
    yield RunFinding(
        signature=Signature(TOTALITY, key + location, detail=_without_numbers(title) + location),
        judge="harness",
        line=lines + 1,
        cause=AnswerCause(severity="CRASH", title=title, steps=steps),
    )


def _with_stale_read(found: list[RunFinding], noted: list[str], path: Path) -> list[RunFinding]:
    """Return ``found``, with a stale read as the harm of its READ-CONFIRMED finding, if any.

    The harness keeps reads that no majority confirmed out of the history. ``noted`` includes them,
    so if only this history is not linearizable, such a read was stale.
    """
    for stale in _history_findings(_checked_history(noted, path)):
        causes = [
            finding
            for finding in found
            if finding.rule == _UNCONFIRMED and finding.line <= stale.line
        ]
        if len(causes) == 1:
            harmful = replace(causes[0], harm=(stale.rule, stale.line))
            return [harmful if finding is causes[0] else finding for finding in found]
    return found


def _checked_history(noted: list[str], path: Path) -> JudgedHistory:
    """Write the operations in the ``noted`` JSON lists to ``path``, and check linearizability."""
    operations = [
        text
        for operation in noted
        for text in msgspec.json.decode(operation, type=list[msgspec.Raw])
    ]
    path.write_bytes(b"".join(bytes(operation) + b"\n" for operation in operations))
    return judge_history(read_history([HistoryFile(path)]), _HISTORY_BUDGET)


def _history_findings(history: JudgedHistory) -> Iterator[RunFinding]:
    """Yield a finding if the history is not linearizable.

    Its times are lines of the wire, and a client's name ends in the method by which it reads.
    """
    if isinstance(history.found, RefutedLines):
        (cause,), refused = history_causes([history]), history.found.found.impasse.refusals[0]
        assert isinstance(refused.operation, Completed)
        method = _without_numbers(str(refused.operation.client).rpartition(" ")[2])
        title = f"a read at {refused.operation.client} returns a wrong value"
        yield RunFinding(
            signature=Signature(_STALE, f"wrong-value/{method}", detail=_without_numbers(title)),
            judge="history",
            line=int(refused.operation.responded),
            cause=replace(cause, title=title, summary=""),
        )
