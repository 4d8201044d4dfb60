"""Generates random inputs for the core's step function, by running small clusters.

The proof relies on a symbolic interpreter of Python, which is tested by comparing it with the real
code on concrete inputs (`cross_check`). States from real runs reach the deep branches, and some
messages are garbled to reach the refusals too. `real_steps` selects among these inputs.
"""

import random
from collections.abc import Generator, Iterable, Iterator
from dataclasses import fields, replace
from itertools import combinations
from typing import Any

import raft_ref
from model_check.proof.core.models import StepInputs
from model_check.proof.core.scope import PROVED_FEATURES
from raft_ref import (
    Config,
    Event,
    InstallSnapshot,
    Leader,
    Members,
    Message,
    NodeState,
    Receive,
    Send,
    Transition,
    Window,
    events,
)
from raft_ref.features import features_on, supported
from raft_ref.members import members

ALL_FEATURES = frozenset(PROVED_FEATURES)
OF_MEMBERS = ALL_FEATURES.intersection(features_on("membership"))
STEPS_OF_A_RUN = 400

type RandomSteps = Generator[StepInputs, Transition | None]


def _kinds_of_changes(features: frozenset[str]) -> list[frozenset[str]]:
    names = sorted(OF_MEMBERS & features)
    every = (it for size in range(len(names)) for it in combinations(names, size + 1))
    return [each for each in map(frozenset, every) if supported(each) == each]


def _config(
    chance: random.Random,
    server: int,
    servers: frozenset[int],
    changes: frozenset[str],
    features: frozenset[str],
) -> Config:
    switches: dict[str, Any] = {
        name: chance.random() < 0.6 and name in features
        for name in PROVED_FEATURES
        if name not in OF_MEMBERS
    }
    switches |= {name: name in changes for name in OF_MEMBERS}
    switches["lease_reads"] &= not switches["read_index"]
    switches["follower_reads"] &= switches["read_index"] or switches["lease_reads"]
    window = Window(chance.randint(1, 4), chance.choice([None, 1, 3, 6]))
    switches["pipelining"] = window if switches["pipelining"] else None
    size = chance.choice([None, 1, 4])
    switches["max_size_per_append"] = size if "max_size_per_append" in features else None
    most = chance.choice([1, 2, 64])
    return Config(id=server, servers=servers, max_entries_per_append=most, **switches)


def _change(chance: random.Random, config: Config, state: NodeState) -> Members:
    """Mostly one that may follow the present members."""
    old = members(config, state)
    servers = sorted(config.servers)
    one = frozenset({chance.choice(servers)})
    some = frozenset(chance.sample([*servers, *servers, 99], chance.randint(0, len(servers))))
    learners = (one if chance.random() < 0.5 else frozenset()) - old.voters
    joint = Members(some, old.voters)
    left = replace(old, outgoing=frozenset())
    promoted = Members(old.voters | frozenset(sorted(old.learners)[:1]))
    single = Members(old.voters ^ one)
    return chance.choice([single, Members(old.voters, learners=learners), joint, left, promoted])


def _local_event(
    chance: random.Random, config: Config, state: NodeState, servers: list[int]
) -> Event:
    if config.changes_members and isinstance(state.role, Leader) and chance.random() < 0.3:
        return events.ChangeRequest(_change(chance, config, state))
    if isinstance(state.role, Leader) and chance.random() < 0.8:
        command = events.ClientRequest(chance.choice(["", "a", "bc", "défg"]))
        read = events.ReadRequest(chance.randrange(10**9))
        usual: list[Event] = [command, command, read, events.HeartbeatTimeout()]
        return chance.choice(usual)
    options: list[Event] = [
        *[events.ElectionTimeout()] * 2,
        *[events.Compact(state.commit_index - chance.randint(-1, 1))] * 3,
        # Here and in `_change`, 99 is a server that does not exist.
        events.TransferRequest(chance.choice([*servers, 99])),
        events.ChangeRequest(Members(frozenset(servers))),
        events.ClientRequest("x"),
        *[events.ReadRequest(chance.randrange(10**9))] * (1 + 3 * config.follower_reads),
        events.LeaseExpired(1),
        events.Restart(),
        events.ContactLost(),
        events.QuorumCheck(),
        events.TransferTimeout(),
        events.HeartbeatTimeout(),
        events.ApplyTurn(),
        events.RequestTimeout(),
    ]
    return chance.choice(options)


def _garbled(chance: random.Random, message: Message, large: int) -> Message:
    """A message that no server has sent, and that may be malformed."""
    unproved = "round" if isinstance(message, InstallSnapshot) else None  # the core sends none
    name = chance.choice(
        [
            it.name
            for it in fields(message)
            if isinstance(getattr(message, it.name), int) and it.name != unproved
        ]
    )
    old = getattr(message, name)
    new: Any = (
        not old
        if isinstance(old, bool)
        else chance.choice([old - 1, old + 1, 0, -1, old + min(large, 2**40), message.destination])
    )
    return replace(message, **{name: new})


def _returned(
    config: Config, states: Iterable[NodeState], sent: Iterable[Message]
) -> Iterator[StepInputs]:
    """Some messages hardly reach a candidate or a leader. Their sender has been both."""
    rare = raft_ref.TimeoutNow, raft_ref.InstallSnapshot, raft_ref.ReadIndexReply
    for message in (each for each in sent if isinstance(each, rare)):
        back = replace(message, source=message.destination, destination=config.id)
        for state in states:
            yield StepInputs(config, state, Receive(back))


def random_steps(
    seed: int, with_changes: float, features: frozenset[str] = ALL_FEATURES, large: int = 2**62
) -> RandomSteps:
    """The steps of endless runs of one to five servers, each with some of the ``features``. It is
    sent the result of each; None if it has raised. In a share of the runs, members may change.
    Terms start at up to ``large``."""
    kinds = _kinds_of_changes(features)
    chance = random.Random(seed)  # noqa: S311
    while True:
        servers = sorted(chance.sample(range(12), chance.choice([1, 2, 3, 3, 3, 4, 5])))
        changes = chance.choice(kinds) if chance.random() < with_changes else frozenset()
        configs = {
            each: _config(chance, each, frozenset(servers), changes, features) for each in servers
        }
        first = raft_ref.PersistentState(chance.choice([0, 0, min(large, 65_535), large]))
        states = dict.fromkeys(servers, NodeState(first))
        network = list[Message]()
        by_role: dict[int, dict[type, NodeState]] = {each: {} for each in servers}
        for _ in range(STEPS_OF_A_RUN if len(servers) > 1 else 20):
            event: Event
            if network and chance.random() < 0.8:
                place = chance.randrange(len(network))
                message = network[place] if chance.random() < 0.1 else network.pop(place)
                server = message.destination
                event = Receive(message)
                if isinstance(message, raft_ref.ReadIndexReply):  # at a server that never asked
                    yield StepInputs(configs[server], NodeState(states[server].persistent), event)
                if chance.random() < 0.15:
                    yield StepInputs(
                        configs[server], states[server], Receive(_garbled(chance, message, large))
                    )
            else:
                server = chance.choice(servers)
                event = _local_event(chance, configs[server], states[server], servers)
            if (taken := (yield StepInputs(configs[server], states[server], event))) is None:
                continue
            states[server] = by_role[server][type(taken.state.role)] = taken.state
            sent = [each.message for each in taken.outputs if isinstance(each, Send)]
            yield from _returned(configs[server], by_role[server].values(), sent if changes else ())
            # Some messages are lost, and so are all but the newest.
            network = [*network, *(each for each in sent if chance.random() < 0.9)][-25:]
