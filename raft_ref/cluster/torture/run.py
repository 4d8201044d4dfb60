"""Runs ``raft-ref cluster torture``: a Jepsen-like test of real Raft servers on this machine.

A run has a time with faults, and then one without. Its outcome, such as the clients' history, is
checked by `model_check.cluster`.

`torture` starts the proxies and the cluster. Then clients send commands while the `Nemesis` injects
faults. Meanwhile, the run polls the servers, to know the leader and to notice servers that have
ended. At the end all faults are repaired, and the cluster must answer all clients and agree within
`SETTLES_WITHIN`.
"""

import asyncio
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from pathlib import Path
from random import Random

from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.io.local_cluster import POLL_TIMEOUT, LocalCluster
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import StorageError
from raft_ref.cluster.server.timers import Seconds
from raft_ref.cluster.torture import remains
from raft_ref.cluster.torture.clients import (
    Clock,
    TortureClient,
    TortureConnection,
    TortureSessionClient,
    keys_at,
    read_all,
)
from raft_ref.cluster.torture.fault_counts import FaultCounts
from raft_ref.cluster.torture.nemesis import Nemesis
from raft_ref.cluster.torture.network import NetworkFaults, ProxyNetwork
from raft_ref.cluster.torture.plan import PlannedFault, plan
from raft_ref.types import Index, Log, NodeId

Infos = Mapping[NodeId, Mapping[str, str] | None]
"""By server: the fields of its reply to ``INFO``; None if it does not reply."""

SETTLES_WITHIN: Seconds = 60.0
"""After the last fault: the time for clients to get replies and for servers to agree."""

READ_TIME: Seconds = 0.2
"""The time that is added for each key to be read then: a long run has thousands."""

POLL_INTERVAL: Seconds = 0.3

SNAPSHOTS = "\n[snapshots]\nentries = 25\nchunk = 128\n"
"""Settings with which snapshots are frequent, and take many chunks."""


@dataclass(frozen=True, slots=True, kw_only=True)
class TortureScale:
    """The size of a run."""

    servers: int = 3
    clients: int = 8
    session_clients: int = 2
    seconds: Seconds = 60.0
    """The time with faults."""
    seed: int = 0
    fault_interval: Seconds = 1.5
    """The mean time between two faults."""
    traces: bool = True
    """Whether servers keep traces. Without, a leader sends its entries while it writes them."""

    def plan(self) -> list[PlannedFault]:
        """The faults of the run."""
        return plan(self.seed, range(1, self.servers + 1), self.seconds, self.fault_interval)


@dataclass(frozen=True, slots=True)
class TortureOutcome:
    """The results of a run. The traces are in the servers' directories."""

    operations: Sequence[RecordedOperation]
    """In the order in which they ended."""
    fault_counts: FaultCounts
    terms: Sequence[int]
    """The terms in which a leader was observed."""
    errors: Mapping[NodeId, str]
    """By server that has ended without being killed: its last log line."""
    unsettled: str | None
    """The event that did not happen in time after all faults were repaired; None if everything did.
    """
    committed: Index
    """The lowest commit index of all servers at the end."""
    logs: Mapping[NodeId, Log]
    """The logs in the servers' databases at the end."""
    machines: Mapping[NodeId, StateMachine] = field(default_factory=dict)
    """The snapshots on their disks, with the later committed entries applied."""
    applied: Log | None = None
    """The whole log, including compacted entries, from the traces; None without these."""


@dataclass(frozen=True, slots=True)
class TortureStatus:
    """The progress of a run."""

    seconds: Seconds
    infos: Infos
    operations: int
    fault_counts: FaultCounts


type OnStatus = Callable[[LocalCluster, TortureStatus], None]


async def torture(directory: Path, scale: TortureScale, on_status: OnStatus) -> TortureOutcome:
    """Run a cluster in an empty directory, and inject faults. ``on_status`` gets the status.

    Raises:
        SettingsError: if the directory cannot be used.
        TimeoutError: if no leader is elected at the start.
    """
    network = ProxyNetwork(NetworkFaults(_chance(scale, "network"), FaultCounts()))
    for number in range(1, scale.servers + 1):
        await network.listen_for(number)
    cluster = LocalCluster(
        directory.resolve(),
        scale.servers,
        network.links,
        trace=scale.traces,
        is_trace_limited=False,  # the verdict is on the whole run
        more=SNAPSHOTS,
    )
    network.targets = {number: each.address for number, each in cluster.members.items()}
    run = TortureRun(scale, cluster, network, on_status)
    try:
        await run.run()
    finally:
        await asyncio.to_thread(cluster.stop)
        await asyncio.to_thread(run.nemesis.close)
        await network.stop()
    return run.outcome()


def _chance(scale: TortureScale, purpose: str) -> Random:
    return Random(f"{purpose} {scale.seed}")  # noqa: S311 - no secret


