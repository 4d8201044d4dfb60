"""`LeapingServers`: the servers of a Python adapter on which a search reaches large sizes quickly.

They take the leaps of `model_check.simulator.aimed.leaps`, and resume a run from the checkpoints of
`hosts.repeating`. Both may go wrong for a Raft with unusual state, so a run on them proves nothing
until the unchanged adapter has repeated it.
"""

from collections.abc import Iterable, Sequence
from dataclasses import replace
from typing import Any, cast

from model_check.conform.after_proof.hosts import command_with
from model_check.encoding.messages import AdapterMessage
from model_check.kernel.actions import Action
from model_check.simulator.aimed.leaps import Leap, unfolded
from model_check.simulator.servers import Stepped
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import monitored_step
from model_check.stepped.protocol.declarations import REPEAT
from model_check.stepped.protocol.step_failure import StepFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from raft_ref import NodeId, NodeState
from raft_ref.event_kinds import EnvironmentEvent
from spec.monitor.run import MonitoredStep
from spec.property_forms import Step
from spec.rule_forms import Mismatch, Rule


class _LeapStep(Step[Any, Any, Any]):
    """A whole leap as one step, with the last of its events."""


class _LeapingMonitor(MemoizedMonitor):
    """Learns the state after a leap. The rules are about single events, so none applies to it."""

    def observe(self, step: MonitoredStep) -> tuple[tuple[Rule, Mismatch], ...]:
        broken = super().observe(step)
        return () if isinstance(step, _LeapStep) else broken


class LeapingServers(AdapterServers):
    """The servers of the adapter of ``setup``, which can also take a `Leap`."""

    def __init__(self, setup: AdapterSetup) -> None:
        command = command_with("repeating", setup.adapter.command)
        super().__init__(replace(setup, adapter=replace(setup.adapter, command=command)))

    def _declare(self, reader: StepReader) -> None:
        super()._declare(reader)
        if REPEAT in reader.init.reports:
            self.events |= {Leap}
            self.checks = replace(self.checks, monitor=_LeapingMonitor)

    def memoized(self) -> None:
        """Return no variant with cached steps, since that could not leap."""

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, AdapterMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Reset the servers and repeat the actions, with each event of a leap."""
        super().restore(unfolded(actions), states)

    def occur(
        self, node: NodeId, state: NodeState, event: EnvironmentEvent
    ) -> Stepped[AdapterMessage]:
        """Cause an event, or those of a leap."""
        leap = cast(object, event)
        if not isinstance(leap, Leap):
            return super().occur(node, state, event)
        after, failure = state, None
        try:
            reply = self._cluster.catch_up((), {node: leap.events})[node]
            after = self.reader.read_from(self._cluster, node, reply).state
        except StepFailed as failed:
            self.process.failed = failed
            failure = failure_label(failed.how)
        step = monitored_step(node, state, leap.events[-1], after, ())
        return Stepped(_LeapStep(node, state, step.event, after, step.outputs), (), failure)
