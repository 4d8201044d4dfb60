"""How long a healing phase waits for its goals.

A correct leader may go back and then forward by one entry for each heartbeat, and a candidate may
have to reach the term of a silent voter by itself. A small cluster gets the time for all of that.
In a large one, each stall would then take thousands of periods to show. So there, the time of a
small cluster begins anew whenever a server makes *headway* with the work that the run has left.

A cluster is large beyond 48 entries, terms between servers, or queued items.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from typing import Any

from model_check.drive.run import Run, SentMessage
from raft_ref import (
    AppendEntries,
    Apply,
    ChangeRequest,
    ClientRequest,
    NodeState,
    ReadRequest,
    Receive,
    Term,
)
from spec.extensions.disk.evidence import disk_of
from spec.monitor.run import MonitoredStep

PERIODS = 20
"""The least number of periods before a finding."""
LARGE = 48
"""A cluster is large with more entries in a log, terms between servers, or items in queues."""
MOST_LEADERSHIPS = 12
"""So many leaders in turn may search the same logs anew, and still make headway."""
OWN_ENTRIES = 48
"""The entries that servers may append for no reason that a run shows."""


class RecoveryLimits:
    """The limits of the healing phase that ``run`` is about to begin."""

    def __init__(self, run: Run[Any]) -> None:
        self._run, states = run, run.states
        self._last_term = max(each.current_term for each in states)
        self._last_index = max(each.log.last_index for each in states)
        self._reads = len(run.requests.unanswered)
        terms = self._last_term - min(each.current_term for each in states)
        longest = max(len(each.log.entries) for each in states)
        queued = self._reads + len(run.pending) + sum(map(self._queued_at, states))
        self._is_large = max(terms, longest, queued) > LARGE
        self._seen: set[Hashable] = set()
        self._leaderships: dict[Term, int] = {}
        entries, count = min(longest, LARGE), len(states)
        self.periods = PERIODS + entries + count * (2 + min(terms, LARGE))
        """The periods without headway after which progress has stopped."""
        self.moves = count * (60 + 10 * entries + (4 * queued if self._is_large else 0))
        """The moves without headway after which an exchange of messages is cut off."""

    def _queued_at(self, state: NodeState) -> int:
        disk = disk_of(state)
        writes = () if disk is None else disk.writes
        return self._run.servers.backlog(state) + sum(1 + len(each.messages) for each in writes)

    def is_overgrown(self, events: int) -> bool:
        """Whether a log has more new entries than the run's requests and the phase's ``events``
        explain. Each may add two entries, as a joint change does (§6), however late."""
        moves, states = self._run.moves, self._run.states
        requests = ClientRequest, ChangeRequest, ReadRequest
        events += sum(isinstance(each.event, requests) for each in moves)
        new = max(each.log.last_index for each in states) - self._last_index
        return new > 2 * events + OWN_ENTRIES

    def is_headway(self, step: MonitoredStep, sending: SentMessage[Any] | None) -> bool:
        """Whether the step that a large cluster has just taken reaches a new position."""
        if not self._is_large:
            return False
        before = len(self._seen)
        self._seen.update(self._positions(step, sending))
        return len(self._seen) > before

    def _positions(
        self, step: MonitoredStep, sending: SentMessage[Any] | None
    ) -> Iterator[Hashable]:
        """Terms and indexes beyond those of the run count as one: a livelock raises them too."""
        node, state, last = step.node, step.after, self._last_index
        yield "term", node, min(state.current_term, self._last_term)
        yield "stored", node, min(state.log.last_index, last)
        yield "committed", node, min(state.commit_index, last)
        yield "reads", min(len(self._run.requests.unanswered), self._reads)
        if applied := [each.index for each in step.outputs if isinstance(each, Apply)]:
            yield "applied", node, min(applied[-1], last)
        if sending is None:
            return
        if not isinstance(sending.arrival, Receive):  # it may be the next chunk of a snapshot
            yield sending.message
        elif isinstance(request := sending.arrival.message, AppendEntries):
            # An adapter need not show the next index, by which its leader goes back and forward.
            index = request.prev_log_index
            matches = state.log.term_at(index) == request.prev_log_term
            leadership = self._leaderships.setdefault(request.term, len(self._leaderships))
            yield (
                "probed",
                sending.link,
                min(leadership, MOST_LEADERSHIPS),
                min(index, last),
                matches,
            )
