"""Learns the `ClientTraits` of a Raft from a few writes and reads on spare servers.

It also stops a class that misreads its Raft, whose findings would be false. Two writes are tried,
so that a bug which concerns only the first entry is left to the check.

*Spare* servers are thrown away afterwards. A *lease* lets a leader answer reads without asking its
followers. It is safe if those are *loyal*, and elect nobody else meanwhile, or if a new leader
waits until it has ended. The numbers passed to the reads only tell them apart.
"""

from collections.abc import Callable
from typing import NoReturn

from raft_ref.adapter import Unsupported
from raft_ref.aio import client_events, timers
from raft_ref.aio.clients import SHARED_KEY
from raft_ref.aio.machine import Machine, Setup
from raft_ref.aio.process import Process
from raft_ref.aio.server import defines
from raft_ref.aio.trial import elect, exchange, is_elected, spare_cluster
from raft_ref.aio.values import commands_in

_COMMANDS = "v1", "v3"
"""Both write the shared key."""
_HEARTBEATS = 4
_MOST_HEARTBEATS = 40
_LONGEST_LEASE = 30
_COUNTED_LEASE = 3
"""In election timeouts: by the clock, and for a Raft that counts its ticks instead."""


def try_clients(setup: Setup) -> None:
    """Fill in ``setup.traits.clients``.

    Raises:
        Unsupported: if the optional methods of the user's class do not fit the Raft.
    """
    with spare_cluster(setup) as cluster:
        if leader := elect(cluster):
            _Trial(cluster, leader).run()


