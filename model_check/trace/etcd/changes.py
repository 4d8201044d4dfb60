"""Fills the gaps in the events that etcd's Raft logs about membership changes.

This is an early pass of the reader that turns such a log into steps for the trace checker.
``ChangeConf`` says that a leader appends a configuration entry, and ``ApplyConfChange`` that a
server applies one. Neither is complete by itself, so each waits for the next lines of its server.

Afterwards, there is exactly one ``ChangeConf`` for each configuration entry that a leader appends,
and ``conf`` in an ``ApplyConfChange`` is the new configuration.
"""

from collections import defaultdict
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from msgspec.structs import replace

from model_check.trace.etcd.lines import EtcdEvent, PlacedEvent
from model_check.trace.steps import Place

CHANGE_IN_BATCH = "ChangeConfInBatch"
"""Names the event of a change that is proposed with other entries. Its index is not known."""


def with_explicit_changes(events: Iterable[PlacedEvent]) -> Iterator[PlacedEvent]:
    """Return the completed events. Each server's events stay in their order."""
    servers = defaultdict[str, _ServerLines](_ServerLines)
    for place, event in events:
        yield from servers[event.nid].add(place, event)
    for server in servers.values():
        yield from server.release_applied(None)


@dataclass(slots=True)
class _ServerLines:
    """Buffers a server's membership lines until its next line shows how to complete them."""

    applied: PlacedEvent | None = None
    proposed: PlacedEvent | None = None
    log: int = 0
    """The last log index in the server's previous line."""
    commands: int = 0
    """The number of consecutive ``Replicate`` lines at the end of the server's lines so far."""

    def add(self, place: Place, event: EtcdEvent) -> Iterator[PlacedEvent]:
        """Add the server's next event, and yield the events that are now complete."""
        yield from self.release_applied(event)
        # The leader has appended more entries than commands, so one is a configuration.
        if _acknowledges_itself(event) and event.log > self.log + self.commands:
            # A change without servers, which leaves a joint configuration, has no line.
            where, change = self.proposed or (place, replace(event, msg=None, prop=None))
            name = "ChangeConf" if event.log == self.log + 1 else CHANGE_IN_BATCH
            yield where, replace(change, name=name, log=self.log)
        self.proposed = (place, event) if event.name == "ChangeConf" else None
        self.commands = self.commands + 1 if event.name == "Replicate" else 0
        self.log = event.log
        if event.name == "ApplyConfChange":
            self.applied = place, event
        elif self.proposed is None:  # a proposal may still be dropped
            yield place, event

    def release_applied(self, following: EtcdEvent | None) -> Iterator[PlacedEvent]:
        """Yield the buffered ``ApplyConfChange``, if any. Only the ``following`` line shows whether
        the new configuration is joint; without that line, ``conf`` is left out."""
        if self.applied is not None:
            (place, event), self.applied = self.applied, None
            shown = following.conf if following and following.name != "InitState" else ()
            yield place, replace(event, conf=(event.change.newconf, *shown[1:]) if shown else ())


def _acknowledges_itself(event: EtcdEvent) -> bool:
    """Whether the server acknowledges entries to itself, as an etcd leader does after each
    append."""
    is_own = event.msg is not None and event.msg.to == event.nid
    return is_own and event.name == "SendAppendEntriesResponse"
