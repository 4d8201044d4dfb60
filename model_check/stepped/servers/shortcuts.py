"""Remembers the shortest known sequence of events to each state of a server behind an adapter.

A process cannot be put into a state; it must be reset and given events. More than half of the
events of a run change nothing, and others undo each other. So a run is restored by these shorter
sequences. That is right only if equal fingerprints mean equal states.
"""

from typing import NamedTuple

from model_check.stepped.protocol.observed import AdapterEvent
from raft_ref import NodeId


class _Way(NamedTuple):
    """A path to a state, as a linked list from its last event back to the first."""

    length: int
    last: AdapterEvent | None = None
    earlier: _Way | None = None


class Shortcuts:
    """The shortest paths from the initial states, which have these ``fingerprints``."""

    def __init__(self, fingerprints: list[str]) -> None:
        self._ways = [{each: _Way(0)} for each in fingerprints]

    def add(self, node: NodeId, before: str, event: AdapterEvent, after: str) -> None:
        """Note a step between two fingerprints; the first must have been reached before."""
        ways = self._ways[node - 1]
        earlier = ways[before]
        known = ways.get(after)
        if known is None or earlier.length + 1 < known.length:
            ways[after] = _Way(earlier.length + 1, event, earlier)

    def to(self, node: NodeId, fingerprint: str) -> list[AdapterEvent]:
        """Events that lead a server from its initial state to that fingerprint."""
        way = self._ways[node - 1][fingerprint]
        events = []
        while way.last is not None and way.earlier is not None:
            events.append(way.last)
            way = way.earlier
        return events[::-1]
