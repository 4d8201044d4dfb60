"""Pairs each invocation with its completion.

The order of the events is the order of time, so the number of an event is its time: that is
Jepsen's ``:index``. The field ``:time`` is taken by several threads, and is not always in order.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple, TypeAlias

from model_check.linearizability.jepsen.edn_values import as_text
from model_check.linearizability.jepsen.events import NEMESIS, JepsenEvent
from raft_ref.files.errors import InputError
from raft_ref.files.text import shortened

JepsenCall: TypeAlias = tuple[JepsenEvent, int, JepsenEvent | None, int | None]
"""An invocation and its time, and the ``:ok`` and its time, unless the outcome is unknown."""


class PairedEvents(NamedTuple):
    """The calls that may have had an effect, and the numbers of the other events."""

    calls: list[JepsenCall]
    failed: list[JepsenEvent]
    """The invocations of the calls that did not happen."""
    remarks: int
    """The events of the nemesis, and other ``:info`` that completes nothing."""


def event_error(event: JepsenEvent, cause: str, remedy: str) -> InputError:
    """An error that shows an event."""
    process, kind, f, _, value, _, source, number = event
    shown = shortened(f"{as_text(process)} :{kind} {as_text(f)} {as_text(value)}")
    return source.error(cause, f"{remedy}. The event: {shown}", number)


def paired(events: Iterable[JepsenEvent]) -> PairedEvents:
    """The calls in ``events``.

    Raises:
        InputError: if an invocation or a completion is missing, or they do not match.
    """
    calls: list[JepsenCall] = []
    failed, remarks = [], 0
    waiting: dict[Any, tuple[JepsenEvent, int]] = {}
    for time, event in enumerate(events):
        process, kind = event[0], event[1]
        if type(process) is not int:
            process = as_text(process)
            if process == NEMESIS:
                remarks += 1
                continue
        begun = waiting.pop(process, None)
        if kind == "invoke" and begun is None:
            waiting[process] = event, time
        elif kind == "invoke" or begun is None or begun[0][2] != event[2]:
            if kind != "info" or begun is not None:
                raise _unpaired(event, begun and begun[0])
            remarks += 1
        elif kind == "ok":
            calls.append((begun[0], begun[1], event, time))
        elif kind == "info":
            calls.append((begun[0], begun[1], None, None))
        else:
            failed.append(begun[0])
    calls += ((event, time, None, None) for event, time in waiting.values())
    return PairedEvents(calls, failed, remarks)


def _unpaired(event: JepsenEvent, begun: JepsenEvent | None) -> InputError:
    if begun is None:
        remedy = "give the history from its start; if it is in several files, add --merge"
        return event_error(event, "an operation is completed, but was not invoked", remedy)
    cause = f"the process has not completed its {as_text(begun[2])} of line {begun[-1]}"
    return event_error(event, cause, "restore the missing line, or put each run in its own file")


def merged(parts: Sequence[Iterable[JepsenEvent]]) -> list[JepsenEvent]:
    """The events of several files of one run, in the order of time.

    Files that share a process follow one another. Otherwise they must have times.

    Raises:
        InputError: if they have none.
    """
    files = [list(each) for each in parts]
    events = [event for file in files for event in file]
    processes = [{as_text(event[0]) for event in file} for file in files]
    if len(set().union(*processes)) < sum(map(len, processes)):
        return events
    return sorted(events, key=_time)


def _time(event: JepsenEvent) -> int | float:
    time = event[5]
    if isinstance(time, bytes) and time.isdigit() and len(time) < 100:
        return int(time)
    if isinstance(time, str) and time.endswith(".0") and time[:-2].isdecimal():
        return float(time)
    if not isinstance(time, int | float):
        cause = "the files have different processes, and this event has no whole number as :time"
        raise event_error(event, cause, "add the times, or leave out --merge")
    return time
