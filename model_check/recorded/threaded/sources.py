"""Turns each record of a run of a library with threads into findings of one form.

The run is made by a *harness*, a Go program. Its records are the *wire* of all messages, whose line
numbers serve as a clock; the clients' history; the steps of the servers; the harness's own notes;
and the output of a crash.

A finding violates a rule of Raft, `PROGRESS` (the cluster does not recover), `TOTALITY` (the
library panics or loops), or a *promise*: a guarantee beyond Raft in the library's documentation.
"""

from __future__ import annotations

import re
from collections.abc import Container, Iterable, Iterator
from dataclasses import dataclass, replace
from itertools import islice
from typing import Literal, TypeAlias

import msgspec

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.promises import LibraryPromise
from model_check.findings.severity import severity_of
from model_check.findings.signature import Signature
from model_check.findings.stall import PROGRESS
from model_check.findings.visibility import UNSEEN_REASONS
from model_check.kernel.monitor import TOTALITY
from model_check.linearizability.history import Completed
from model_check.linearizability.judging import JudgedHistory
from model_check.linearizability.stores.check import RefutedLines
from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep
from model_check.present.text.linearizable_answer import history_causes
from model_check.present.text.severity import rule_row
from model_check.recorded.runner.process import (
    PANIC,
    EndedRun,
)
from model_check.recorded.threaded.steps import BrokenStep
from model_check.recorded.wire.answer import wire_causes
from model_check.recorded.wire.report import WireFinding
from model_check.targets.errors import TargetError
from raft_ref.files.text import abridged

FindingSource: TypeAlias = Literal["wire", "history", "harness"]
"""The record that proves a finding."""

STALE_READ = "LinearizableReads"
_FRAME = re.compile(
    r"^(\S+)\(.*\)\n\t(?!runtime/|harness/|\S*/raftrefprobes/)\S*/(\w+\.go):(\d+)", re.MULTILINE
)
"""Matches a frame of the library in a Go traceback. The groups are function, file and line."""
_MOST_FRAMES = 5
_GOAL = (
    "A healthy, connected majority commits. After the faults have ended, each member catches up, "
    "each call ends, and each voter can lead."
)
"""The requirement that is shown with a finding of no progress."""


@dataclass(frozen=True, kw_only=True)
class RunFinding:
    """A violation in one run."""

    signature: Signature
    """The finding's identity across runs. It has the rule, a stable key for the way of breaking it,
    and as ``needs`` the conditions that the run had met by then, such as a failed write."""
    judge: FindingSource
    line: int
    """The line of the wire at which the violation is proved."""
    cause: AnswerCause
    """The finding as the user sees it: a title, the rule, and the steps that lead to it."""
    harm: tuple[str, int] | None = None
    """The worst consequence in the run from there on, with its line."""
    symptom: str = ""
    """The harness's name for a finding that it recognises directly, and not by a rare condition
    that precedes it."""
    promise: LibraryPromise | None = None
    limit: AvailabilityLimit | None = None
    """Set for a stall that the library does not promise to avoid. It counts only if it is new
    against a base."""
    stack: tuple[str, ...] = ()
    """The library's functions in which a goroutine panics or is blocked, the innermost first."""

    @property
    def rule(self) -> str:
        """The rule or property."""
        return self.signature.violates

    def signature_without(self, functions: Container[str]) -> Signature:
        """Return the signature. If its key ends in one of these functions, the nearest caller
        that is none of them takes its place."""
        place = re.fullmatch(r"(.*(?:/| in ))([\w#]+)", self.signature.key)
        if not (place and self.stack and self.stack[0] in functions):
            return self.signature
        if _without_numbers(place[2]) != _without_numbers(self.stack[0]):
            return self.signature
        caller = next((name for name in self.stack if name not in functions), "")
        return replace(self.signature, key=place[1] + caller)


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
    limit: AvailabilityLimit | None = None
    stack: list[_NotedFrame] = []
    """Where a goroutine is blocked, the innermost call first."""


def _without_numbers(text: str) -> str:
    """Return ``text`` with ``#`` for its numbers, so that it fits other runs, too.

    >>> _without_numbers("server 2 commits index 31, which only servers 0, 2 and 4 hold")
    'server # commits index #, which only servers # hold'
    """
    return re.sub(r"0x[0-9a-f]+|\d+((, | and )\d+)*|%[dvq]", "#", text)


def wire_finding(finding: WireFinding) -> RunFinding:
    """Return a violation that the messages prove."""
    (cause,) = wire_causes([finding], {})
    return RunFinding(
        signature=Signature(finding.rule, finding.key, detail=_without_numbers(finding.summary)),
        judge="wire",
        line=max([finding.line, *(message.line for message in finding.messages)]),
        cause=replace(cause, rows=[row for row in cause.rows if row[0] == "rule"]),
    )


def harness_findings(ended: EndedRun) -> Iterator[RunFinding]:
    """Yield the violations and broken promises that the harness has noted."""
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
            limit=noted.limit,
            stack=tuple(frame.function for frame in noted.stack),
            cause=AnswerCause(
                # The harness looks inside a server, where no other server or client can.
                severity=severity_of([rule], unseen=UNSEEN_REASONS),
                title=noted.summary,
                rows=rows,
                steps=steps,
            ),
        )


def _stack_row(frames: Iterable[tuple[str, str]]) -> AnswerRow:
    """Return a row with the innermost of these functions and their places."""
    return "stack", ", ".join(f"{name} ({place})" for name, place in islice(frames, _MOST_FRAMES))


def step_finding(broken: BrokenStep) -> RunFinding:
    """Return a rule that a step of one server breaks."""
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


def crash_findings(ended: EndedRun, lines: int) -> Iterator[RunFinding]:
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
        raise TargetError(
            f"the harness has ended with code {ended.exit_code} ({last}): check the free memory "
            "and disk space, and run the command again"
        )
    frames = _FRAME.findall(stack.partition("\n\ngoroutine")[2] or stack)[:_MOST_FRAMES]
    steps = [
        KeyStep(f"{file}:{line}", f"in {function.rpartition('.')[2]}", weight=-depth)
        for depth, (function, file, line) in enumerate(frames)
    ]
    functions = tuple(function.rpartition(".")[2] for function, _, _ in frames)
    location = f" in {functions[0]}" if functions else ""
    yield RunFinding(
        signature=Signature(TOTALITY, key + location, detail=_without_numbers(title) + location),
        judge="harness",
        line=lines + 1,
        stack=functions,
        cause=AnswerCause(severity="CRASH", title=title, steps=steps),
    )


def history_findings(history: JudgedHistory) -> Iterator[RunFinding]:
    """Yield a finding if the history is not linearizable.

    Its times are lines of the wire, and a client's name ends in the method by which it reads.
    """
    if isinstance(history.found, RefutedLines):
        # `refused` is an operation whose result fits nowhere at the point where the search is
        # stuck.
        (cause,), refused = history_causes([history]), history.found.found.impasse.refusals[0]
        assert isinstance(refused.operation, Completed)
        method = _without_numbers(str(refused.operation.client).rpartition(" ")[2])
        title = f"a read at {refused.operation.client} returns a wrong value"
        yield RunFinding(
            signature=Signature(
                STALE_READ, f"wrong-value/{method}", detail=_without_numbers(title)
            ),
            judge="history",
            line=int(refused.operation.responded),
            cause=replace(cause, title=title, summary=""),
        )
