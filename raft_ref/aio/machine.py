"""One simulated server of a user's Python Raft, across its crashes and restarts.

A `Machine` owns what survives a crash: the server's files and its ``disk`` dict. Each start of the
server is a new `Process`. `adapter` causes an event by passing a function, such as `deliver`, to
`Machine.run`. `Machine.restart` crashes the process, may take unsynced data, and starts another.

`spare_machine` provides a server for an experiment, which is no part of the checked cluster.

The ``traits`` are what such experiments, the *trial*, have shown about the Raft before the check.
They change only while ``is_learning``. A *job* is unfinished work, mostly a write in an executor.
"""

import copy
import sys
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager, nullcontext
from dataclasses import dataclass, field
from functools import partial
from typing import Any, cast

from raft_ref.aio import client_events, timers
from raft_ref.aio.choices import Choices
from raft_ref.aio.disk_faults import DiskFaults
from raft_ref.aio.errors import trace_denials
from raft_ref.aio.files import Files
from raft_ref.aio.limits import Limits
from raft_ref.aio.loop import WallClock
from raft_ref.aio.losses import PowerLoss, lose
from raft_ref.aio.messages import VOTE, Message
from raft_ref.aio.process import Process
from raft_ref.aio.sandbox.randomness import reseed
from raft_ref.aio.server import Damage, Server
from raft_ref.aio.snapshot import INITIAL, Snapshot
from raft_ref.aio.stopping import copy_of_disk
from raft_ref.aio.traits import Traits

DEFAULT_THRESHOLD = 2
"""The `Server.snapshot_threshold` of the trial, and of runs that draw none."""
_UPTIME = 1000.0
_UNCHOSEN = Choices()
_UNFINISHED = "the crash comes before this work has ended"


@dataclass(eq=False)
class Setup:
    """The configuration that all servers of a cluster share."""

    server_type: type[Server]
    nodes: list[int]
    options: dict[str, str]
    traits: Traits = field(default_factory=Traits)
    is_traced: bool = False
    """Whether spare servers look for system calls that the sandbox has had the kernel deny, such as
    a write to a real file, even if the Raft catches the error. That is slow."""
    slow_part: str = ""
    """A sentence for the report on what makes this Raft's events slow, if the trial was slow."""


