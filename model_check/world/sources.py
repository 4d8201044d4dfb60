"""Turns each record of a run into findings of one form, which keep their evidence.

A Raft with threads runs in a *harness*, a Go program that simulates its cluster. A run leaves
several records: the *wire* of all messages, the clients' *history*, the harness's own *notes*, and
perhaps the output of a panic. Each has its own checker. The functions here turn their results into
`RunFinding`, the one type that is counted, grouped and reported. The *target* is the Raft under
test, and the *world* is the harness for a user's Raft.

A *promise* is a guarantee beyond Raft in the target's documentation, and a *symptom* is the
harness's name for a violation that it recognises directly. A *stall* is a cluster that does not
recover.
"""

import re
from collections.abc import Container, Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Literal, NamedTuple

import msgspec

from model_check.building.errors import TargetError
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.location import Clue
from model_check.findings.promises import LibraryPromise
from model_check.findings.signature import Signature
from model_check.kernel.monitor import TOTALITY
from model_check.linearizability.check import SearchBudget
from model_check.linearizability.files import read_history
from model_check.linearizability.history import Completed
from model_check.linearizability.history_file import HistoryFile
from model_check.linearizability.judging import JudgedHistory, judge_history
from model_check.linearizability.stores.check import RefutedLines
from model_check.wire.report import WireFinding
from model_check.world.runner.process import PANIC, EndedRun
from model_check.world.steps import BrokenStep
from raft_ref.support.text import abridged

type FindingSource = Literal["wire", "history", "harness"]
"""The record that proves a finding."""

STALE_READ = "LinearizableReads"
_FRAME = re.compile(
    r"^(\S+)\(.*\)\n\t(?!runtime/|harness/|\S*/raftrefprobes/)\S*/(\w+\.go:\d+)", re.MULTILINE
)
"""Matches a frame of the target in a Go traceback. The groups are its function and its place."""
MOST_FRAMES = 5
_HISTORY_BUDGET = SearchBudget(max_states=200_000)


class StackFrame(msgspec.Struct):
    """A call on the stack of a goroutine. ``place`` is a file and a line."""

    function: str
    place: str


class Crash(NamedTuple):
    """A panic or an endless loop, with the innermost calls in the target."""

    stack: Sequence[StackFrame]
    traceback: str = ""
    """The text that Go has printed, if the run's output does not end with it."""
    clues: Sequence[Clue] = ()
    """In a stall, the holders of the locks that goroutines wait for."""


class Moment(NamedTuple):
    """An event that helps to prove a finding. Its time is in milliseconds."""

    time: float
    line: int
    server: int | None
    """The server that takes this step; None for a remark on the cluster."""
    text: str
    subject: int | None = None
    """The server that a remark is about."""
    what: Literal["", "changed-log", "candidate"] = ""
    """Marks the remarks that point to code: a restart has changed a log, or a server is still a
    candidate."""


class _NotedStep(msgspec.Struct):
    line: int
    text: str


class NotedFinding(msgspec.Struct):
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
    stack: list[StackFrame] = []
    """Where a goroutine is blocked, the innermost call first."""


@dataclass(frozen=True, kw_only=True)
class RunFinding:
    """A violation in one run."""

    signature: Signature
    """The finding's identity across runs. It has the rule, a stable key for the way of breaking it,
    and as ``needs`` the conditions that the run had met by then, such as a failed write."""
    judge: FindingSource
    line: int
    """The line of the wire at which the violation is proved."""
    summary: str
    """The violation in words."""
    evidence: WireFinding | RefutedLines | NotedFinding | BrokenStep | Crash | None
    """The part of the record that shows how the violation came about; None if `moments` do."""
    consequence: tuple[str, int] | None = None
    """The worst consequence in the run from there on, with its line."""
    symptom: str = ""
    promise: LibraryPromise | None = None
    limit: AvailabilityLimit | None = None
    """Set for a stall that the target does not promise to avoid. It counts only if it is new
    against a base."""
    stack: tuple[str, ...] = ()
    """The target's functions in which a goroutine panics or is blocked, the innermost first."""
    time: float = 0
    """The time in milliseconds at which it is proved. This field and the following ones are set
    only in a run of the world."""
    server: int | None = None
    """The server at which the violation shows."""
    moments: tuple[Moment, ...] = ()
    """The events that prove it. The last one is the violation itself."""
    harm: RunFinding | None = None
    """The finding that is its `consequence`."""
    client_harm: str = ""
    """The harm to a client's write in words, such as "an acknowledged write is lost"."""
    later_rules: frozenset[str] = frozenset()
    """The rules and properties that the run goes on to violate."""

    @property
    def rule(self) -> str:
        """The rule or property."""
        return self.signature.violates

    def signature_without(self, functions: Container[str]) -> Signature:
        """Return the signature. If its key ends in the name of one of ``functions``, replace that
        name by the nearest caller that is not among them."""
        place = re.fullmatch(r"(.*(?:/| in ))([\w#]+)", self.signature.key)
        if not (place and self.stack and self.stack[0] in functions):
            return self.signature
        if without_numbers(place[2]) != without_numbers(self.stack[0]):
            return self.signature
        caller = next((name for name in self.stack if name not in functions), "")
        return replace(self.signature, key=place[1] + caller)


