"""The servers behind an adapter, for guided runs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from contextlib import closing
from dataclasses import replace
from functools import partial
from typing import cast

from model_check.kernel.actions import Action
from model_check.oracle.adapter import core as core_adapter
from model_check.oracle.adapter.cluster import StepFailed
from model_check.oracle.adapter.declarations import EVENT_TYPES
from model_check.oracle.adapter.observed import (
    Arrival,
    ForeignEvent,
    ForeignReplay,
    ObservedState,
    observed_event,
)
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.replies import EventReply, InitOk
from model_check.oracle.adapter.schedule import local_event
from model_check.oracle.adapter.states import ReadProgress
from model_check.oracle.foreign.difference import difference
from model_check.oracle.foreign.failures import failure_label, waste_of
from model_check.oracle.foreign.finding import Finding, first_rule_violation
from model_check.oracle.foreign.memoized_monitor import MemoizedMonitor
from model_check.oracle.foreign.reader import StepReader
from model_check.oracle.foreign.step import ForeignStep, monitored_step, outcome_of
from model_check.oracle.guided.run import Run
from model_check.oracle.guided.servers import Checks, Servers, Stepped
from model_check.oracle.guided.shortcuts import Shortcuts
from model_check.oracle.play.player import Player
from model_check.oracle.setup import ForeignSetup, foreign_milestones, judgeable
from model_check.oracle.wire.messages import ForeignMessage
from raft_ref import NodeId, NodeState
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.membership.unique_ids import UNIQUE_IDS
from spec.monitor.run import MonitoredStep
from spec.observation.events import ObservedEvent
from spec.properties import PROPERTY_NAMES
from spec.property_forms import Step
from spec.rules import RULES_BY_ID


def provided_events(init: InitOk) -> frozenset[type]:
    """The classes of the events that an adapter can cause."""
    kinds = {**EVENT_TYPES, "disk": WriteCompleted}
    return frozenset(kinds[name] for name in init.provided & kinds.keys())


def confirmed(setup: ForeignSetup, run: Run[ForeignMessage]) -> Finding:
    """The violation of ``run``, as a `Player` finds and confirms it on new processes.

    Raises:
        AdapterFailed: if it does not.
    """
    name = run.violated or ""
    # In a shortened run, something else may be violated first.
    space = replace(setup.space, ignored=frozenset({*PROPERTY_NAMES, *RULES_BY_ID} - {name}))
    baseline = setup.baseline if name in RULES_BY_ID else ()
    with closing(Player(setup.adapter, space, setup.profile, baseline=baseline)) as player:
        # A guided run does not keep the outcomes of its steps, which a confirmation compares.
        played = player.take(each.action for each in run.moves)
        finding = played.finding
        if run.stall is not None and finding is None and _ends_in(played.run, run):
            finding = Finding(replace(played.run, violation=run.stall), None)
        if finding is None or finding.violation.property != name:
            raise AdapterFailed(
                f"the servers are not deterministic: a run violated {name}, but not on a new "
                "process"
            )
        player.confirm(finding.run)
    if finding.is_broken_rule:
        return finding
    checker = setup.checker(player.reader.hidden)
    return Finding(finding.run, first_rule_violation(finding.run, checker))


def _ends_in(replay: ForeignReplay, run: Run[ForeignMessage]) -> bool:
    """Whether all moves of ``run`` were taken, with the same result. Fingerprints may differ."""
    states = cast("Sequence[ObservedState]", run.states)
    return len(replay.moments) == len(run.moves) and all(
        replace(one, fingerprint="") == replace(other, fingerprint="")
        for one, other in zip(replay.last, states, strict=True)
    )


class AdapterServers(Servers[ForeignMessage]):
    """The servers of one adapter process, whose features are fixed. Call `close` at the end.

    With ``shortcuts``, runs are restored by `Shortcuts`. A failure may then be due to fingerprints
    that omit something, so try again without.

    Raises:
        AdapterFailed: here or later, if the adapter is at fault.
    """

    def __init__(self, setup: ForeignSetup, *, shortcuts: bool = False) -> None:
        self._given, self._adapter = setup, setup.adapter
        self._cluster = self._adapter.start()
        self._memoized: MemoizedServers | None = None
        self._reader = reader = StepReader.of(self._adapter, self._cluster)
        self._failed: StepFailed | None = None
        """The last failure in this process."""
        self.setup, self.initial = setup.space, reader.initial
        fingerprints = [each.fingerprint for each in reader.initial]
        self._shortcuts = Shortcuts(fingerprints) if shortcuts else None
        self.checks = Checks(
            checker=setup.checker(reader.hidden),
            properties=judgeable(setup.space.chosen_properties, reader.hidden)[0],
            milestones=foreign_milestones(setup.features, has_disk="disk" not in reader.hidden),
            baseline=setup.baseline,
            monitor=MemoizedMonitor,
        )
        self.events = provided_events(reader.init)
        self.has_unique_ids = UNIQUE_IDS in reader.init.requires
        self.is_transparent = self._adapter.command == core_adapter.COMMAND

    def close(self) -> None:
        """End the processes."""
        self._cluster.close()
        if self._memoized is not None:
            self._memoized.close()

    def memoized(self) -> Servers[ForeignMessage] | None:
        """In a process of their own; None once they were misled."""
        self._memoized = self._memoized or MemoizedServers(self._given)
        return None if self._memoized.is_misled else self._memoized

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, ForeignMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Reset the servers and repeat the actions, all in one exchange."""
        if self._shortcuts is None:
            events = [each for each in map(local_event, actions) if each is not None]
        else:
            events = [
                (node, each)
                for node, state in enumerate(cast("Sequence[ObservedState]", states), start=1)
                for each in self._shortcuts.to(node, state.fingerprint)
            ]
        self._on_a_sound_process(partial(self._repeat, events, states))

    def _on_a_sound_process(self, repeat: Callable[[], None]) -> None:
        if self._failed is None or self._failed.is_alive:
            try:
                return repeat()
            except AdapterFailed:
                if self._failed is None:
                    raise
        # A server that has failed may have damaged a process that still runs.
        self._cluster.close()
        self._cluster, self._failed = self._adapter.start(), None
        return repeat()

    def _repeat(
        self, events: Sequence[tuple[NodeId, ForeignEvent]], states: Sequence[NodeState]
    ) -> None:
        try:
            last = self._cluster.repeat(len(states), events)
        except StepFailed as failed:
            raise failed.as_adapters_fault() from None
        for node, reply in last.items():
            self._require_state(node, cast(ObservedState, states[node - 1]), reply)

    def _require_state(self, node: NodeId, expected: ObservedState, reply: EventReply) -> None:
        found = self._reader.read_from(self._cluster, node, reply).state
        if self._shortcuts is None:  # nothing else here depends on fingerprints
            found = replace(found, fingerprint=expected.fingerprint)
        if found != expected:
            raise self._cluster.failed(
                f"the servers are not deterministic: after a reset and the same events, server "
                f"{node} is in another state: "
                f"{difference(ForeignStep(expected), ForeignStep(found))}",
                reply,
            )

    def occur(
        self, node: NodeId, state: NodeState, event: EnvironmentEvent
    ) -> Stepped[ForeignMessage]:
        return self._step(node, cast(ObservedState, state), event)

    def deliver(self, state: NodeState, message: ForeignMessage) -> Stepped[ForeignMessage]:
        return self._step(message.destination, cast(ObservedState, state), Arrival(message))

    def _step(
        self, node: NodeId, state: ObservedState, event: ForeignEvent
    ) -> Stepped[ForeignMessage]:
        try:
            (reply,) = self._cluster.perform(node, [event], from_start=False)
        except StepFailed as failed:
            self._failed = failed
            self.waste += waste_of(failed)
            unchanged: MonitoredStep = Step(node, state, observed_event(event), state, ())
            return Stepped(unchanged, (), failure_label(failed.how))
        learnt = self._reader.read_from(self._cluster, node, reply)
        after = learnt.state
        if after is not state and after.fingerprint == state.fingerprint and after == state:
            # A search knows an idle step by identity, which must not depend on a cache.
            learnt = replace(learnt, state=state)
        if self._shortcuts is not None:
            self._shortcuts.add(node, state.fingerprint, event, learnt.state.fingerprint)
        outcome = outcome_of(state, event, learnt, len(self.initial))
        step = monitored_step(node, state, event, outcome.state, outcome.outputs)
        return Stepped(step, outcome.messages)

    def arrival(self, message: ForeignMessage) -> ObservedEvent:
        return observed_event(Arrival(message))

    def backlog(self, state: NodeState) -> int:
        return cast(ObservedState, state).backlog

    def reads(self, state: NodeState) -> ReadProgress:
        return cast(ObservedState, state).reads


