"""Classifies the possible moves of a run, so that a random search can prefer rare kinds of steps.

Each move gets its situation and its `details`. A search compares many moves before each step, so
this module caches the results until a step invalidates them.
"""

from collections.abc import Hashable
from typing import Any

from model_check.findings.conditions import CUSTOM
from model_check.raft.custom_events import as_custom
from model_check.raft.situations import Detailed, ServerStateClass, situation_of, state_class_of
from model_check.simulator import details
from model_check.simulator.ages import crossings
from model_check.simulator.rarity import numbered
from model_check.simulator.run import Run, RunMove, RunObserver
from raft_ref import Leader, Log, Members, NodeId
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent


def state_class_at(run: Run[Any], node: NodeId) -> ServerStateClass:
    """The state class of a server: its role, and the kinds of work that are pending at it."""
    state = run.states[node - 1]
    return state_class_of(state, has_reads=bool(run.servers.reads(state).pending))


class SituationObserver(RunObserver):
    """Follows the steps of one run, and caches the classification of its servers and messages."""

    def __init__(self, run: Run[Any]) -> None:
        self.state_classes = [state_class_at(run, node) for node in run.nodes]
        """The role and the pending work of each server; server 1 is at index 0."""
        self._led_with: dict[NodeId, Log] = {}
        """The log with which each server has last stepped down as leader."""
        self._details: dict[NodeId, tuple[Members | None, tuple[Hashable, ...]]] = {}
        """The cached configuration and details of each server, until its state changes."""
        self._follower_details: dict[NodeId, tuple[Hashable, ...]] = {}
        """For each leader, the cached details of its followers, until any server takes a step."""
        self._deliveries: list[dict[Hashable, Detailed]] = [{} for _ in run.nodes]
        """For each server, the cached classification of messages to it, until its next step."""

    def copy(self) -> SituationObserver:
        """An observer that knows the same."""
        other = shallow_copy(self)
        other.state_classes = [*self.state_classes]
        other._follower_details = {}
        other._led_with = {**self._led_with}
        other._details = {**self._details}
        other._deliveries = [*self._deliveries]
        return other

    def notice(self, run: Run[Any], step: MonitoredStep) -> None:
        """Forget the details that ``step`` has outdated."""
        self._follower_details.clear()
        self._deliveries[step.node - 1] = {}
        if step.after is not step.before:
            self.state_classes[step.node - 1] = state_class_at(run, step.node)
            if isinstance(step.before.role, Leader) and not isinstance(step.after.role, Leader):
                self._led_with[step.node] = step.before.log
            self._details.pop(step.node, None)

    def of_move(self, run: Run[Any], move: RunMove[Any]) -> Detailed:
        """The situation and details of the step that ``move`` would cause. An event at a leader
        also gets the details of the followers, which the leader's messages will reach."""
        node, event, sent, _ = move
        if sent is not None:
            known = self._deliveries[node - 1]
            if sent not in known:
                known[sent] = self.of_event(run, node, sent.arrival)
            return known[sent]
        assert event is not None
        situation, server_details = self.of_event(run, node, event)
        if custom := as_custom(event):
            situation = situation._replace(event=CUSTOM + custom.name)
        if situation.role != "leader":
            return situation, server_details
        if node not in self._follower_details:
            found = details.of_followers(node, run.states, run.checker.rules.evidence(node))
            self._follower_details[node] = numbered(found)
        return situation, server_details + self._follower_details[node]

    def of_event(self, run: Run[Any], node: NodeId, event: ObservedEvent) -> Detailed:
        """The situation and details of ``event`` at a server."""
        state = run.states[node - 1]
        evidence = run.checker.rules.evidence(node)
        if node not in self._details:
            server_details = [*details.of_server(node, state, evidence, self._led_with.get(node))]
            # Further details: nearness to an overflow, and the work that waits inside a library.
            if (age := run.servers.setup.age) is not None:
                server_details += crossings(age, state)
            if not run.servers.is_white_box:
                server_details += details.of_backlogs(state, run.servers.backlog(state))
                if due := run.servers.due(state):
                    server_details += (("due", owed.name) for owed in map(as_custom, due) if owed)
            self._details[node] = details.members_in(state.log), numbered(server_details)
        members, of_server = self._details[node]
        of_event = details.of_event(state, evidence, members, event)
        return situation_of(self.state_classes[node - 1], state, event), of_server + of_event