def without_numbers(text: str) -> str:
    """Return ``text`` with ``#`` for its numbers, so that it fits other runs, too.

    >>> without_numbers("server 2 commits index 31, which only servers 0, 2 and 4 hold")
    'server # commits index #, which only servers # hold'
    """
    return re.sub(r"0x[0-9a-f]+|\d+((, | and )\d+)*|%[dvq]", "#", text)


def observed_finding(
    rule: str, key: str, *moments: Moment, judge: FindingSource = "harness"
) -> RunFinding:
    """Return a violation that the notes of the world prove. The last moment describes it."""
    last = moments[-1]
    return RunFinding(
        signature=Signature(rule, key, detail=without_numbers(last.text)),
        judge=judge,
        line=last.line,
        summary=last.text,
        evidence=None,
        time=last.time,
        server=last.server,
        moments=moments,
    )


def wire_finding(finding: WireFinding) -> RunFinding:
    """Return a violation that the messages prove."""
    return RunFinding(
        signature=Signature(finding.rule, finding.key, detail=without_numbers(finding.summary)),
        judge="wire",
        line=max([finding.line, *(message.line for message in finding.messages)]),
        summary=finding.summary,
        evidence=finding,
    )


def harness_findings(ended: EndedRun) -> Iterator[RunFinding]:
    """Yield the violations and broken promises that the harness has noted."""
    for text in ended.notes.get("finding", ()):
        noted = msgspec.json.decode(text, type=NotedFinding)
        rule = noted.rule
        key = without_numbers(noted.key)
        if promise := noted.promise:
            rule = promise.violates
            key = f"{promise.name}/{key}" if key else promise.name
        yield RunFinding(
            signature=Signature(rule, key, detail=without_numbers(noted.format)),
            judge="harness",
            line=noted.line,
            summary=noted.summary,
            evidence=noted,
            symptom=noted.symptom,
            promise=promise,
            limit=noted.limit,
            stack=tuple(frame.function for frame in noted.stack),
        )


def step_finding(broken: BrokenStep) -> RunFinding:
    """Return a rule that a step of one server breaks."""
    line, _ = broken.steps[-1]
    detail = without_numbers(broken.mismatch.conjunct)
    return RunFinding(
        signature=Signature(broken.rule, broken.key, detail=detail),
        judge="harness",
        line=line,
        summary=f"at server {broken.server}, {broken.mismatch}",
        evidence=broken,
    )


def crash_findings(ended: EndedRun, lines: int) -> Iterator[RunFinding]:
    """Yield a finding if the target has panicked, or has stopped the clock by an endless loop."""
    if "done" in ended.notes or (ended.stopped_by and not ended.is_clock_stuck):
        return
    output = ended.output()
    if ended.stopped_by:
        summary = "a goroutine runs without end"
        stack = output.partition("[running")[2]
        key = "endless-loop"
    elif panic := PANIC.search(output):
        summary = f"panic: {abridged(panic[1], 200)}"
        stack = output[panic.end() :]
        # Baselines store the key, so it must stay as it is if the summary is reworded.
        key = without_numbers(f"panic: {abridged(panic[1], 200)}")
    else:
        last = abridged("".join(output.strip().splitlines()[-1:]), 200) or "no message"
        raise TargetError(
            f"the harness has ended with code {ended.exit_code} ({last}): check the free memory "
            "and disk space, and run the command again"
        )
    # After a panic's message comes the stack of its goroutine, which a blank line sets apart.
    calls = _FRAME.findall(stack.partition("\n\ngoroutine")[2] or stack)[:MOST_FRAMES]
    frames = [StackFrame(function.rpartition(".")[2], place) for function, place in calls]
    location = f" in {frames[0].function}" if frames else ""
    yield RunFinding(
        signature=Signature(TOTALITY, key + location, detail=without_numbers(summary) + location),
        judge="harness",
        line=lines + 1,
        summary=summary,
        evidence=Crash(frames),
        stack=tuple(frame.function for frame in frames),
    )


def checked_history(operations: Iterable[bytes], path: Path) -> JudgedHistory:
    """Write the ``operations``, each of which is JSON, to ``path``, and check linearizability."""
    path.write_bytes(b"".join(operation + b"\n" for operation in operations))
    return judge_history(read_history([HistoryFile(path)]), _HISTORY_BUDGET)


def history_findings(history: JudgedHistory) -> Iterator[RunFinding]:
    """Yield a finding if the history is not linearizable.

    Its times are lines of the wire, and a client's name ends in the method by which it reads.
    """
    if isinstance(history.found, RefutedLines):
        # `refused` is an operation whose result fits nowhere at the point where the search is
        # stuck.
        refused = history.found.found.impasse.refusals[0]
        assert isinstance(refused.operation, Completed)
        method = without_numbers(str(refused.operation.client).rpartition(" ")[2])
        summary = f"a read at {refused.operation.client} returns a wrong value"
        yield RunFinding(
            signature=Signature(
                STALE_READ, f"wrong-value/{method}", detail=without_numbers(summary)
            ),
            judge="history",
            line=int(refused.operation.responded),
            summary=summary,
            evidence=history.found,
        )
