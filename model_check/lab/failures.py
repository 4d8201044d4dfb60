"""Explains why a run of a student's Raft failed: a panic, a deadlock, a test, or a wrong apply.

``raft-ref lab`` runs a solution of MIT's 6.5840 lab with a *hook*, a Go package that injects faults
and writes *notes* about the problems that it sees.

This module turns the hook's notes and Go's tracebacks into a failure that names the student's own
lines. The hook also plays the *service*, the state machine that reads the apply channel. Records
are those of `model_check.wire.format`.
"""

import re
from collections import Counter
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from model_check.lab.checkout import LabError, shown
from model_check.lab.edits import RENAMED_PREFIX
from model_check.lab.report import LabFailure
from model_check.wire.checks import Citation
from model_check.wire.files import read_and_check_wire
from model_check.wire.quotes import quoted_lines
from model_check.wire.recording import WireRecording
from model_check.wire.verdict import quoted
from model_check.world.runner.process import PANIC, TEST_LIMIT, EndedRun

_GOROUTINE = re.compile(r"^goroutine \d+ [^[\n]*\[([^],]+).*\n((?:.+\n?)+)", re.MULTILINE)
"""Matches a goroutine in a traceback. The groups are its state and its frames."""
_FRAME = re.compile(r"^(?!created by)(\S.*)\(.*\)\n\t(.+):(\d+)", re.MULTILINE)
"""Matches a frame. The groups are its function, file and line."""
_TEST_MESSAGE = re.compile(r"^\s+(\S+\.go:\d+: .*)", re.MULTILINE)
_HOOK_ERROR = re.compile(r"^raft-ref hook: (.*)|unknown service (RaftrefTap)", re.MULTILINE)
_MOST_DETAILS = 8
"""The maximum number of lines in a list of details."""
_MOST_CALLS = 3
"""The maximum number of quoted requests."""
_SERVICE_REMARKS = "the last that its service got", "the harness refuses this"
"""The remarks on the two records that show a wrong apply: the previous one, and the wrong one."""
_A_LOCK = "a lock"
_RECENT_LINES = 2000
"""The number of lines at the end of a wire in which to look for the request that caused a panic."""


class GoroutineStack(NamedTuple):
    """A goroutine of a traceback."""

    state: str
    """The state as Go prints it, such as ``running`` or ``chan send``."""
    text: str
    locations: tuple[str, ...]
    """The stack frames in the student's code, from the innermost."""


def failure_of(run: EndedRun, solution: Collection[str]) -> LabFailure | None:
    """Return the failure of a run, if any. ``solution`` has the paths of the student's own files.

    Raises:
        LabError: if the hook cannot run this version of the lab's code.
    """
    if found := _apply_failure(run):
        return found
    if "deadlock" in run.notes:  # a call into the student's code has not returned for too long
        summary, _, address = run.notes["deadlock"][0].partition("\t")
        stacks = list(_stacks(run.output(), solution))
        # The address of the stuck server's Raft struct shows in the frames of its methods.
        of_server = [stack for stack in stacks if address in stack.text]
        return LabFailure(
            kind="deadlock", summary=summary, details=_describe_waiting(of_server or stacks)
        )
    has_completed = not run.exit_code and (run.spec.test or "done" in run.notes)
    if has_completed or run.stopped_by:  # a run that the checker has killed proves no failure
        return None
    return _failure_in_output(run, solution)


def standstill_cause(run: EndedRun, solution: Collection[str]) -> str:
    """Return the likely reason why virtual time stood still, so that the run had to be killed.

    Virtual time passes only while all goroutines sleep. So a goroutine that was running in the
    student's code is blamed first, as in ``raft.go:9 in ticker runs without sleeping``.
    """
    busy = (stack for stack in _stacks(run.output(), solution) if stack.state.startswith("runn"))
    if location := next((stack.locations[0] for stack in busy if stack.locations), None):
        return f"{location} runs without sleeping"
    if loops := run.notes.get("busy"):  # a loop that keeps starting goroutines slows the clock
        return f"the loop at {loops[-1]} turns without sleeping"
    return "a goroutine waits for the system"


def _apply_failure(run: EndedRun) -> LabFailure | None:
    """Return a failure if the service got an index out of order, or a wrong snapshot."""
    kind = "order" if "order" in run.notes else "snapshot"
    if kind not in run.notes:
        return None
    # After the tab come the wire's lines of the previous apply and of the wrong one.
    summary, _, numbers = run.notes[kind][0].partition("\t")
    details = []
    if wire := read_and_check_wire(run.wire)[0]:
        lines = zip(map(int, re.findall(r"\d+", numbers)), _SERVICE_REMARKS, strict=False)
        of_service = [cited for cited in lines if wire.record(cited[0]).get("e") in ("up", "apply")]
        details = _quote_records(wire, of_service)
    return LabFailure(
        kind="order" if kind == "order" else "snapshot", summary=summary, details=details
    )


