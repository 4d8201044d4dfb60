"""Draws the arguments of random events at one server: commands, compactions, membership changes.

Most events are valid in the server's state, so that a random run makes progress. Some are invalid
on purpose, such as a compaction of uncommitted entries, to test that the server refuses them.
"""

from collections.abc import Collection, Mapping
from dataclasses import replace
from random import Random

from model_check.simulator.configurations import change_towards, last_members, random_members
from model_check.simulator.run import NEW_COMMAND
from raft_ref import (
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    LeaseExpired,
    Members,
    NodeState,
    QuorumCheck,
    ReadRequest,
    RequestTimeout,
    Restart,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.observation.extensions.reads import ALL_ROUNDS

VALUES = 3
"""The number of distinct commands that a run's `Bounds` declare. It does not limit the run."""
REPEATED = 0.1
"""The share of commands that repeat the log's last command, which a server may take for a retry.
All other commands are new."""

KINDS: Mapping[str, tuple[type, ...]] = {
    "request": (ClientRequest,),
    "heartbeat": (HeartbeatTimeout,),
    "read": (ReadRequest,),
    "compact": (Compact,),
    "change": (ChangeRequest,),
    "transfer": (TransferRequest,),
    "timer": (ContactLost, QuorumCheck, TransferTimeout, LeaseExpired, RequestTimeout),
    "timeout": (ElectionTimeout,),
    "restart": (Restart,),
}
"""The classes of the events for each weight in `model_check.simulator.choosers.rates.Rates`."""


def random_event(
    kind: type, state: NodeState, servers: range, features: Collection[str], chance: Random
) -> EnvironmentEvent:
    """An event of this class for a server in ``state``. The server may have to refuse it."""
    if kind is ClientRequest:
        last_command = state.log.entries[-1].payload if state.log.entries else None
        is_repeated = chance.random() < REPEATED and _is_client_command(last_command)
        return ClientRequest(last_command) if is_repeated and last_command else NEW_COMMAND
    if kind is Compact:
        first, last = state.log.snapshot_index + 1, state.log.last_index
        # Mostly compact at the commit index; otherwise at any index, even an uncommitted one.
        is_any = chance.random() < 0.35 or state.commit_index < first
        return Compact(chance.randint(first, max(first, last)) if is_any else state.commit_index)
    if kind is ChangeRequest:
        return _random_change(state, servers, features, chance)
    if kind is TransferRequest:
        return TransferRequest(chance.choice(servers))
    if kind is LeaseExpired:
        return LeaseExpired(chance.choice((1, 2, 3, 4, ALL_ROUNDS, ALL_ROUNDS)))
    event: EnvironmentEvent = ReadRequest(0) if kind is ReadRequest else kind()
    return event


def _is_client_command(command: str | None) -> bool:
    """Whether ``command`` is one of the test's v1, v2, ... Some libraries add commands of their
    own."""
    return command is not None and command.startswith("v") and command[1:].isdecimal()


def _random_change(
    state: NodeState, servers: range, features: Collection[str], chance: Random
) -> ChangeRequest:
    """A random membership change: mostly a valid next change, sometimes a near miss, rarely any.

    From the voters {1, 2, 3}, a valid single-server change is {1, 2, 3, 4}. A near miss toggles one
    more server, as in {1, 2, 4}, which the leader must refuse.
    """
    old = last_members(state.log)
    goal = random_members(servers, chance)
    if chance.random() < 0.1 or not old.voters:
        is_joint = "joint_consensus" in features and chance.random() < 0.5
        outgoing = chance.choice((old.voters, old.voters, old.outgoing)) if is_joint else ()
        return ChangeRequest(replace(goal, outgoing=frozenset(outgoing)))
    if chance.random() < 0.6:  # add, remove, promote or demote one server
        moved = frozenset({chance.choice(servers)})
        learners = old.learners | moved if chance.random() < 0.4 else old.learners - moved
        voters = old.voters - moved if moved <= learners else old.voters ^ moved
        goal = Members(voters, learners=learners) if voters else goal
    valid = change_towards(goal, state.log, features)
    if chance.random() < 0.75:
        return valid
    group = chance.choice(("voters", "voters", "outgoing", "learners"))
    wrong = getattr(valid.members, group) ^ {chance.choice(servers)}
    return ChangeRequest(replace(valid.members, **{group: wrong}))
