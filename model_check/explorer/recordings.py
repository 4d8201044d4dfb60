"""Loads the saved run of a bug in another Raft, so that the explorer can show it without that Raft.

The explorer steps through runs in a browser, where a library in Go or Rust cannot run. A *schedule*
is the list of a run's actions, and a *trace* is a real cluster's log of its steps.

A recording is a schedule, and the server's state and outputs after each step, as JSON.
`read_recording` turns that into servers that look their steps up in a table, by server, state and
event; any other step is impossible. A recording holds no verdict: rules and properties are checked
when it is shown. A finding that was made in a trace is kept as that trace.

``python -m tests.regenerate findings`` writes the recordings in ``findings/``.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from pathlib import Path

import msgspec
from msgspec import Struct

from model_check.encoding.messages import AdapterMessage, understood
from model_check.explorer.address import UNBOUNDED
from model_check.explorer.subjects import ExploredSubject, implementation_subject
from model_check.findings.promises import BrokenPromise
from model_check.kernel.node import Node, Outcome
from model_check.raft.check import Setup
from model_check.stepped.confirming.losses import RunLosses
from model_check.stepped.confirming.step import AdapterStep, outcome_of
from model_check.stepped.exploring.table import LocalEvent
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.observed import (
    NO_READS,
    AdapterEvent,
    AdapterOutcome,
    AdapterOutput,
    Arrival,
    ObservedState,
)
from model_check.stepped.protocol.process import STEP_TIMEOUT
from model_check.stepped.protocol.schedule import Schedule, local_event, parse_schedule
from model_check.stepped.protocol.states import ReadProgress
from model_check.stepped.schedules.steps import TextSchedule
from model_check.stepped.setup import AdapterSetup
from raft_ref import Apply, Members, NodeId, PersistentState, ReadReady, Restart, Restore, RoleName
from raft_ref.disk import AsyncDisk, Write
from spec.monitor.profiles import Profile, profile_named
from spec.observation.observed_step import BARE_ROLES

DIRECTORY = Path(__file__).with_name("findings")


class FindingDisk(Struct):
    """An asynchronous disk."""

    durable: PersistentState
    waiting: tuple[AdapterMessage, ...]
    writes: list[tuple[PersistentState, list[int]]]
    """Each pending write, with the indexes in `waiting` of its messages that the rules can read."""

    def added_to(self, state: ObservedState) -> ObservedState:
        """``state`` with this disk."""
        read = [*map(understood, self.waiting)]
        writes = tuple(
            Write(stored, tuple(filter(None, (read[each] for each in places))))
            for stored, places in self.writes
        )
        return replace(state, disk=AsyncDisk(self.durable, writes), waiting=self.waiting)


class FindingStep(Struct, omit_defaults=True):
    """The state of a server after a step, and its outputs."""

    persistent: PersistentState
    role: RoleName
    commit_index: int
    messages: tuple[AdapterMessage, ...] = ()
    applied: tuple[Apply, ...] = ()
    redirect: int | None = None
    failure: str | None = None
    restored: Restore | None = None
    answers: tuple[ReadReady, ...] = ()
    reads: ReadProgress = NO_READS
    disk: FindingDisk | None = None
    members: Members | None = None
    """Only in a run that ends in a broken rule on members. Nothing else reads them."""
    broken: tuple[BrokenPromise, ...] = ()


class FindingRecord(Struct, omit_defaults=True):
    """A run of an implementation."""

    name: str
    profile: str
    hidden: list[str]
    schedule: msgspec.Raw
    initial: list[FindingStep]
    steps: list[FindingStep]
    """One for each action that is no loss."""
    features: list[str] = []


@cache
def finding_files() -> dict[str, Path]:
    """By the name of a finding's page: its recording (``.json``), or its trace."""
    files = sorted(DIRECTORY.iterdir())
    return {each.name.removesuffix(".gz").rpartition(".")[0]: each for each in files}


