"""A simulated machine with one Raft server, which can crash, restart, and be suspended.

The server's logic does no I/O, and returns its effects as a *batch*, which a `Driver` saves and
sends. A *frame* is a message between servers.

It does what `io.node` does live: it passes inputs to the server, and carries out one batch after
another. The driver's coroutine runs without an event loop. Whenever it awaits a `Delay` of the
disk, the host schedules its continuation.
"""

from collections import Counter
from collections.abc import Callable, Coroutine
from dataclasses import dataclass, field
from random import Random
from traceback import format_exception

from raft_ref.cluster.server import jobs
from raft_ref.cluster.server.batch import (
    Batch,
    CommandRequested,
    FrameArrived,
    Input,
    OrderGiven,
    QueryRequested,
    StopRequested,
)
from raft_ref.cluster.server.commands import as_words
from raft_ref.cluster.server.compaction import SnapshotPolicy
from raft_ref.cluster.server.driver import Driver, NoTrace, Sender, TraceWriter
from raft_ref.cluster.server.frames import Frame
from raft_ref.cluster.server.operations import is_query
from raft_ref.cluster.server.orders import AdminAnswer, AdminOrder
from raft_ref.cluster.server.replies import Reply, unknown
from raft_ref.cluster.server.requests import RequestId
from raft_ref.cluster.server.server import Server
from raft_ref.cluster.server.storage import Storage
from raft_ref.cluster.server.timers import Seconds, Timing
from raft_ref.cluster.simulation.disk import Delay, Disk
from raft_ref.cluster.simulation.event_queue import EventQueue
from raft_ref.config import Config
from raft_ref.events import ChangeRequest, Compact, TransferRequest
from raft_ref.types import Command, NodeId, PersistentState

NewServer = Callable[[Config, PersistentState, Timing, Random, Seconds], Server]
NewDriver = Callable[[Storage, TraceWriter, Sender], Driver]

OnReply = Callable[[Reply], None]

WRITE_TIME: Seconds = 0.08
"""The mean time to write a snapshot."""


class SimulatedCrash(Exception):
    """The server crashes while it sends."""


