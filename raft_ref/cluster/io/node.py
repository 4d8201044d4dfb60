"""A live server: `Server` and `Driver` with a clock, connections, a disk and clients.

`LiveNode.run` is the loop that the package `raft_ref.cluster.server` describes: wait for inputs or
for the server's deadline, handle them, and carry out the batch. Connections queue inputs meanwhile.
"""

from __future__ import annotations

import asyncio
from collections.abc import Mapping
from random import SystemRandom
from time import perf_counter
from typing import NamedTuple

from raft_ref import role_name
from raft_ref.cluster.io.client_connection import OnReply
from raft_ref.cluster.io.client_port import ClientPort
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.secret import read_password
from raft_ref.cluster.io.settings import Settings
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.io.tls import require_valid
from raft_ref.cluster.io.trace_file import TraceFile
from raft_ref.cluster.io.transport import Transport
from raft_ref.cluster.io.wire import MAX_NUMBER
from raft_ref.cluster.server.driver import Driver, NoTrace
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.inbox import Inbox
from raft_ref.cluster.server.replies import Reply, not_done
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.server import Batch, CommandRequested, FrameArrived, Server
from raft_ref.cluster.server.storage import Change, StorageError
from raft_ref.cluster.server.timers import Seconds
from raft_ref.events import Receive
from raft_ref.messages import AppendEntriesReply
from raft_ref.types import Command, NodeId, Term

MAX_OPEN = 10_000
"""The most open requests of clients. Further ones are refused, and not applied."""

MAX_OPEN_SIZE = 64 * 2**20
"""The most characters in the commands of open requests together."""

MAX_WAIT: Seconds = 0.2
"""The longest wait for inputs. So the server notices in time that it should stop."""

_log = EventLog("node")


