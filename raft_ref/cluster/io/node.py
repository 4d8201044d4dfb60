"""Runs one Raft server of the key-value cluster with a real clock, sockets, disk and clients.

The server's logic, `Server`, does no I/O. It takes inputs, such as messages and commands, and
returns a *batch* of effects, which a `Driver` saves and then sends. `LiveNode` connects the two to
asyncio. A *frame* is a message between servers, and a *job* is slow work on snapshot files.

`LiveNode.run` is the loop that the package `raft_ref.cluster.server` describes: wait for inputs or
for the server's deadline, handle them, and carry out the batch. Connections queue inputs meanwhile.

An *order* is an operator's request. ``_others`` holds what the handshakes with peers have shown,
and *news* is a change in that: a peer's new *run* (start), which must be stored, or a *verdict*
that this server must stop, as after its removal.
"""

import asyncio
from collections.abc import Mapping
from contextlib import ExitStack, closing
from itertools import count
from random import Random
from time import perf_counter

from raft_ref import role_name
from raft_ref.cluster.io import operator_desk, startup
from raft_ref.cluster.io.acquaintances import outdated_copy, removal
from raft_ref.cluster.io.admin_protocol import AdminRequest, AdminResponse, StatusRequest
from raft_ref.cluster.io.client_port import ClientPort
from raft_ref.cluster.io.handshake import Refused
from raft_ref.cluster.io.logs import EventLog, log_failure
from raft_ref.cluster.io.metrics import ServerMetrics
from raft_ref.cluster.io.open_requests import OpenRequests
from raft_ref.cluster.io.reporting import report_batch, report_job
from raft_ref.cluster.io.secret import read_password
from raft_ref.cluster.io.settings import Settings
from raft_ref.cluster.io.slow_disk import HeartbeatRepeater
from raft_ref.cluster.io.snapshot_files import JobThreads
from raft_ref.cluster.io.storage_thread import StorageThread
from raft_ref.cluster.io.tls import require_valid
from raft_ref.cluster.io.trace_file import TraceFile
from raft_ref.cluster.io.transport import Transport
from raft_ref.cluster.server.batch import FrameArrived, Input, OrderGiven, StopRequested
from raft_ref.cluster.server.driver import Driver, NoTrace
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.inbox import Inbox
from raft_ref.cluster.server.jobs import FileJob, JobDone
from raft_ref.cluster.server.orders import AdminAnswer
from raft_ref.cluster.server.replies import Reply, not_done
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.storage import StorageError
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import NodeId

MAX_WAIT: Seconds = 0.1
"""The longest wait for inputs. So the server notices in time that it should stop."""

LAST_WORDS: Seconds = 0.02
"""The time for the last replies and frames to leave, before the connections are closed."""

_log = EventLog("node")


