"""The time and the number of steps that a cluster gets to recover, before it counts as stalled.

A correct leader may go back and then forward by one entry for each heartbeat, and a candidate may
have to reach the term of a silent voter by itself. A small cluster gets enough periods for all of
that. With a log of 5,000 entries, each stall would then take thousands of periods to show. So a
large cluster gets the same time as a small cluster, but the time starts again whenever a server
makes progress, for example by storing one more of the missing entries.
"""

from collections.abc import Hashable, Iterator
from typing import Any

from model_check.simulator.run import Run, SentMessage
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
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import disk_of

PERIODS = 20
"""The minimum number of periods before a stall is reported."""
HEARTBEATS_A_PERIOD = 3
LARGE = 48
"""The size above which a cluster is large: in entries of a log, in the difference between servers'
terms, or in queued messages, reads and writes."""
MOST_LEADERSHIPS = 12
"""The maximum number of leader terms in which probing a follower's log again counts as progress.
Otherwise, endless changes of the leader would never be reported."""
OWN_ENTRIES = 48
"""The number of entries that servers may append without any request or timeout."""


class RecoveryLimits:
    """The limits of the healing phase that ``run`` is about to begin."""

    def __init__(self, run: Run[Any]) -> None:
        self._run = run
        states = run.states
        self._last_term = max(state.current_term for state in states)
        self._last_index = max(state.log.last_index for state in states)
        self._reads = len(run.requests.unanswered)
        terms = self._last_term - min(state.current_term for state in states)
        longest = max(len(state.log.entries) for state in states)
        queued = self._reads + len(run.pending) + sum(map(self._queued_at, states))
        self._is_large = max(terms, longest, queued) > LARGE
        self._seen: set[Hashable] = set()
        """The `_positions` that the phase has reached."""
        self._leaderships: dict[Term, int] = {}
        """For each term in which a leader has sent entries, its ordinal number within the phase."""
        entries = min(longest, LARGE)
        count = len(states)
        # A leader's window of unacknowledged messages may hold a lost message for each entry, and
        # free only one on each heartbeat.
        draining = (longest - entries) // HEARTBEATS_A_PERIOD
        # Allow a period for each entry. Servers time out in turn, so `count` periods give each of
        # them one election: allow two elections, and one more for each term that a server lags.
        self.periods = PERIODS + entries + draining + count * (2 + min(terms, LARGE))
        """The number of periods without progress after which the cluster has stalled."""
        # Each server gets 60 moves, 10 for each entry, and in a large cluster 4 for each queued
        # item.
        self.moves = count * (60 + 10 * entries + (4 * queued if self._is_large else 0))
        """The number of deliveries and writes without progress after which an exchange of messages
        is cut off."""

    def _queued_at(self, state: NodeState) -> int:
        """Count the unapplied entries, unfinished writes and held messages at a server."""
        disk = disk_of(state)
        writes = () if disk is None else disk.writes
        return self._run.servers.backlog(state) + sum(1 + len(write.messages) for write in writes)

    def is_overgrown(self, events: int) -> bool:
        """Return whether a log has more new entries than the run's requests and the phase's
        ``events`` explain. Each may add two entries, as a joint change does (§6), however late."""
        moves = self._run.moves
        states = self._run.states
        requests = ClientRequest, ChangeRequest, ReadRequest
        events += sum(isinstance(move.event, requests) for move in moves)
        new = max(state.log.last_index for state in states) - self._last_index
        return new > 2 * events + OWN_ENTRIES

    def makes_progress(self, step: MonitoredStep, sent_message: SentMessage[Any] | None) -> bool:
        """Record a step, and return whether it brings a large cluster to a new position.
        ``sent_message`` is the message that the step has delivered, if any."""
        if not self._is_large:
            return False
        before = len(self._seen)
        self._seen.update(self._positions(step, sent_message))
        return len(self._seen) > before

    def _positions(
        self, step: MonitoredStep, sent_message: SentMessage[Any] | None
    ) -> Iterator[Hashable]:
        """Yield how far a step has brought its server, such as ``("stored", 2, 17)``.

        Terms and indexes are capped at their highest values before the phase, since a livelock
        raises them, too.
        """
        node = step.node
        state = step.after
        last = self._last_index
        yield "term", node, min(state.current_term, self._last_term)
        yield "stored", node, min(state.log.last_index, last)
        yield "committed", node, min(state.commit_index, last)
        yield "reads", min(len(self._run.requests.unanswered), self._reads)
        if applied := [output.index for output in step.outputs if isinstance(output, Apply)]:
            yield "applied", node, min(applied[-1], last)
        if sent_message is None:
            return
        # A new message of an unknown kind counts as progress: it may be a snapshot's next chunk.
        if not isinstance(sent_message.arrival, Receive):
            yield sent_message.message
        elif isinstance(request := sent_message.arrival.message, AppendEntries):
            # An adapter need not show the next index, by which its leader goes back and forward.
            index = request.prev_log_index
            matches = state.log.term_at(index) == request.prev_log_term
            leadership = self._leaderships.setdefault(request.term, len(self._leaderships))
            yield (
                "probed",
                sent_message.link,
                min(leadership, MOST_LEADERSHIPS),
                min(index, last),
                matches,
            )
