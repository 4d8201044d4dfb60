"""Every search generates every kind of event, or says here why it does not.

Each search has its own code to choose events. One that forgets a kind reports no error: it only
misses bugs. So each runs here on servers with all features, and its events are collected.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import closing, contextmanager
from functools import cache
from random import Random
from typing import get_args
from unittest.mock import patch

import pytest

from model_check import adapter_machine
from model_check.kernel.actions import Occur
from model_check.kernel.explore import Budget
from model_check.kernel.network import Replayable
from model_check.liveness.adapter import TimedAdapter
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.search import check_liveness
from model_check.liveness.servers import TIMED_FEATURES, TimedCore
from model_check.plan.features import ALL_FEATURES
from model_check.proof.core.random_runs import _new_servers, _Outages
from model_check.proof.core.subject import ProofSubject
from model_check.raft.bounds import Bounds
from model_check.raft.disk import with_disks
from model_check.raft.system import RaftNode
from model_check.simulator.choosers.phases.kinds import RandomKind, SeededRun
from model_check.simulator.core import bounds_with
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run
from model_check.simulator.stabilize import take_moves
from model_check.stateful.rules import TIMERS
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.servers.adapter import AdapterServers
from raft_ref import (
    ApplyTurn,
    ChangeRequest,
    Compact,
    LeaseExpired,
    QuorumCheck,
    ReadRequest,
    RequestTimeout,
    Restart,
)
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import KINDS_BY_TYPE
from tests.support.conversations import setup_of
from tests.support.machines import started
from tests.support.simulated_servers import core

FEATURES = ALL_FEATURES - {"read_index"}
"""All features that go together: reads by lease replace reads by index, and have more events."""
FAR = 2**70
"""A bound beyond the terms and indexes of any run."""
BOUNDS = bounds_with(Bounds(max_term=FAR, max_log=FAR, max_rounds=9, restarts=True), FEATURES)
WITHOUT_LEASES = (
    "core mutant=applies-in-next-step disk=async snapshots=true membership=both transfer=true "
    "check_quorum=true sticky=true"
)
"""An adapter for the core with a harmless mutant that gives it an apply thread."""
ADAPTER = setup_of(f"{WITHOUT_LEASES} reads=lease")
TIMING = Assumptions(servers=2, max_transfers=1, max_log=2)


@contextmanager
def recorded_steps() -> Iterator[list]:
    """The steps of all runs that are taken meanwhile."""
    steps, take = [], Run.take

    def recording(run, move):
        if step := take(run, move):
            steps.append(step)
        return step

    with patch.object(Run, "take", recording):
        yield steps


@cache
def guided_steps(*, of_core: bool):
    servers = core(FEATURES, required=True) if of_core else AdapterServers(ADAPTER)
    with closing(servers), recorded_steps() as steps:
        assert GuidedSearch(servers, "0").violating_run(3_000 if of_core else 800) is None
    return steps


def guided_on_the_core():
    return [step.event for step in guided_steps(of_core=True)]


def guided_on_an_adapter():
    return [step.event for step in guided_steps(of_core=False)]


def exhaustive_on_the_core():
    """It tries all events that its node offers. Guided runs reach the states for them sooner."""
    node = with_disks(RaftNode(BOUNDS), Replayable())
    for step in guided_steps(of_core=True)[::20]:
        yield from node.events(step.node, step.after)


def exhaustive_on_an_adapter():
    with Learner(ADAPTER.adapter, 1) as learner:
        node = LearntNode(learner, BOUNDS)
        for step in guided_steps(of_core=False):
            yield from node.events(step.node, step.after)


def phased_random_runs():
    with closing(AdapterServers(ADAPTER.declaring(BOUNDS.features))) as servers:
        for kind in get_args(RandomKind):
            for number in range(2):
                run = Run.of(servers, ())
                take_moves(run, SeededRun(kind, 0, number).chooser(run).moves(), limit=200)
                yield from (move.event for move in run.moves)


def stateful_test():
    """Its rules are called directly: hypothesis needs many examples to reach all of them."""
    adapter = ADAPTER.adapter
    with recorded_steps() as steps:
        for disk in ("sync", "async"):
            options = dict(adapter.options, disk=disk)
            machine = started(adapter_machine(adapter.command, options=options, servers=3))
            with closing(machine.cluster):
                machine.lead(1, absent=(), requests=1, behind=(), hops=None)
                machine.replicate(requests=1, absent=(), hops=None)
                machine.replicate(requests=0, absent=(), hops=None)
                machine.apply(2)
                machine.read(settled=True, absent=(), hops=None)
                machine.expire(last_round=1)
                machine.change(
                    settled=True,
                    without=(3,),
                    learner=True,
                    at_once=False,
                    times=1,
                    absent=(),
                    compacted=True,
                )
                machine.transfer(settled=True, to=2, absent=(), hops=None)
                for timer in TIMERS:
                    machine.timer(timer, absent=())
                machine.restart(1)
    return [step.event for step in steps]


def counterexamples_of_the_prover():
    chance = Random(0)  # noqa: S311 - no secret
    run = Run.of(_new_servers(ProofSubject(), BOUNDS.features, 3, chance, "async"), ())
    take_moves(run, _Outages(run, chance).moves(), limit=1_000)
    return [move.event for move in run.moves]


def timed_events(servers, assumptions):
    check_liveness(servers, assumptions, Budget(max_states=60))
    return [action.event for action in servers.actions if isinstance(action, Occur)]


def liveness_of_the_core():
    """It takes two checks, since snapshots and changes of members cannot be combined."""
    yield from timed_events(TimedCore(2, TIMED_FEATURES), TIMING)
    servers = TimedCore(2, ("single_server_changes",))
    yield from timed_events(servers, Assumptions(servers=2, members="1,1+2"))


def liveness_of_an_adapter():
    with Learner(
        setup_of(f"{WITHOUT_LEASES} reads=index", Bounds(servers=2)).adapter, 1
    ) as learner:
        return timed_events(TimedAdapter(learner), TIMING)


NO_APPLY_THREAD = {ApplyTurn: "the core applies an entry in the step that commits it"}
NOT_TIMED = {
    Restart: "the timing network models a crash as links that stay dead",
    LeaseExpired: "with leases each heartbeat begins a round, so no state would recur",
}
OMITTED: Mapping[Callable[[], Iterable[object]], Mapping[type, str]] = {
    exhaustive_on_the_core: NO_APPLY_THREAD,
    exhaustive_on_an_adapter: {},
    guided_on_the_core: NO_APPLY_THREAD,
    guided_on_an_adapter: {},
    phased_random_runs: {},
    stateful_test: {},
    counterexamples_of_the_prover: {
        **NO_APPLY_THREAD,
        QuorumCheck: "a gap: these runs only illustrate a failed proof, which covers the event",
    },
    liveness_of_the_core: {
        **NO_APPLY_THREAD,
        **NOT_TIMED,
        WriteCompleted: "disks are assumed to be faster than timers, so the core's is synchronous",
    },
    liveness_of_an_adapter: {
        **NOT_TIMED,
        **dict.fromkeys(
            (ChangeRequest, Compact, ReadRequest),
            "only elections, transfers and commits are checked; fault-free phases check the rest",
        ),
        ApplyTurn: "a gap: the goals end at the commit, and the apply thread never gets a turn",
    },
}
"""For each search, the kinds of events that it never generates, with the reasons."""


@pytest.mark.expensive
@pytest.mark.parametrize("search", OMITTED)
def test_a_search_omits_exactly_the_declared_events(search):
    """The core never times out a request; see ``test_request_timeouts.py`` for that event."""
    missing = KINDS_BY_TYPE.keys() - {RequestTimeout} - set(map(type, search()))
    assert missing == set(OMITTED[search]), "generate the event, or correct OMITTED"