class LiveNode:
    """One server of a live cluster.

    Raises:
        StorageError: if its persistent state cannot be used.
        SettingsError: if its secret or certificates cannot be used, or other servers would refuse
        them.
    """

    def __init__(self, settings: Settings) -> None:
        chance = Random()  # noqa: S311 - seeded by the system, and not used for secrets
        if settings.certificates is not None:
            require_valid(settings.certificates, settings.config.id)
        password = None if settings.password is None else read_password(settings.password)
        self._settings = settings
        self._loop = asyncio.get_running_loop()
        self._inbox = Inbox()
        self._has_inputs = asyncio.Event()
        with ExitStack() as stack:
            self._storage, snapshot = startup.open_directory(settings, chance)
            stack.callback(self._storage.close)
            self.server = startup.restored(settings, self._storage, snapshot, chance)
            self._others = startup.acquaintances_of(settings, self._storage, self.server)
            self._metrics = ServerMetrics(self.server)
            self._transport = Transport(
                settings,
                self._metrics,
                self._receive,
                lambda: self.server.state.current_term,
                chance,
                self._others,
                self._administer,
            )
            trace = stack.enter_context(closing(self._open_trace())) if settings.trace else None
            self._files = stack.pop_all()
        self._others.on_news = self._note_news
        self._requests = OpenRequests(self._inbox, self._has_inputs.set, self._metrics)
        self._clients = ClientPort(
            self._requests.execute, self._info, settings.limits, password, self._requests.read
        )
        self._jobs = JobThreads(settings.directory, self._job_done)
        # The function says whether a write may briefly block the loop: no other request waits.
        self._saving = StorageThread(
            self._storage, self._metrics, lambda: self.server.open_requests <= 1
        )
        self._repeater = HeartbeatRepeater(self._transport.send)
        self._driver = Driver(self._saving, trace or NoTrace(), self)
        self._orders: dict[RequestId, asyncio.Future[AdminAnswer]] = {}
        self._order_numbers = count(1)
        self._timer: asyncio.TimerHandle | None = None
        self._has_news = True
        self._members_seen: tuple[object, object] = None, None

    async def run(self, stop: asyncio.Event) -> None:
        """Serve until ``stop`` is set, or the server is removed.

        Raises:
            OSError: if an address is not available.
            StorageError: if a change may not have become durable, or the server has lost data.
        """
        metrics: asyncio.Server | None = None
        tasks = self._start_tasks()
        try:
            self._follow_members()
            if self._settings.metrics is not None:
                metrics = await self._metrics.serve(self._settings.metrics)
            await self._clients.start(self._settings.client)
            await self._transport.start()  # last, since the others then record this directory
            _log.info("started", client=str(self._settings.client), **self._state())
            await self._serve(stop)
        finally:
            for task in tasks:
                task.cancel()
            self._requests.refusal = not_done("the server is stopping")
            self._requests.give_up("the server has stopped")
            await asyncio.sleep(LAST_WORDS)
            if metrics is not None:
                metrics.close()
            self._clients.stop()
            await self._transport.stop()
            self._jobs.stop()
            self._saving.stop()
            self._files.close()
            _log.info(
                "stopped",
                **({"problem": str(self._others.verdict)} if self._others.verdict else {}),
            )

    def _start_tasks(self) -> list[asyncio.Task[None]]:
        """Start the tasks that stand in for the server while it waits for its disk."""
        timing = self._settings.timing
        saving = self._saving
        timeout = timing.request_timeout
        work = {
            "timeouts of requests": self._requests.watch(
                timeout, lambda: saving.has_waited(timeout)
            ),
            "repeated heartbeats": self._repeater.run(self.server, saving, timing),
        }
        tasks = [asyncio.create_task(each, name=name) for name, each in work.items()]
        for task in tasks:
            task.add_done_callback(log_failure)
        return tasks

    # --- effects, as `driver.Sender` -------------------------------------------------------------

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame to another server."""
        self._repeater.send(destination, frame)

    def reply(self, request: RequestId, reply: Reply) -> None:
        """Reply to a client, if it is still connected."""
        self._requests.reply(request, reply)

    def answer(self, request: RequestId, answer: AdminAnswer) -> None:
        """Answer an operator, if it is still connected."""
        waiting = self._orders.pop(request)
        if not waiting.done():
            waiting.set_result(answer)

    def start_job(self, job: FileJob) -> None:
        """Have a job done in a thread."""
        self._jobs.start(job)

    # --- inputs ----------------------------------------------------------------------------------

    def _receive(self, source: NodeId, frame: Frame) -> None:
        if self._inbox.put_frame(FrameArrived(source, frame)):
            self._has_inputs.set()
        else:
            self._metrics.dropped.inc()

    def _put(self, given: Input) -> None:
        self._inbox.put_urgent(given)
        self._has_inputs.set()

    def _job_done(self, done: JobDone) -> None:
        report_job(done, self._metrics)
        self._put(done)

    def _note_news(self) -> None:
        self._has_news = True
        self._has_inputs.set()

    async def _administer(self, request: AdminRequest) -> AdminResponse:
        if isinstance(request, StatusRequest):
            return operator_desk.status_of(self.server, self._settings, self._others)
        answer = operator_desk.refusal_of(request, self._settings)
        if answer is None:
            number = next(self._order_numbers)
            waiting = self._orders[number] = self._loop.create_future()
            self._put(OrderGiven(number, request))
            answer = await waiting
        _log.info("order", order=repr(request), outcome=answer.outcome, answer=answer.text)
        return answer

    # --- the loop --------------------------------------------------------------------------------

    async def _serve(self, stop: asyncio.Event) -> None:
        server = self.server
        is_stopping = False
        while not server.may_stop:
            await self._wait()
            while self._has_news:  # a peer's run is recorded before any of its frames counts
                await self._act_on_news()
            if not is_stopping and (stop.is_set() or self._others.verdict is not None):
                is_stopping = True
                self._requests.refusal = not_done("the server is stopping")
                self._put(StopRequested())
            start = perf_counter()
            batch = server.handle(self._loop.time(), self._inbox.take())
            self._metrics.handle_seconds.observe(perf_counter() - start)
            if server.has_lost_entries:
                await self._end(Refused(outdated_copy(server.config.id), "lost"))
            report_batch(batch, server, self._metrics)
            self._others.stage = startup.stage_of(self.server, self._storage)
            self._follow_members()
            await self._driver.carry_out(batch)
            if self._inbox:
                await asyncio.sleep(0)  # let connections send, and queue what has arrived

    async def _wait(self) -> None:
        """Wait for inputs, for the server's deadline, or for `MAX_WAIT`."""
        if self._inbox or self._has_news:
            return
        self._has_inputs.clear()
        due = min(self.server.deadline, self._loop.time() + MAX_WAIT)
        timer = self._timer
        if timer is None or timer.when() > due:  # one that comes early does no harm
            if timer is not None:
                timer.cancel()
            self._timer = self._loop.call_at(due, self._time_out)
        await self._has_inputs.wait()

    def _time_out(self) -> None:
        self._timer = None
        self._has_inputs.set()

    async def _act_on_news(self) -> None:
        """Act on what handshakes have shown."""
        self._has_news = False
        others = self._others
        storage = self._storage
        if others.verdict is not None and storage.record.ended is None:
            await self._end(others.verdict)
        runs = others.to_record()
        if runs != others.recorded:
            await asyncio.to_thread(storage.update_record, peers=runs)
            others.recorded = runs

    async def _end(self, verdict: Refused) -> None:
        """Record that the server must never run again. One that was removed may finish its work."""
        await asyncio.to_thread(self._storage.update_record, ended=str(verdict))
        if verdict.verdict != "removed":
            raise StorageError(str(verdict))
        _log.info("removed from the cluster")

    def _follow_members(self) -> None:
        """Connect to new members, and let go of removed ones."""
        log = self.server.replica.log
        roster = self.server.state_machine.roster
        if self._members_seen[0] is roster and self._members_seen[1] == log.configurations:
            return
        self._members_seen = (roster, log.configurations)
        others = self._others
        others.announced = roster.contacts(log, self.server.state.last_applied)
        others.removed = frozenset(roster.removed)
        if self.server.config.id in others.removed:
            others.refused(removal(self.server.config.id))
        self._has_news = True
        self._transport.follow_members()

    # --- the rest --------------------------------------------------------------------------------

    def _info(self) -> Mapping[str, object]:
        """The fields of ``INFO``."""
        return {**self._state(), **self._clients.counts(), **self._metrics.totals()}

    def _state(self) -> Mapping[str, object]:
        server = self.server
        state = self.server.state
        members = self.server.replica.members
        base = server.snapshots.compaction.base
        return {
            "id": self._settings.config.id,
            "role": role_name(state.role),
            "term": state.current_term,
            "leader": "none" if server.leader is None else server.leader,
            "commit_index": state.commit_index,
            "last_index": state.log.last_index,
            "keys": len(server.state_machine.store),
            "digest": server.state_machine.digest,
            "open_requests": server.open_requests,
            "snapshot_index": state.log.snapshot_index,
            "snapshot_size": 0 if base is None else base.size,
            "voters": " ".join(map(str, sorted(members.voters))),
            "learners": " ".join(map(str, sorted(members.learners))),
        }

    def _open_trace(self) -> TraceFile:
        stored = self._storage
        return TraceFile(
            self._settings.trace_path,
            self.server.config,
            stored.persistent,
            stored.note,
            stored.identity.members,
            self._settings.max_trace_bytes,
        )