@dataclass(slots=True)
class TortureRun:
    """A run on a cluster that is not started yet."""

    scale: TortureScale
    cluster: LocalCluster
    network: ProxyNetwork
    on_status: OnStatus
    clock: Clock = field(default_factory=Clock)
    operations: list[RecordedOperation] = field(default_factory=list)
    terms: set[int] = field(default_factory=set)
    errors: dict[NodeId, str] = field(default_factory=dict)
    unsettled: str | None = None
    nemesis: Nemesis = field(init=False)
    _infos: Infos = field(default_factory=dict)
    _is_over: bool = False

    def __post_init__(self) -> None:
        self.nemesis = Nemesis(self.cluster, self.network, self.clock)

    async def run(self) -> None:
        """Run with faults, then without."""
        for member in self.nemesis.present:
            await self.nemesis.start(member)
        await asyncio.to_thread(self.cluster.wait_for_leader)
        self.clock.start = Clock().start
        polling = asyncio.create_task(self._keep_polling())
        try:
            async with asyncio.TaskGroup() as group:
                clients = [group.create_task(each.run()) for each in self._clients()]
                await self.nemesis.carry_out(self.scale.plan())
                await asyncio.sleep(max(0.0, self.scale.seconds - self.clock.now))
                self._is_over = True
                self.nemesis.repair()
                await self._settle(clients)
        finally:
            polling.cancel()
            with suppress(asyncio.CancelledError):
                await polling

    def outcome(self) -> TortureOutcome:
        """The outcome, once the servers have stopped."""
        committed = min(_number(info, "commit_index") for info in self._infos.values())
        everyone = self.cluster.members.values()
        counts = self.network.faults.counts
        events = remains.logged_events(everyone)
        counts.snapshots = events["snapshot written"]
        counts.installs = events["snapshot received"]
        stored = {}
        for member in self.nemesis.present:
            try:
                stored[member.number] = remains.stored(member, committed)
            except StorageError as error:
                self.errors.setdefault(member.number, str(error))
        return TortureOutcome(
            operations=self.operations,
            fault_counts=self.network.faults.counts,
            terms=sorted(self.terms),
            errors=self.errors,
            unsettled=self.unsettled,
            committed=committed,
            logs={number: log for number, (log, _) in stored.items()},
            machines={number: machine for number, (_, machine) in stored.items()},
            applied=remains.applied_entries(everyone) if self.scale.traces else None,
        )

    # --- after the faults ------------------------------------------------------------------------

    async def _settle(self, clients: Sequence[asyncio.Task[None]]) -> None:
        """Wait until all clients have their replies, all keys were read, and the servers agree."""
        awaited = "the replies to clients"
        within = SETTLES_WITHIN
        try:
            async with asyncio.timeout(within) as timeout:
                await asyncio.gather(*clients)
                awaited = "the replacement of a server, and its stop"
                await asyncio.gather(*self.nemesis.orders)
                awaited = "reading all keys"
                keys = self._all_keys()
                within += (more := READ_TIME * len(keys))
                timeout.reschedule((timeout.when() or 0.0) + more)
                self.operations += await self._read_all(keys)
                awaited = "agreement of the servers"
                await self._poll()
                while not _agree(self._infos):
                    await self._poll()
                    await asyncio.sleep(POLL_INTERVAL)
        except TimeoutError:
            self.unsettled = f"{awaited}: not within {within:g} s after the last fault"
            for each in self.nemesis.orders:
                each.cancel()

    def _all_keys(self) -> list[bytes]:
        """Every key that was ever in use."""
        times = range(int(self.clock.now) + 1)
        return list(dict.fromkeys(key for time in times for key in keys_at(time)))

    async def _read_all(self, keys: Sequence[bytes]) -> list[RecordedOperation]:
        connection = TortureConnection(self.nemesis.present, _chance(self.scale, "last reads"))
        return await read_all(keys, 0, connection, self.clock)

    # --- the state of the cluster ----------------------------------------------------------------

    async def _keep_polling(self) -> None:
        while True:
            await self._poll()
            await asyncio.sleep(POLL_INTERVAL)

    async def _poll(self) -> None:
        members = {each.number: each for each in self.nemesis.present}
        # Any other server that has ended has crashed by itself.
        excused = self.nemesis.killed | self.nemesis.operator.leaving
        for number, member in members.items():
            if not member.is_running and number not in excused:
                self.errors[number] = member.last_log_message()
        infos = await asyncio.gather(
            *(asyncio.to_thread(each.info, POLL_TIMEOUT) for each in members.values())
        )
        self._infos = dict(zip(members, infos, strict=True))
        leaders = {
            _number(info, "term"): number
            for number, info in self._infos.items()
            if info is not None and info["role"] == "leader"
        }
        self.terms |= leaders.keys()
        self.nemesis.leader = leaders[max(leaders)] if leaders else None
        counts = self.network.faults.counts
        status = TortureStatus(self.clock.now, self._infos, len(self.operations), counts)
        self.on_status(self.cluster, status)

    # --- clients ---------------------------------------------------------------------------------

    def _clients(self) -> list[TortureClient | TortureSessionClient]:
        scale = self.scale
        numbers = range(1, scale.clients + scale.session_clients + 1)
        return [
            self._client(number, TortureClient if number <= scale.clients else TortureSessionClient)
            for number in numbers
        ]

    def _client(
        self, number: int, kind: type[TortureClient] | type[TortureSessionClient]
    ) -> TortureClient | TortureSessionClient:
        chance = _chance(self.scale, f"client {number}")
        connection = TortureConnection(self.nemesis.present, chance)
        return kind(number, chance, connection, self.clock, self.operations, lambda: self._is_over)


def _agree(infos: Infos) -> bool:
    """Whether all servers have committed their whole logs, and have equal state machines."""
    names = ("commit_index", "last_index", "digest")
    states = {
        None if info is None else tuple(map(info.__getitem__, names)) for info in infos.values()
    }
    if len(states) != 1 or None in states:
        return False
    (only,) = states
    return only is not None and only[0] == only[1]


def _number(info: Mapping[str, str] | None, name: str) -> int:
    return 0 if info is None else int(info[name])
