"""Pairs each invocation with its completion.

The order of the events is the order of time, so the number of an event is its time: that is
Jepsen's ``:index``. The field ``:time`` is taken by several threads, and is not always in order.
"""

import re
from collections.abc import Iterable, Sequence
from itertools import groupby
from typing import Any, NamedTuple

import msgspec

from model_check.linearizability.jepsen.edn_values import as_text, atom
from model_check.linearizability.jepsen.events import NEMESIS, JepsenEvent
from raft_ref.support.errors import InputError
from raft_ref.support.text import shortened


class JepsenCall(msgspec.Struct, gc=False):
    """An invocation and its time, and the ``:ok`` and its time, unless the outcome is unknown."""

    invocation: JepsenEvent
    invoked: int
    ok: JepsenEvent | None = None
    responded: int | None = None


class PairedEvents(NamedTuple):
    """The calls that may have had an effect, and the numbers of the other events."""

    calls: list[JepsenCall]
    failed: list[JepsenEvent]
    """The invocations of the calls that did not happen."""
    remarks: int
    """The events of the nemesis, and other ``:info`` that completes nothing."""
    unanswered: list[JepsenEvent]
    """The invocations that nothing completes, not even an ``:info``."""


def event_error(event: JepsenEvent, cause: str, remedy: str) -> InputError:
    """An error that shows an event."""
    shown = f"{as_text(event.process)} :{event.kind} {as_text(event.f)} {as_text(event.value)}"
    return event.source.error(cause, f"{remedy}. The event: {shortened(shown)}", event.line)


def paired(events: Iterable[JepsenEvent]) -> PairedEvents:
    """The calls in ``events``.

    Raises:
        InputError: if an invocation or a completion is missing, or they do not match.
    """
    calls: list[JepsenCall] = []
    failed = []
    remarks = 0
    waiting: dict[Any, JepsenCall] = {}
    for time, event in enumerate(events):
        process = event.process
        kind = event.kind
        if type(process) is not int:
            process = as_text(process)
            if process == NEMESIS:
                remarks += 1
                continue
        begun = waiting.pop(process, None)
        if kind == "invoke" and begun is None:
            waiting[process] = JepsenCall(event, time)
        # The event does not fit the process's open call. Only a lone :info may do that.
        elif kind == "invoke" or begun is None or begun.invocation.f != event.f:
            if kind != "info" or begun is not None:
                raise _unpaired(event, begun.invocation if begun else None)
            remarks += 1
        elif kind == "ok":
            begun.ok = event
            begun.responded = time
            calls.append(begun)
        elif kind == "info":  # the outcome is unknown
            calls.append(begun)
        else:
            failed.append(begun.invocation)
    calls += waiting.values()
    return PairedEvents(calls, failed, remarks, [call.invocation for call in waiting.values()])


def _unpaired(event: JepsenEvent, begun: JepsenEvent | None) -> InputError:
    if begun is None:
        remedy = "give the history from its start; if it is in several files, add --merge"
        return event_error(event, "an operation is completed, but was not invoked", remedy)
    cause = f"the process has not completed its {as_text(begun.f)} of line {begun.line}"
    return event_error(event, cause, "restore the missing line, or put each run in its own file")


def merged(parts: Sequence[Iterable[JepsenEvent]]) -> PairedEvents:
    """The calls in several files of one run.

    Files that share a client follow one another. Otherwise they must have times, and the events of
    a time that is in several files are concurrent.

    Raises:
        InputError: if they have none, and as `paired` does.
    """
    files = [list(each) for each in parts]
    events = [event for file in files for event in file]
    processes = [{as_text(event.process) for event in file} - {NEMESIS} for file in files]
    if len(set().union(*processes)) < sum(map(len, processes)):
        return paired(events)
    events.sort(key=_time)
    earliest: dict[int, int] = {}  # the position of the first concurrent event, by position
    of_clients = (position for position, event in enumerate(events) if event.process != NEMESIS)
    for _, group in groupby(of_clients, lambda position: _time(events[position])):
        tied = list(group)
        if len({events[position].source for position in tied}) > 1:
            earliest |= dict.fromkeys(tied, tied[0])
    found = paired(events)
    for call in found.calls:
        call.invoked = earliest.get(call.invoked, call.invoked)
    return found


def _time(event: JepsenEvent) -> Any:
    """The ``:time``, as an integer or a decimal."""
    time = event.time
    if isinstance(time, bytes):
        time = atom(time.decode(errors="replace"))
    if type(time) is int:
        return time
    if not re.fullmatch(r"-?[0-9]+(\.[0-9]+)?([eE][+-][0-9]{1,3})?M?", text := as_text(time)):
        cause = "the files have different processes, and this event has no number as :time"
        raise event_error(event, cause, "add the times, or leave out --merge")
    from decimal import Decimal  # few histories need it

    return Decimal(text.removesuffix("M"))