def setup_for(
    schedule: Schedule | TextSchedule, command: tuple[str, ...], profile: Profile
) -> AdapterSetup:
    """The adapter ``command`` with the servers, options and network of ``schedule``, unbounded."""
    servers = schedule.servers
    network = schedule.network
    options = tuple(sorted(schedule.options.items()))
    adapter = Adapter(command=command, servers=servers, options=options, step_timeout=STEP_TIMEOUT)
    space = Setup(
        bounds=replace(UNBOUNDED, servers=servers, voters=schedule.voters, learners=True),
        age=schedule.age,
        network=network.name,
        max_in_flight=network.max_in_flight,
        loss=network.loss,
    )
    return AdapterSetup(adapter=adapter, space=space, profile=profile)


@cache
def read_recording(path: Path) -> tuple[ExploredSubject, Schedule]:
    """Servers that take the steps of a recording, and its actions."""
    recording = msgspec.json.decode(path.read_bytes(), type=FindingRecord)
    schedule = parse_schedule(bytes(recording.schedule))
    setup = setup_for(schedule, ("./adapter",), profile_named(recording.profile)).declaring(
        recording.features
    )
    node = _RecordedNode(recording, schedule)
    hidden = frozenset(recording.hidden)
    subject = implementation_subject("recording", recording.name, setup, hidden, lambda _: node)
    return subject, schedule


class _RecordedNode(Node[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]):
    """Servers that can take the recorded steps, and no others."""

    def __init__(self, recording: FindingRecord, schedule: Schedule) -> None:
        self._initial = [_adapter_step(each, 0).state for each in recording.initial]
        self._outcomes: dict[LocalEvent, tuple[AdapterOutcome, ...]] = {}
        states = dict(enumerate(self._initial, start=1))
        losses = RunLosses(self.count)
        steps = zip(filter(None, map(local_event, schedule.actions)), recording.steps, strict=True)
        for number, ((node, event), step) in enumerate(steps, start=1):
            outcome = outcome_of(states[node], event, _adapter_step(step, number), self.count)
            if step.failure is not None:
                outcome = Outcome(states[node], failure=step.failure)
            outcome = losses.follow(node, states[node], event, outcome)
            self._outcomes[node, states[node], event] = (outcome,)
            states[node] = outcome.state

    @property
    def count(self) -> int:
        return len(self._initial)

    def initial(self, node: NodeId) -> ObservedState:
        return self._initial[node - 1]

    def events(self, node: NodeId, state: ObservedState) -> Iterator[AdapterEvent]:
        own = (event for at, before, event in self._outcomes if (at, before) == (node, state))
        return (event for event in own if not isinstance(event, Arrival))

    def outcomes(
        self, node: NodeId, state: ObservedState, event: AdapterEvent
    ) -> tuple[AdapterOutcome, ...]:
        return self._outcomes.get((node, state, event), ())

    def arrival(self, message: AdapterMessage) -> tuple[NodeId, AdapterEvent]:
        return message.destination, Arrival(message)

    def sender(self, message: AdapterMessage) -> NodeId:
        return message.source

    def is_restart(self, event: AdapterEvent) -> bool:
        return isinstance(event, Restart)


def _adapter_step(step: FindingStep, number: int) -> AdapterStep:
    """Convert a recorded step. Its number is the fingerprint, since hidden state may differ."""
    role = BARE_ROLES[step.role]
    state = ObservedState(
        step.persistent,
        role,
        step.commit_index,
        fingerprint=str(number),
        reads=step.reads,
        members=step.members,
        members_on_arrival=True,  # as declared by every adapter whose members are recorded
    )
    if step.disk is not None:
        state = step.disk.added_to(state)
    return AdapterStep(
        state,
        step.messages,
        step.applied,
        step.redirect,
        step.restored,
        step.answers,
        broken=step.broken,
    )
