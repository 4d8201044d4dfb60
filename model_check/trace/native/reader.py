"""Parses a *trace*, the JSON lines in which a Raft's servers log their steps to be checked.

This is the reader of raft-ref's own format; see ``spec/formats/trace_format.md``. The header, a
trace's first line, names the servers and makes *claims* about the logging, such as that no line is
missing.

`read_records` passes each line after the header to `_Reader.add`. A line such as ``receive`` begins
a step of its server, and output lines such as ``send`` and ``apply`` join that server's last step.
So each server has one open `StepDraft`, which is stored when its next step begins.

If a server's lines show whole steps and its whole state, they first go to `PlainLines`, which packs
them for the checker's fast path. A line that does not fit there returns to the general path.

A line that does not decode strictly is kept as `Loose` JSON. `Variants` then tries to repair its
spelling.
"""

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from itertools import groupby
from typing import Any

import msgspec
from msgspec import UNSET, UnsetType

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.spelling import UnknownWord
from model_check.inputs.records import Loose, as_json
from model_check.trace.claims import Claims
from model_check.trace.native.drafts import StepDraft
from model_check.trace.native.header import decoded_line, header_in, malformed_line
from model_check.trace.native.lines import (
    AnyStepLine,
    AnyTraceLine,
    ApplyLine,
    Header,
    Name,
    NamedMembers,
    OutputLine,
    PersistLine,
    ReadLostLine,
    ReadReadyLine,
    RedirectLine,
    RestoreLine,
    SendLine,
    UnknownLine,
)
from model_check.trace.native.parts import Parts
from model_check.trace.native.plain import PlainLines, shows_everything
from model_check.trace.native.read_requests import ReadRequests
from model_check.trace.native.variants import LINE, Variants, is_header
from model_check.trace.reading import Reading
from model_check.trace.routine.steps import PlainSteps
from model_check.trace.steps import (
    ClientRedirected,
    EmptyTrace,
    EntryApplied,
    MessageArrival,
    MissingHeader,
    ObservedFields,
    OpaqueMessage,
    Place,
    PlacedLines,
    ReadEnded,
    SnapshotLoaded,
    Start,
    TraceError,
    TraceStep,
    UnmodelledEvent,
)
from model_check.trace.whole import Trace, TraceSteps
from raft_ref import HeartbeatTimeout, Index, NodeId, ReadIndexReply, ReadLost, ReadReady
from raft_ref.disk import WriteCompleted
from raft_ref.features import FEATURES, MEMBERSHIP, supported
from raft_ref.tracing import kind_name

_OBJECT = msgspec.json.Decoder(dict[str, Any])
_UNKNOWN_LINE = msgspec.json.Decoder(UnknownLine)
_FIRST_LINE = '{"format": "raft-ref", "version": 1, "servers": [...]}'
_DECISIVE = ("log", "commit_index")
"""The fields of a state on which the members in force depend."""


type PlacedRecords = Iterable[tuple[Place, AnyTraceLine | Loose]]
"""The records of one log."""


def read(lines: PlacedLines) -> Trace:
    """The trace in ``lines``, each of which is blank or a JSON object.

    Raises:
        TraceError: if the lines are not a trace.
    """
    found = ((place, _record(place, line)) for place, line in lines if line.strip())
    return read_records((log for _, log in groupby(found, lambda each: each[0].file)), Variants())


def _record(place: Place, line: bytes) -> AnyTraceLine | Loose:
    try:
        record: AnyTraceLine = decode_strictly(line, LINE)
    except AdapterProtocolError:
        return Loose(decoded_line(place, line, _OBJECT), line)
    return record


def read_records(logs: Iterable[PlacedRecords], variants: Variants) -> Trace:
    """The trace in some logs. Each begins with a first line, the same in all of them.

    Raises:
        TraceError: if the records are not a trace.
    """
    reader: _Reader | None = None
    for log in logs:
        has_begun = False
        for place, record in log:
            if isinstance(record, Loose) and is_header(record.value):
                header = header_in(place, as_json(variants.header(record)))
                reader = reader or _Reader(header, variants)
                reader.add_header(place, header, is_repeated=has_begun)
                has_begun = True
            elif reader is not None and has_begun:
                reader.add(place, record)
            else:
                raise MissingHeader(
                    f"the first line must name all servers: {_FIRST_LINE}; see "
                    "spec/formats/trace_format.md",
                    place,
                )
    if reader is None:
        raise EmptyTrace(
            f"the trace is empty: no line is a JSON object such as {_FIRST_LINE}; see "
            "spec/formats/trace_format.md"
        )
    trace = reader.trace()
    if not trace.steps:
        raise TraceError("the trace has no events, only its first line")
    return trace


