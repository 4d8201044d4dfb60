"""An environment that follows a script of acts, and then goes on at random.

A script gives each server a part. The *first* is elected first. With its *helpers*, it is exactly a
quorum. The others are *laggards*; one of them, and one helper, act for their groups.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import islice, permutations
from typing import NamedTuple, TypeAlias

from model_check.drive.choosers.bursts import queued
from model_check.drive.choosers.environment import Environment
from model_check.drive.choosers.sizes import draw_size
from model_check.drive.configurations import change_towards, last_members
from model_check.drive.run import NEW_COMMAND, RunMove, SentMessage
from model_check.drive.servers import M
from raft_ref import (
    ApplyTurn,
    Compact,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    NodeId,
    QuorumCheck,
    ReadRequest,
    Restart,
    TransferRequest,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.reads.evidence import ALL_ROUNDS
from spec.monitor.run import MonitoredStep

ScriptMoves: TypeAlias = Iterator[RunMove[M]]

PATIENCE = 16
"""The moves for each server after which the next act comes, even if the cluster is still busy."""
KEPT_BACK = 12
"""So many of the messages that were held back may still arrive after the script."""

_EVENTS: dict[str, EnvironmentEvent] = {
    "request": NEW_COMMAND,
    "heartbeat": HeartbeatTimeout(),
    "read": ReadRequest(0),
    "restart": Restart(),
    "timeout": ElectionTimeout(),
    "check": QuorumCheck(),
    "expire": LeaseExpired(ALL_ROUNDS),
}


class ServerParts(NamedTuple):
    """The parts of the servers in a script."""

    first: NodeId
    helpers: Sequence[NodeId]
    laggards: Sequence[NodeId]


class ScriptedEnvironment(Environment[M]):
    """Set `parts`, and call `follow`, before the first move."""

    parts: ServerParts
    size = 0
    """The number of requests in a ``burst``."""
    patience = 0
    """The moves that an act may take beyond `PATIENCE`."""
    _script: ScriptMoves[M] | None = None
    _random_moves = 0
    _slow: NodeId = 0
    """The server whose disk and apply thread pause."""

    def follow(self, script: ScriptMoves[M], random_moves: int) -> None:
        """Take the moves of ``script``, and then choose so many times at random."""
        self._script, self._random_moves = script, random_moves

    @property
    def is_in_episode(self) -> bool:
        """Until the last random move."""
        return self._script is not None or self._random_moves > 0

    def moves(self) -> ScriptMoves[M]:
        """The next move of the script, while it has one."""
        if self._script is None:
            self._random_moves -= 1
            return super().moves()
        if (move := next(self._script, None)) is not None:
            return iter([move])
        self._script, delayed = None, self.run.delayed
        kept = {*delayed[:: -1 - len(delayed) // KEPT_BACK]}
        self.run.links.discard(each for each in delayed if each not in kept)
        return iter(())

    def notice(self, step: MonitoredStep, count: float) -> None:
        """No fault is aimed at the steps of a script."""
        if self._script is None:
            super().notice(step, count)

    def acts(self, script: str) -> ScriptMoves[M]:
        """The moves of acts such as ``"request, elect helper"``.

        An act is a verb and a part, by default the latest leader. After each, the servers exchange
        messages until they are quiet, unless it ends with ``!``. An act that the servers do not
        support has no moves.
        """
        for act in filter(None, script.split(", ")):
            verb, _, part = act.removesuffix("!").partition(" ")
            yield from self._act(verb, self._server(part or "leader"))
            yield from () if act.endswith("!") else self.exchange()

    def _server(self, part: str) -> NodeId:
        (first, helpers, laggards), states = self.parts, self.run.states
        leader = max(self._leaders() or [first], key=lambda it: states[it - 1].current_term)
        helper = (first, *helpers)[-1]
        return {
            "first": first,
            "leader": leader,
            "helper": helper,
            "laggard": (*laggards, helper)[0],
            "rival": helper if leader == first else first,
        }[part]

    def _act(self, verb: str, node: NodeId) -> Iterable[RunMove[M]]:
        run = self.run
        if verb in _EVENTS:
            return run.moves_for(node, _EVENTS[verb])
        match verb:
            case "burst" | "queue":
                return self._burst(node) if verb == "burst" else queued(run, node, NEW_COMMAND)
            case "compact" | "trim" | "shrink":
                return self._compact(node, verb)
            case "change":
                return self._change(node)
            case "transfer":
                leader = self._server("leader")
                return () if leader == node else run.moves_for(leader, TransferRequest(node))
            case "elect":
                return self._elect_by(node)
            case "spread" | "commit" | "sync":
                return self._replicate(node, verb)
            case "pause" | "resume":
                self._slow = node if verb == "pause" else 0
                return ()
            case _:
                return self._on_the_network(verb, node)

    # --- clients and operators -----------------------------------------------------------------

    def _burst(self, node: NodeId) -> ScriptMoves[M]:
        """Requests whose messages are held back."""
        cut = self._cut
        self._split([node])
        for _ in range(self.size):
            yield from queued(self.run, node, NEW_COMMAND)
        yield from self.exchange()
        self._cut = cut

    def _compact(self, node: NodeId, verb: str) -> ScriptMoves[M]:
        """All committed entries, a few of them (*trim*), or all but a few (*shrink*)."""
        state = self.run.states[node - 1]
        base, index = state.log.snapshot_index, state.commit_index
        if verb != "compact":
            few = draw_size(self._chance, 1 + (index - base) // 64)
            index = base + few if verb == "trim" else index - few
        return self.run.moves_for(node, Compact(index))

    def _change(self, node: NodeId) -> ScriptMoves[M]:
        """The last laggard becomes a learner; if it is one, a voter, or else it is removed."""
        log, one = self.run.states[node - 1].log, frozenset(self.parts.laggards[-1:])
        old = last_members(log)
        is_promoted = one <= old.learners.intersection(self._reached_by(node))
        voters = old.voters | one if is_promoted else old.voters - one
        goal = replace(old, voters=voters, outgoing=frozenset(), learners=old.learners ^ one)
        return self.run.moves_for(node, change_towards(goal, log, self._features))

    def _elect_by(self, node: NodeId) -> ScriptMoves[M]:
        """A second timeout helps a server that was a term behind."""
        run = self.run
        for _ in range(2):
            for other in self._reached_by(node):
                leads = other in self._leaders()
                for event in [QuorumCheck()] * 2 if leads else self._end_of_contact(other):
                    yield from run.moves_for(other, event)
            yield from run.moves_for(node, ElectionTimeout())
            yield from self.exchange(until=lambda: node in self._leaders())
            if node in self._leaders():
                return

    # --- the network ---------------------------------------------------------------------------

    def _on_the_network(self, verb: str, node: NodeId) -> ScriptMoves[M]:
        run, (first, helpers, _) = self.run, self.parts
        match verb:
            case "oldest" | "newest" | "flood":
                yield from self._deliver_held(node, verb)
            case "stale":
                old = [each for each in run.delivered if node in each.link]
                yield from map(_delivery, old[:: 1 + len(old) // KEPT_BACK])
            case "mute":
                self._cut = frozenset(it for it in permutations(run.nodes, 2) if it[0] == node)
            case _:
                sides = {"quorum": [first, *helpers], "minority": [first, *helpers[:-1]]}
                self._split({**sides, "isolate": [node], "connect": []}[verb])

    def _replicate(self, leader: NodeId, goal: str) -> ScriptMoves[M]:
        """Heartbeats, until the helper has the leader's log (*spread*), the leader has committed
        it (*commit*), or all servers in reach have (*sync*)."""
        states, helper = self.run.states, self._server("helper")
        nodes = {"spread": [helper], "commit": [leader], "sync": self._reached_by(leader)}[goal]

        def is_reached() -> bool:
            own = states[leader - 1].log
            return all(
                (each.log.last_index, each.log.last_term) == (own.last_index, own.last_term)
                and (goal == "spread" or each.commit_index == own.last_index)
                for each in (states[node - 1] for node in nodes)
            )

        for _ in range(2):
            yield from self.run.moves_for(leader, HeartbeatTimeout())
            yield from self.exchange(until=is_reached)
            if is_reached():
                return

    def _deliver_held(self, sender: NodeId, which: str) -> ScriptMoves[M]:
        """On each link that works, some of the messages that were held back, in their order."""
        some = {"oldest": slice(2), "newest": slice(-1, None), "flood": slice(None)}[which]
        for node in self._reached_by(sender):
            for sending in [it for it in self.run.delayed if it.link == (sender, node)][some]:
                yield _delivery(sending)
                yield from islice(iter(partial(self._work, [node], WriteCompleted), None), 2)

    def exchange(self, until: Callable[[], bool] | None = None) -> ScriptMoves[M]:
        """As `stabilizing`, but over the links that work, and without the slow server's work.
        Entries are applied last: there may be thousands."""
        nodes = self.run.nodes
        for _ in range(PATIENCE * len(nodes) + self.patience):
            move = (
                self._work(nodes, WriteCompleted)
                or next(map(_delivery, self._under_way()), None)
                or self._work(nodes, ApplyTurn)
            )
            if move is None or (until is not None and until()):
                return
            yield move

    def _work(self, nodes: Iterable[NodeId], kind: type) -> RunMove[M] | None:
        left = self.run.work_left(nodes) if kind in self.run.servers.events else ()
        return next((it for it in left if type(it.event) is kind and it.node != self._slow), None)


def _delivery(sending: SentMessage[M]) -> RunMove[M]:
    return RunMove(sending.link[1], None, sending)
