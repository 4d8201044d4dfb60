"""Reads why a run has ended early: a panic, a deadlock, a failed test, or the service."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator
from pathlib import Path
from typing import NamedTuple

from model_check.wiretap.checks import Citation
from model_check.wiretap.files import read_and_judge
from model_check.wiretap.judge import quoted
from model_check.wiretap.lab.checkout import LabError, shown
from model_check.wiretap.lab.edits import RENAMED
from model_check.wiretap.lab.process import TEST_LIMIT, EndedRun
from model_check.wiretap.lab.report import LabFailure
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.text import quoted_lines

_GOROUTINE = re.compile(r"^goroutine \d+ [^[\n]*\[([^],]+).*\n((?:.+\n?)+)", re.MULTILINE)
_FRAME = re.compile(r"^(?!created by)(\S.*)\(.*\)\n\t(.+):(\d+)", re.MULTILINE)
_PANIC = re.compile(r"^(?:panic|fatal error): (.*)", re.MULTILINE)
_OF_TEST = re.compile(r"^\s+(\S+\.go:\d+: .*)", re.MULTILINE)
_OF_HOOK = re.compile(r"^raft-ref hook: (.*)|unknown service (RaftrefTap)", re.MULTILINE)
_MOST_DETAILS, _MOST_CALLS = 8, 3
_SERVICE_REMARKS = "the last that its service got", "the harness refuses this"
_RECENT = 2000
"""The last lines of a wire, in which the call that has panicked is looked for."""


class GoroutineStack(NamedTuple):
    """A goroutine of a traceback."""

    state: str
    text: str
    places: tuple[str, ...]
    """Its frames in the solution, from the innermost."""


def failure_of(run: EndedRun, solution: Collection[str]) -> LabFailure | None:
    """The failure of a run, if it has one. ``solution`` has the paths of the user's own files.

    Raises:
        LabError: if the hook does not fit the checkout.
    """
    if found := _of_service(run):
        return found
    if "deadlock" in run.notes:
        summary, _, address = run.notes["deadlock"][0].partition("\t")
        stacks = list(_stacks(run.output(), solution))
        own = [each for each in stacks if address in each.text]
        return LabFailure(kind="deadlock", summary=summary, details=_waiting(own or stacks))
    if run.stopped_by or (not run.exit_code and (run.order.test or "done" in run.notes)):
        return None
    return _of_output(run, solution)


def standstill_cause(run: EndedRun, solution: Collection[str]) -> str:
    """Why virtual time stood still when the watchdog ended the run."""
    busy = (each for each in _stacks(run.output(), solution) if each.state.startswith("runn"))
    if place := next((each.places[0] for each in busy if each.places), None):
        return f"{place} runs without sleeping"
    if loops := run.notes.get("busy"):  # the goroutines that it starts make each tick slow
        return f"the loop at {loops[-1]} turns without sleeping"
    return "a goroutine waits for the system"


def _of_service(run: EndedRun) -> LabFailure | None:
    kind = "order" if "order" in run.notes else "snapshot"
    if kind not in run.notes:
        return None
    summary, _, numbers = run.notes[kind][0].partition("\t")
    details = []
    if wire := read_and_judge(run.wire)[0]:
        lines = zip(map(int, re.findall(r"\d+", numbers)), _SERVICE_REMARKS, strict=False)
        of_service = [each for each in lines if wire.record(each[0]).get("e") in ("up", "apply")]
        details = _quoted(wire, of_service)
    return LabFailure(
        kind="order" if kind == "order" else "snapshot", summary=summary, details=details
    )


def _quoted(wire: WireRecording, citations: list[Citation]) -> list[str]:
    return [line for each in citations for line in quoted_lines(quoted(wire, each))]


def _open_requests(path: Path, handler: str) -> list[str]:
    """The requests that a handler had got, and not answered, at the end of a wire."""
    wire, _ = read_and_judge(path)
    if wire is None:
        return []
    calls: dict[int, int] = {}
    for line in range(max(1, wire.last_line - _RECENT), wire.last_line + 1):
        record = wire.record(line)
        if record.get("e") == "handled":
            calls.pop(record["call"], None)
        elif record.get("e") == "deliver" and (request := wire.request_of(record)):
            is_alive = wire.servers[request.receiver] == record["life"]
            if is_alive and request.method.endswith(f".{handler}"):
                calls[record["call"]] = request.line
    remark = "this may be its request" if len(calls) > 1 else "this is its request"
    return _quoted(wire, [(line, remark) for line in list(calls.values())[-_MOST_CALLS:]])


def _of_output(run: EndedRun, solution: Collection[str]) -> LabFailure:
    output = run.output()
    if found := _OF_HOOK.search(output):
        cause = found[1] or "the harness does not register what Make returns as a service"
        raise LabError(f"the hook cannot run this checkout: {cause}")
    panic = _PANIC.search(output)
    stacks = list(_stacks(output[panic.end() :], solution)) if panic else []
    if panic and re.match("test timed out|all goroutines are asleep", panic[1]):
        summary = f"{run.order.test or 'the run'} does not end within {TEST_LIMIT} s"
        return LabFailure(kind="deadlock", summary=summary, details=_waiting(stacks))
    if panic and stacks:
        details = [f"at {each}" for each in stacks[0].places[:_MOST_DETAILS]]
        for outermost in stacks[0].places[-1:]:
            details += _open_requests(run.wire, outermost.rpartition(" in ")[2])
        return LabFailure(kind="panic", summary=f"panic: {panic[1]}", details=details)
    last = output.strip().splitlines()[-_MOST_DETAILS:]
    if run.order.test:
        messages = (
            _OF_TEST.findall(output.rpartition("--- FAIL")[2]) if "--- FAIL" in output else []
        )
        # The harness may also end by log.Fatal, whose line begins with the time.
        cause = (messages or [re.sub(r"^[\d/]+ [\d:.]+ ", "", each) for each in last] or [""])[-1]
        return LabFailure(kind="test", summary=f"{run.order.test} fails: {cause}")
    summary = f"the process ends with code {run.exit_code} in the middle of the run"
    return LabFailure(kind="exit", summary=summary, details=last)


def _stacks(output: str, solution: Collection[str]) -> Iterator[GoroutineStack]:
    for found in _GOROUTINE.finditer(output):
        places = tuple(
            f"{shown(Path(path))}:{line} in {_plain(function)}"
            for function, path, line in _FRAME.findall(found[2])
            if path in solution
        )
        yield GoroutineStack(found[1], found[2], places)


def _plain(function: str) -> str:
    return re.sub(rf"^.*?\.(\(.*\)\.)?({RENAMED})?", "", function.rpartition("/")[2])


def _waiting(stacks: list[GoroutineStack]) -> list[str]:
    """Where goroutines wait. Those that do not wait for a lock come first: one of them holds it."""
    counts: Counter[tuple[bool, str, str]] = Counter()
    for each in stacks:
        if each.places and ".park(" not in each.text:
            is_lock = bool(re.search(r"Mutex\)\.R?Lock\(", each.text))
            state = "a lock" if is_lock else "a reply" if ".Call(" in each.text else each.state
            counts[is_lock, state, ", from ".join(each.places[:2])] += 1
    order = sorted(counts, key=lambda each: (each[0], "send" not in each[1], counts[each]))
    others = [each for each in order if not each[0]][:_MOST_DETAILS]
    locks = [each for each in order if each[0]][:_MOST_DETAILS]
    return [f"{counts[each]:,} waiting ({each[1]}) at {each[2]}" for each in [*others, *locks]]
