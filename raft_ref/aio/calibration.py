"""Finds out how a user's Raft behaves, before it is checked, so that the user need not declare it.

To drive an unchanged Raft, the kit must know its `Traits`: how long its election timeout is,
whether its log begins at index 0 or 1, whether it stores anything, and so on. `calibrate` learns
them from a *trial*: one election and one command, without faults, on *spare* servers that are
thrown away afterwards. `serving` calls it before the first event of a check.

The trial reports no bugs. If the Raft raises an exception in it, the check meets that again, and
reports it with a run.
"""

import traceback
from contextlib import ExitStack, suppress

from raft_ref.adapter import Unsupported
from raft_ref.aio import timers
from raft_ref.aio.client_trial import try_clients
from raft_ref.aio.clients import shows_clients
from raft_ref.aio.declarations import check_switches
from raft_ref.aio.disk_faults import check_faults
from raft_ref.aio.errors import is_mistake, is_ours, place, source_line
from raft_ref.aio.fault_trial import try_faults
from raft_ref.aio.files import Files
from raft_ref.aio.machine import Machine, Setup, spare_machine
from raft_ref.aio.messages import APPEND, REQUESTS, VOTE
from raft_ref.aio.old_data import hide_old_data
from raft_ref.aio.process import Process
from raft_ref.aio.sandbox.variables import Variables
from raft_ref.aio.sleeps import Site
from raft_ref.aio.snapshot import Snapshot
from raft_ref.aio.stopping import NotStarted
from raft_ref.aio.threads import busy_loops
from raft_ref.aio.traits import Traits
from raft_ref.aio.trial import (
    ROUNDS,
    NewSleeps,
    NewTrait,
    elect,
    exchange,
    refuse_unreadable,
    spare_cluster,
)

_LONGEST_TIMEOUT = 1000.0
"""In seconds of virtual time."""
_WIDEST_SPREAD = 30
"""The factor by which one server's election timeout may exceed another's."""
_OF_CLIENTS = "propose", "client_write", "client_read", "client_delete", "client_compare_and_set"


def calibrate(setup: Setup) -> None:
    """Fill in ``setup.traits``.

    Raises:
        Unsupported: if the kit cannot run the Raft, or cannot read its messages.
    """
    check_faults(setup.server_type)
    check_switches(setup.server_type)
    # A phase may find a file or variable that the servers must not share. Its results are then
    # suspect, and the trial begins again. -1 forces a new trial.
    isolated = -1
    # Tracing finds denied calls that the Raft catches. It is slow, so each phase has it only once.
    traced = set[object]([_try_clients])  # `_commit` has shown a write
    while isolated < _isolated():  # again if a server may have seen data that is not its own
        isolated = _isolated()
        old = setup.traits
        setup.traits = Traits(
            warm_up=old.warm_up, hides_entries=old.hides_entries, accepted_early=old.accepted_early
        )
        try:
            for phase in _measure_timeouts, _classify_sleeps, _try_clients:
                if isolated == _isolated():
                    setup.is_traced = phase not in traced
                    phase(setup)
                    traced.add(phase)
        except NewTrait:  # it changes how servers start or are read, so begin again
            isolated = -1
        except Unsupported:
            if isolated == _isolated():
                raise
        except Exception as error:  # the check meets the Raft's again, and reports it with a run
            if isolated == _isolated():
                _refuse_own_mistake(setup, error)
    server = setup.server_type
    if server.disk_faults and not (setup.traits.stores or server.restarts):
        raise Unsupported(
            f"{server.__name__} has disk_faults, but its Raft stores nothing in the trial: let it "
            "write files or self.disk, or set restarts = True"
        )
    setup.traits.has_busy_loops = busy_loops.count() > 0
    setup.traits.is_learning = False
    setup.traits.sleeps.begun = None
    setup.is_traced = False
    try_faults(setup)


def _try_clients(setup: Setup) -> None:
    if shows_clients(setup.server_type, setup.traits.clients):
        try_clients(setup)


def _refuse_own_mistake(setup: Setup, error: Exception) -> None:
    """Raise `Unsupported` if a line of a client's method in the user's class has failed."""
    lines = traceback.walk_tb(error.__traceback__)
    own = [getattr(getattr(setup.server_type, it, None), "__code__", None) for it in _OF_CLIENTS]
    for frame, line in [each for each in lines if not is_ours(each[0].f_code.co_filename)][-1:]:
        if frame.f_code in own and is_mistake(error):
            raise Unsupported(
                f"{place(frame, line)}: `{source_line(frame, line)}` raises {error!r} at a leader: "
                f"correct {setup.server_type.__name__}.{frame.f_code.co_name}()"
            ) from error


