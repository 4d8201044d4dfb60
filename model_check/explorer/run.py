"""The run of an address: its actions, taken on the core or a mutant, and what is wrong with them.

The network is `model_check.kernel.network.Replayable`: a message may arrive any number of times, in
any order, or never. A lost message is one that the reader does not want to see any more.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import NamedTuple, TypeAlias, assert_never, cast

from model_check.explorer.address import (
    AddressError,
    EventAt,
    EventWord,
    Fate,
    Move,
    OfMessage,
    RequestAt,
    RunAddress,
)
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.kernel.contracts import attempt
from model_check.kernel.counterexample import Moment, Replay, replay
from model_check.kernel.network import Replayable
from model_check.raft.bounds import OF_THE_CORE, Bounds
from model_check.raft.check import RaftReplay
from model_check.raft.disk import disk_system
from model_check.raft.known_runs import recorded_runs
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import MUTANTS
from model_check.raft.mutants.node import MutantNode
from model_check.raft.system import AnyDiskAction, RaftNetwork, RaftNode, RaftSystem
from raft_ref import (
    ClientRequest,
    ElectionTimeout,
    HeartbeatTimeout,
    Message,
    NodeState,
    Output,
    Restart,
)
from raft_ref.disk import ServerEvent, WriteCompleted
from spec.monitor.run import RuleViolation, rule_violations
from spec.properties import PROPERTIES
from spec.property_forms import Property

ServerMoment: TypeAlias = Moment[NodeState, ServerEvent, Output, Message]

EVENTS: dict[EventWord, ServerEvent] = {
    "timeout": ElectionTimeout(),
    "heartbeat": HeartbeatTimeout(),
    "restart": Restart(),
    "write": WriteCompleted(),
}

_UNBOUNDED, _COMMANDS, _WRITES = 10**9, 99, 4


@dataclass(frozen=True, slots=True)
class Sent:
    """A message that has been sent, and what has happened to it."""

    number: int
    """From 1, in the order in which messages are first sent."""
    message: Message
    last_sent: int
    """The number of the action that last sent it."""
    delivered: int = 0
    """How often it has arrived since it was last sent."""
    is_lost: bool = False


class ClusterFrame(NamedTuple):
    """The cluster at one position of a run."""

    servers: tuple[NodeState, ...]
    messages: tuple[Sent, ...]
    reached: frozenset[str]
    """The milestones reached until then."""


class ViolatedAt(NamedTuple):
    """A property that a run violates."""

    action: int
    """The number of the first action after which it is violated."""
    name: str
    explanation: str


@dataclass(frozen=True, slots=True, kw_only=True)
class ExploredRun:
    """A run, from its beginning to its end, and what is wrong with it."""

    frames: tuple[ClusterFrame, ...]
    """The cluster before the first action, and after each."""
    replay: RaftReplay
    violations: tuple[ViolatedAt, ...]
    broken_rules: tuple[RuleViolation, ...]


@lru_cache(maxsize=64)
def take(address: RunAddress) -> ExploredRun:
    """Take the run of ``address`` to its end.

    Raises:
        AddressError: if one of its moves is not possible.
    """
    cluster = SteppedCluster(address)
    cluster.take_all(address.run)
    run: RaftReplay = Replay(cluster.frames[0].servers, tuple(cluster.moments), None, None)
    return ExploredRun(
        frames=tuple(cluster.frames),
        replay=run,
        violations=tuple(_violations(address, run.moments)),
        broken_rules=tuple(rule_violations(run.initial, core_steps(run.moments))),
    )


def following(address: RunAddress, actions: Iterable[AnyDiskAction]) -> RunAddress:
    """``address`` with ``actions`` taken after its whole run.

    Raises:
        AddressError: if one of them is not possible.
    """
    cluster, moves = SteppedCluster(address), list(address.run)
    cluster.take_all(moves)
    for action in actions:
        moves.append(_move(action, cluster.frames[-1].messages))
        if not cluster.take(action):
            raise AddressError(f"after {len(moves) - 1} moves, {moves[-1]} is not possible")
    return replace(address, run=tuple(moves), at=None)


def known_run(mutant: str) -> RunAddress:
    """The known run to the violation by a mutant of the catalogue.

    Raises:
        AddressError: if there is none.
    """
    if mutant not in recorded_runs():
        raise AddressError(f"no run to a violation by {mutant!r} is known")
    address = RunAddress(servers=MUTANTS[mutant].bounds.servers, mutant=mutant)
    return following(address, recorded_runs()[mutant])


class SteppedCluster:
    """The cluster of an address, at the beginning of its run, and what happens to it."""

    def __init__(self, address: RunAddress, properties: Iterable[Property] = ()) -> None:
        self.system = system_of(address, properties)
        self.state = self.system.initial()
        self.frames = [ClusterFrame(self.state.nodes, (), frozenset())]
        self.moments: list[ServerMoment] = []

    def take_all(self, moves: Iterable[Move]) -> None:
        """Take ``moves``.

        Raises:
            AddressError: if one of them is not possible.
        """
        for number, move in enumerate(moves, start=1):
            action = _action(move, self.system.node.count, self.frames[-1].messages)
            if action is None or not self.take(action):
                raise AddressError(f"move {number} of the run, {move}, is not possible")

    def take(self, action: AnyDiskAction) -> bool:
        """Take ``action``, and say whether it was possible."""
        before, reached = self.frames[-1], frozenset[str]()
        moment: ServerMoment = Moment(action, None, None, None)
        if not isinstance(action, Lose):  # no event on this network, which may keep a message back
            taken = self.system.take(self.state, action)
            if taken is None:
                return False
            moment = _moment(self.system, self.state.nodes, action)
            self.state, _, milestones = taken
            reached = frozenset(milestones)
        self.moments.append(moment)
        messages = tuple(_messages_after(before.messages, moment, len(self.moments)))
        self.frames.append(ClusterFrame(self.state.nodes, messages, before.reached | reached))
        return True


def system_of(
    address: RunAddress, properties: Iterable[Property] = (), bounds: Bounds | None = None
) -> RaftSystem:
    """The cluster of an address within ``bounds``; by default, anything may happen at any time."""
    bounds = bounds or Bounds(
        servers=address.servers,
        max_term=_UNBOUNDED,
        max_log=_UNBOUNDED,
        values=_COMMANDS,
        restarts=True,
        redirects=True,
    )
    node = RaftNode(bounds)
    if address.mutant is not None:
        mutant = MUTANTS[address.mutant]
        of_mutant = {name: getattr(mutant.bounds, name) for name in OF_THE_CORE}
        node = MutantNode(replace(bounds, **of_mutant), mutant)
    # What is in flight has a type of its own, which only the network itself looks into.
    return disk_system(node, cast(RaftNetwork, Replayable()), properties)


def _moment(
    system: RaftSystem,
    servers: tuple[NodeState, ...],
    action: Occur[ServerEvent] | Deliver[Message],
) -> ServerMoment:
    """The step that ``action`` causes at one of ``servers``."""
    if isinstance(action, Occur):
        node, event = action.node, action.event
    else:
        node, event = system.node.arrival(action.message)
    before = servers[node - 1]
    return Moment(action, node, before, attempt(system.node, node, before, event)[0])


def _action(move: Move, servers: int, sent: tuple[Sent, ...]) -> AnyDiskAction | None:
    """The action that a move names; None if there is no such server or message."""
    match move:
        case EventAt(word, server):
            return Occur(server, EVENTS[word]) if 1 <= server <= servers else None
        case RequestAt(server, command):
            return Occur(server, ClientRequest(command)) if 1 <= server <= servers else None
        case OfMessage(fate, number):
            if not 1 <= number <= len(sent):
                return None
            message = sent[number - 1].message
            return Deliver(message) if fate == "deliver" else Lose(message)
        case _:
            assert_never(move)


def _move(action: AnyDiskAction, sent: tuple[Sent, ...]) -> Move:
    """The move that names ``action``."""
    match action:
        case Occur(server, ClientRequest(command)):
            return RequestAt(server, command)
        case Occur(server, event):
            return EventAt(next(word for word in EVENTS if EVENTS[word] == event), server)
        case Deliver(message) | Lose(message):
            numbers = (each.number for each in sent if each.message == message)
            fate: Fate = "deliver" if isinstance(action, Deliver) else "lose"
            return OfMessage(fate, next(numbers, len(sent) + 1))


def _messages_after(
    messages: tuple[Sent, ...], moment: ServerMoment, number: int
) -> Iterator[Sent]:
    """All messages sent until then, after action ``number``."""
    sent = () if moment.outcome is None else moment.outcome.messages
    for each in messages:
        if each.message in sent:
            yield Sent(each.number, each.message, last_sent=number)
        elif moment.action == Deliver(each.message):
            yield replace(each, delivered=each.delivered + 1)
        elif moment.action == Lose(each.message):
            yield replace(each, is_lost=True)
        else:
            yield each
    known = {each.message for each in messages}
    new = [message for message in dict.fromkeys(sent) if message not in known]
    for position, message in enumerate(new, start=len(messages) + 1):
        yield Sent(position, message, last_sent=number)


def _violations(address: RunAddress, moments: Iterable[ServerMoment]) -> Iterator[ViolatedAt]:
    """Each property that the run violates, in the order in which that happens."""
    numbered = [
        (number, moment.action)
        for number, moment in enumerate(moments, start=1)
        if not isinstance(moment.action, Lose)
    ]
    left = {each.name: each for each in PROPERTIES}
    while True:
        # Of several violations, a system reports one, and a replay ends there.
        found = replay(system_of(address, left.values()), (action for _, action in numbered))
        if found.violation is None:
            return
        number = numbered[len(found.moments) - 1][0]
        yield ViolatedAt(number, found.violation.property, found.violation.explanation)
        if left.pop(found.violation.property, None) is None:  # `TOTALITY`, which is always checked
            return
