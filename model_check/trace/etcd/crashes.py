"""Works out which writes a crash has lost, from the events that etcd's Raft logs.

A server may rightly restart in an older state than it last logged. The reader of etcd's traces must
find those lost steps, or the checker would report the restart as a bug.

etcd logs ``Ready`` when it hands a *batch* of writes and messages to the application. With
``AsyncStorageWrites``, several batches may be waiting, and they are written in order. So a crash
may lose the last batches, and *tear* the first of these: write only part of it.

`LostWrites` compares the term, vote and last index at each restart with those of the last batches,
to find where the crash fell. A batch cannot be lost if a vote request, vote or acknowledgement in
it, or in a later batch, has arrived anywhere. Other messages may leave before the write
(dissertation §10.2.1).

Lost batches that had no effect are *void*, and the reader drops their steps. Otherwise the steps
stay, the restart is marked as torn, and the checker rolls the server back. That includes a batch
which replaces entries: lines show only where a log ends, so both logs are followed.
"""

from collections import Counter, defaultdict, deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from itertools import dropwhile
from typing import NamedTuple

from model_check.trace.earlier_states import MAX_LOST_WRITES
from model_check.trace.etcd.lines import EtcdEvent, EtcdMessage, PlacedEvent
from model_check.trace.steps import Place


def _must_wait(message: EtcdMessage) -> bool:
    """Whether a message promises something that its batch writes."""
    return message.type in ("MsgVote", "MsgVoteResp", "MsgAppResp") and not message.reject


class _Stored(NamedTuple):
    """The part of a line that a crash must keep once it is written."""

    term_and_vote: tuple[int, str]
    last_index: int

    @classmethod
    def of(cls, event: EtcdEvent) -> _Stored:
        return cls((event.state.term, event.state.vote), event.log)


class _Batch(NamedTuple):
    """One ``Ready``: a batch of writes and messages that etcd hands to the application."""

    place: Place
    before: _Stored
    after: _Stored
    sent: dict[Place, EtcdMessage]
    follows: Place
    """The line of the previous ``Ready``, or of the start."""
    may_replace: bool
    """Whether the batch may replace entries of the log."""

    def may_leave(self, found: _Stored) -> bool:
        """Whether a crash while this batch is written may leave ``found`` on disk. The hard state
        is written atomically, before the entries or after them."""
        if found.term_and_vote not in (self.before.term_and_vote, self.after.term_and_vote):
            return False
        ends = self.before.last_index, self.after.last_index
        return min(ends) <= found.last_index <= max(ends)


class _Crash(NamedTuple):
    """A restart that may lack some of the last batches."""

    place: Place
    batches: list[_Batch]
    """The last batches before the crash, from the earliest whose write may have left `found`."""
    found: _Stored


@dataclass(slots=True)
class _Batches:
    """Groups one server's lines into batches, and detects restarts that may have lost some."""

    stored: tuple[Place, _Stored] | None = None
    """The server's last ``Ready`` or start, with its state there."""
    latest: deque[_Batch] = field(default_factory=lambda: deque(maxlen=MAX_LOST_WRITES))
    sent: dict[Place, EtcdMessage] = field(default_factory=dict)
    """The messages sent since the last ``Ready``."""
    may_replace: bool = False
    """Whether a message received since the last ``Ready`` may replace log entries."""
    start: Place | None = None
    """The server's ``InitState``, until a line shows its hard state."""

    def add(self, place: Place, event: EtcdEvent) -> Iterator[_Crash]:
        message = event.msg
        if event.name == "InitState":
            self.start = place
            self.sent = {}
            self.may_replace = False
        elif event.name == "BecomeFollower" and self.start is not None:
            found = _Stored.of(event)
            batches = [*dropwhile(lambda each: not each.may_leave(found), self.latest)]
            if batches and (found != batches[-1].after or any(it.may_replace for it in batches)):
                yield _Crash(self.start, batches, found)
            self.start = None
            self.stored = (place, found)
            self.latest.clear()
        elif event.name == "Ready" and self.start is None and self.stored is not None:
            follows, before = self.stored
            after = _Stored.of(event)
            self.latest.append(_Batch(place, before, after, self.sent, follows, self.may_replace))
            self.stored = (place, after)
            self.sent = {}
            self.may_replace = False
        elif message is not None and event.name.startswith("Send"):
            self.sent[place] = message
        elif message is not None and message.entries:  # the index of a snapshot is 0
            # Entries arrive for positions where the server's log already has uncommitted ones.
            self.may_replace |= max(message.index, event.state.commit) < event.log
            self.may_replace |= message.type == "MsgSnap"


class LostWrites:
    """The batches that crashes have lost or torn."""

    def __init__(self, events: Iterable[PlacedEvent]) -> None:
        """``events`` are read up to twice."""
        self.void: set[Place] = set()
        """The ``Ready`` lines that had no effect: nothing was written or sent."""
        self.torn: dict[Place, Place] = {}
        """The restarts after a batch that may be partly written. Maps each ``InitState`` line to
        the line up to which everything was written."""
        self.unsent: set[Place] = set()
        """The messages of torn batches that never left, because they waited for the write."""
        servers = defaultdict[str, _Batches](_Batches)
        crashes = [each for place, event in events for each in servers[event.nid].add(place, event)]
        if not crashes:
            return
        # For the messages of batches that may be lost: how often each was sent, and if it arrived.
        doubtful = {message for each in crashes for message in _sent(each.batches).values()}
        self._copies = Counter[EtcdMessage]()
        self._arrived = set[EtcdMessage]()
        for _, event in events:
            if event.msg is not None and event.msg in doubtful:
                self._copies[event.msg] += event.name.startswith("Send")
                self._arrived.update([event.msg] if event.name.startswith("Receive") else ())
        for crash in crashes:
            self._add(crash)

    def _add(self, crash: _Crash) -> None:
        """Record the batches before ``crash`` as torn or as void, by the state that it has left."""
        found = crash.found
        batches = self._unconfirmed(crash.batches)
        # The positions of the batches during whose write the crash may have happened.
        starts = [first for first, each in enumerate(batches) if each.may_leave(found)]
        if not starts:
            return  # all was written, or the server has broken a promise: the rules say which
        lost = [] if found == batches[-1].after else batches[starts[-1] :]
        sent = _sent(lost)
        has_sent = any(each in self._arrived and not _must_wait(each) for each in sent.values())
        is_torn = bool(lost) and (has_sent or found != lost[0].before)
        if is_torn or any(each.may_replace for each in batches[starts[0] :]):
            self.torn[crash.place] = batches[starts[0]].follows
            self.unsent.update(place for place, each in sent.items() if _must_wait(each))
        else:
            self.void.update(each.place for each in lost)

    def _unconfirmed(self, batches: list[_Batch]) -> list[_Batch]:
        """The suffix of ``batches`` that is not known to have been written.

        A batch was written if a message that must wait for its write, or for a later one, has
        arrived. An arrival proves nothing if the same message was also sent earlier or after the
        crash.
        """
        own = Counter[EtcdMessage]()
        for index in reversed(range(len(batches))):
            promises = [*filter(_must_wait, batches[index].sent.values())]
            own.update(promises)
            if any(each in self._arrived and self._copies[each] == own[each] for each in promises):
                return batches[index + 1 :]
        return batches


def _sent(batches: Iterable[_Batch]) -> dict[Place, EtcdMessage]:
    return {place: each for batch in batches for place, each in batch.sent.items()}
