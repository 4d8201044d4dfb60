"""Long random runs of the core with many extensions, checked by all rules and properties."""

from collections import defaultdict
from dataclasses import dataclass, field
from random import Random

from model_check.kernel.actions import Occur
from model_check.kernel.monitor import Violation
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.system import AnyDiskAction
from raft_ref import ChangeRequest, ElectionTimeout, QuorumCheck, Restart, TransferRequest
from raft_ref.disk import ServerEvent, WriteCompleted

WEIGHTS: dict[type, float] = {
    ElectionTimeout: 0.15,
    Restart: 0.05,
    QuorumCheck: 0.1,
    TransferRequest: 0.3,
    ChangeRequest: 6,
    WriteCompleted: 8,
}
"""By kind of event, where it is not 1. Leaders must last long enough for several changes."""
NOTHING = 3
"""The weight of no event."""


@dataclass
class Walk:
    """A run, up to its first violation."""

    actions: list[AnyDiskAction] = field(default_factory=list)
    reached: set[str] = field(default_factory=set)
    violation: Violation | None = None


def random_bounds(random: Random) -> Bounds:
    """Wide bounds with changes of the members, and each other extension on or off."""

    def coin() -> bool:
        return random.random() < 0.5

    servers, is_joint, is_async = random.randint(2, 4), random.random() < 0.7, random.random() < 0.3
    return Bounds(
        servers=servers,
        voters=random.randint(2 if is_async else 1, servers),
        max_term=20,
        max_log=30,
        max_entries=random.randint(1, 3),
        membership=("joint" if coin() else "both") if is_joint else "single",
        effective="apply" if coin() else "append",
        auto_leave=is_joint and coin(),
        learners=coin(),
        conflict_hints=coin(),
        window=3 if coin() else None,
        noop=coin(),
        pre_vote=coin(),
        sticky=coin(),
        check_quorum=coin(),
        transfer=coin(),
        snapshots=coin(),
        reads="lease" if coin() else "index",
        max_rounds=30,
        restarts=True,
        disk="async" if is_async else "sync",
        max_writes=3,
    )


def walk(bounds: Bounds, random: Random, attempts: int) -> Walk:
    """A run in which most messages arrive soon, and some much later or never."""
    system = Setup(bounds=bounds, rules=True, network="once").system()
    state, run = system.initial(), Walk()
    pending: list[AnyDiskAction] = []
    for _ in range(attempts):
        if pending and random.random() < 0.5:
            action = pending.pop(-1 - int(random.expovariate(0.3)) % len(pending))
        else:
            server = random.randint(1, bounds.servers)
            event = _one_of([*system.node.events(server, state.nodes[server - 1])], random)
            if event is None:
                continue
            action = Occur(server, event)
        target = system.take(state, action)
        if target is None:
            continue
        for before, after in zip(state.in_flight, target[0].in_flight, strict=True):
            if before != after:
                old, new = (dict(system.network.deliveries(each)) for each in (before, after))
                pending += sorted(new.keys() - old.keys(), key=repr)
        state, run.violation, reached = target
        run.actions.append(action)
        run.reached.update(reached)
        if run.violation is not None:
            break
    return run


def _one_of(events: list[ServerEvent], random: Random) -> ServerEvent | None:
    by_kind: dict[type, list[ServerEvent | None]] = defaultdict(list)
    for event in events:
        by_kind[type(event)].append(event)
    weights = [WEIGHTS.get(kind, 1) for kind in by_kind]
    groups: list[list[ServerEvent | None]] = [*by_kind.values(), [None]]
    (chosen,) = random.choices(groups, [*weights, NOTHING])
    return random.choice(chosen)
