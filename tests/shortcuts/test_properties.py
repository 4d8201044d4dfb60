"""Each checker of properties finds what the definitions find, in the same step."""

from collections import Counter
from functools import partial, reduce
from itertools import permutations

import pytest

from model_check.kernel.node import Outcome
from model_check.raft.disk import DiskMonitor
from model_check.simulator.consequences.monitor import ConsequenceChecker
from model_check.simulator.run_checker import PropertyChecker
from model_check.simulator.servers import Checks
from model_check.stepped.confirming.servers import AdapterMonitor
from raft_ref import Entry, Log, PersistentState, Restart
from raft_ref.disk import AsyncDisk
from spec.monitor.checker import STRICT
from spec.observation.extensions.disk import ReportedState, from_durable_state
from spec.properties import PROPERTIES, figure_3, properties_of
from spec.property_forms import HistoryProperty, PairProperty, Step
from tests.shortcuts.definitions import DEFINED, History
from tests.shortcuts.faulty_servers import SHAPES, compared_steps
from tests.support.sizes import sized

EXPLORED = tuple(it for it in properties_of({"snapshots"}) if it.name != "StateMachineOrder")
"""These servers report no lastApplied."""


def checks_of(properties):
    return Checks(checker=STRICT, properties=properties, milestones=())


class Unabridged:
    """Evaluates every property in every step, in its slow form."""

    properties = tuple(getattr(figure_3, each.name, type(each))() for each in EXPLORED)

    def __init__(self, states, facts=None):
        self.facts = facts or {it: () for it in self.properties if isinstance(it, HistoryProperty)}
        self.states = states

    def after(self, step, states):
        visible = from_durable_state(step)
        new = {each: each.fact(visible) for each in self.facts}
        facts = {it: (*old, new[it]) if new[it] else old for it, old in self.facts.items()}
        following = Unabridged(states, facts)
        following.violated = {it.name for it in self.properties if following._fails(it, visible)}
        return following

    def _fails(self, item, step):
        if isinstance(item, HistoryProperty):
            return item.violation(reduce(item.remember, self.facts[item], item.initial()))
        if isinstance(item, PairProperty):
            pairs = permutations(enumerate(map(item.view, self.states), start=1), 2)
            return any(item.violation(*one, *other) for one, other in pairs)
        return item.violation(step)


class OfRuns:
    """The checker of guided and played runs, which ends at the first violation."""

    def __init__(self, states, checker=None):
        self.checker = checker or PropertyChecker(checks_of(EXPLORED), states)

    def after(self, step, states):
        following = type(self)(states, self.checker.copy())
        following.violated = following.check(step, states)
        return following

    def check(self, step, states):
        return {self.checker.violated(step, states)} - {None}


class OfConsequences(OfRuns):
    """The checker of runs that go on after a violation, which lists all properties."""

    def __init__(self, states, checker=None):
        self.checker = checker or ConsequenceChecker(checks_of(EXPLORED), states, frozenset())

    def check(self, step, states):
        return set(self.checker.violated_properties(step, states))


class OfEngines:
    """A monitor, as the engines call it."""

    def __init__(self, monitor, states, memory=None):
        self.monitor, self.memory = monitor, monitor.initial() if memory is None else memory

    def after(self, step, states):
        monitor = self.monitor
        seen = monitor.observe(
            step.node, step.before, step.event, Outcome(step.after, step.outputs)
        )
        memory = self.memory if seen.fact is None else monitor.remember(self.memory, seen.fact)
        pairs = permutations(enumerate(map(monitor.view, states), start=1), 2)
        found = [seen.violation, monitor.check_history(memory)]
        found += (monitor.check_pair(*one, *other) for one, other in pairs)
        following = OfEngines(monitor, states, memory)
        following.violated = {each.property for each in found if each}
        return following


@pytest.mark.expensive
@pytest.mark.parametrize("seed", range(sized(1, full=8)))
@pytest.mark.parametrize("shape", SHAPES, ids=str)
def test_every_checker_agrees_with_the_definitions(shape, seed):
    checkers = [History, Unabridged, OfConsequences, OfRuns]
    checkers += (partial(OfEngines, kind(EXPLORED)) for kind in (DiskMonitor, AdapterMonitor))
    seen = Counter()
    count = sized(250, full=2500) * (1 if shape.shared else 3)
    for step, (defined, whole, listed, *first) in compared_steps(seed, shape, checkers, count):
        # A property may rely on another, as State Machine Safety does on CommitStability. So it
        # may miss a step that the other reports.
        assert whole & DEFINED <= defined, step
        assert whole or not defined, step
        assert whole >= defined & {"ElectionSafety", "LogMatching", "LogTermOrder"}, step
        assert listed == whole, step
        assert all(each <= whole and bool(each) == bool(whole) for each in first), step
        seen.update(defined)
    assert len(seen) >= 4


def log_of(*terms, base=(0, 0)):
    return Log(tuple(Entry(term, "a") for term in terms), *base)


def restart_with(in_memory, on_disk, commit_index=0):
    """The restart of S1 from a disk that holds another log than its memory."""
    disk = AsyncDisk(PersistentState(3, None, on_disk))
    before = ReportedState(PersistentState(3, None, in_memory), disk=disk)
    after = ReportedState(disk.durable, commit_index=commit_index, disk=disk)
    return Step(1, before, Restart(), after, ())


@pytest.mark.parametrize(
    ("in_memory", "on_disk", "violated"),
    [
        (log_of(1, 2), log_of(1, 1, 1), set()),
        (log_of(1, 2), log_of(1, 2, 1), {"LogMatching", "LogTermOrder"}),
        (log_of(1, 2), log_of(1, 2, 2, 1), {"LogTermOrder"}),
        (log_of(1, 2), log_of(*[1] * 50, 2, 1), {"LogTermOrder"}),
    ],
)
def test_the_log_that_a_restart_brings_from_the_disk_is_checked(in_memory, on_disk, violated):
    other = ReportedState(PersistentState(1, None, log_of(1, 1, 1)))
    step = restart_with(in_memory, on_disk)
    checker = PropertyChecker(checks_of(PROPERTIES), (step.before, other))
    assert set(checker.violated_properties(step, (step.after, other))) == violated


def test_the_snapshot_that_a_restart_brings_from_the_disk_is_checked():
    step = restart_with(log_of(1, 2), log_of(base=(2, 2)), commit_index=2)
    checker = PropertyChecker(checks_of(EXPLORED), (step.before,))
    assert checker.violated(step, (step.after,)) == "SnapshotsAreCommitted"
