"""The goals for reads: those of the run end, and each member answers a new one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, NamedTuple, TypeAlias

from model_check.drive.healing.unmet import UnmetGoal
from model_check.drive.run import Run
from raft_ref import Members, NodeId, ReadLost, ReadReady, ReadRequest
from raft_ref.types import ReadId
from spec.monitor.run import MonitoredStep

MOST_READS = 3
"""So many new reads may wait at a server: some servers drop one without a word."""

_ReadingMember: TypeAlias = tuple[NodeId, bool, bool]
"""A server, whether it is a voter, and whether the leader alone is a quorum. Reads take other paths
if these change."""


class AskedReads(NamedTuple):
    """The new reads of a healing phase."""

    reader: _ReadingMember | None = None
    """The server whose turn it is."""
    waiting: frozenset[ReadId] = frozenset()
    served: frozenset[_ReadingMember] = frozenset()


class ReadGoals:
    """The goals for the reads of ``run``."""

    def __init__(self, run: Run[Any]) -> None:
        self._run = run
        self._at_followers = "follower_reads" in run.servers.checks.checker.features
        self.asked = AskedReads()

    def notice(self, step: MonitoredStep) -> None:
        """Take note of a step of the healing phase."""
        reader, waiting, served = self.asked
        if reader is None or step.node != reader[0]:
            return
        is_optional = False
        if isinstance(step.event, ReadRequest):
            waiting |= {step.event.id}
            # A library need not offer reads at learners, but then it says so at once.
            is_optional = not (reader[1] or self._run.servers.is_transparent or self._run.sent)
        for each in step.outputs:
            if isinstance(each, ReadReady | ReadLost) and each.id in waiting:
                waiting -= {each.id}
                served |= {reader} if is_optional or isinstance(each, ReadReady) else set()
        self.asked = AskedReads(reader, waiting, served)

    def lacks(self, leader: NodeId, members: Members, up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        """The goals that are not reached, once the ``members`` have caught up with ``leader``."""
        if ReadRequest not in self._run.servers.events:
            return
        is_alone = members.is_quorum(frozenset({leader}))
        others = sorted(members.servers & up - {leader})
        if self._run.servers.is_transparent:
            yield from self._unanswered({leader, *others}, up)
        elif not is_alone:
            yield from self._unconfirmed(leader)
        for node in (leader, *(others if self._at_followers else ())):
            reader = node, members.is_voter(node), is_alone
            if reader in self.asked.served:
                continue
            if reader != self.asked.reader:
                self.asked = AskedReads(reader, served=self.asked.served)
            waiting = self.asked.waiting
            request = ReadRequest(0) if len(waiting) < MOST_READS else None
            if waiting:
                yield UnmetGoal("new-read-pending", f"S{node} does not end a read", node, request)
            else:
                yield UnmetGoal("read-refused", f"S{node} refuses every read", node, request)

    def _unanswered(self, members: set[NodeId], up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        run = self._run
        for node in sorted(up.intersection(each for each, _ in run.requests.unanswered)):
            pending = run.servers.reads(run.states[node - 1]).pending
            for read in sorted(read for each, read in run.requests.unanswered if each == node):
                if read not in pending:
                    yield UnmetGoal(
                        "read-dropped",
                        f"S{node} has dropped read {read} without an answer or a refusal",
                    )
                elif node in members:
                    yield UnmetGoal("read-pending", f"S{node} does not end read {read}")

    def _unconfirmed(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """An adapter lists the reads that a server *may* still answer. A leader owes those for
        which it has begun a round in its term, as long as it has voters to ask."""
        run, state = self._run, self._run.states[leader - 1]
        for read in sorted(run.servers.reads(state).pending):
            if run.requests.rounds_begun.get((leader, read)) == state.current_term:
                yield UnmetGoal("read-pending", f"S{leader} does not end read {read}")
