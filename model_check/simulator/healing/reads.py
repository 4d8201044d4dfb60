"""The progress goals for reads: every pending read ends, and each member answers a new read.

Followers get a new read only if the implementation has follower reads. Less is demanded of a
library than of a core (``is_white_box``), whose whole state is visible.
"""

from collections.abc import Iterator
from typing import Any, NamedTuple

from model_check.findings.stall import StuckRead
from model_check.simulator.healing.unmet import UnmetGoal
from model_check.simulator.run import Run
from raft_ref import Members, NodeId, ReadLost, ReadReady, ReadRequest
from raft_ref.types import ReadId
from spec.monitor.run import MonitoredStep
from spec.observation.key_value import ReadValue

MOST_READS = 3
"""The maximum number of new reads that wait at one server. A read is retried up to this limit,
because some correct servers drop a read silently."""

type _ReadingMember = tuple[NodeId, bool, bool]
"""A server, whether it is a voter, and whether the leader alone is a quorum. Reads take other code
paths if either fact changes, so the server is then asked again."""


class AskedReads(NamedTuple):
    """The state of the new reads that a healing phase sends, to one server after another."""

    reader: _ReadingMember | None = None
    """The server whose turn it is."""
    waiting: frozenset[ReadId] = frozenset()
    """The reads that this server has neither answered nor refused."""
    served: frozenset[_ReadingMember] = frozenset()
    """The servers that have answered a new read, or need not do so."""
    latest: ReadId | None = None
    """The last new read. An answer to an earlier one may have needed this read's messages."""
    is_late: bool = False
    """Whether the server has answered such an earlier read."""


class ReadGoals:
    """The goals for the reads of ``run``."""

    def __init__(self, run: Run[Any]) -> None:
        self._run = run
        self._at_followers = "follower_reads" in run.servers.checks.checker.features
        self.asked = AskedReads()

    def notice(self, step: MonitoredStep) -> None:
        """Record the reads that a step of the healing phase begins, answers or refuses."""
        reader, waiting, served, latest, is_late = self.asked
        if reader is None or step.node != reader[0]:
            return
        is_optional = False
        if isinstance(step.event, ReadRequest):
            waiting = waiting | {step.event.id}
            latest = step.event.id
            # A library's learner need not serve reads, if it refuses at once and sends no message.
            _, is_voter, _ = reader
            is_optional = not (is_voter or self._run.servers.is_white_box or self._run.sent)
        for output in step.outputs:
            if isinstance(output, ReadReady | ReadLost) and output.id in waiting:
                waiting -= {output.id}
                is_answer = isinstance(output, ReadReady | ReadValue)
                if is_optional or (is_answer and output.id == latest):
                    served |= {reader}
                is_late |= is_answer and output.id != latest
        self.asked = AskedReads(reader, waiting, served, latest, is_late)

    def pending(
        self, leader: NodeId, members: Members, up: frozenset[NodeId]
    ) -> Iterator[UnmetGoal]:
        """Yield a goal for each read that must still end. Call this and `new` once the ``members``
        have caught up with ``leader``."""
        if self._run.servers.is_white_box:
            return self._unanswered({leader, *members.servers}, up)
        return self._unconfirmed(leader)

    def new(self, leader: NodeId, members: Members, up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        """Yield a goal for each member that is ``up`` and has not answered a new read."""
        if ReadRequest not in self._run.servers.events:
            return
        is_alone = members.is_quorum(frozenset({leader}))
        others = sorted(members.servers & up - {leader})
        for node in (leader, *(others if self._at_followers else ())):
            reader = node, members.is_voter(node), is_alone
            if reader in self.asked.served:
                continue
            if reader != self.asked.reader:
                self.asked = AskedReads(reader, served=self.asked.served)
            waiting = self.asked.waiting
            # A server that has answered an earlier read late gets no further read while one waits.
            # That would hide a bug in which each read is answered only when the next arrives.
            is_retried = len(waiting) < MOST_READS and not (waiting and self.asked.is_late)
            request = ReadRequest(0) if is_retried else None
            if waiting:
                yield UnmetGoal(
                    "new-read-pending",
                    f"S{node} does not end a read",
                    node,
                    request,
                    StuckRead(node),
                )
            else:
                yield UnmetGoal("read-refused", f"S{node} refuses every read", node, request)

    def _unanswered(self, members: set[NodeId], up: frozenset[NodeId]) -> Iterator[UnmetGoal]:
        """Yield a goal for each read that a core has forgotten, or that still waits at a member."""
        run = self._run
        for node in sorted(up.intersection(server for server, _ in run.requests.unanswered)):
            pending = run.servers.reads(run.states[node - 1]).pending
            for read in sorted(read for server, read in run.requests.unanswered if server == node):
                if read not in pending:
                    yield UnmetGoal(
                        "read-dropped",
                        f"S{node} has dropped read {read} without an answer or a refusal",
                        read=StuckRead(node, read),
                    )
                elif node in members:
                    yield UnmetGoal(
                        "read-pending",
                        f"S{node} does not end read {read}",
                        read=StuckRead(node, read),
                    )

    def _unconfirmed(self, leader: NodeId) -> Iterator[UnmetGoal]:
        """Yield a goal for each read that a library's leader still owes. An adapter lists the reads
        that a server *may* still answer. The leader owes only the reads that it is known to have
        accepted in its term."""
        run = self._run
        state = self._run.states[leader - 1]
        for read in sorted(run.servers.reads(state).pending):
            if run.requests.read_terms.get((leader, read)) == state.current_term:
                yield UnmetGoal(
                    "read-pending",
                    f"S{leader} does not end read {read}",
                    read=StuckRead(leader, read),
                )