class MemoizedServers(AdapterServers):
    """Servers that take each step once, and afterwards recall it by the fingerprint before it.

    A server in the process stays behind while its steps are recalled. Before a new step, it catches
    up, or is reset and takes a shortcut.
    """

    _shortcuts: Shortcuts

    def __init__(self, setup: ForeignSetup) -> None:
        super().__init__(setup, shortcuts=True)
        self._known: dict[tuple[NodeId, str, ForeignEvent], Stepped[ForeignMessage]] = {}
        self._ahead: dict[NodeId, tuple[str, tuple[ForeignEvent, ...]]] = {}
        """A fingerprint, and the events that lead there from where the server in the process is."""
        self.is_misled = False
        """Whether the adapter has seemed to fail, as it does if its fingerprints omit something."""

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, ForeignMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Nothing happens until a step is new."""

    def _step(
        self, node: NodeId, state: ObservedState, event: ForeignEvent
    ) -> Stepped[ForeignMessage]:
        key, before = (node, state.fingerprint, event), state.fingerprint
        if (stepped := self._known.get(key)) is not None:
            after, ahead = _fingerprint_after(stepped), self._ahead.get(node)
            if after != before and ahead is not None and ahead[0] == before:
                self._ahead[node] = after, (*ahead[1], event)
            return stepped
        try:
            if self._ahead.get(node) != (before, ()):
                self._on_a_sound_process(partial(self._catch_up, node, state))
            stepped = self._known[key] = super()._step(node, state, event)
        except AdapterFailed:
            self.is_misled = True
            raise
        if stepped.failure is None:
            self._ahead[node] = _fingerprint_after(stepped), ()
        else:
            self._ahead.clear()
        return stepped

    def _catch_up(self, node: NodeId, state: ObservedState) -> None:
        way = self._shortcuts.to(node, state.fingerprint)
        others, self._ahead = self._ahead, {}  # after an error, no server's state is known
        end, missed = others.pop(node, (None, ()))
        is_near = end == state.fingerprint and len(missed) <= len(way)
        events = missed if is_near else way
        try:
            *_, reply = self._cluster.perform(node, events, from_start=not is_near)
        except StepFailed as failed:
            raise failed.as_adapters_fault() from None
        self._require_state(node, state, reply)
        self._ahead = others


def _fingerprint_after(stepped: Stepped[ForeignMessage]) -> str:
    return cast(ObservedState, stepped.step.after).fingerprint