class LiveNode:
    """One server of a live cluster.

    Raises:
        StorageError: if its persistent state cannot be used.
        SettingsError: if its secret or certificates cannot be used, or other servers would refuse
        them.
    """

    def __init__(self, settings: Settings) -> None:
        chance = SystemRandom()
        if settings.certificates is not None:
            require_valid(settings.certificates, settings.config.id)
        password = None if settings.password is None else read_password(settings.password)
        self._settings = settings
        self._loop = asyncio.get_running_loop()
        _require_database(settings)
        self._storage = SqliteStorage(settings.database_path, settings.identity)
        _require_possible_term(settings, self._storage.persistent.current_term)
        self.server = Server(
            settings.config,
            self._storage.persistent,
            settings.timing,
            chance,
            self._loop.time(),
        )
        self._metrics = ServerMetrics(self.server)
        self._transport = Transport(
            settings,
            self._metrics,
            self._receive,
            lambda: self.server.state.current_term,
            chance,
        )
        self._clients = ClientPort(self._execute, self._info, settings.limits, password)
        self._trace = self._open_trace()
        storage = MeasuredStorage(self._storage, self._metrics)
        self._driver = Driver(storage, self._trace or NoTrace(), self)
        self._inbox = Inbox()
        self._has_inputs = asyncio.Event()
        self._open: dict[RequestId, _OpenRequest] = {}
        self._open_size = 0
        self._last_request: RequestId = 0

    async def run(self, stop: asyncio.Event) -> None:
        """Serve until ``stop`` is set.

        Raises:
            OSError: if an address is not available.
            StorageError: if a change may not have become durable.
        """
        metrics: asyncio.Server | None = None
        try:
            if self._settings.metrics is not None:
                metrics = await self._metrics.serve(self._settings.metrics)
            await self._transport.start()
            await self._clients.start(self._settings.client)
            _log.info("started", client=str(self._settings.client), **self._state())
            await self._serve(stop)
        finally:
            if metrics is not None:
                metrics.close()
            self._clients.stop()
            await self._transport.stop()
            self._close()
            _log.info("stopped")

    # --- effects, as `driver.Sender` -------------------------------------------------------------

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame to another server."""
        self._transport.send(destination, frame)

    def reply(self, request: RequestId, reply: Reply) -> None:
        """Reply to a client, if it is still connected."""
        opened = self._open.pop(request)
        self._open_size -= opened.size
        self._metrics.request_seconds.observe(perf_counter() - opened.start)
        opened.on_reply(reply)

    # --- inputs ----------------------------------------------------------------------------------

    def _receive(self, source: NodeId, frame: Frame) -> None:
        if self._inbox.put_frame(FrameArrived(source, frame)):
            self._has_inputs.set()
        else:
            self._metrics.dropped.inc()

    def _execute(self, command: Command, on_reply: OnReply) -> None:
        size = len(command)
        if len(self._open) >= MAX_OPEN or self._open_size + size > MAX_OPEN_SIZE:
            self._metrics.refused.inc()
            on_reply(not_done("too many requests are open"))
            return
        self._last_request += 1
        self._open[self._last_request] = _OpenRequest(on_reply, perf_counter(), size)
        self._open_size += size
        self._inbox.put_command(CommandRequested(self._last_request, command))
        self._has_inputs.set()

    # --- the loop --------------------------------------------------------------------------------

    async def _serve(self, stop: asyncio.Event) -> None:
        while not stop.is_set():
            await self._wait()
            inputs = self._inbox.take()
            with self._metrics.handle_seconds.time():
                batch = self.server.handle(self._loop.time(), inputs)
            self._report(batch)
            await self._driver.carry_out(batch)
            await asyncio.sleep(0)  # let connections queue what has arrived, for the next batch

    async def _wait(self) -> None:
        """Wait for inputs, for the server's deadline, or for `MAX_WAIT`."""
        if self._inbox:
            return
        self._has_inputs.clear()
        seconds = min(max(0.0, self.server.deadline - self._loop.time()), MAX_WAIT)
        timer = self._loop.call_later(seconds, self._has_inputs.set)
        await self._has_inputs.wait()
        timer.cancel()

    def _report(self, batch: Batch) -> None:
        """Count the steps of a batch, and log changes of role."""
        self._metrics.steps.inc(len(batch.steps))
        for step in batch.steps:
            match step.event:
                case Receive(AppendEntriesReply(success=False)) if self.server.is_leader:
                    self._metrics.rejections.inc()
                case _:
                    pass
            before, after = step.before, step.after
            if type(before.role) is not type(after.role):
                role = role_name(after.role)
                _log.info(
                    f"became {role}", term=after.current_term, commit_index=after.commit_index
                )

    # --- the rest --------------------------------------------------------------------------------

    def _info(self) -> Mapping[str, object]:
        """The fields of ``INFO``."""
        return {**self._state(), **self._clients.counts(), **self._metrics.totals()}

    def _state(self) -> Mapping[str, object]:
        state = self.server.state
        return {
            "id": self._settings.config.id,
            "role": role_name(state.role),
            "term": state.current_term,
            "leader": "none" if self.server.leader is None else self.server.leader,
            "commit_index": state.commit_index,
            "last_index": state.log.last_index,
            "keys": len(self.server.state_machine.store),
            "digest": self.server.state_machine.digest,
            "open_requests": self.server.open_requests,
        }

    def _open_trace(self) -> TraceFile | None:
        if not self._settings.trace:
            return None
        stored = self._storage
        path, config = self._settings.trace_path, self._settings.config
        return TraceFile(path, config, stored.persistent, stored.note)

    def _close(self) -> None:
        self._storage.close()
        if self._trace is not None:
            self._trace.close()


class _OpenRequest(NamedTuple):
    """A request of a client that has no reply yet."""

    on_reply: OnReply
    start: Seconds
    size: int


def _require_possible_term(settings: Settings, term: Term) -> None:
    """Refuse to start in a term that all other servers would refuse."""
    if term > MAX_NUMBER:
        raise StorageError(
            f"{settings.database_path} has term {term}, which elections cannot reach: a message "
            "was forged; no election can follow, so restore all servers from earlier backups"
        )


def _require_database(settings: Settings) -> None:
    """Refuse to start without a database if there is a trace: then the database was lost."""
    database, trace = settings.database_path, settings.trace_path
    if not database.exists() and trace.exists() and trace.stat().st_size > 0:
        raise StorageError(
            f"{database} is missing, but {trace.name} is not: the server has lost its vote and its "
            "log, and must not continue; to start a new cluster, remove both on all servers"
        )


class MeasuredStorage:
    """A storage that measures the time of each change."""

    def __init__(self, storage: SqliteStorage, metrics: ServerMetrics) -> None:
        self._storage = storage
        self._metrics = metrics

    async def save(self, change: Change, note: bytes) -> None:
        """Make a change durable; see `storage.Storage`."""
        start = perf_counter()
        await self._storage.save(change, note)
        self._metrics.save_seconds.observe(perf_counter() - start)