def _quote_records(wire: WireRecording, citations: list[Citation]) -> list[str]:
    return [line for citation in citations for line in quoted_lines(quoted(wire, citation))]


def _open_requests(path: Path, handler: str) -> list[str]:
    """Quote the requests that ``handler`` had received, but not answered, when the wire ended.

    If the handler has panicked, one of them is the cause. Requests to a server that has restarted
    since then do not count.
    """
    wire, _ = read_and_check_wire(path)
    if wire is None:
        return []
    calls: dict[int, int] = {}
    for line in range(max(1, wire.last_line - _RECENT_LINES), wire.last_line + 1):
        record = wire.record(line)
        if record.get("e") == "handled":
            calls.pop(record["call"], None)
        elif record.get("e") == "deliver" and (request := wire.request_of(record)):
            is_alive = wire.servers[request.receiver] == record["life"]
            if is_alive and request.method.endswith(f".{handler}"):
                calls[record["call"]] = request.line
    remark = "this may be its request" if len(calls) > 1 else "this is its request"
    return _quote_records(wire, [(line, remark) for line in list(calls.values())[-_MOST_CALLS:]])


def _failure_in_output(run: EndedRun, solution: Collection[str]) -> LabFailure:
    """Return the failure in the output: a hang, a panic, a failed test, or an early exit."""
    output = run.output()
    if found := _HOOK_ERROR.search(output):
        # "Service" here is the RPC library's word for an object with handlers.
        cause = found[1] or "the harness does not register what Make returns as a service"
        raise LabError(f"the hook cannot run this checkout: {cause}")
    panic = PANIC.search(output)
    stacks = list(_stacks(output[panic.end() :], solution)) if panic else []
    if panic and re.match("test timed out|all goroutines are asleep", panic[1]):
        summary = f"{run.spec.test or 'the run'} does not end within {TEST_LIMIT} s"
        return LabFailure(kind="deadlock", summary=summary, details=_describe_waiting(stacks))
    if panic and stacks:
        details = [f"at {location}" for location in stacks[0].locations[:_MOST_DETAILS]]
        if stacks[0].locations:
            outermost = stacks[0].locations[-1]
            details += _open_requests(run.wire, outermost.rpartition(" in ")[2])
        return LabFailure(kind="panic", summary=f"panic: {panic[1]}", details=details)
    last = output.strip().splitlines()[-_MOST_DETAILS:]
    if run.spec.test:
        messages = (
            _TEST_MESSAGE.findall(output.rpartition("--- FAIL")[2]) if "--- FAIL" in output else []
        )
        # The harness may also end by log.Fatal, whose line begins with the time.
        cause = (messages or [re.sub(r"^[\d/]+ [\d:.]+ ", "", line) for line in last] or [""])[-1]
        return LabFailure(kind="test", summary=f"{run.spec.test} fails: {cause}")
    summary = f"the process ends with code {run.exit_code} in the middle of the run"
    return LabFailure(kind="exit", summary=summary, details=last)


def _stacks(output: str, solution: Collection[str]) -> Iterator[GoroutineStack]:
    """Yield the goroutines of the tracebacks in ``output``."""
    for found in _GOROUTINE.finditer(output):
        locations = tuple(
            f"{shown(Path(path))}:{line} in {_function_name(function)}"
            for function, path, line in _FRAME.findall(found[2])
            if path in solution
        )
        yield GoroutineStack(found[1], found[2], locations)


def _function_name(function: str) -> str:
    """Return a function's name as the student wrote it: ``tick`` for ``lab/raft.(*Raft).tick``.
    The functions that the hook wraps were renamed with a prefix, which is removed too."""
    return re.sub(rf"^.*?\.(\(.*\)\.)?({RENAMED_PREFIX})?", "", function.rpartition("/")[2])


def _describe_waiting(stacks: list[GoroutineStack]) -> list[str]:
    """Return lines such as ``3 waiting (a lock) at raft.go:80 in Start``, to explain a deadlock.

    Goroutines that wait for something other than a lock come first, since one of them holds the
    lock. The likeliest culprits lead: senders on a channel, and then places where few wait.
    """
    counts: Counter[tuple[str, str]] = Counter()
    for stack in stacks:
        # The hook parks the goroutines of crashed servers.
        if stack.locations and ".park(" not in stack.text:
            counts[_awaited_by(stack), ", from ".join(stack.locations[:2])] += 1
    for_lock = list[str]()
    for_other = list[str]()
    for awaited, location in sorted(counts, key=lambda wait: ("send" not in wait[0], counts[wait])):
        lines = for_lock if awaited == _A_LOCK else for_other
        lines.append(f"{counts[awaited, location]:,} waiting ({awaited}) at {location}")
    return [*for_other[:_MOST_DETAILS], *for_lock[:_MOST_DETAILS]]


def _awaited_by(stack: GoroutineStack) -> str:
    if re.search(r"Mutex\)\.R?Lock\(", stack.text):
        return _A_LOCK
    return "a reply" if ".Call(" in stack.text else stack.state
