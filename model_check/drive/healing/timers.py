"""Chooses the timeouts of a healing phase, the fault-free end of a test run.

Time passes in *periods*, each of which stands for an election timeout. In each, the servers that
have heard from no leader lose contact, and one of them times out. They take turns, the most
up-to-date log first. A pre-candidate loses contact only just before its own timeout: that ends any
lease of a leader, but not one that each timeout wrongly begins anew.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator
from typing import Generic, TypeAlias

from model_check.drive.healing.goals import Goals
from model_check.drive.healing.unmet import GoalMissed, UnmetGoal
from model_check.drive.run import Run, RunMove
from model_check.drive.servers import MessageT
from raft_ref import (
    AppendEntries,
    Candidate,
    ContactLost,
    ElectionTimeout,
    Follower,
    HeartbeatTimeout,
    Leader,
    NodeId,
    PreCandidate,
    PreVote,
    QuorumCheck,
    Receive,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep

LAST_HEARTBEATS = 3
"""The number of heartbeats that a leader sends after its removal is committed."""
MOST_IGNORED = 2
"""The number of its leader's requests that a candidate may drop in one period, as a link may."""
IN_A_ROW = 4
"""The number of consecutive election timeouts that each server gets in `PhaseTimers.repeated`."""

Timeout: TypeAlias = tuple[NodeId, EnvironmentEvent]


class PhaseTimers(Generic[MessageT]):
    """The timers of the ``linked`` servers. Each timeout that a method yields must be taken, with
    all messages that follow from it, before the next is asked for."""

    def __init__(
        self, run: Run[MessageT], goals: Goals[MessageT], linked: frozenset[NodeId]
    ) -> None:
        self._run: Run[MessageT] = run
        self._goals: Goals[MessageT] = goals
        logs = {node: run.states[node - 1].log for node in sorted(linked)}
        self.turns = sorted(logs, key=lambda node: (-logs[node].last_term, -logs[node].last_index))
        """The servers in the order of their next election timeouts."""
        self._heard: set[NodeId] = set()
        """The followers that have heard from the leader of their term in this period."""
        self._ignored = Counter[tuple[NodeId, NodeId]]()
        """For each link, the AppendEntries of this period on which a candidate of their term has
        stayed a candidate (§5.2)."""
        self._in_contact = set(logs)
        """The servers that may have heard from a leader since their last `ContactLost`."""
        self._last_heartbeats = Counter[tuple[NodeId, int]]()

    @property
    def state(self) -> Hashable:
        """The part of the timers' state that outlasts a period."""
        return (*self.turns,), frozenset(self._in_contact), self._last_heartbeats.total()

    def begin_period(self) -> None:
        """Forget who has heard from a leader."""
        self._heard, self._ignored = set(), Counter()

    def notice(self, move: RunMove[MessageT], step: MonitoredStep) -> None:
        """Record the leader contact that a server has had in a step."""
        if move.sent_message is not None:
            sender = self._run.states[move.sent_message.link[0] - 1]
            self._in_contact.add(move.node)
            follows = isinstance(sender.role, Leader) and isinstance(step.after.role, Follower)
            # A leader whose transfer has failed may ask for pre-votes, which resets no timer.
            campaigns = isinstance(step.event, Receive) and isinstance(step.event.message, PreVote)
            if follows and not campaigns and sender.current_term == step.after.current_term:
                self._heard.add(move.node)
        if isinstance(step.after.role, Candidate) and isinstance(step.event, Receive):
            request = step.event.message
            if isinstance(request, AppendEntries) and request.term == step.after.current_term:
                self._ignored[request.source, move.node] += 1

    def heartbeats(self) -> Iterator[Timeout]:
        """Yield a heartbeat for each leader that the operator has not stopped."""
        for leader in self._goals.leaders():
            if self._goals.is_removed(leader):
                key = leader, self._run.states[leader - 1].current_term
                if self._last_heartbeats[key] == LAST_HEARTBEATS:
                    continue
                self._last_heartbeats[key] += 1
            yield leader, HeartbeatTimeout()

    def repeated(self) -> Iterator[Timeout]:
        """Yield several election timeouts in a row for each server, until there is a leader."""
        goals = self._goals
        silent = goals.up - self._heard
        for node in filter(silent.__contains__, self.turns):
            # A voter may ignore requests of lower terms, so timeouts that only reach its term do
            # not count. No correct server is ahead by more terms than the run has moves.
            highest = min(max(map(goals.term, silent)), goals.term(node) + len(self._run.moves))
            tries = 0
            while tries < IN_A_ROW:
                term = goals.term(node)
                yield from self._end_contact(
                    silent
                )  # the last leader may have been deposed at once
                yield from self._fire_election_timer(node)
                if goals.leader() is not None or (
                    node in goals.leaders() and goals.term(node) > term
                ):
                    return
                tries += not term < goals.term(node) <= highest

    def next_election(self) -> Iterator[Timeout]:
        """Yield the end of leader contact for the servers that have heard nothing, and the election
        timeout of the next of them."""
        goals = self._goals
        leader, leaders = goals.leader(), goals.leaders()
        silent = goals.up - self._heard - {leader}
        if leader is not None:  # the others were removed, or are yet to be added
            silent &= goals.members(leader).servers
        if QuorumCheck in self._run.servers.events:  # otherwise, this may be their check
            silent = silent.difference(leaders)
        yield from self._end_contact(silent)
        if (late := next(filter(silent.__contains__, self.turns), None)) is not None:
            self.turns.append(self.turns.pop(self.turns.index(late)))
            is_candidate = isinstance(goals.state(late).role, Candidate)
            has_ignored = leader and is_candidate and self._ignored[leader, late] > MOST_IGNORED
            yield from self._fire_election_timer(late)
            if has_ignored and leader not in goals.leaders():
                words = f"the candidate S{late} ignores the leader S{leader}, and deposes it"
                raise GoalMissed(UnmetGoal("leader-ignored", words))

    def _end_contact(self, nodes: frozenset[NodeId]) -> Iterator[Timeout]:
        for node in sorted(nodes):
            if not isinstance(self._goals.state(node).role, PreCandidate):
                yield from self._lose_contact(node)

    def _fire_election_timer(self, node: NodeId) -> Iterator[Timeout]:
        """Yield a server's minimum election timeout, and then its whole timeout."""
        yield from self._lose_contact(node)
        yield node, ElectionTimeout()

    def _lose_contact(self, node: NodeId) -> Iterator[Timeout]:
        if node in self._in_contact and not isinstance(self._goals.state(node).role, Leader):
            self._in_contact.remove(node)
            yield node, ContactLost()
