"""Finds out which of three faults suit a user's Raft: large commands, dead connections, clock
drift.

A fault that the kit misreads would cause a false positive. For example, a Raft may split a large
command into several entries. So before the check, `calibration` calls `try_faults`, which tries
each on *spare* servers that are thrown away, and notes the results in the Raft's `Traits`.

These trials report no bug. If the Raft fails in one, the check gets that fault, and shows the
failure with a run.
"""

from contextlib import suppress
from copy import deepcopy
from dataclasses import replace

from raft_ref.adapter import Unsupported
from raft_ref.aio import client_events, timers
from raft_ref.aio.machine import Machine, Setup
from raft_ref.aio.messages import APPEND, REQUESTS, SNAPSHOT, Message
from raft_ref.aio.process import Process
from raft_ref.aio.server import defines
from raft_ref.aio.trial import ROUNDS, NewTrait, elect, exchange, is_elected, spare_cluster
from raft_ref.aio.values import LARGE_SIZES, SLIGHTLY_PADDED

_NO_SNAPSHOTS = 1000
"""A snapshot threshold that no trial reaches."""
_SIZES_IN_DATAGRAMS = 2
_BISECTIONS = 12
_MOST_CHUNKS = 8
"""With more for each large command, a snapshot could outlast the fault-free end of a run, in
which every follower must catch up."""


def try_faults(setup: Setup) -> None:
    """Fill in the traits for large commands, dead connections and clocks that drift."""
    server = setup.server_type
    traits = setup.traits
    # No server ever starts an election, so there is nothing to try.
    if traits.why_idle:
        return
    if traits.replies_on_connection and not traits.accepted_early:  # else it has no call to time
        with suppress(Exception):
            traits.dials = _dials(_copy(setup))
    if traits.shows_log and "large_commands" not in server.without:
        traits.large_sizes, traits.why_no_larger = _large_sizes(_copy(setup))
    for size in reversed(LARGE_SIZES[: traits.large_sizes]):
        if not _has_many_chunks(_copy(setup), size):
            break
        traits.large_sizes -= 1
        traits.why_no_larger = "a snapshot would have too many chunks"
    # Drift matters only to a lease that relies on followers which elect nobody else meanwhile.
    if server.clock_drift and traits.clients.has_lease and not traits.clients.disloyal_voter:
        with suppress(Exception):
            traits.clients.loyalty = _loyalty(_copy(setup))


def _copy(setup: Setup) -> Setup:
    """A setup whose traits an unusual trial may change."""
    return replace(setup, traits=deepcopy(setup.traits))


def _dials(setup: Setup) -> bool:
    """Whether the first and the last server send their requests on connections that they have
    opened. The other end of a dead connection would not know that its messages are lost."""
    with spare_cluster(setup) as cluster:
        messages = []
        for node in setup.nodes[0], setup.nodes[-1]:
            for event in timers.election_timeout, timers.heartbeat_timeout:
                cluster[node].run(event)
                messages += exchange(cluster, cluster[node])
    ports = [each.packet.get("port") for each in messages if each.kind in REQUESTS]
    return bool(ports) and all(ports)


def _large_sizes(setup: Setup) -> tuple[int, str]:
    """The number of `LARGE_SIZES` that the kit can follow, and the reason if those are not all."""
    most = len(LARGE_SIZES)
    why = ""
    if setup.traits.uses_datagrams:
        most = _SIZES_IN_DATAGRAMS
        why = "a datagram holds 64 KiB"
    count = 0
    try:
        with spare_cluster(setup, _NO_SNAPSHOTS) as cluster:
            if not (leader := elect(cluster)) or not _takes_padding(cluster, leader):
                return 0, "a slightly longer command reaches no log whole"
            while count < most:
                if _is_seen(cluster, leader, f"v{count + 2}", LARGE_SIZES[count]) is False:
                    raise NewTrait
                count += 1
    except Unsupported, NewTrait:
        most = count
        why = "the kit cannot read their messages"
    except Exception:  # noqa: S110 - the check meets it again
        pass
    return most, why


def _takes_padding(cluster: dict[int, Machine], leader: Machine) -> bool:
    """Whether a slightly padded command reaches the leader's log. If so, the user's class has
    passed it on, and any later failure is the Raft's."""
    with suppress(Exception):
        _is_seen(cluster, leader, "v1", SLIGHTLY_PADDED)
    state = leader.process.state
    return any(each["command"] == "v1" for each in state.between(0, state.last_index))


