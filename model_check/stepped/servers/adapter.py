"""The servers behind an adapter, on which the searches of `model_check.simulator` take single runs.

`AdapterServers` sends each event to the adapter, and translates the reply (`_step`). A process
cannot be put into an earlier state. So `restore` resets the servers, repeats the events, and
verifies that they reach the expected states.

`started` and `drawn` return a copy with other library settings, or another *age*: the term and
index at which the cluster starts. All such copies use one `SharedProcess`.

Two mechanisms save round trips. `prefetch` sends the expected steps of a run in one batch, and
rewinds if the run takes another step. `MemoizedServers` answers repeated steps from a cache.

An *adapter* is a program that runs another Raft one event at a time. Its reply to ``init`` declares
what it can do. Its *fingerprint* of a server is a text that stands for the whole state.
"""

from collections.abc import Callable, Iterable, Sequence
from copy import copy
from dataclasses import replace
from functools import partial
from random import Random
from typing import Literal, Self, cast

from model_check.encoding.messages import AdapterMessage
from model_check.encoding.parts import MOST
from model_check.findings.promises import OpenCall
from model_check.findings.settings import SettingValue
from model_check.kernel.actions import Action
from model_check.kernel.node import Outcome
from model_check.raft.age import ClusterAge
from model_check.raft.custom_events import EventDeclaration
from model_check.simulator.ages import OLD_SHARE, draw_age, without_snapshot
from model_check.simulator.servers import Checks, Servers, Stepped
from model_check.stepped.confirming.determinism import (
    FEW_PROCESSES,
    NotRepeated,
    RunInputs,
    shown_nondeterminism,
)
from model_check.stepped.confirming.difference import difference
from model_check.stepped.confirming.failures import failure_label, waste_of
from model_check.stepped.confirming.memoized_monitor import MemoizedMonitor
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.step import AdapterStep, monitored_step
from model_check.stepped.protocol import core as core_adapter
from model_check.stepped.protocol.cluster import Cluster
from model_check.stepped.protocol.declarations import (
    ANSWERS_EVERY_READ,
    ASSUMED_ANSWERS,
    EVENT_TYPES,
    INITIAL_SNAPSHOT,
    NO_UNKNOWN_FETCHES,
    RECOVERS_FROM_ERRORS,
    REPAIRS_DAMAGE,
    RESENDS_SNAPSHOTS,
    SPLIT_WRITES,
)
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
    allows_sole_voter,
    observed_event,
)
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import EventReply, InitOk, ResetOk
from model_check.stepped.protocol.schedule import local_event
from model_check.stepped.protocol.settings import ChosenSettings, free_settings, options_for
from model_check.stepped.protocol.states import ReadProgress
from model_check.stepped.protocol.step_failure import RESET, StepFailed
from model_check.stepped.servers.prefetch import Prefetch
from model_check.stepped.servers.process import SharedProcess
from model_check.stepped.servers.settings import draw_settings
from model_check.stepped.servers.shortcuts import Shortcuts
from model_check.stepped.setup import AdapterSetup, judgeable
from raft_ref import NodeId, NodeState
from raft_ref.disk import WriteCompleted
from raft_ref.event_kinds import EnvironmentEvent
from spec.extensions.membership.unique_ids import UNIQUE_IDS
from spec.extensions.timers.milestones import RESET_BY_REFUSED_CANDIDATE
from spec.milestones import STORE_REPORTED, WRITE_ACKNOWLEDGED, reachable_milestones
from spec.monitor.checker import RuleChecker
from spec.monitor.profiles import ProfileError
from spec.monitor.run import MonitoredStep
from spec.observation.events import ObservedEvent

MOST_DRAWS = 4
"""The number of refused ages after which a run starts from a new cluster."""
MOST_REFUSED_SETTINGS = 12
"""The number of refused draws after which a run gets the adapter's fixed settings."""

type _Events = Iterable[tuple[NodeId, AdapterEvent]]


def provided_events(init: InitOk) -> frozenset[type]:
    """The classes of the events that an adapter can cause."""
    kinds = {**EVENT_TYPES, "disk": WriteCompleted}
    return frozenset(kinds[name] for name in init.provided & kinds.keys())


