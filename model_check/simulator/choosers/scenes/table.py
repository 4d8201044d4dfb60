"""The goal and the ways of each scene of `model_check.scenes`, for a stepped Raft.

The two scenes about a faulty disk have no ways here. `model_check.simulator.guided.disks` plays
them, since it tries many faults on copies of one run.
"""

from collections.abc import Callable, Iterator, Mapping
from functools import partial
from typing import Any, NamedTuple

from model_check.raft.disk_faults import DISK_EVENTS
from model_check.simulator.choosers.scenes import (
    elections,
    goals,
    logs,
    network,
    reads,
    restarts,
    snapshots,
    writes,
)
from model_check.simulator.choosers.scenes.play import Moves, ScenePlay
from model_check.simulator.kit_events import (
    CLOCK_JUMP,
    COMPARE_AND_SET,
    DEAD_CONNECTIONS,
    DIRECTORY_ORDER,
    LARGE_COMMAND,
    SEND_BUFFER,
    SHORT_READS,
)
from model_check.simulator.servers import Servers
from raft_ref import ChangeRequest, ClientRequest, ReadRequest, Restart

NEVER = 1_000_000
"""A snapshot threshold that no run reaches."""
USUAL_BACKLOG = 70
"""The size of a backlog in most searches. It exceeds batches of 16, 32, 50 and 64 entries."""


class Way(NamedTuple):
    """One script for a scene, with the settings that it needs."""

    script: Callable[[ScenePlay], Moves]
    heals: bool = False
    """Whether it tests that the cluster recovers. If that cannot be judged, it shows nothing."""
    thresholds: tuple[int, int] | None = None
    """The snapshot thresholds of the first leader, and of the other servers."""
    choice: tuple[str, str] | None = None
    """The option of a further setting, and its value at all servers."""
    is_large: bool = False
    """Whether it has a backlog, which is meant to exceed the Raft's usual limit on a batch."""


class SceneScript(NamedTuple):
    """The condition that shows a scene, and the ways to it."""

    goal: goals.Goal
    ways: Callable[[Servers[Any], int], Iterator[Way]]
    """Yields the ways for which the servers have the means, given the size of a backlog."""


def _large(script: Callable[..., Moves], backlog: int) -> Way:
    return Way(partial(script, backlog=backlog), thresholds=(NEVER, NEVER), is_large=True)


def _has_snapshots(servers: Servers[Any]) -> bool:
    return "snapshots" in servers.checks.checker.features


def _has_setting(servers: Servers[Any], option: str) -> bool:
    return any(setting.option == option for setting in servers.settings)


def _can_pause(servers: Servers[Any]) -> bool:
    """Whether an event of the adapter can stop a server amid its work."""
    return any(it.arms and it.name not in DISK_EVENTS for it in servers.custom_events.values())