def _is_seen(cluster: dict[int, Machine], leader: Machine, command: str, size: int) -> bool | None:
    """Whether a padded command is one entry in logs and messages; False if the Raft splits it. None
    if the Raft refuses, cuts or loses it."""
    process = leader.process
    before = process.state.last_index
    messages = list[Message]()
    leader.run(Process.propose, command, size)
    for _ in range(2 * ROUNDS):
        messages += exchange(cluster, leader)
        states = [each.process.state for each in cluster.values()]
        if all(each.last_index >= process.state.last_index > before for each in states):
            break
        leader.run(timers.heartbeat_timeout)
    else:
        return None
    logs = [each.between(before, each.last_index) for each in states]
    own = [[it["command"] for it in log if command in str(it["command"])] for log in logs]
    if any(len(each) > 1 for each in own):
        return False
    if any(each not in ([], [command]) for each in own):
        return None
    sent = (it for each in messages if each.kind == APPEND for it in each.fields["entries"])
    return len(cluster) == 1 or any(each["command"] == command for each in sent)


def _has_many_chunks(setup: Setup, size: int) -> bool:
    """Whether a follower gets more than `_MOST_CHUNKS` of a snapshot with such a command."""
    if not defines(setup.server_type, "last_included") or len(setup.nodes) < 3:
        return False
    chunks: list[Message] = []
    with suppress(Exception), spare_cluster(setup) as cluster:
        leader = elect(cluster)
        assert leader is not None
        lagging = next(each for each in cluster.values() if each is not leader)
        majority = {node: each for node, each in cluster.items() if each is not lagging}
        # One large command among small ones (length 0), so that the leader compacts it. Only v1 may
        # write the shared key (see `Clients.effect`), or its large value would be replaced.
        for command, length in ("v2", 0), ("v5", 0), ("v1", size), ("v8", 0), ("v11", 0):
            leader.run(Process.propose, command, length)
            for event in timers.request_timeout, timers.heartbeat_timeout:
                exchange(majority, leader)
                leader.run(event)
            exchange(majority, leader)
        if defines(setup.server_type, "take_snapshot"):
            leader.run(client_events.take_snapshot)
        leader.run(timers.request_timeout)
        for _ in range(2 * _MOST_CHUNKS):
            if lagging.process.state.snapshot_index or len(chunks) > _MOST_CHUNKS:
                break
            leader.run(timers.heartbeat_timeout)
            chunks += (each for each in exchange(cluster, leader) if each.kind == SNAPSHOT)
    # Messages that are as large as the command are repeated snapshots, not chunks.
    return len(chunks) > _MOST_CHUNKS and all(len(each.payload()) < size for each in chunks)


def _loyalty(setup: Setup) -> float:
    """The time after a heartbeat from which a follower helps to elect another. Samples of the
    election timeout would be too coarse for a drift of a few percent."""
    loyal = 0.0
    disloyal = setup.traits.election_timeout
    for _ in range(_BISECTIONS):
        time = (loyal + disloyal) / 2
        loyal, disloyal = (loyal, time) if _votes_after(setup, time) else (time, disloyal)
    return disloyal


def _votes_after(setup: Setup, seconds: float) -> bool:
    """Whether a follower grants another its vote, this long after the leader's heartbeat."""
    with spare_cluster(setup) as cluster:
        leader = elect(cluster)
        assert leader is not None
        leader.run(timers.heartbeat_timeout)
        exchange(cluster, leader)
        candidate, *voters = (each for each in cluster.values() if each is not leader)
        for voter in voters:
            voter.run(_let_pass, seconds)
        candidate.run(timers.election_timeout)
        is_elected(cluster, candidate)
        vote = candidate.process.state.current_term, candidate.node
        return any(each.process.state.term_and_vote == vote for each in voters)


def _let_pass(process: Process, seconds: float) -> None:
    end = process.loop.now + seconds
    while (timer := process.loop.next_timer()) and timer.when < end:
        process.loop.advance(timer.when)
        process.settle(on_timer=True)
    process.loop.now = max(process.loop.now, end)
