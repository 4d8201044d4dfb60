"""The `situations` and `details` of the moves of one run, for choosers that prefer rare ones."""

from __future__ import annotations

from collections.abc import Hashable
from typing import Any

from model_check.drive import details
from model_check.drive.ages import crossings
from model_check.drive.rarity import numbered
from model_check.drive.run import Run, RunMove, RunObserver
from model_check.raft.situations import Detailed, ServerStateClass, situation_of, state_class_of
from raft_ref import Leader, Log, Members, NodeId
from spec.monitor.run import MonitoredStep
from spec.observation.changed import shallow_copy
from spec.observation.events import ObservedEvent


def stance_at(run: Run[Any], node: NodeId) -> ServerStateClass:
    """The stance of a server."""
    state = run.states[node - 1]
    return state_class_of(state, has_reads=bool(run.servers.reads(state).pending))


class SituationObserver(RunObserver):
    """Keeps the stances and details of the servers until a step changes them."""

    def __init__(self, run: Run[Any]) -> None:
        self.stances = [stance_at(run, node) for node in run.nodes]
        self._led_with: dict[NodeId, Log] = {}
        """The log with which each server has last stepped down as leader."""
        self._details: dict[NodeId, tuple[Members | None, tuple[Hashable, ...]]] = {}
        """The members in the log of a server, and its details, once they have been needed."""
        self._of_followers: dict[NodeId, tuple[Hashable, ...]] = {}
        """Likewise for a leader, the details of its followers; they last until the next step."""
        self._of_moves: list[dict[Hashable, Detailed]] = [{} for _ in run.nodes]
        """By server, the situations of the deliveries that were weighed since its last step."""

    def copy(self) -> SituationObserver:
        """An observer that knows the same."""
        other = shallow_copy(self)
        other.stances, other._of_followers = [*self.stances], {}
        other._led_with, other._details = {**self._led_with}, {**self._details}
        other._of_moves = [*self._of_moves]
        return other

    def notice(self, run: Run[Any], step: MonitoredStep) -> None:
        """Forget the details that ``step`` has outdated."""
        self._of_followers.clear()
        self._of_moves[step.node - 1] = {}
        if step.after is not step.before:
            self.stances[step.node - 1] = stance_at(run, step.node)
            if isinstance(step.before.role, Leader) and not isinstance(step.after.role, Leader):
                self._led_with[step.node] = step.before.log
            self._details.pop(step.node, None)

    def of_move(self, run: Run[Any], move: RunMove[Any]) -> Detailed:
        """The situation of the step that ``move`` would cause."""
        node, event, sending, _ = move
        if sending is not None:
            known = self._of_moves[node - 1]
            if sending not in known:
                known[sending] = self.of_event(run, node, sending.arrival)
            return known[sending]
        assert event is not None
        situation, own = self.of_event(run, node, event)
        if situation.role != "leader":
            return situation, own
        if node not in self._of_followers:
            found = details.of_followers(node, run.states, run.judge.rules.evidence(node))
            self._of_followers[node] = numbered(found)
        return situation, own + self._of_followers[node]

    def of_event(self, run: Run[Any], node: NodeId, event: ObservedEvent) -> Detailed:
        """The situation of ``event`` at a server."""
        state, evidence = run.states[node - 1], run.judge.rules.evidence(node)
        if node not in self._details:
            own = [*details.of_server(node, state, evidence, self._led_with.get(node))]
            if (age := run.servers.setup.age) is not None:
                own += crossings(age, state)
            if not run.servers.is_transparent:
                own += details.of_backlogs(state, run.servers.backlog(state))
            self._details[node] = details.members_in(state.log), numbered(own)
        members, of_server = self._details[node]
        of_event = details.of_event(state, evidence, members, event)
        return situation_of(self.stances[node - 1], state, event), of_server + of_event