@dataclass(slots=True)
class _Reader:
    """Collects the lines of a trace into steps."""

    header: Header
    variants: Variants
    _parts: Parts = field(init=False)
    _requests: ReadRequests = field(init=False)
    _claims: dict[NodeId, Claims] = field(init=False)
    _unknown: UnmodelledEvent | None = field(init=False)
    """The event that stands for an unreadable line; None unless the trace has unknown features."""
    _steps: TraceSteps = field(default_factory=TraceSteps)
    """The steps to which no more lines can belong."""
    _last: dict[NodeId, StepDraft] = field(default_factory=dict)
    """Each server's last step."""
    _plain: dict[NodeId | None, PlainLines] = field(default_factory=dict)
    """Each server's steps after its entry in `_last`, which may be routine steps."""
    _log_ends: dict[NodeId, Index | None] = field(default_factory=dict)
    """The last index of each server's log, if its last step shows that."""
    _offered: dict[NodeId, Index] = field(default_factory=dict)
    """The highest index of a snapshot that has arrived at each server."""
    _hidden: set[str] = field(default_factory=set)
    """The fields in `_DECISIVE` that some step does not show."""
    _lines: int = 0
    _is_joined: bool = False
    """Whether a log has the first line again, as if files had been joined."""

    def __post_init__(self) -> None:
        header = self.header
        initial = NamedMembers(voters=tuple(header.servers), learners=header.learners)
        self._parts = Parts(
            [*header.servers, *header.learners, *header.joining],
            None if MEMBERSHIP.isdisjoint(header.features) else initial,
            self.variants.ignored,
        )
        self._claims = {
            number: Claims(_complete(self.header, name), self.header.synchronous)
            for name, number in self._parts.numbers.items()
        }
        self._requests = ReadRequests(self._parts, self._has_all_sends)
        unknown = [name for name in self.header.features if name not in FEATURES]
        self._unknown = None
        if unknown:
            lacking = ", ".join(unknown)
            self._unknown = UnmodelledEvent(f"unknown to this version, which lacks {lacking}")

    def _has_all_sends(self, server: NodeId) -> bool:
        return server in self._claims and self._claims[server].has_all_sends

    def add_header(self, place: Place, header: Header, *, is_repeated: bool) -> None:
        """Add a trace's first line. ``is_repeated``: the same log has already had such a line."""
        if header != self.header:
            raise TraceError(
                "another first line than before; all files must name all servers, in the "
                "same order, and make the same claims. Check different runs one by one",
                place,
            )
        self._is_joined |= is_repeated

    def add(self, place: Place, record: AnyTraceLine | Loose) -> None:
        """Add the next line."""
        self._lines += 1
        try:
            line = self._mended(record) if isinstance(record, Loose) else record
            plain = self._plain.get(self._parts.numbers.get(line.server))
            if plain is not None:
                was_added = plain.add(place, line)
                if was_added:
                    return
            server = self._parts.number(place, line.server)
            self._leave_plain(server, has_output=isinstance(line, OutputLine))
            if isinstance(line, OutputLine):
                self._add_output(place, server, line)
            elif isinstance(line, PersistLine):
                self._add_write(place, server, line)
            else:
                self._add_step(place, server, line)
        except (AdapterProtocolError, UnknownWord) as error:
            # A trace with unknown features may have lines of a newer format. Such a line becomes a
            # step that the rules do not cover.
            if self._unknown is None:
                raise malformed_line(place, error) from None
            text = as_json(record.value) if isinstance(record, Loose) else _identity(record)
            server = self._parts.number(place, decoded_line(place, text, _UNKNOWN_LINE).server)
            self._log_ends[server] = None
            self._begin(TraceStep(place, server, self._unknown))

    def _mended(self, record: Loose) -> AnyTraceLine:
        text = self.variants.line(record, is_wary=self._unknown is not None)
        line: AnyTraceLine = decode_strictly(text, LINE)
        return line

    def trace(self) -> Trace:
        """The trace of all lines; no line may be added after this."""
        for server in self._last:
            self._leave_plain(server, has_output=False)
            self._store(server)
        numbers = self._parts.numbers
        kinds = self._parts.kinds
        notes = list(self._parts.notes)[:1]
        if self.header.chronological and self._is_joined:
            notes.append('a file has the first line twice, so "chronological" was left out')
        features = frozenset(self.header.features).intersection(FEATURES)
        # Replies to ReadIndex show that followers serve reads, even if the header omits that.
        has_read_replies = kind_name(ReadIndexReply) in kinds.understood
        if has_read_replies and "follower_reads" in supported(features | {"follower_reads"}):
            features |= {"follower_reads"}
        return Trace(
            servers=frozenset(numbers[name] for name in self.header.servers),
            learners=frozenset(numbers[name] for name in self.header.learners),
            joining=frozenset(numbers[name] for name in self.header.joining),
            steps=self._steps,
            lines=self._lines,
            names={number: str(name) for name, number in numbers.items()},
            claims={server: self._with_shown(each) for server, each in self._claims.items()},
            features=features,
            is_chronological=self.header.chronological and not self._is_joined,
            notes=tuple(notes),
            reading=Reading((), kinds.counts, tuple(self.variants.ignored), kinds.doubt),
            has_unique_ids=bool(self.header.requires),
            copies=self._requests.copies(),
        )

    def _with_shown(self, claims: Claims) -> Claims:
        """Return the first line's ``claims``, and the further claims that all steps bear out."""
        # The members in force are known if every step shows the log and, where a change takes
        # effect on apply, every applied entry has a line.
        has_effects = claims.has_all_applied or "members_on_apply" not in self.header.features
        if claims.is_synchronous and has_effects and "log" not in self._hidden:
            claims = replace(claims, complete=claims.complete | {"configurations"})
        return replace(claims, shows_commits="commit_index" not in self._hidden)

    def _add_step(self, place: Place, server: NodeId, line: AnyStepLine) -> None:
        cause = self._requests.cause(place, server, line)
        if self._unknown is not None and _is_opaque(cause):
            cause = self._unknown
        if server not in self._last and not isinstance(cause, Start):
            self._require_no_start(place, server, line)
        if isinstance(cause, Start) and server in self._last:
            raise TraceError(
                f"server {line.server!r} starts a second time; log a restart after a crash", place
            )
        state = self._parts.state(place, line.state, is_start=isinstance(cause, Start))
        step = TraceStep(place, server, cause, state)
        if not isinstance(cause, Start):
            self._hidden.update(each for each in _DECISIVE if getattr(state, each) is UNSET)
        if step.snapshot is not None:
            index = step.snapshot.last_included_index
            self._offered[server] = max(self._offered.get(server, 0), index)
        self._require_log(place, server, line.server, state)
        self._begin(step)
        claims = self._claims[server]
        is_exact = claims.is_synchronous and claims.has_all_steps and self._unknown is None
        if is_exact and shows_everything(line.state) and not isinstance(cause, Start):
            parts = self._parts
            requests = self._requests
            self._plain[server] = PlainLines(step, line.state, parts, requests, self._store_plain)

    def _add_write(self, place: Place, server: NodeId, line: PersistLine) -> None:
        if server not in self._last:
            self._require_no_start(place, server, line)
        stored = self._parts.state(place, line.durable, is_start=False)
        step = TraceStep(place, server, WriteCompleted(), stored=stored)
        if line.state is not UNSET:
            step = replace(step, observed=self._parts.state(place, line.state, is_start=False))
            self._require_log(place, server, line.server, step.observed)
        self._begin(step)

    def _require_no_start(self, place: Place, server: NodeId, line: AnyTraceLine) -> None:
        """Raise `TraceError` for a missing start line if the header claims that all starts are
        logged."""
        if "start" in self._claims[server].complete:
            raise TraceError(
                f"the first event of server {line.server!r} is {_event(line)}, though the "
                'first line says that every start has a line ("complete"); begin with a start that '
                "shows its state, also after a crash",
                place,
            )

    def _begin(self, step: TraceStep) -> None:
        self._store(step.server)
        self._last[step.server] = StepDraft.of(step)

    def _store(self, server: NodeId) -> None:
        draft = self._last.get(server)
        if draft is not None and not draft.is_stored:
            self._steps.append(draft.step)
            draft.is_stored = True

    def _store_plain(self, steps: PlainSteps) -> None:
        self._store(steps.previous.server)
        self._steps.append_packed(steps)

    def _leave_plain(self, server: NodeId, *, has_output: bool) -> None:
        """Flush the server's plain steps before a line that is not plain. If that line is an
        output, the last step is reopened for it, and the next step may be plain again."""
        plain = self._plain.get(server)
        if plain is None:
            return
        self._log_ends[server] = plain.log_end
        if not has_output:
            self._plain.pop(server).finish()
        elif (last := plain.reopened()) is not None:
            self._begin(last)

    def _require_log(self, place: Place, server: NodeId, name: Name, state: ObservedFields) -> None:
        """Record where the server's log ends. Raise `TraceError` if that contradicts
        ``last_log_index``, or if the change leaves a gap although all steps are logged."""
        beginning = 0 if isinstance(state.base, UnsetType) else state.base.index
        end = self._log_ends.get(server, beginning)
        if isinstance(state.log, UnsetType):
            self._log_ends[server] = None
            return
        last = state.log.start - 1 + len(state.log.entries)
        if state.last_log_index not in (UNSET, last):
            raise TraceError(
                f"the log of server {name!r} ends at {last}, but last_log_index is "
                f"{state.last_log_index}",
                place,
            )
        covered = max(beginning, self._offered.get(server, 0))
        is_gap = end is not None and state.log.start > max(end, covered) + 1
        if is_gap and self._claims[server].has_all_steps:
            raise TraceError(
                f"the log of server {name!r} changes from {state.log.start} on, but ended at {end}",
                place,
            )
        self._log_ends[server] = last

    def _add_output(self, place: Place, server: NodeId, line: OutputLine) -> None:
        if server not in self._last:
            self._require_no_start(place, server, line)
            # An output needs a step. A heartbeat timeout stands for a step without a known cause.
            self._begin(TraceStep(place, server, HeartbeatTimeout()))
        draft = self._last[server]
        if isinstance(draft.beginning.cause, Start):
            if isinstance(line, SendLine) and self._claims[server].has_all_steps:
                raise TraceError(
                    f"{_event(line)} of server {line.server!r} right after its start; log "
                    "first the event that causes it",
                    place,
                )
            # Nothing need happen before a server applies what it knows to be committed.
            self._begin(TraceStep(place, server, HeartbeatTimeout()))
            draft = self._last[server]
        self._add_to(draft, place, line)

    def _add_to(self, draft: StepDraft, place: Place, line: OutputLine) -> None:
        server = draft.beginning.server
        match line:
            case SendLine():
                draft.sent += self._requests.sent(place, server, line, draft.beginning.cause)
            case ApplyLine():
                shown = line.entry
                entry = UNSET if isinstance(shown, UnsetType) else self._parts.entry(place, shown)
                draft.applied.append(EntryApplied(place, line.index, entry))
            case RestoreLine():
                draft.restored.append(SnapshotLoaded(place, line.index, line.term))
            case RedirectLine() if self._parts.is_nobody(line.leader):
                pass  # it knows no leader
            case RedirectLine():
                leader = self._parts.address(place, line.leader)
                draft.redirected.append(ClientRedirected(place, leader))
            case ReadReadyLine():
                draft.answered.append(ReadEnded(place, ReadReady(line.read, line.index)))
                self._requests.end(server, line.read)
            case ReadLostLine():
                self._requests.end(server, line.read)
                draft.answered.append(ReadEnded(place, ReadLost(line.read)))


def _complete(header: Header, server: Name) -> frozenset[str]:
    """The events of a server of which the first line says that no line is missing."""
    claimed = header.complete
    return frozenset(claimed.get(str(server), ()) if isinstance(claimed, dict) else claimed)


def _is_opaque(cause: object) -> bool:
    return isinstance(cause, MessageArrival) and isinstance(cause.message, OpaqueMessage)


def _identity(line: AnyTraceLine) -> bytes:
    """Return the JSON of ``line`` with only its event and its server."""
    return as_json({"event": line.__struct_config__.tag, "server": line.server})


def _event(line: AnyTraceLine) -> str:
    name = str(line.__struct_config__.tag)
    return f"{'an' if name[0] in 'aeiou' else 'a'} {name}"
