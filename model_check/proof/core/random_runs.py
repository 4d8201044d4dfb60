"""Random runs of a small cluster, for a broken rule where no model leads to one.

Some goals are not about one step from a state that peers can lead a server to: those of the disk,
and of a stage. And some mutants cannot be interpreted at all. Here all servers run the subject, so
every message that arrives was really sent. No proof depends on this module.
"""

from __future__ import annotations

import random
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from typing import Any, TypeAlias

from model_check.proof.core.replay import MonitoredServerRun, RuleBreach, RunDisk, StepGivenUp
from model_check.proof.core.scope import has_changes
from model_check.proof.core.subject import ProofSubject
from raft_ref import Config, Leader, Members, Message, NodeId, Receive, Window, events
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.features import supported

RUNS, STEPS = 250, 160

_Move: TypeAlias = tuple[NodeId, ServerEvent]


def breach_in_cluster(
    subject: ProofSubject, features: frozenset[str], *, is_asynchronous: bool
) -> RuleBreach | None:
    """A short run of one server that breaks a rule, from runs with some of these features."""
    for seed in range(RUNS):
        chance = random.Random(seed)  # noqa: S311
        chosen = {each for each in sorted(features) if chance.random() < 0.3}
        own = supported(features & (chosen | subject.needed_features))
        servers = _new_servers(subject, own, chance, is_asynchronous=is_asynchronous)
        cluster, moves = _RandomCluster(servers), list[_Move]()
        with suppress(StepGivenUp):
            for move in cluster.moves(chance):
                moves.append(move)
                if cluster.take(*move) is not None:
                    return _shortened(servers, moves)
    return None


def _new_servers(
    subject: ProofSubject, features: frozenset[str], chance: random.Random, *, is_asynchronous: bool
) -> dict[NodeId, MonitoredServerRun]:
    ids, first = frozenset(range(1, chance.choice([4, 5]))), None
    if has_changes(features):
        first = Members(
            frozenset(chance.sample(sorted(ids), chance.choice([2, 3, *[len(ids)] * 3])))
        )
    limits = {"pipelining": Window(2), "max_size_per_append": 2}
    switches: dict[str, Any] = {name: limits.get(name, True) for name in features}
    disk: RunDisk = "async" if is_asynchronous else "sync"
    return {
        each: MonitoredServerRun.start(
            subject, Config(id=each, servers=ids, **switches), first, disk
        )
        for each in sorted(ids)
    }


def _shortened(
    servers: Mapping[NodeId, MonitoredServerRun], moves: list[_Move]
) -> RuleBreach | None:
    """The breach at the end of ``moves``, without each move that it does not need."""

    def replayed(some: Sequence[_Move]) -> tuple[RuleBreach | None, list[_Move]]:
        cluster, taken = _RandomCluster(servers), []
        for move in filter(cluster.allows, some):
            taken.append(move)
            if (found := cluster.take(*move)) is not None:
                return found, taken
        return None, taken

    breach, place = replayed(moves)[0], len(moves) - 1
    while (place := min(place, len(moves) - 1) - 1) >= 0:
        found, fewer = replayed(moves[:place] + moves[place + 1 :])
        breach, moves = (breach, moves) if found is None else (found, fewer)
    return breach


class _RandomCluster:
    def __init__(self, servers: Mapping[NodeId, MonitoredServerRun]) -> None:
        self._servers = dict(servers)
        self._sent: set[Message] = set()
        self._in_transit: list[Message] = []

    def allows(self, move: _Move) -> bool:
        """Whether the message that arrives, if any, has left its sender."""
        return not isinstance(move[1], Receive) or move[1].message in self._sent

    def take(self, server: NodeId, event: ServerEvent) -> RuleBreach | None:
        """Let an event happen; the breach, if it is one."""
        run = self._servers[server] = self._servers[server].after(event)
        self._sent.update(run.left)
        self._in_transit += (each for each in run.left if each.destination in self._servers)
        return run.breach

    def moves(self, chance: random.Random) -> Iterator[_Move]:
        """Mostly, messages arrive and writes complete soon. But for a while, one server is cut off,
        often a leader that has just appended; and one disk stalls, often until a crash."""
        ids, cut_off, stalled = sorted(self._servers), 0, 0
        for _ in range(STEPS):
            cut_off = chance.choice([0, 0, *ids]) if chance.random() < 0.06 else cut_off
            stalled = chance.choice([0, *ids]) if chance.random() < 0.06 else stalled
            writing = [it for it in ids if (disk := self._servers[it].monitor.disk) and disk.writes]
            ready = [it for it in self._in_transit if cut_off not in (it.source, it.destination)]
            if (some := [it for it in writing if it != stalled]) and chance.random() < 0.6:
                yield chance.choice(some), WriteCompleted()
            elif stalled in writing and chance.random() < 0.1:
                yield stalled, events.Restart() if chance.random() < 0.5 else WriteCompleted()
            elif ready and chance.random() < 0.85:
                self._in_transit.remove(message := chance.choice(ready[-3:]))
                yield message.destination, Receive(message)
            else:
                reached = [it for it in ids if it != cut_off]
                leaders = [it for it in reached if isinstance(self._servers[it].state.role, Leader)]
                server = chance.choice(leaders if leaders and chance.random() < 0.6 else reached)
                yield server, (event := _local_event(self._servers[server], chance))
                if isinstance(event, events.ClientRequest | events.ChangeRequest):
                    cut_off = server if chance.random() < 0.3 else cut_off


def _local_event(run: MonitoredServerRun, chance: random.Random) -> ServerEvent:
    config, state = run.config, run.state
    choices: list[ServerEvent] = [events.Restart(), events.ContactLost()]
    choices += [events.Compact(state.last_applied)] * (3 * config.snapshots)
    if not isinstance(state.role, Leader):
        return chance.choice(choices + [events.ElectionTimeout()] * 8)
    choices += [events.ClientRequest(chance.choice("ab"))] * 4 + [events.HeartbeatTimeout()] * 3
    choices += [events.ReadRequest(len(run.events))] * (2 * config.read_index)
    choices += [events.ChangeRequest(_changed(run, chance))] * (6 * config.changes_members)
    return chance.choice(choices)


def _changed(run: MonitoredServerRun, chance: random.Random) -> Members:
    """Other members, with at least two voters: under the monitor, a sole voter with an asynchronous
    disk breaks a rule by a commit that it has not shown to anybody yet."""
    old, ids = run.monitor.members, sorted(run.config.servers)
    if old.outgoing and chance.random() < 0.8:
        return replace(old, outgoing=frozenset())
    voters = frozenset(chance.sample(ids, chance.randint(2, len(ids))))
    if chance.random() < 0.5 and len(near := old.voters ^ {chance.choice(ids)}) > 1:
        voters = near
    is_joint = run.config.joint_consensus and chance.random() < 0.7
    learners = frozenset(each for each in ids if chance.random() < 0.3) - voters
    return Members(voters, old.voters if is_joint else frozenset(), learners)
