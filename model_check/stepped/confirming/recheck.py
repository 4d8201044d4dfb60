"""Checks a run a second time, with the kernel's own network and monitor.

A search's `model_check.simulator.run.Run` only names its violation. The finding is built by this
independent check of the same actions, so a bug in `Run` cannot cause a false positive.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from model_check.findings.monitor import BaselineMonitor
from model_check.kernel.counterexample import replay
from model_check.raft.bounds import Bounds
from model_check.stepped.confirming.finding import taken_steps
from model_check.stepped.confirming.losses import RunLosses
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.servers import AdapterNode, adapter_system
from model_check.stepped.confirming.signatures import signatures_at_end
from model_check.stepped.confirming.step import can_occur
from model_check.stepped.coverage import Coverage
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    AdapterReplay,
    Arrival,
    ObservedState,
)
from model_check.stepped.protocol.schedule import AdapterAction
from model_check.stepped.setup import AdapterSetup, judgeable, with_features
from raft_ref import NodeId
from spec.monitor.run import RuleViolation

type TakeStep = Callable[[NodeId, ObservedState, AdapterEvent], AdapterOutcome]


class Rechecked(NamedTuple):
    """A run up to its first violation of a property, ignoring what the baseline accepts."""

    run: AdapterReplay
    breach: RuleViolation | None
    """The first violation of a rule."""
    coverage: Coverage
    """Only the undecided rules, and the entries of the baseline."""


def recheck(
    setup: AdapterSetup, reader: StepReader, actions: Iterable[AdapterAction], take: TakeStep
) -> Rechecked:
    """Check ``actions``. ``take`` is called once for each step, in their order."""
    # A single run has no limits, and a schedule may let leases expire too late.
    bounds = with_features(Bounds(servers=reader.servers, clocks="arbitrary"), setup.features)
    properties, _ = judgeable(setup.space.run_properties, reader.hidden)
    servers = _SteppingOnce(reader, take)
    system = adapter_system(servers, replace(setup.space, bounds=bounds), properties)
    return _with_rules(setup, reader, replay(system, servers.following(actions)))


def _with_rules(setup: AdapterSetup, reader: StepReader, run: AdapterReplay) -> Rechecked:
    rules = MemoizedMonitor(run.initial, setup.checker(reader.hidden))
    baseline_monitor = BaselineMonitor(setup.baseline, reader.servers)
    breach = None
    for number, step, has_failed in taken_steps(run):
        baseline_monitor.add(step)
        is_checked = setup.space.rules and not has_failed
        for rule, how in rules.observe(step) if is_checked else ():
            if not baseline_monitor.accepts_breach(rule, how) and breach is None:
                breach = RuleViolation(number, step.node, rule, how)
    if (
        run.violation
        and baseline_monitor.baseline
        and baseline_monitor.accepts(*signatures_at_end(baseline_monitor, run.violation))
    ):
        run = replace(run, violation=None)
    return Rechecked(
        run, breach, Coverage(undecided=rules.undecided, accepted={*baseline_monitor.seen})
    )


class _SteppingOnce(AdapterNode):
    """Caches the current step, since a replay asks again and a live server cannot redo it."""

    def __init__(self, reader: StepReader, take: TakeStep) -> None:
        super().__init__(reader)
        self._take = take
        self._losses = RunLosses(reader.servers)
        self._outcome: AdapterOutcome | None = None

    def following(self, actions: Iterable[AdapterAction]) -> Iterator[AdapterAction]:
        for action in actions:
            self._outcome = None
            yield action

    def events(self, node: NodeId, state: ObservedState) -> tuple[()]:
        return ()

    def allows(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> bool:
        if isinstance(event, Arrival):
            return False
        return self.unsupported(event) is None and can_occur(event, state)

    def step(self, node: NodeId, state: ObservedState, event: AdapterEvent) -> AdapterOutcome:
        if self._outcome is None:
            self._outcome = self._losses.follow(node, state, event, self._take(node, state, event))
        return self._outcome