class AdapterServers(Servers[AdapterMessage]):
    """The servers of one adapter process, with one age and settings. Call `close` at the end.

    With ``shortcuts``, a state is restored by the shortest known events to its fingerprint, not by
    the whole run. A failure may then be due to fingerprints that omit something, so try again
    without.

    Raises:
        AdapterFailed: here or later, if the adapter is at fault.
    """

    def __init__(self, setup: AdapterSetup, *, shortcuts: bool = False) -> None:
        self.given = setup
        self._adapter = setup.adapter
        self.process = SharedProcess(self._adapter)
        self._memoized: list[MemoizedServers] = []
        """The last result of `memoized`, if any. Servers of all ages share this list."""
        self._checkers: dict[tuple[frozenset[str], frozenset[str]], RuleChecker] = {}
        """The rule checkers, by features and hidden fields; shared for their caches."""
        reader = StepReader.of(self._adapter, self._cluster)
        try:
            self._declare(reader)
        except ProfileError:
            self._cluster.close()
            raise
        self.outcome: AdapterOutcome | None = None
        """The outcome of the last step that the process has taken."""
        self._begin(reader, shortcuts=shortcuts)

    def _declare(self, reader: StepReader) -> None:
        """Set the attributes that depend on the adapter's declarations, and so on its settings."""
        setup = self.given.declaring(reader.init.features)
        if (checker := self._checkers.get(key := (setup.features, reader.hidden))) is None:
            checker = self._checkers[key] = setup.checker(reader.hidden)
        # The settings that the user has not fixed, and that a run may therefore draw.
        self._free = free_settings(reader.init.settings, dict(self._adapter.options))
        self.setup = setup.space
        self.settings = tuple(setting.in_force for setting in self._free)
        # A *milestone* is a kind of step whose occurrence is recorded, such as an election.
        reports = reader.init.reports
        may_occur = {
            RESET_BY_REFUSED_CANDIDATE: reader.initial[0].reports_timer,
            WRITE_ACKNOWLEDGED: "answers" in reports and ASSUMED_ANSWERS not in reports,
            STORE_REPORTED: setup.space.key_value,
        }
        noted = tuple(milestone for milestone in may_occur if may_occur[milestone])
        self.checks = Checks(
            checker=checker,
            properties=judgeable(setup.space.run_properties, reader.hidden)[0],
            milestones=reachable_milestones(setup.features, has_disk="disk" not in reader.hidden)
            + noted,
            baseline=setup.baseline,
            base=setup.base.of_new_run if setup.base else None,
            monitor=MemoizedMonitor,
            key_value=setup.space.key_value,
            promises=frozenset(
                promise.label for promise in reader.init.promises if setup.space.rules
            ),
        )
        self.events = provided_events(reader.init)
        self.custom_events = reader.custom.events
        self.promises = {promise.name: promise for promise in reader.init.promises}
        self.are_alike = all(len({*setting.values}) == 1 for setting in reader.init.settings)
        self.has_unique_ids = UNIQUE_IDS in reader.init.requires
        self.is_white_box = self._adapter.command == core_adapter.COMMAND
        self.splits_writes = SPLIT_WRITES in reader.init.reports
        self.resends_snapshots = RESENDS_SNAPSHOTS in reader.init.reports
        self.answers_every_read = ANSWERS_EVERY_READ in reader.init.reports
        self.no_unknown_fetches = NO_UNKNOWN_FETCHES in reader.init.reports
        self.recovers_from_errors = RECOVERS_FROM_ERRORS in reader.init.reports
        self.repairs_damage = REPAIRS_DAMAGE in reader.init.reports

    def _begin(self, reader: StepReader, *, shortcuts: bool) -> None:
        """Set the attributes that depend on the initial states, which ``reader`` has just read."""
        self.reader = reader
        self.initial = reader.initial
        self._age = self._cluster.age
        fingerprints = [state.fingerprint for state in reader.initial]
        self._shortcuts = Shortcuts(fingerprints) if shortcuts else None

    @property
    def _cluster(self) -> Cluster:
        return self.process.cluster

    @property
    def waste(self) -> int:
        """The time lost to crashed or hung servers in all runs of this process, in steps."""
        return self.process.waste

    def close(self) -> None:
        """End the processes."""
        self._cluster.close()
        for servers in self._memoized:
            servers.close()

    def drawn(self, chance: Random) -> Self:
        """Return servers with random settings and a random initial term and index, as far as the
        adapter offers these. A draw that it refuses is repeated."""
        return self._with_drawn_settings(chance)._with_drawn_age(chance)

    def _with_drawn_settings(self, chance: Random) -> Self:
        for _ in range(MOST_REFUSED_SETTINGS if self._free else 0):
            if (settings := draw_settings(self._free, chance)) is None:
                break
            if servers := self.with_settings(settings):
                return servers
        return self

    def _with_drawn_age(self, chance: Random) -> Self:
        if INITIAL_SNAPSHOT not in self.reader.init.provided or chance.random() >= OLD_SHARE:
            return self
        for _ in range(MOST_DRAWS):
            age = draw_age(chance, MOST)
            if servers := self.aged(age if self.setup.bounds.snapshots else without_snapshot(age)):
                return servers
        return self

    def aged(self, age: ClusterAge | None) -> Self | None:
        """Return servers that start at ``age``, in the same process; None if they cannot."""
        return self.started(age, self._chosen)

    def with_settings(
        self, settings: Sequence[SettingValue], *, others: Literal["default", "fixed"] = "default"
    ) -> Self | None:
        """Return servers with these ``settings``, in the same process; None if the adapter refuses.
        The ``others`` get the library's defaults, or the adapter's fixed values."""
        # An adapter without settings need not know the option that chooses the defaults.
        if others == "default" and self._free:
            return self.started(self.setup.age, options_for(settings))
        return self.started(self.setup.age, tuple(setting.as_option for setting in settings))

    @property
    def _chosen(self) -> ChosenSettings:
        return self.given.adapter.settings

    def started(self, age: ClusterAge | None, chosen: ChosenSettings) -> Self | None:
        """Return servers with this age and these settings, in the same process; None if refused."""
        if (age, chosen) == (self.setup.age, self._chosen):
            return self
        if (reader := self.process.begin_at(age, chosen)) is None:
            return None
        other = copy(self)
        other.given = self.given.aged(age)
        other.setup = replace(self.setup, age=age)
        if chosen != self._chosen:
            # New settings may bring an asynchronous disk, with which a sole voter cannot be
            # checked.
            if len(self._adapter.initial_voters) == 1 and not allows_sole_voter(reader.initial[0]):
                return None
            try:
                other.given = other.given.configured_like(reader.initial)
                other._declare(reader)
            except ProfileError as error:
                self.process.note_failed_start(str(error), chosen)
                return None
        other._begin(reader, shortcuts=self._shortcuts is not None)
        return other

    def _resetting(self, work: Callable[[], None]) -> None:
        """Do ``work`` on a process whose resets give the initial states of these servers."""
        self.process.resetting(self._age, self._chosen, work)

    def memoized(self) -> Servers[AdapterMessage] | None:
        """Return these servers with cached steps, in a process of their own; None once the cache
        has proved wrong. The result is valid until a call for another age or other settings."""
        if not self._memoized:
            self._memoized.append(MemoizedServers(self.given))
        (last,) = self._memoized
        if last.is_misled or (servers := last.started(self.setup.age, self._chosen)) is None:
            last.is_misled = True
            return None
        self._memoized[0] = servers
        return servers

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, AdapterMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Reset the servers and repeat the actions, all in one exchange."""
        if self._shortcuts is None:
            events = [
                node_event for node_event in map(local_event, actions) if node_event is not None
            ]
        else:
            events = [
                (node, event)
                for node, state in enumerate(cast("Sequence[ObservedState]", states), start=1)
                for event in self._shortcuts.to(node, state.fingerprint)
            ]
        self._resetting(partial(self._repeat, events, states))

    def prefetch(
        self,
        actions: Iterable[Action[EnvironmentEvent, AdapterMessage]],
        states: Sequence[NodeState],
        expected: Iterable[Action[EnvironmentEvent, AdapterMessage]],
    ) -> None:
        """Let the adapter take the ``expected`` actions in one exchange, unless it is ahead."""
        # A subclass caches or measures single steps, and a shortcut is not the run's history.
        is_plain = type(self) is AdapterServers and self._shortcuts is None
        if is_plain and self.process.may_prefetch and self.process.prefetch is None:
            past, future = (filter(None, map(local_event, part)) for part in (actions, expected))
            self._send_ahead(Prefetch(past, states, future))

    def _send_ahead(self, ahead: Prefetch) -> None:
        """Send the next batch of ``ahead``. If that fails, its steps are taken one by one on a new
        process: the run may never take the step that has failed."""
        self.process.prefetch = None
        if len(events := ahead.next_batch()) < 2:  # a batch of one saves no round trip
            return
        try:
            ahead.replies += self._cluster.perform_all(events)
        except AdapterFailed as failed:
            ahead.fault = failed
        except StepFailed as failed:
            reason = (
                f"server {failed.node} failed on a step, but not when it was repeated: {failed}"
            )
            fault = AdapterFailed(reason, failed.request, stderr=failed.stderr)
            ahead.fault = self._not_repeated(fault, (*ahead.history(), *events))
        if ahead.fault:
            self.process.may_prefetch = False
            self.process.replace()
            self._rewind(ahead)
        self.process.prefetch = ahead

    def _rewind(self, ahead: Prefetch) -> None:
        """Return the servers to the states that the run has reached, and end the prefetch."""
        self._resetting(partial(self._repeat, ahead.history(), ahead.states))

    def _prefetched(
        self, ahead: Prefetch, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> tuple[AdapterOutcome, MonitoredStep]:
        """Return the result of a step while the servers are ``ahead`` of the run."""
        if ahead.events[0] != (node, event):
            self._rewind(ahead)
            return self.reader.taken(self._cluster, node, state, event)
        # A failed batch is retaken step by step. If no step fails again, its fault is raised below.
        reply = None if ahead.fault else ahead.replies.popleft()
        outcome, step = self.reader.taken(self._cluster, node, state, event, reply)
        ahead.advance(outcome.state)
        if not ahead.events:
            if ahead.fault:
                raise ahead.fault
            self._send_ahead(ahead)
        return outcome, step

    def _repeat(
        self, events: Sequence[tuple[NodeId, AdapterEvent]], states: Sequence[NodeState]
    ) -> None:
        try:
            last = self._cluster.repeat(len(states), events)
        except StepFailed as failed:
            raise self._new_failure(failed, events) from None
        for node, reply in last.items():
            self._require_state(node, cast(ObservedState, states[node - 1]), reply, events)

    def _new_failure(self, failed: StepFailed, events: _Events) -> AdapterFailed:
        """The exception for a server that has failed while ``events`` were repeated."""
        fault = failed.as_adapters_fault()
        # A failed reset is the adapter's fault. An event that had passed before hints at
        # nondeterminism.
        return fault if failed.position == RESET else self._not_repeated(fault, events)

    def _not_repeated(self, failed: AdapterFailed, events: _Events) -> NotRepeated:
        inputs = RunInputs(self.given.adapter, tuple(events))
        return inputs.not_repeated(failed, is_certain=self._shortcuts is None)

    def _require_state(
        self, node: NodeId, expected: ObservedState, reply: EventReply, events: _Events
    ) -> None:
        found = self.reader.read_from(self._cluster, node, reply).state
        if self._shortcuts is None:  # nothing else here depends on fingerprints
            found = replace(found, fingerprint=expected.fingerprint)
        if found != expected:
            fault = (
                f"a reset of server {node} does not restore its initial state"
                if isinstance(reply, ResetOk)
                else "the servers are not deterministic: after a reset and the same events, "
                f"server {node} is in another state"
            )
            changed = difference(AdapterStep(expected), AdapterStep(found))
            raise self._not_repeated(self._cluster.failed(f"{fault}: {changed}", reply), events)

    def occur(
        self, node: NodeId, state: NodeState, event: EnvironmentEvent
    ) -> Stepped[AdapterMessage]:
        return self._step(node, cast(ObservedState, state), event)

    def deliver(self, state: NodeState, message: AdapterMessage) -> Stepped[AdapterMessage]:
        return self._step(message.destination, cast(ObservedState, state), Arrival(message))

    def _step(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> Stepped[AdapterMessage]:
        try:
            if ahead := self.process.prefetch:
                outcome, step = self._prefetched(ahead, node, state, event)
            else:
                outcome, step = self.reader.taken(self._cluster, node, state, event)
        except StepFailed as failed:
            self.process.failed = failed
            self.outcome = Outcome(state, failure=failed.description)
            self.process.waste += waste_of(failed)
            unchanged = monitored_step(node, state, event, state, ())
            return Stepped(unchanged, (), failure_label(failed.how))
        self.outcome = outcome
        for message in outcome.messages:
            self.process.sent.add(message.kind)
        if self._shortcuts is not None:
            self._shortcuts.add(node, state.fingerprint, event, outcome.state.fingerprint)
        return Stepped(step, outcome.messages)

    def arrival(self, message: AdapterMessage) -> ObservedEvent:
        return observed_event(Arrival(message))

    def arrival_from(self, sender: NodeState, message: AdapterMessage) -> ObservedEvent:
        return observed_event(Arrival(message), sender)

    def allows_sole_voter(self, state: NodeState) -> bool:
        return allows_sole_voter(state)

    def backlog(self, state: NodeState) -> int:
        return cast(ObservedState, state).backlog

    def is_busy(self, state: NodeState) -> bool:
        return cast(ObservedState, state).is_busy

    def due(self, state: NodeState) -> Sequence[EnvironmentEvent]:
        return cast(ObservedState, state).due

    def offered(self, state: NodeState) -> Sequence[tuple[EventDeclaration, int | None]]:
        return cast(ObservedState, state).offered

    def open_calls(self, state: NodeState) -> Sequence[OpenCall]:
        return cast(ObservedState, state).open_calls

    def reads(self, state: NodeState) -> ReadProgress:
        return cast(ObservedState, state).reads

    def free_read(self, state: NodeState) -> int:
        return self.reads(state).free_id()


class MemoizedServers(AdapterServers):
    """Servers that take each step once, and afterwards recall it by the fingerprint before it.

    A server in the process stays behind while its steps are recalled. Before a new step, it catches
    up, or is reset and takes a shortcut.
    """

    _shortcuts: Shortcuts

    def __init__(self, setup: AdapterSetup) -> None:
        super().__init__(setup, shortcuts=True)

    def _begin(self, reader: StepReader, *, shortcuts: bool) -> None:
        super()._begin(reader, shortcuts=shortcuts)
        self._known: dict[tuple[NodeId, str, AdapterEvent], Stepped[AdapterMessage]] = {}
        self._ahead: dict[NodeId, tuple[str, tuple[AdapterEvent, ...]]] = {}
        """For each server: the fingerprint that the run has reached, and the cached events that the
        server in the process must still take to get there."""
        self.is_misled = False
        """Whether a cached run has failed to repeat, as it does if fingerprints omit state."""

    def restore(
        self,
        actions: Iterable[Action[EnvironmentEvent, AdapterMessage]],
        states: Sequence[NodeState],
    ) -> None:
        """Do nothing: a server is restored only when it must take a new step."""

    def _step(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> Stepped[AdapterMessage]:
        key = (node, state.fingerprint, event)
        before = state.fingerprint
        if (stepped := self._known.get(key)) is not None:
            after = _fingerprint_after(stepped)
            ahead = self._ahead.get(node)
            # The server in the process misses this step, and must take it before any new one.
            if after != before and ahead is not None and ahead[0] == before:
                self._ahead[node] = after, (*ahead[1], event)
            return stepped
        try:
            if self._ahead.get(node) != (before, ()):
                self._resetting(partial(self._catch_up, node, state))
            stepped = self._known[key] = super()._step(node, state, event)
        except AdapterFailed as failed:
            self.is_misled = True
            if shown := shown_nondeterminism(failed, FEW_PROCESSES):
                raise shown from None
            raise
        if stepped.failure is None:
            self._ahead[node] = _fingerprint_after(stepped), ()
        else:
            self._ahead.clear()
        return stepped

    def _catch_up(self, node: NodeId, state: ObservedState) -> None:
        """Bring the server in the process to ``state``. It takes the steps that it has missed, or
        is reset and takes the shortest known path, whichever needs fewer events."""
        way = self._shortcuts.to(node, state.fingerprint)
        others, self._ahead = self._ahead, {}  # after an error, no server's state is known
        end, missed = others.pop(node, (None, ()))
        is_near = end == state.fingerprint and len(missed) <= len(way)
        events = missed if is_near else way
        from_start = ((node, event) for event in way)
        try:
            reply = self._cluster.catch_up(() if is_near else (node,), {node: events})[node]
        except StepFailed as failed:
            raise self._new_failure(failed, from_start) from None
        self._require_state(node, state, reply, from_start)
        self._ahead = others


def _fingerprint_after(stepped: Stepped[AdapterMessage]) -> str:
    return cast(ObservedState, stepped.step.after).fingerprint