def _isolated() -> int:
    """The number of real files and global variables of which each server has its own, and of
    busy loops."""
    return len(Files.hidden) + len(Variables.private) + busy_loops.count()


def _measure_timeouts(setup: Setup) -> None:
    traits = setup.traits
    times = _first_elections(setup)
    if times:
        traits.reads_clock = False
        node = min(times)
        with spare_machine(setup, node) as machine:
            punctual = machine.run(_time_to_election, _LONGEST_TIMEOUT)
        # Those times had late timers, and this one has punctual ones. If they agree within a
        # quarter, the Raft reads a clock. Otherwise it counts its wake-ups.
        punctual = traits.election_timeout if punctual is None else punctual
        traits.reads_clock = times[node] <= 1.25 * punctual
        traits.election_timeout = max(min(punctual, *times.values()), 0.01)
    else:  # each may wait until its peers have greeted it
        with spare_cluster(setup) as cluster:
            limit = timers.LONGEST_WAIT * traits.election_timeout
            waits = [each.run(_time_to_election, limit) for each in cluster.values()]
            processes = [each.process for each in cluster.values()]
            if all(each.state == each.first_state and not each.sent for each in processes):
                traits.why_idle = (
                    f"no server started an election in {limit:,.0f} s of virtual time; "
                    f"{_where_it_waits(processes[0])}"
                )
            elif not any(each.sent for each in processes) and all(
                map(_stays_silent, cluster.values())
            ):
                traits.why_idle = (
                    "servers time out, but none sends a vote request; "
                    f"{_where_it_waits(processes[0])}"
                )
        traits.election_timeout = min(filter(None, waits), default=traits.election_timeout)
    # A longer sleep is a timer. A shorter one may stand for work, such as a slow write.
    traits.sleeps.longest = traits.election_timeout / 3


def _stays_silent(machine: Machine) -> bool:
    """Whether a server sends nothing in as long a wait as a check would give it."""
    machine.run(timers.election_timeout)
    return not (machine.process.sent or machine.process.loop.jobs)


def _where_it_waits(process: Process) -> str:
    waiting = *process.threads.threads, *process.loop.tasks
    frames = (frame for each in waiting for frame in [*each.frames()][-1:])
    places = ", ".join(sorted({*map(place, frames)})[:3])
    return f"its tasks wait at {places}" if places else "none of its tasks is left: start its timer"


def _first_elections(setup: Setup) -> dict[int, float]:
    """The time until each server campaigns when it is alone, if it does."""
    traits = setup.traits
    times = dict[int, float]()
    refusals = list[Unsupported]()
    for node in reversed(setup.nodes):
        # A server may wait until a peer has connected.
        limit = min([_LONGEST_TIMEOUT, *(_WIDEST_SPREAD * max(it, 1) for it in times.values())])
        read = Files.read = {}
        try:
            with spare_machine(setup, node) as machine:
                Files.read = None
                hide_old_data(machine, read)
                if (time := machine.run(_time_to_election, limit)) is not None:
                    times[node] = time
        except NotStarted as error:
            refusals.append(error)
        finally:
            Files.read = None
    # Some server never campaigned, and may wait for peers that connect without sending anything.
    # Try again, and accept those connections at the start.
    if len(times) < len(setup.nodes) and traits.silent - traits.accepted_early:
        traits.accepted_early |= traits.silent
        raise NewTrait
    if refusals:
        raise refusals[0]
    return times


def _time_to_election(process: Process, limit: float) -> float | None:
    start = process.loop.now
    writing_ticks = 0
    idle = process.state
    sleeps = process.traits.sleeps
    sleeps.begun = []
    for _ in timers.ticks(process, limit):
        if process.state is idle:
            # A sleep that begins while nothing happens belongs to a timer, not to a handler.
            sleeps.of_timers.update(site for site, _ in sleeps.begun)
        sleeps.begun.clear()
        # Jobs at a tick that did not bring the election are periodic, such as a regular flush.
        process.traits.has_periodic_jobs |= writing_ticks > 0
        writing_ticks += bool(process.loop.jobs)
        process.finish_jobs()
        has_campaigned = not process.member.peers and process.state.role != "follower"
        if has_campaigned or any(each.kind in REQUESTS for each in process.sent):
            process.traits.listens = process.network.is_listening()
            return process.loop.now - start
        if process.state.current_term > ROUNDS:
            break
    if process.state.role != "follower":
        refuse_unreadable(process, VOTE)
    return None


