"""Decides whose election timer a leader has reset during one period.

A timer that was reset must not fire: the election would repair a leader that never resends, which
no real cluster would see. A timer that still runs must fire, or a correct Raft looks stuck. An
adapter does not report its timers, so for some servers the answer is *uncertain*.

If leaders push entries, any heartbeat resets the timer. If followers *pull* them, a follower that
waits for entries or a commit needs a message that `replicates`: one that carries or compares a log.
The uncertain servers are those in ``heard`` but not in ``certain``.
"""

from collections import Counter
from typing import Any

from model_check.simulator.direction import replicates
from model_check.simulator.polling import lags
from model_check.simulator.run import Run, RunMove
from raft_ref import AppendEntries, Candidate, Follower, Leader, NodeId, PreVote, Receive
from spec.monitor.run import MonitoredStep


class LeaderContacts:
    """The contacts between leaders and other servers in the period of ``run`` that begins now. The
    ``pulling`` servers are assumed to fetch their entries, by messages that the checker cannot
    read."""

    def __init__(self, run: Run[Any], pulling: frozenset[NodeId]) -> None:
        self._run = run
        self._pulling = pulling
        self.heard: set[NodeId] = set()
        """The followers whose timer the leader of their term is taken to have reset."""
        self.ignored = Counter[tuple[NodeId, NodeId]]()
        """For each link, the AppendEntries on which a candidate of their term has stayed a
        candidate (§5.2)."""
        self._replicated: set[NodeId] = set()
        """The followers that have heard more than a bare heartbeat."""
        self._answering: set[NodeId] = set()
        """The servers from which a leader has heard."""

    @property
    def certain(self) -> set[NodeId]:
        """The followers whose timer is reset for certain. A server that does not answer may be a
        pre-candidate that passes as a follower."""
        pushes = self._run.requests.direction.pushes
        return (self.heard if pushes else self._replicated) & self._answering

    def notice(self, move: RunMove[Any], step: MonitoredStep) -> None:
        """Record whether the message of ``move`` has reset its receiver's election timer."""
        if move.sent_message is None:
            return
        (source, node) = move.sent_message.link
        after = step.after
        sender = self._run.states[source - 1]
        message = step.event.message if isinstance(step.event, Receive) else None
        is_request = isinstance(message, AppendEntries) and message.term == after.current_term
        if is_request and isinstance(after.role, Candidate):
            self.ignored[source, node] += 1
        if isinstance(after.role, Leader):
            self._answering.add(source)
        follows = isinstance(sender.role, Leader) and isinstance(after.role, Follower)
        # A leader whose transfer has failed may ask for pre-votes, which resets no timer.
        if not follows or sender.current_term != after.current_term or isinstance(message, PreVote):
            return
        pulls = node in self._pulling or (
            self._run.requests.direction.pulls and message is not None
        )
        if replicates(message):
            self._replicated.add(node)
        elif pulls and (lags(after, sender) or sender.commit_index < sender.log.last_index):
            return  # Only the answer to a fetch resets this follower's timer.
        self.heard.add(node)