class Machine:
    """The server ``node``, started on an empty disk.

    ``choices`` settles what Linux leaves open, such as the order of a directory or short reads.
    """

    def __init__(
        self,
        setup: Setup,
        node: int,
        seed: int = 0,
        threshold: int = DEFAULT_THRESHOLD,
        choices: Choices = _UNCHOSEN,
    ) -> None:
        self.setup = setup
        self.node = node
        self._seed = seed
        self._threshold = threshold
        self.files = Files()
        self.files.uses.with_state |= setup.traits.storage.with_state
        self._tokens = Counter[str]()
        """The counters that outlast a restart, such as those that name calls and connections."""
        self._starts = 0
        self._wall_clock = WallClock()
        self._choices = choices
        if names := frozenset(setup.server_type.disk_faults):
            given = names, self.files, setup.traits.storage
            self.files.faults = DiskFaults(*given, is_in_minority=2 * node < len(setup.nodes))
        self.files.unsynced.loses_names = "reordered_writes" in names
        # Under bare POSIX, a file's name is durable only after a sync of its directory.
        self.files.unsynced.is_bare_posix = setup.server_type.bare_posix
        self.faults: DiskFaults | None = self.files.faults
        # The clocks differ, since a Raft may seed its generator with the time.
        self._start({}, _UPTIME + 1.37 * node + 17.1 * seed, INITIAL)

    def _start(
        self, disk: dict[Any, Any], now: float, before: Snapshot, damage: Damage | None = None
    ) -> None:
        setup = self.setup
        server = self.setup.server_type()
        server._join(self.node, setup.nodes)
        server.options = setup.options
        server.disk = disk
        server._threshold = self._threshold
        server._limits = Limits(setup.traits, self._choices.limits)
        self._starts += 1
        self.process = Process(server, self.files, setup.traits, self._tokens, now)
        self.process.loop.wall_clock = self._wall_clock
        self.process.loop.choices = self._choices
        if damage and self.faults:
            with self.process.entered():
                self.faults.damage_record(server, before, damage)
        self.run(Process.start, before)

    def run[Result](self, event: Callable[..., Result], *args: Any) -> Result:
        """Call ``event`` with the process and ``args``. If the server stops, return None."""
        process = self.process
        process.sent = []
        process.outbox.messages.arriving = None
        # The Raft's random numbers depend only on this server's past, so that runs repeat.
        reseed(f"{self._seed} {self.node} {self._starts} {process.loop.callbacks}")
        result: Any = None
        with process.entered(), process.stopping or nullcontext():
            process.server.activate()
            before = process.state if self._waits_for_storage(event) else None
            result = event(process, *args)
            if before:
                timers.await_storage(process, before)
            process.end_event()
        for message in process.sent:
            if message.kind == VOTE:
                process.asked.add((message.fields["term"], message.peer))
        if process.traits.is_learning:
            process.traits.awaits_replies |= timers.awaits_replies(process)
            process.traits.reads_threshold |= process.server._has_read_threshold
            is_asked = event is client_events.take_snapshot
            process.traits.compacts_unasked |= process.state.snapshot_index > 0 and not is_asked
        return cast("Result", result)

    def _waits_for_storage(self, event: object) -> bool:
        """Whether the Raft stores the event's changes on a timer, for which time must pass."""
        traits = self.process.traits
        if traits.stores_commands_late and event is Process.propose:
            return True
        return traits.answers_late and event is not Process.start

    def restart(
        self,
        *,
        kept: int | None = None,
        power: PowerLoss = PowerLoss.WRITES,
        damage: Damage | None = None,
    ) -> list[str]:
        """Crash and start again. Return notes on the writes that are lost.

        ``kept`` is None if only the process is killed. Otherwise the power fails, and ``power``
        says which kinds of unsynced changes are at risk. ``kept`` is then a bit mask of those that
        survive, with the lowest bit for the newest: 0 loses all. ``damage`` names a record of the
        log or snapshot that is made unreadable before the start.
        """
        process = self.process
        # A server that has stopped after a disk fault keeps the disk as it was at that moment.
        disk = process.stopping.disk if process.stopping else None
        disk = copy_of_disk(process.server) if disk is None else disk
        notes = [f"{job.caller}: {_UNFINISHED}" for job in process.loop.jobs]
        process.crash()
        writers, losses = self.files.unsynced.crash(None if kept is None else power)
        if damage:  # which must stay, whatever a later power loss takes
            self.files.unsynced.sync_all()
        if self.faults:
            self.faults.crash(disk, writers, losses)
        notes += (f"{writer}: a failed sync has dropped this write" for writer in writers)
        start = partial(self._start, now=process.loop.now + 1, before=process.state, damage=damage)
        if losses and kept is not None and process.state.snapshot_index:
            notes += self._lose_unless_compaction(lose(losses, kept), disk, start)
        else:
            notes += lose(losses, kept)
            start(disk)
        return [*dict.fromkeys(notes + self.process.notes_on_start)]

    def _lose_unless_compaction(
        self, losing: Iterator[str], disk: dict[Any, Any], start: Callable[[dict[Any, Any]], None]
    ) -> list[str]:
        """Start after the losses, and return their notes. If the entries of the last snapshot are
        then back in the log, start again without the losses: a compaction need not be durable, but
        the checker would take the older snapshot for a lost log."""
        before = self.process.state
        whole_disk = copy.deepcopy(disk)
        with self.files.copied() as put_back:
            notes = [*losing]
            start(disk)
            after = self.process.first_state
            index = before.snapshot_index
            if after.snapshot_index >= index or after.term_at(index) != before.snapshot_term:
                return notes
            self.process.crash()
            self.files.unsynced.crash(PowerLoss.WRITES)
            if self.faults:
                self.faults.crash(disk, [], [])
            put_back()
        start(whole_disk)
        return []

    def close(self) -> None:
        """Stop the server, and delete its files."""
        self.process.crash()
        self.files.remove()


@contextmanager
def spare_machine(
    setup: Setup, node: int, seed: int = 0, threshold: int = DEFAULT_THRESHOLD
) -> Iterator[Machine]:
    """Provide a server for an experiment. It runs without the *probes*, the trace function that
    records which of the Raft's code has run. So locations and coverage do not attribute its code to
    a step of the check."""
    trace = sys.gettrace()
    sys.settrace(trace_denials if setup.is_traced else None)
    try:
        with closing(Machine(setup, node, seed, threshold)) as machine:
            yield machine
    finally:
        sys.settrace(trace)


def deliver(process: Process, source: int, payload: str) -> None:
    """The event that delivers a message."""
    message = Message.parse(source, payload)
    before = process.state
    process.deliver(message)
    # A Raft that only queues such a message, and polls its queue, needs a little time to act.
    is_polled = message.kind in process.traits.polled and process.outbox.messages.arriving
    is_unanswered = process.state is before or message in process.outbox.messages.unanswered
    if is_polled and is_unanswered and not process.sent and not process.loop.jobs:
        timers.await_poll(process)


def finish_job(process: Process, position: int) -> None:
    """The event that completes a call of an executor."""
    if position in process.loop.started_jobs():
        process.loop.finish_job(position)
        process.settle()


def complete_write(process: Process, position: int) -> None:
    """As `finish_job`. If the server then relies on its disk while an older job is unfinished, it
    crashes, which shows whether it had to wait for that job."""
    older = process.loop.jobs[:position]
    commit = process.state.commit_index
    finish_job(process, position)
    relies = any(each.agrees for each in process.sent) or process.state.commit_index > commit
    if process.stopping and relies and any(each in process.loop.jobs for each in older):
        process.stopping.stop("the server crashes before an older write has ended")