def _classify_sleeps(setup: Setup) -> None:
    """`_replicate`, again whenever that shows further sleeps of handlers."""
    sleeps = setup.traits.sleeps
    newest = set[Site]()
    while True:
        try:
            return _replicate(setup)
        except NewSleeps:
            sleeps.of_handlers |= (newest := sleeps.unclassified())
        except Unsupported:  # as when they repeat without end
            if not newest:
                raise
            sleeps.of_handlers -= newest
            sleeps.of_timers |= newest
            newest = set()
        setup.traits.polled.clear()
        setup.traits.answers_late = False


def _replicate(setup: Setup) -> None:
    traits = setup.traits
    with spare_cluster(setup) as cluster, ExitStack() as stack:
        stack.callback(_note_storage, cluster, traits)
        if leader := elect(cluster):
            traits.lacks_vote |= not traits.shows_vote
            _commit(cluster, leader)
            is_needed = shows_clients(setup.server_type, traits.clients)
            traits.lacks_commit_index = not traits.shows_commit_index and not is_needed
            _note_storage(cluster, traits)
            _crash_after_a_command(leader)


def _commit(cluster: dict[int, Machine], leader: Machine) -> None:
    log = leader.process.state.log
    leader.setup.traits.appends_noop = bool(log) and log[-1]["command"] is None
    is_silent = bool(leader.process.member.peers)
    for number in range(1 + ROUNDS):
        leader.run(timers.heartbeat_timeout)
        is_silent &= leader.process.state.role == "leader" and not leader.process.sent
        is_silent &= not leader.process.loop.jobs
        if not any(each.kind == APPEND for each in leader.process.sent):
            refuse_unreadable(leader.process, APPEND)
        exchange(cluster, leader)
        # Propose one command. The later rounds of heartbeats spread its commit.
        if number == 0 and leader.setup.traits.shows_log:
            try:
                leader.run(Process.propose, "v1")
            except ValueError as error:
                raise Unsupported(f"at a leader, propose('v1') raises {error!r}") from error
            exchange(cluster, leader)
    leader.setup.traits.lacks_heartbeats = is_silent
    _correct_commit_offset(leader.process.state, leader.setup)


def _correct_commit_offset(leader: Snapshot, setup: Setup) -> None:
    """Notice a commit index that begins at 0, but then counts a sentinel as the other indexes do.
    The ``leader`` has committed its whole log. A commit index that alone is too high is a bug."""
    offsets = shown = setup.traits.offsets
    if offsets.get("commit_index") or leader.commit_index != leader.last_index + 1:
        return
    if len(setup.nodes) == 1 and not setup.server_type.fixed_servers:  # it sends no other index
        cluster = Setup(setup.server_type, [1, 2, 3], setup.options)
        calibrate(cluster)
        shown = cluster.traits.offsets
    if shown.get("prev_log_index") == -1:
        offsets["commit_index"] = -1
        offsets["leader_commit"] = offsets.get("leader_commit", 0) - 1


def _crash_after_a_command(leader: Machine) -> None:
    """Restart the leader, to learn whether, when and where the Raft stores its state."""
    traits = leader.setup.traits
    server = leader.process.server
    if traits.stores and traits.shows_log and server.restarts is not False:
        leader.run(Process.propose, "v2")
        leader.run(Process.finish_jobs)
        last = leader.process.state.last_index
        leader.restart()
        traits.stores_commands_late = leader.process.first_state.last_index < last
        # A sole server has no replies by which its other writes could be timed.
        traits.answers_late |= traits.stores_commands_late and not leader.process.member.peers
    elif traits.stores and server.restarts is False:
        traits.means_to_recover = bool(server.disk)
        with suppress(Exception):  # it need not be able to start again
            leader.restart()
            traits.means_to_recover |= leader.process.first_state.current_term > 0
    elif not traits.stores and server.restarts:
        leader.restart()
        if leader.process.first_state.current_term > 0:
            traits.storage.unseen = "the Raft keeps its term outside its files and self.disk"
    traits.storage.with_state |= leader.files.uses.with_state
    traits.storage.needs_syncs |= leader.files.uses.logs_state


def _note_storage(cluster: dict[int, Machine], traits: Traits) -> None:
    for machine in cluster.values():
        traits.stores |= machine.files.has_stored or bool(machine.process.server.disk)
        unsynced = machine.files.unsynced
        traits.writes_files |= unsynced.has_plain_files()
        traits.storage.needs_syncs |= unsynced.needs_syncs()
        if Files.sync_in_c:
            traits.storage.unseen = f"the Raft calls {Files.sync_in_c}() in C"
        elif name := unsynced.written_unseen():
            traits.storage.unseen = f"code in C writes {name}"
        traits.storage.appends |= bool(machine.faults and machine.faults.records)
