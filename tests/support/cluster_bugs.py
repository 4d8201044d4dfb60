"""Servers and drivers with one bug each. Tests check that each bug is found."""

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from raft_ref.cluster.server.batch import QueryRequested
from raft_ref.cluster.server.commands import as_words
from raft_ref.cluster.server.driver import Driver
from raft_ref.cluster.server.frames import Forward
from raft_ref.cluster.server.operations import execute
from raft_ref.cluster.server.read_batches import ReadBatches
from raft_ref.cluster.server.replies import Done, Reply
from raft_ref.cluster.server.requests import Request, Requests, ToClient
from raft_ref.cluster.server.server import Batch, Input, Server
from raft_ref.cluster.server.state_machine import MachineImage, StateMachine
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.simulation import (
    NetworkConditions,
    SimulationOutcome,
    SimulationScale,
    simulate,
)
from raft_ref.cluster.simulation.host import Host, NewDriver, NewServer
from raft_ref.types import Index, Leader, Members, NodeId, Term


class SendsBeforeDurable(Driver):
    """Messages and replies are sent before the change is durable."""

    async def carry_out(self, batch: Batch) -> None:
        self._send(batch)
        await self._persist(batch)


class ForgetsToSave(Driver):
    """The change is traced, but never saved."""

    async def _persist(self, batch: Batch) -> None:
        self._trace.write(batch.steps)


class AnswersBeforeCommit(Server):
    """A write is acknowledged as soon as the leader has appended it."""

    def _append(self, group: Sequence[Request]) -> None:
        super()._append(group)
        for request in group:
            if as_words(request.command)[0] == b"SET":
                self._requests._answer(request, Done())


class ReadsLocally(Server):
    """A leader reads from its own store, without confirming that it still leads."""

    def _handle_input(self, given: Input) -> None:
        if isinstance(given, QueryRequested) and self.is_leader:
            reply = execute(self.state_machine.store, given.words)
            self._requests.answers.append(ToClient(given.request, reply))
        else:
            super()._handle_input(given)


class _AcceptsRepeated(Requests):
    def accept_forward(
        self, source: NodeId, forward: Forward, led_term: Term | None, deadline: Seconds
    ) -> None:
        self._accepted.clear()
        super().accept_forward(source, forward, led_term, deadline)


class AppendsTwice(Server):
    """A forwarded request that arrives twice is appended twice."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)  # type: ignore[arg-type] # those of Server
        self._requests = _AcceptsRepeated(self._requests.incarnation, self._requests.term_at_start)


class _AnswersByIndex(Requests):
    def applied(self, index: Index, term: Term, replies: Sequence[Reply]) -> None:
        for requests in self._appended.pop(index, {}).values():
            for request, reply in zip(requests, [*replies, *[Done()] * 99], strict=False):
                self._answer(request, reply)


class AnswersByIndex(Server):
    """The entry applied at an index is assumed to be the one appended there, whatever its term."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)  # type: ignore[arg-type] # those of Server
        self._requests = _AnswersByIndex(self._requests.incarnation, self._requests.term_at_start)


class _ForgetsCalls(StateMachine):
    def _call(self, number: int, sequence: int, words: tuple[bytes, ...]) -> Reply:
        session = self._sessions.get(number)
        if session is not None:
            session.sequence = -1
        return super()._call(number, sequence, words)


class CallsTwice(Server):
    """A repeated call in a session is applied again."""

    def __init__(self, *arguments: object) -> None:
        super().__init__(*arguments)  # type: ignore[arg-type] # those of Server
        self.state_machine = _ForgetsCalls()


class _OmitsSessions(StateMachine):
    def freeze(self) -> MachineImage:
        return replace(super().freeze(), sessions=[])


class SnapshotLacksSessions(Server):
    """A snapshot has the store, but not the sessions."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.state_machine = _OmitsSessions()


class _KeepsWriting(StateMachine):
    def freeze(self) -> MachineImage:
        image = super().freeze()
        self.thaw()
        return image


class SnapshotIsNotAtomic(Server):
    """Commands change the store while its snapshot is written."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.state_machine = _KeepsWriting()


class SnapshotIsNotSynced(Driver):
    """The database names a snapshot whose file was never synced."""

    async def _persist(self, batch: Batch) -> None:
        await super()._persist(batch)
        assert isinstance(self._sender, Host)
        self._sender.disk.files._synced.clear()


