"""A fast parser for the commonest lines of a *trace*, a real Raft's log of its steps.

Nearly all of a long trace is replication and reads under a stable leader. Such a line is *plain*:
it changes at most the log and the commit index, and so fits into a compact `PlainStep`. The
checker's fast path (`routine`) accepts those without running the rules.

`reader` offers a server's lines to `PlainLines.add`, and parses a line itself if that returns
False.
"""

from collections.abc import Callable
from dataclasses import replace
from operator import attrgetter
from typing import Any

import msgspec
from msgspec import UNSET

from model_check.trace import spilling
from model_check.trace.native.lines import (
    EVENT_LINES,
    AnyTraceLine,
    ApplyLine,
    HeartbeatTimeoutLine,
    NamedEntry,
    ObservedFieldsPart,
    ObservedMessagePart,
    ReadReadyLine,
    ReceiveLine,
    SendLine,
)
from model_check.trace.native.parts import Parts
from model_check.trace.native.read_requests import ReadRequests
from model_check.trace.routine.steps import (
    PlainAnswer,
    PlainApply,
    PlainEntry,
    PlainMessage,
    PlainReply,
    PlainRequest,
    PlainStep,
    PlainSteps,
    reply_message,
    request_message,
)
from model_check.trace.steps import LogChange, Place, TraceStep
from raft_ref import ClientRequest, HeartbeatTimeout, LeaseExpired, ReadRequest

_decode_request = msgspec.json.Decoder(PlainRequest).decode
_decode_reply = msgspec.json.Decoder(PlainReply).decode
_LINES = {kind.type: line for line, kind in EVENT_LINES.items()}
_PROPOSAL = _LINES[ClientRequest]
_READ = _LINES[ReadRequest]
_EXPIRY = _LINES[LeaseExpired]
_CHANGING = "commit_index", "log", "last_log_index", "last_log_term"
_fixed_fields = attrgetter(
    *(it for it in ObservedFieldsPart.__struct_fields__ if it not in _CHANGING)
)
"""The fields of a state that no routine step changes."""


def shows_everything(state: ObservedFieldsPart) -> bool:
    """Whether a line has all fields of Figure 2's state."""
    return UNSET not in (
        state.current_term,
        state.voted_for,
        state.role,
        state.commit_index,
        state.log,
    )


class PlainLines:
    """Collects a server's consecutive plain lines into steps, after a step that
    `shows_everything`."""

    def __init__(
        self,
        step: TraceStep,
        state: ObservedFieldsPart,
        parts: Parts,
        requests: ReadRequests,
        store: Callable[[PlainSteps], None],
    ) -> None:
        """``state`` is the state in the line of ``step``. ``store`` receives the finished steps."""
        assert isinstance(step.observed.log, LogChange)
        self.log_end = step.observed.log.start - 1 + len(step.observed.log.entries)
        observed = replace(step.observed, log=LogChange(1))
        # Holds the fields that plain steps leave unchanged; its cause and its log are never read.
        self._previous = TraceStep(step.place, step.server, HeartbeatTimeout(), observed)
        self._server = step.server
        self._rank = step.place.rank
        self._file = step.place.file
        self._fixed_fields = _fixed_fields(state)
        self._requests = requests
        self._numbers = parts.numbers
        self._kinds = parts.kinds.understood
        self._store = store
        self._steps: list[PlainStep] = []

    def add(self, place: Place, line: AnyTraceLine) -> bool:
        """Add the server's next line. Return False if it is not plain, or is invalid."""
        if place.rank != self._rank or place.file != self._file:
            return False
        if type(line) is SendLine:
            sent = self._message(place.number, line.message) if self._steps else None
            if sent is None or sent.source != self._server:
                return False
            self._steps[-1].sent.append(sent)
            return True
        if type(line) is ApplyLine:
            shown = line.entry
            if not self._steps or (shown and shown.members):
                return False
            entry = PlainEntry(shown.term, shown.command) if shown else None
            self._steps[-1].applied.append(PlainApply(place.number, line.index, entry))
            return True
        if type(line) is ReadReadyLine and self._steps:
            self._steps[-1].answered.append(PlainAnswer(place.number, line.read, line.index))
            self._requests.end(self._server, line.read)
            return True
        return self._add_step(place.number, line)

    def reopened(self) -> TraceStep | None:
        """Store all steps but the last, and return the last as a `TraceStep`, so that the caller
        can add an output that is not plain. Return None if there are no steps."""
        last = self._steps.pop().after(self._previous) if self._steps else None
        self.finish()
        return last

    def finish(self) -> None:
        """Store all steps so far."""
        if self._steps:
            self._store(PlainSteps.of(self._previous, self._steps))
            self._steps = []

    def _add_step(self, number: int, line: Any) -> bool:
        kind = type(line)
        received = command = read = expired = None
        if kind is ReceiveLine:
            received = self._message(number, line.message)
            if received is None or received.destination != self._server:
                return False
        elif kind is _PROPOSAL and line.command is not None:
            command = line.command
        elif kind is _READ:
            read = line.read
        elif kind is _EXPIRY:
            expired = line.round
        elif kind is not HeartbeatTimeoutLine:
            return False
        change = self._change_in(line.state)
        if change is None:
            return False
        if read is not None:
            self._requests.begin(self._server, read)
        if len(self._steps) >= spilling.PAGE:
            self.finish()
        # Later lines fill the empty lists: sent messages, applied entries and answered reads.
        self._steps.append(PlainStep([], number, received, command, read, expired, *change, [], []))
        return True

    def _change_in(
        self, state: ObservedFieldsPart
    ) -> tuple[int, int, list[PlainEntry], int | None, int | None] | None:
        """Return the commit index, log start, entries, last index and last term for a `PlainStep`,
        and advance `log_end`. Return None if the change of state is not plain."""
        log = state.log
        commit = state.commit_index
        if log is UNSET or commit is UNSET or _fixed_fields(state) != self._fixed_fields:
            return None
        entries = _plain_entries(log.entries) if log.entries else []
        end = log.start - 1 + len(log.entries)
        if entries is None or not log.start - 1 <= self.log_end <= end:
            return None
        index, term = state.last_log_index, state.last_log_term
        if index is not UNSET and index != end:
            return None
        self.log_end = end
        shown = None if index is UNSET else index
        return commit, log.start, entries, shown, None if term is UNSET else term

    def _message(self, number: int, part: ObservedMessagePart) -> PlainMessage | None:
        source, destination = self._numbers.get(part.source), self._numbers.get(part.destination)
        if source is None or destination is None or source == destination:
            return None
        try:
            if part.kind == "AppendEntriesReply":
                message = reply_message(number, source, destination, _decode_reply(part.fields))
            elif part.kind == "AppendEntries":
                message = request_message(number, source, destination, _decode_request(part.fields))
            else:
                return None
        except ValueError, RecursionError:
            return None
        self._kinds.add(part.kind)
        return message


def _plain_entries(entries: list[NamedEntry]) -> list[PlainEntry] | None:
    plain = [PlainEntry(each.term, each.command) for each in entries if each.members is None]
    return plain if len(plain) == len(entries) else None
