"""Lets the simulator (`model_check.simulator`) take random runs of the code under proof.

If a solver cannot prove a goal, `random_runs` searches a small cluster for a step that really
breaks a rule. The result must be one server's events, which repeat the bug by themselves. So each
simulated state here carries its server's history, with the monitor that checks the rules on it
(`replay.MonitoredServerRun`).
"""

from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import cast

from model_check.kernel.monitor import TOTALITY
from model_check.proof.core.replay import MonitoredServerRun, RuleBreach
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.run import Run
from model_check.simulator.servers import Stepped
from raft_ref import LeaseExpired, Message, NodeId, NodeState, Receive
from raft_ref.disk import ServerEvent
from raft_ref.event_kinds import EVENT_KINDS
from spec.monitor.run import MonitoredStep
from spec.observation.extensions.disk import ReportedState
from spec.property_forms import Step

_EVENTS = frozenset[type](each.type for each in EVENT_KINDS.values())


@dataclass(frozen=True, slots=True, kw_only=True)
class _StateWithHistory(ReportedState):
    history: MonitoredServerRun = field(compare=False)
    successors: dict[ServerEvent, _StateWithHistory] = field(default_factory=dict, compare=False)
    """A cache of steps, which are traced and so slow. Shortening repeats most of them."""

    @classmethod
    def of(cls, history: MonitoredServerRun) -> _StateWithHistory:
        own = history.state
        shown = own.persistent, own.role, own.commit_index, own.last_applied
        return cls(*shown, disk=history.monitor.disk, history=history)

    def after(self, event: ServerEvent) -> _StateWithHistory:
        if event not in self.successors:
            if (history := self.history.after(event)) is self.history:
                return self
            self.successors[event] = self.of(history)
        return self.successors[event]


class MonitoredServers(CoreServers):
    """Servers that each have their own monitor. A broken rule counts as a failure of the server, so
    a run of these servers needs to check only `TOTALITY`."""

    def __init__(self, servers: Sequence[MonitoredServerRun]) -> None:
        super().__init__(Setup(bounds=Bounds(servers=len(servers))), Swarm(features=frozenset()))
        self.initial = tuple(map(_StateWithHistory.of, servers))
        self.events = _EVENTS if servers[0].config.lease_reads else _EVENTS - {LeaseExpired}

    def _step(self, node: NodeId, state: NodeState, event: ServerEvent) -> Stepped[Message]:
        after = cast(_StateWithHistory, state).after(event)
        left = () if after is state else after.history.left
        sent = tuple(each for each in left if each.destination in after.history.config.servers)
        step = cast(MonitoredStep, Step(node, state, event, after, ()))
        return Stepped(step, sent, TOTALITY if after.history.breach else None)


def history_of(run: Run[Message], node: NodeId) -> MonitoredServerRun:
    """One of the `MonitoredServers`, after its steps in ``run`` that have not failed."""
    return cast(_StateWithHistory, run.states[node - 1]).history


def last_breach(run: Run[Message]) -> RuleBreach | None:
    """The breach in which a run of `MonitoredServers` has ended."""
    node, event, sending, _ = run.moves[-1]
    last = event if sending is None else Receive(sending.message)
    return history_of(run, node).after(cast(ServerEvent, last)).breach