class _Trial:
    def __init__(self, cluster: dict[int, Machine], leader: Machine) -> None:
        self._cluster = cluster
        self._leader = leader
        self._server = leader.process.server
        self._traits = leader.setup.traits.clients
        self._followers = [each for each in cluster.values() if each is not leader]

    def run(self) -> None:
        if defines(self._server, "client_read") and not defines(self._server, "client_write"):
            self._refuse("client_read() needs client_write(key, value), too")
        self._event(self._leader, timers.heartbeat_timeout)
        if all([*map(self._write, _COMMANDS)]):
            self._try_state_machines()
            if defines(self._server, "client_read"):
                self._try_reads()
            if defines(self._server, "take_snapshot"):  # to learn what the log keeps of it
                self._leader.run(client_events.take_snapshot)
        elif self._leader.process.state.log and not self._leader.setup.traits.shows_commit_index:
            self._refuse("state() gives None for the commit index after a write: return that index")

    def _event(self, machine: Machine, event: Callable[..., None], *args: object) -> None:
        machine.run(event, *args)
        exchange(self._cluster, machine)

    def _write(self, command: str) -> bool:
        """Return whether the leader has committed an entry for it."""
        process = self._leader.process
        before = process.state.last_index
        shown = self._leader.run(_shown)
        self._event(self._leader, Process.propose, command)
        appended = []
        for number in range(_MOST_HEARTBEATS):
            if number >= _HEARTBEATS and not self._lags(before, shown):
                break
            appended += process.state.between(before, process.state.last_index)
            is_committed = process.state.commit_index >= process.state.last_index > before
            self._traits.answers_late |= is_committed and process.clients.writing > 0
            self._event(self._leader, timers.heartbeat_timeout)
        self._traits.acknowledges |= any(
            each["outcome"] == "committed" for each in process.clients.answers
        )
        if defines(self._server, "client_write"):
            if process.state.last_index == before and (error := process.clients.last_error):
                self._refuse(f"client_write() raises {error!r} at a leader")
            if appended and all(each["command"] != command for each in appended):
                self._refuse(f"entry() must return (term, command): no entry shows {command!r}")
        return process.state.commit_index >= process.state.last_index > before

    def _lags(self, before: int, shown: object) -> bool:
        """Whether the answer, or the state machine that was ``shown``, has yet to follow an entry
        after ``before``."""
        process = self._leader.process
        is_old = defines(self._server, "applied_state") and self._leader.run(_shown) == shown
        return (is_old or process.clients.writing > 0) and process.state.last_index > before

    def _try_state_machines(self) -> None:
        machines = self._cluster.values()
        before = [each.run(_shown) for each in machines]
        for machine in self._followers:
            self._event(machine, client_events.short_wait)
        # Each is a pair: the state machine's contents, and the commands reported as applied.
        shown = [each.run(_shown) for each in machines]
        # A sole server applies during its heartbeats, so nothing shows whether it has to wait.
        is_alike = all(each == before[0] for each in before)
        self._traits.applies_late = shown != before or not is_alike or not self._followers
        self._traits.lists_commands |= isinstance(shown[0][0], list)
        if defines(self._server, "applied_state") and not any(contents for contents, _ in shown):
            self._refuse(
                f"applied_state() shows nothing of the committed writes {_COMMANDS}: return the "
                f"dict that has the key {SHARED_KEY!r}, or a list of the applied commands"
            )
        for machine in self._followers:
            if not self._applies(machine):
                self._traits.idle_follower = machine.node

    def _applies(self, follower: Machine) -> bool:
        """Return whether a follower comes to show the last command, if any server does."""

        def shows(machine: Machine) -> bool:
            return _COMMANDS[-1] in commands_in(machine.run(_shown))

        for _ in range(_MOST_HEARTBEATS):
            if shows(follower) or not any(map(shows, self._cluster.values())):
                return True
            self._event(self._leader, timers.heartbeat_timeout)
            self._event(follower, client_events.short_wait)
        return False

    def _try_reads(self) -> None:
        leader = self._leader
        is_local = any([self._read(1), self._read(2)])  # the first read may earn a lease
        for machine in leader, *self._followers[:1]:
            self._event(machine, client_events.read, 3)
            values = [each["value"] for each in machine.process.clients.values]
            if values and not any(values):
                self._refuse(
                    f"client_read({SHARED_KEY!r}) returns None at a {machine.process.state.role}, "
                    "although the key has a value: raise an exception if the Raft refuses a read"
                )
        if is_local:  # without a lease, that is a bug for the check to find
            leader.run(_outlast_any_lease)
            leader.run(client_events.late_read, 4, _COUNTED_LEASE)
            self._traits.has_lease = not self._is_answered_locally(4)
        if self._traits.has_lease:
            self._time_takeover()

    def _time_takeover(self) -> None:
        """Notice a new leader that waits for the old lease to end, which may thus be longer."""
        self._leader.process.steps.finished.clear()  # the heartbeats of the late read are lost
        for event in timers.request_timeout, timers.heartbeat_timeout:
            self._event(self._leader, event)
        new = self._followers[0]
        process = new.process
        heard = new.process.loop.now
        process.clients.answers.clear()
        new.run(timers.election_timeout)
        campaigned = process.loop.now
        if not is_elected(self._cluster, new):  # its voters are loyal instead
            return
        vote = process.state.current_term, new.node
        voters = [it.node for it in self._followers[1:] if it.process.state.term_and_vote == vote]
        for number in range(_MOST_HEARTBEATS):
            self._event(new, Process.propose, f"v{10 + number}")
            if any(each["outcome"] == "committed" for each in process.clients.answers):
                # A first commit that comes this late has waited for the old lease.
                if process.loop.now - campaigned > process.traits.election_timeout / 2:
                    self._traits.takeover = process.loop.now - heard
                else:
                    self._traits.disloyal_voter = next(iter(voters), None)
                return
            self._event(new, timers.heartbeat_timeout)

    def _is_answered_locally(self, read: int) -> bool:
        """Let the leader work alone on a read, which may wait in a queue that it polls."""
        process = self._leader.process
        self._leader.run(Process.finish_jobs)
        if read in process.clients.reading:
            self._leader.run(timers.await_poll)
            self._leader.run(Process.finish_jobs)
        return any(each["read"] == read for each in process.clients.values)

    def _read(self, number: int) -> bool:
        """Return whether the leader answers a read without hearing from its followers."""
        leader = self._leader
        clients = self._leader.process.clients
        leader.run(client_events.read, number)
        is_local = self._is_answered_locally(number)
        exchange(self._cluster, leader)
        for _ in range(_HEARTBEATS * bool(clients.reading)):
            self._event(leader, timers.heartbeat_timeout)
        return is_local and bool(self._followers)

    def _refuse(self, problem: str) -> NoReturn:
        raise Unsupported(f"{type(self._server).__name__}.{problem}")


def _outlast_any_lease(process: Process) -> None:
    """Let so much time pass at once that a leader with a lease must ask its followers again."""
    process.loop.advance(process.loop.now + _LONGEST_LEASE * process.traits.election_timeout)
    process.settle(on_timer=True)


def _shown(process: Process) -> tuple[object, list[str]]:
    return process.clients.contents(), [*process.clients.applied]