def _blackout(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if Restart in servers.events:
        yield Way(restarts.blackout)
        yield Way(partial(restarts.blackout, leader_returns=True))


def _rivals(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(elections.rivals)
    if Restart in servers.events:
        yield Way(elections.late_votes)


def _restarted_voter(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if Restart in servers.events:
        yield Way(partial(elections.rivals, crashes=True))
        yield Way(partial(elections.rivals, crashes=True, has_history=True))


def _bare_quorum(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(elections.shorter_log)
    yield Way(elections.longer_log)
    if "pre_vote" in servers.checks.checker.features or servers.custom_events:
        yield Way(partial(elections.shorter_log, campaigns_first=True))


def _early_read(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if ReadRequest in servers.events:
        yield Way(partial(reads.early_read, backlog=1))
        yield Way(partial(reads.early_read, others_know=True))
        yield _large(reads.early_read, backlog)
        yield Way(partial(reads.early_read, pauses=True))
        if Restart in servers.events:
            yield Way(partial(reads.early_read, backlog=2, restarts=True))


def _deposed_leader(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(reads.failing_calls, heals=True)
    if ReadRequest in servers.events:
        yield Way(reads.old_replies)
        if CLOCK_JUMP in servers.custom_events:
            yield Way(reads.clock_steps_back)
    if _can_pause(servers):
        yield Way(reads.overtaken_request)


def _minority(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    for first in range(1, len(servers.initial) + 1):
        yield Way(partial(logs.minority, first=first), heals=True)


def _overwrite(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if len(servers.initial) >= 5:
        yield Way(logs.returning_leader)
    yield Way(logs.overwrite)
    if _has_snapshots(servers):
        yield Way(partial(logs.overwrite, compacts=True))
    yield _large(logs.overwrite, backlog)


def _figure_8(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(logs.figure_8)
    yield _large(logs.figure_8, backlog)


def _even_split(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if len(servers.initial) % 2 == 0:
        yield Way(elections.even_split)


def _catch_up(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(writes.lagging_follower, heals=True)
    yield _large(logs.outage, backlog)
    if Restart in servers.events:
        # The searches with a long backlog leave it out, since one run of that size takes seconds.
        yield Way(partial(logs.late_refusal, backlog=backlog), thresholds=(NEVER, NEVER))
    if servers.checks.key_value:
        yield Way(writes.slow_state_machine)
        if _has_snapshots(servers):
            yield Way(snapshots.restored_snapshot, thresholds=(3, NEVER))
    for name in filter(servers.custom_events.__contains__, (LARGE_COMMAND, COMPARE_AND_SET)):
        way = Way(partial(writes.own_commands, name=name), heals=True, thresholds=(NEVER, NEVER))
        yield way
        if name == LARGE_COMMAND and _has_setting(servers, SEND_BUFFER):
            yield way._replace(choice=(SEND_BUFFER, "16384"))


def _late_snapshot(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if _has_snapshots(servers):
        yield Way(snapshots.late_snapshot, heals=True, thresholds=(2, NEVER))
        yield Way(snapshots.outdated_snapshot, heals=True, thresholds=(5, 2))
        yield Way(snapshots.snapshot_within_log)


def _lost_reply(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if servers.checks.key_value:
        yield Way(partial(writes.retried_write, at_leader=True))
        yield Way(partial(writes.retried_write, at_leader=False))
        yield Way(writes.forwarded_write)


def _many_lives(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if Restart in servers.events:
        orders = ("reversed", "by-name") if _has_setting(servers, DIRECTORY_ORDER) else ()
        for order in orders:
            yield Way(restarts.many_lives, heals=True, choice=(DIRECTORY_ORDER, order))
        yield Way(restarts.many_lives)


def _dead_connections(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if DEAD_CONNECTIONS in servers.custom_events:
        yield Way(network.dead_connections, heals=True)
        yield Way(partial(network.dead_connections, has_silent_peer=True), heals=True)


def _changed_members(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    if ChangeRequest in servers.events:
        yield Way(logs.removed_leader)


def _steady_load(servers: Servers[Any], backlog: int) -> Iterator[Way]:
    yield Way(logs.each_leads)
    if _has_setting(servers, SHORT_READS):
        yield Way(logs.each_leads, heals=True, choice=(SHORT_READS, "true"))


SCRIPTS: Mapping[str, SceneScript] = {
    "blackout": SceneScript(goals.blackout, _blackout),
    "rivals": SceneScript(goals.rivals, _rivals),
    "restarted-voter": SceneScript(goals.restarted_voter, _restarted_voter),
    "bare-quorum": SceneScript(goals.bare_quorum, _bare_quorum),
    "early-read": SceneScript(goals.early_read, _early_read),
    "deposed-leader": SceneScript(goals.deposed_leader, _deposed_leader),
    "minority": SceneScript(goals.minority, _minority),
    "overwrite": SceneScript(goals.overwrite, _overwrite),
    "figure-8": SceneScript(goals.figure_8, _figure_8),
    "even-split": SceneScript(goals.even_split, _even_split),
    "catch-up": SceneScript(goals.catch_up, _catch_up),
    "late-snapshot": SceneScript(goals.late_snapshot, _late_snapshot),
    "lost-reply": SceneScript(goals.lost_reply, _lost_reply),
    "many-lives": SceneScript(goals.many_lives, _many_lives),
    "dead-connections": SceneScript(goals.dead_connections, _dead_connections),
    "changed-members": SceneScript(goals.removed_leader, _changed_members),
    "steady-load": SceneScript(goals.steady_load, _steady_load),
}
"""The script of each scene, by its name."""


def ways_of(name: str, servers: Servers[Any], backlog: int) -> list[Way]:
    """Return the ways to the scene ``name``; none if ``servers`` lack what it needs."""
    if name not in SCRIPTS or ClientRequest not in servers.events:
        return []
    return [*SCRIPTS[name].ways(servers, backlog)]
