"""Finds out how much of the last ``Ready`` before a crash had reached the disk.

etcd logs ``Ready`` when it hands a batch to the application, which then writes it, sends its
messages, and asks for the next one. So a crash may lose the last batch, or tear it. But the batch
was written if a later ``Ready`` follows, or if one of its messages has arrived anywhere. Only a
leader's requests may leave before the write (dissertation §10.2.1).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.oracle.traces.etcd.lines import EtcdEvent, EtcdMessage, PlacedEvent
from model_check.oracle.traces.steps import Place

_OF_LEADERS = ("MsgApp", "MsgHeartbeat", "MsgSnap")


class _Stored(NamedTuple):
    """The part of a line that a crash must keep once it is written."""

    term_and_vote: tuple[int, str]
    last_index: int

    @classmethod
    def of(cls, event: EtcdEvent) -> _Stored:
        return cls((event.state.term, event.state.vote), event.log)


class _Batch(NamedTuple):
    """A ``Ready``."""

    place: Place
    before: _Stored
    after: _Stored
    sent: dict[Place, EtcdMessage]

    def may_leave(self, found: _Stored) -> bool:
        """Whether a crash during its write may leave this. Entries are written first."""
        if found.term_and_vote != self.before.term_and_vote:
            return False
        ends = self.before.last_index, self.after.last_index
        return found == self.before or min(ends) <= found.last_index <= max(ends)


class _Crash(NamedTuple):
    """A restart without all of the last batch."""

    place: Place
    batch: _Batch
    found: _Stored


@dataclass(slots=True)
class _Batches:
    """The lines of one server."""

    stored: _Stored | None = None
    last: _Batch | None = None
    sent: dict[Place, EtcdMessage] = field(default_factory=dict)
    """Since the last ``Ready``."""
    start: Place | None = None
    """Its ``InitState``, until a line shows the hard state."""

    def add(self, place: Place, event: EtcdEvent) -> Iterator[_Crash]:
        if event.name == "InitState":
            self.start, self.sent = place, {}
        elif event.name == "BecomeFollower" and self.start is not None:
            found, last = _Stored.of(event), self.last
            if last is not None and found != last.after and last.may_leave(found):
                yield _Crash(self.start, last, found)
            self.start, self.last, self.stored = None, None, found
        elif event.name == "Ready" and self.start is None and self.stored is not None:
            self.last = _Batch(place, self.stored, _Stored.of(event), self.sent)
            self.stored, self.sent = self.last.after, {}
        elif event.name.startswith("Send") and event.msg is not None:
            self.sent[place] = event.msg


class LostWrites:
    """The batches that crashes have lost or torn."""

    def __init__(self, events: Iterable[PlacedEvent]) -> None:
        """``events`` are read up to twice."""
        self.void: set[Place] = set()
        """The ``Ready`` lines that had no effect: nothing was written or sent."""
        self.torn: set[Place] = set()
        """The ``InitState`` lines after a batch that had some effect, but was not written whole."""
        self.unsent: set[Place] = set()
        """The messages of those batches that had to wait for the write."""
        servers = defaultdict[str, _Batches](_Batches)
        crashes = [each for place, event in events for each in servers[event.nid].add(place, event)]
        if not crashes:
            return
        doubtful = Counter(message for each in crashes for message in each.batch.sent.values())
        sent, arrived = Counter[EtcdMessage](), set[EtcdMessage]()
        for _, event in events:
            if event.msg is not None and event.msg in doubtful:
                sent[event.msg] += event.name.startswith("Send")
                arrived.update([event.msg] if event.name.startswith("Receive") else ())
        for crash in crashes:
            # Of a message that another batch has, too, that copy may be the one that has arrived.
            own = Counter(crash.batch.sent.values())
            self._add(
                crash,
                {each for each in own if each in arrived and sent[each] == own[each]},
                arrived,
            )

    def _add(self, crash: _Crash, left: set[EtcdMessage], arrived: set[EtcdMessage]) -> None:
        """``left`` are the messages of the batch that have certainly left."""
        batch = crash.batch
        if any(each.type not in _OF_LEADERS for each in left):
            return  # it was written, or the server has broken a promise: the rules say which
        has_led = any(each.type in _OF_LEADERS and each in arrived for each in batch.sent.values())
        if crash.found == batch.before and not has_led:
            self.void.add(batch.place)
            return
        self.torn.add(crash.place)
        self.unsent.update(at for at, each in batch.sent.items() if each.type not in _OF_LEADERS)
