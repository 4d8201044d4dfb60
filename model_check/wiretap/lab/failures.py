"""Reads why a run has ended early: a panic, a deadlock, a failed test, or the service."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator
from itertools import islice
from pathlib import Path
from typing import NamedTuple

from model_check.wiretap.lab.checkout import LabError, shown
from model_check.wiretap.lab.edits import RENAMED
from model_check.wiretap.lab.process import TEST_LIMIT, EndedRun
from model_check.wiretap.lab.report import LabFailure

_GOROUTINE = re.compile(r"^goroutine \d+ [^[\n]*\[([^],]+).*\n((?:.+\n?)+)", re.MULTILINE)
_FRAME = re.compile(r"^(?!created by)(\S.*)\(.*\)\n\t(.+):(\d+)", re.MULTILINE)
_PANIC = re.compile(r"^(?:panic|fatal error): (.*)", re.MULTILINE)
_OF_TEST = re.compile(r"^\s+(\S+\.go:\d+: .*)", re.MULTILINE)
_OF_HOOK = re.compile(r"^raft-ref hook: (.*)|unknown service (RaftrefTap)", re.MULTILINE)
_MOST_DETAILS = 8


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


def running_place(run: EndedRun, solution: Collection[str]) -> str | None:
    """Where the solution was busy when the watchdog ended the run."""
    busy = (each for each in _stacks(run.output(), solution) if each.state.startswith("runn"))
    return next((each.places[0] for each in busy if each.places), None)


def _of_service(run: EndedRun) -> LabFailure | None:
    kind = "order" if "order" in run.notes else "snapshot"
    if kind not in run.notes:
        return None
    summary, _, numbers = run.notes[kind][0].partition("\t")
    wanted = set(map(int, re.findall(r"\d+", numbers)))
    with run.wire.open(encoding="utf-8", errors="replace") as file:
        lines = enumerate(islice(file, max(wanted)), start=1)
        details = [f"line {n:<7} {line.strip()}" for n, line in lines if n in wanted]
    return LabFailure(
        kind="order" if kind == "order" else "snapshot", summary=summary, details=details
    )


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
