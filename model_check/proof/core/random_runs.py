"""Random runs of a small cluster, for a broken rule where no model leads to one.

Some goals are not about one step from a state that peers can lead a server to: those of the disk,
and of a stage. Some bugs show only after a history that `history` does not make, such as an earlier
leadership of the same server. And some mutants cannot be interpreted at all. Here all servers run
the subject, so every message that arrives was really sent. No proof depends on this module.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from itertools import islice, product
from typing import Any, TypeAlias

from model_check.proof.core.replay import MonitoredServerRun, RuleBreach, RunDisk, StepGivenUp
from model_check.proof.core.scope import has_changes
from model_check.proof.core.subject import ProofSubject
from raft_ref import Config, Leader, Members, Message, NodeId, Receive, Window, events
from raft_ref.disk import ServerEvent, WriteCompleted
from raft_ref.features import supported
from raft_ref.messages import LeaderRequest

RUNS, STEPS = 250, 160
LONGER = 3
"""After so many runs comes one of many terms, which is so many times as long."""
_LONGEST_EXCHANGE = 40

_Move: TypeAlias = tuple[NodeId, ServerEvent]
_After: TypeAlias = Callable[[MonitoredServerRun, ServerEvent], MonitoredServerRun]


def breach_in_cluster(
    subject: ProofSubject, features: frozenset[str], *, is_asynchronous: bool
) -> RuleBreach | None:
    """A short run of one server that breaks a rule, from runs with some of these features."""
    every = product(range(RUNS), (False, True))
    for seed, by_terms in (it for it in every if not it[1] or it[0] % LONGER == 0):
        chance = random.Random(seed)  # noqa: S311
        chosen = {each for each in sorted(features) if chance.random() < 0.3}
        own = supported(features & (chosen | subject.needed_features))
        size = chance.choice([3, 5, 5, 5] if by_terms else [3, 4])
        servers = _new_servers(subject, own, size, chance, "async" if is_asynchronous else "sync")
        cluster, moves = _RandomCluster(servers), list[_Move]()
        planned = cluster.terms(chance) if by_terms else cluster.moves(chance)
        with suppress(StepGivenUp):
            for move in islice(planned, STEPS * LONGER if by_terms else STEPS):
                moves.append(move)
                if cluster.take(*move) is not None:
                    return _shortened(servers, moves)
    return None


def _new_servers(
    subject: ProofSubject, features: frozenset[str], size: int, chance: random.Random, disk: RunDisk
) -> dict[NodeId, MonitoredServerRun]:
    ids, first = frozenset(range(1, size + 1)), None
    if has_changes(features):
        first = Members(
            frozenset(chance.sample(sorted(ids), chance.choice([2, 3, *[len(ids)] * 3])))
        )
    limits = {"pipelining": Window(2), "max_size_per_append": 2}
    switches: dict[str, Any] = {name: limits.get(name, True) for name in features}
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
    known: dict[tuple[int, ServerEvent], tuple[MonitoredServerRun, ...]] = {}

    def after(run: MonitoredServerRun, event: ServerEvent) -> MonitoredServerRun:
        """Most servers take the same steps in each attempt. A run is kept, so its id stays."""
        if (id(run), event) not in known:
            known[id(run), event] = run, run.after(event)
        return known[id(run), event][1]

    def replayed(some: Sequence[_Move]) -> tuple[RuleBreach | None, list[_Move]]:
        cluster, taken = _RandomCluster(servers, after), []
        for move in filter(cluster.allows, some):
            taken.append(move)
            if (found := cluster.take(*move)) is not None:
                return found, taken
        return None, taken

    breach = replayed(moves)[0]
    for size in (64, 16, 4, 1):
        end = len(moves) - 1
        while end > 0:
            start = max(end - size, 0)
            found, fewer = replayed(moves[:start] + moves[end:])
            breach, moves = (breach, moves) if found is None else (found, fewer)
            end = min(start, len(moves) - 1)
    return breach


class _RandomCluster:
    def __init__(
        self, servers: Mapping[NodeId, MonitoredServerRun], after: _After = MonitoredServerRun.after
    ) -> None:
        self._servers, self._after = dict(servers), after
        self._sent: set[Message] = set()
        self._in_transit: list[Message] = []

    def allows(self, move: _Move) -> bool:
        """Whether the message that arrives, if any, has left its sender."""
        return not isinstance(move[1], Receive) or move[1].message in self._sent

    def take(self, server: NodeId, event: ServerEvent) -> RuleBreach | None:
        """Let an event happen; the breach, if it is one."""
        run = self._servers[server] = self._after(self._servers[server], event)
        self._sent.update(run.left)
        self._in_transit += (each for each in run.left if each.destination in self._servers)
        return run.breach

    def _leads(self, server: NodeId) -> bool:
        return isinstance(self._servers[server].state.role, Leader)

    def _writing(self, ids: Sequence[NodeId]) -> list[NodeId]:
        return [it for it in ids if (disk := self._servers[it].monitor.disk) and disk.writes]

    def moves(self, chance: random.Random) -> Iterator[_Move]:
        """Mostly, messages arrive and writes complete soon. But for a while, one server is cut off,
        often a leader that has just appended; and one disk stalls, often until a crash."""
        ids, cut_off, stalled = sorted(self._servers), 0, 0
        while True:
            cut_off = chance.choice([0, 0, *ids]) if chance.random() < 0.06 else cut_off
            stalled = chance.choice([0, *ids]) if chance.random() < 0.06 else stalled
            writing = self._writing(ids)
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
                leaders = [*filter(self._leads, reached)]
                server = chance.choice(leaders if leaders and chance.random() < 0.6 else reached)
                yield server, (event := _local_event(self._servers[server], chance))
                if isinstance(event, events.ClientRequest | events.ChangeRequest):
                    cut_off = server if chance.random() < 0.3 else cut_off

    def terms(self, chance: random.Random) -> Iterator[_Move]:
        """One server after the other stands, and often one that has stood before. As leader, it
        mostly reaches only a minority. So entries are overwritten, and leaders return."""
        ids, earlier = sorted(self._servers), list[NodeId]()
        while True:
            own = chance.choice(earlier if earlier and chance.random() < 0.6 else ids)
            peers = [it for it in ids if it != own]
            voters = chance.sample(peers, chance.choice([1, len(ids) // 2, *[len(peers)] * 3]))
            if earlier[-1:] == [own]:  # a higher term ends its leadership
                yield (voters[0], events.ElectionTimeout())
                yield from self._exchange([own, voters[0]])
            yield from self._election(own, voters)
            for _ in range(chance.randint(1, 2) if self._leads(own) else 0):
                for _ in range(chance.randint(1, 3)):
                    usual = events.ClientRequest(chance.choice("ab"))
                    is_usual = chance.random() < 0.7
                    yield own, usual if is_usual else _local_event(self._servers[own], chance)
                some = chance.sample(peers, chance.choice([0, 1, 1, 1, 2]))
                some += [it for it in earlier[-1:] if chance.random() < 0.6]
                yield from self._exchange([own, *some])
            # Replies that come late are of interest. Requests would only fill the run.
            kept = (it for it in self._in_transit if not isinstance(it, LeaderRequest))
            self._in_transit = [it for it in kept if chance.random() < 0.5]
            earlier.append(own)

    def _election(self, own: NodeId, voters: Sequence[NodeId]) -> Iterator[_Move]:
        for each in voters:
            if getattr(self._servers[each].state.role, "in_contact", False):
                yield each, events.ContactLost()
        if self._leads(own):  # the answers may depose it
            yield own, events.HeartbeatTimeout()
            yield from self._exchange([own, *voters[:2]])
        for _ in range(2):  # the first attempt may only tell it the term
            if not self._leads(own):
                yield own, events.ElectionTimeout()
                yield from self._exchange([own, *voters], of_leaders=False)

    def _exchange(self, ids: Sequence[NodeId], *, of_leaders: bool = True) -> Iterator[_Move]:
        """The messages among some servers arrive, and their writes complete, until none is left."""
        for _ in range(_LONGEST_EXCHANGE):
            among = (it for it in self._in_transit if it.source in ids and it.destination in ids)
            ready = (it for it in among if of_leaders or not isinstance(it, LeaderRequest))
            if writing := self._writing(ids):
                yield writing[0], WriteCompleted()
            elif (message := next(ready, None)) is not None:
                self._in_transit.remove(message)
                yield message.destination, Receive(message)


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