class SnapshotLacksMembers(Driver):
    """A snapshot is stored with the first members, not with those of its last entry."""

    async def _persist(self, batch: Batch) -> None:
        if batch.change is not None and batch.change.base is not None:
            base = replace(batch.change.base, members=Members.all_voting((1, 2, 3)))
            batch = replace(batch, change=replace(batch.change, base=base))
        await super()._persist(batch)


class _JoinsEarlierRequest(ReadBatches):
    def add(self, now: Seconds, reads: list[QueryRequested]) -> None:
        super().add(now, reads)
        self._groups[-1].first -= 1


class ReadJoinsEarlierRound(Server):
    """A read shares the request for an index that was made before it began."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self._reads = _JoinsEarlierRequest(self.replica.timing, self._effects)


class SkipsPreVote(Server):
    """A server stands for election without asking first."""

    def __init__(self, *arguments: Any) -> None:
        super().__init__(*arguments)
        self.replica.config = replace(self.config, pre_vote=False)


class TrustsNewServer(Server):
    """The leader takes a server that it adds to have its whole log."""

    def _dispatch_requests(self) -> None:
        leader, log = self.state.role, self.state.log
        if isinstance(leader, Leader):
            for each in self.replica.members.learners - self.replica.heard.keys():
                leader = replace(
                    leader,
                    next_index=leader.next_index.raised(each, log.last_index + 1),
                    match_index=leader.match_index.raised(each, log.last_index),
                )
            self.replica.state = replace(self.state, role=leader)
        super()._dispatch_requests()


class Bug(NamedTuple):
    """A bug, and how it is found."""

    shows: str
    """A regular expression for the violation in some run with the bug."""
    new_server: NewServer = Server
    new_driver: NewDriver = Driver
    scale: SimulationScale = SimulationScale()
    since: int = 0
    """The first seed to try."""

    @property
    def shows_in_traces(self) -> bool:
        """Whether only the traces show it."""
        return self.new_driver is not Driver or self.new_server is SkipsPreVote

    def simulate(self, seed: int) -> SimulationOutcome:
        return simulate(seed, self.scale, self.new_server, self.new_driver)


ANOMALY = "no order of its operations explains"

MANY_CLIENTS = SimulationScale(clients=8, keys=1)
REPETITIVE = SimulationScale(
    clients=6, keys=1, network=NetworkConditions(repetition=0.5, delay=0.03)
)

CROWDED = SimulationScale(clients=12, keys=1, seconds=1.5, fault_interval=9)
EVERYTHING = SimulationScale(snapshots=True, operator=True)

BUGS: dict[str, Bug] = {
    "sends before fsync": Bug("was never sent", new_driver=SendsBeforeDurable, since=3),
    "forgets to save": Bug("RESTART-TERM at .*: the term after", new_driver=ForgetsToSave),
    "answers before commit": Bug(ANOMALY, AnswersBeforeCommit, since=4),
    "reads from a stale leader": Bug(
        "explains the answer .* to GET", ReadsLocally, scale=MANY_CLIENTS, since=18
    ),
    "appends twice": Bug(ANOMALY, AppendsTwice, scale=REPETITIVE, since=2),
    "answers by index": Bug(f"{ANOMALY}|got", AnswersByIndex, since=9),
    "calls twice": Bug("call .* got Count", CallsTwice, since=1),
    "snapshot lacks sessions": Bug("NOSESSION", SnapshotLacksSessions, scale=EVERYTHING),
    "snapshot is not atomic": Bug("stores differ|got Count", SnapshotIsNotAtomic, scale=EVERYTHING),
    "snapshot is not synced": Bug(
        "DamagedSnapshot|FileNotFound", new_driver=SnapshotIsNotSynced, scale=EVERYTHING, since=6
    ),
    "snapshot lacks members": Bug(
        "SNAPSHOT-MEMBERS|RESTART-LOG", new_driver=SnapshotLacksMembers, scale=EVERYTHING
    ),
    "read joins an earlier round": Bug(
        "explains the answer .* to GET", ReadJoinsEarlierRound, scale=CROWDED
    ),
    "skips the pre-vote": Bug("PREVOTE-QUORUM", SkipsPreVote),
    "trusts a new server": Bug("that it promised|differ", TrustsNewServer, scale=EVERYTHING),
}