@dataclass(slots=True)
class Host:
    """One server, its disk, and its inputs."""

    config: Config
    timing: Timing
    queue: EventQueue
    chance: Random
    send_frame: Callable[[NodeId, NodeId, Frame], None]
    new_server: NewServer
    new_driver: NewDriver
    disk: Disk
    policy: SnapshotPolicy = field(default_factory=SnapshotPolicy)
    is_traced: bool = True
    server: Server | None = None
    """None while it is down."""
    crash_chance: float = 0.0
    """The probability of a crash whenever it sends a frame."""
    crashes: int = 0
    error: str | None = None
    """The traceback of the first error that has stopped the server. There should be none."""
    steps: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    """By the name of a field of `outcome.Metrics`."""
    is_retired: bool = False
    """Whether it was removed, and never starts again."""
    _driver: Driver = field(init=False)
    _inputs: list[Input] = field(default_factory=list)
    _work: Coroutine[Delay, None, None] | None = None
    """The batch that is being carried out. No inputs are handled until it is done."""
    _wakes_at: Seconds = float("inf")
    _is_paused: bool = False
    _last_request: RequestId = 0
    _clients: dict[RequestId, OnReply] = field(default_factory=dict)
    _operators: dict[RequestId, Callable[[AdminAnswer], None]] = field(default_factory=dict)
    _jobs_end: Seconds = 0.0
    """When the jobs that run one at a time will be done."""

    # --- faults ----------------------------------------------------------------------------------

    def start(self) -> None:
        """Start the server, unless it runs."""
        if self.server is not None or self.is_retired:
            return
        disk = self.disk
        self._driver = self.new_driver(disk, disk if self.is_traced else NoTrace(), self)
        server = self.new_server(
            self.config, disk.durable, self.timing, self.chance, self.queue.now
        )
        try:
            snapshot = (
                (disk.snapshot, jobs.load(disk.snapshot, disk.files)) if disk.snapshot else None
            )
        except Exception as error:  # the disk has lost only what was not synced
            self._fail(error)
            return
        jobs.tidy(disk.snapshot, disk.files)
        disk.epoch += 1
        server.resume(disk.epoch, self.policy, {}, snapshot)
        self.server = server
        self._run()

    def stop(self) -> None:
        """Ask the server to stop, as SIGTERM does."""
        if self.server is not None:
            self.counts["stops"] += 1
            self._put(StopRequested())

    def retire(self) -> None:
        """Stop for ever."""
        self.is_retired = True
        self.stop()

    def crash(self, *, is_power_cut: bool = False) -> None:
        """Crash. Clients lose their connections, so the outcome of their requests is unknown."""
        if self.server is None:
            return
        self.crashes += 1
        self.counts["power_cuts"] += is_power_cut
        self._end(is_power_cut=is_power_cut)

    def _end(self, *, is_power_cut: bool = False) -> None:
        self.server = None
        self._operators.clear()
        if self._work is not None:
            self._work.close()
            self._work = None
        self._inputs.clear()
        self.disk.crash(is_power_cut=is_power_cut)
        clients, self._clients = self._clients, {}
        for on_reply in clients.values():
            on_reply(unknown("the connection was closed"))

    def _fail(self, error: Exception) -> None:
        """Crash because of an error in the server."""
        self.error = self.error or "".join(format_exception(error))
        self.crash()

    def pause(self) -> None:
        """Suspend the process."""
        self._is_paused = True

    def resume(self) -> None:
        """Continue the process, which does not notice that it was suspended."""
        self._is_paused = False
        self._run()

    # --- inputs ----------------------------------------------------------------------------------

    def receive(self, source: NodeId, frame: Frame) -> None:
        """A frame arrives."""
        if self.server is None:
            return
        self._put(FrameArrived(source, frame))

    def execute(self, command: Command, on_reply: OnReply) -> bool:
        """A client sends a command; False if the server is down."""
        if self.server is None or self.server.handover.has_begun:
            return False
        self._last_request += 1
        self._clients[self._last_request] = on_reply
        if is_query((words := as_words(command))[0]):
            self._put(QueryRequested(self._last_request, words))
        else:
            self._put(CommandRequested(self._last_request, command))
        return True

    def give(self, order: AdminOrder, on_answer: Callable[[AdminAnswer], None]) -> None:
        """An operator gives an order, which a crash leaves without an answer."""
        self._last_request += 1
        self._operators[self._last_request] = on_answer
        self._put(OrderGiven(self._last_request, order))

    def _put(self, given: Input) -> None:
        self._inputs.append(given)
        if len(self._inputs) == 1:
            # Not called directly, so that all inputs of this moment form one batch.
            self.queue.after(0, self._run)

    # --- effects, as `driver.Sender` -------------------------------------------------------------

    def send(self, destination: NodeId, frame: Frame) -> None:
        """Send a frame, or crash."""
        if self.chance.random() < self.crash_chance:
            raise SimulatedCrash
        self.send_frame(self.config.id, destination, frame)

    def reply(self, request: RequestId, reply: Reply) -> None:
        """Reply to a client."""
        on_reply = self._clients.pop(request, None)
        if on_reply is not None:
            on_reply(reply)

    def answer(self, request: RequestId, answer: AdminAnswer) -> None:
        """Answer an operator."""
        self._operators.pop(request)(answer)

    def start_job(self, job: jobs.FileJob) -> None:
        """Do a job after some time, unless the server crashes before."""
        server = self.server
        now = self.queue.now
        if isinstance(job, jobs.WriteSnapshot):
            delay = self.chance.expovariate(1 / WRITE_TIME)
        else:
            # Other jobs run one after another, and each takes 0.2 to 5 ms.
            self._jobs_end = max(self._jobs_end, now) + self.chance.uniform(0.0002, 0.005)
            delay = self._jobs_end - now

        def finish() -> None:
            if self.server is server:
                self._put(jobs.run_job(job, self.disk.files))

        self.queue.after(delay, finish)

    # --- the loop --------------------------------------------------------------------------------

    def _run(self) -> None:
        """Handle inputs and timeouts, until there are none or a batch waits for the disk."""
        while self.server is not None and self._work is None and not self._is_paused:
            now = self.queue.now
            if self.server.may_stop:
                self._end()
                return
            if not self._inputs and now < self.server.deadline:
                self._wake_at(self.server.deadline)
                return
            inputs, self._inputs = self._inputs, []
            try:
                batch = self.server.handle(now, inputs)
            except Exception as error:  # any error here is a bug of the server
                self._fail(error)
                return
            if self.server.has_lost_entries:  # no simulated disk loses what was synced
                self._fail(RuntimeError("it is taken to have lost entries that it promised"))
                return
            self._count(self.server, batch)
            self._work = self._driver.carry_out(batch)
            self._continue(self._work)

    def _count(self, server: Server, batch: Batch) -> None:
        self.steps += len(batch.steps)
        for step in batch.steps:
            if isinstance(step.event, ChangeRequest):
                self.counts["changes"] += 1
                self.counts["changes_during_snapshots"] += server.snapshots.compaction.is_busy
            elif isinstance(step.event, Compact | TransferRequest):
                self.counts["snapshots" if isinstance(step.event, Compact) else "transfers"] += 1
            elif step.after.log.snapshot_index != step.before.log.snapshot_index:
                self.counts["installs"] += 1

    def _continue(self, work: Coroutine[Delay, None, None]) -> None:
        """Continue to carry out a batch, unless the server has crashed since."""
        if self._work is not work:
            return
        try:
            delay = work.send(None)
        except StopIteration:
            self._work = None
        except SimulatedCrash:
            self.crash()
        except Exception as error:
            self._fail(error)
        else:
            self.queue.after(delay.seconds, lambda: self._continue_and_run(work))

    def _continue_and_run(self, work: Coroutine[Delay, None, None]) -> None:
        if self._is_paused:
            # The write has ended, but a suspended process cannot go on. Look again in 10 ms.
            self.queue.after(0.01, lambda: self._continue_and_run(work))
            return
        self._continue(work)
        self._run()

    def _wake_at(self, when: Seconds) -> None:
        # Schedule a wake-up, unless one that comes early enough is still pending.
        if self._wakes_at > when or self._wakes_at <= self.queue.now:
            self._wakes_at = when
            self.queue.after(when - self.queue.now, self._run)
