"""The syntax tree of a text schedule: a run of a Raft cluster that people can read and write.

Each line is an event (``timeout 1``), the fate of a message (``deliver RequestVote 1 -> 2``), or an
expectation about a server. `parser` makes these types, and `interpreter` plays them on a Raft.
``spec/formats/schedule_format.md`` has the language.

A *healing phase* is a fault-free stretch in which the cluster must make progress. The *core* is
raft-ref's own Raft, and an *adapter* runs another one.
"""

import json
from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field, replace
from functools import partial
from typing import Literal, NamedTuple

from model_check.encoding.messages import ADAPTER_TYPES, AdapterMessage
from model_check.encoding.spelling import kind_spelt
from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload
from model_check.raft.age import ClusterAge
from model_check.raft.custom_events import as_custom
from model_check.simulator.configurations import change_towards
from model_check.stepped.protocol.observed import ObservedState
from model_check.stepped.protocol.schedule import NetworkPart
from raft_ref import ChangeRequest, Compact, LeaseExpired, NodeId, ReadRequest, Restart, role_name
from raft_ref.event_kinds import KINDS_BY_TYPE, KINDS_BY_WORD, EnvironmentEvent, EventKind

CRASH = "crash"
"""A synonym of ``restart``. Saved schedules use this word."""
EVENT_WORDS: Mapping[str, EventKind] = {**KINDS_BY_WORD, CRASH: KINDS_BY_TYPE[Restart]}
"""The event for the first word of a line. An omitted number is 0; see `EventStep.event_at`."""
LEASES = "leases"
"""In the setting ``manual``: leases expire only where the schedule says so, even too late."""
WRITES = "writes"
"""In the setting ``manual``: writes are completed only where the schedule says so."""
APPLIES = "applies"
"""In the setting ``manual``: a thread that applies takes a turn only where the schedule says so."""
BURST_END = r"([A-Za-z_]{0,20})([1-9][0-9]{0,17})"
"""Matches either end of a range such as ``v3 to v67``: a prefix and a number."""
GROUPS = ("voters", "outgoing", "learners")
"""The fields of `Members`, as the words of ``change`` and ``expect``."""


def _group(name: str, state: ObservedState) -> list[NodeId]:
    return sorted(getattr(state.members, name))


OBSERVATIONS: Mapping[str, tuple[str, Callable[[ObservedState], object]]] = {
    "role": ("role", lambda state: role_name(state.role)),
    "term": ("current_term", lambda state: state.current_term),
    "vote": ("voted_for", lambda state: state.voted_for),
    "commit": ("commit_index", lambda state: state.commit_index),
    "last": ("log", lambda state: state.log.last_index),
    "snapshot": ("log", lambda state: state.log.snapshot_index),
    "reads": ("read", lambda state: len(state.reads.pending)),
    "log": ("log", lambda state: [entry.term for entry in state.log.entries]),
    **{name: ("members", partial(_group, name)) for name in GROUPS},
}
"""For each word after ``expect``: the field that must be observable, and how to read its value."""


# For each kind of message, its counterpart in a Raft whose followers fetch entries.
_PULLED = {
    "AppendEntries": "raft.FetchReply",
    "AppendEntriesReply": "raft.Fetch",
    "raft.InstallSnapshot": "raft.FetchSnapshotReply",
}


class FieldTest(NamedTuple):
    """A comparison of something named with a constant."""

    name: str
    operator: str
    value: object

    def accepts(self, found: object) -> bool:
        """Whether the value ``found`` meets the expectation."""
        if self.operator == "=":
            return found == self.value
        if not (isinstance(found, int) and isinstance(self.value, int)):
            return False
        return found < self.value if self.operator == "<" else found > self.value

    def __str__(self) -> str:
        return f"{self.name}{self.operator}{json.dumps(self.value)}"


def fields_of(message: AdapterMessage) -> dict[str, object]:
    """The fields that a line can test. An array stands for its length."""
    fields: dict[str, object] = {
        name: len(value) if isinstance(value, list) else value
        for name, value in json.loads(message.fields).items()
        if name.isidentifier() and name.isascii() and not isinstance(value, dict)
    }
    if message.kind in ("AppendEntries", "AppendEntriesReply", "raft.Fetch", "raft.FetchReply"):
        fields.setdefault("round", 0)
    return fields


@dataclass(frozen=True)
class EventStep:
    """The environment causes an event."""

    node: NodeId
    event: EnvironmentEvent
    is_goal: bool = False
    """Whether a change names the members to move towards, not the next configuration."""

    def event_at(self, state: ObservedState, features: Collection[str]) -> EnvironmentEvent:
        """The event, with the default in ``state`` for a number that the line does not give."""
        if (custom := as_custom(self.event)) and custom.like:
            return custom.in_place_of(replace(self, event=custom.like).event_at(state, features))
        match self.event:
            case ChangeRequest(goal) if self.is_goal:
                return change_towards(goal, state.log, features)
            case Compact(0):
                return Compact(state.commit_index)
            case ReadRequest(0):
                return ReadRequest(state.reads.free_id())
            case LeaseExpired(0):
                return LeaseExpired(state.reads.round)
            case event:
                return event


@dataclass(frozen=True)
class MessageStep:
    """Messages on a link arrive, or are lost."""

    verb: Literal["deliver", "redeliver", "lose"]
    position: int | None
    """Among the matching messages: 0 is the oldest, -1 the newest; None stands for all."""
    kind: str | None
    source: NodeId
    destination: NodeId
    tests: tuple[FieldTest, ...] = ()

    def matches(self, message: AdapterMessage) -> bool:
        """Whether ``message`` has this link, kind and fields."""
        if (message.source, message.destination) != (self.source, self.destination):
            return False
        fields = fields_of(message) if self.tests else {}
        is_of_kind = self.kind is None or message.kind in (self.kind, kind_spelt(self.kind))
        # Another implementation need not have names of its own.
        optional = "name" if message.kind in ADAPTER_TYPES else None
        return is_of_kind and all(
            test.accepts(fields[test.name]) if test.name in fields else test.name == optional
            for test in self.tests
        )

    def pulled(self) -> MessageStep | None:
        """Return this step for a Raft whose followers pull; None if it has no such message."""
        if self.kind not in _PULLED or FieldTest("success", "=", False) in self.tests:
            return None
        tests = (
            test._replace(name="last_log_index") if test.name == "match_index" else test
            for test in self.tests
            if test.name != "success"
        )
        return replace(self, kind=_PULLED[self.kind], tests=tuple(tests))


@dataclass(frozen=True)
class SettleStep:
    """All messages between these servers arrive, until there are none."""

    nodes: frozenset[NodeId]


@dataclass(frozen=True)
class HealStep:
    """A healing phase, without the servers that are ``down``."""

    down: frozenset[NodeId]
    workload: HealingWorkload = "all"
    """The requests that are tried first."""
    fault: LastingFault | None = None
    """The fault that lasts during the phase."""


@dataclass(frozen=True)
class ExpectStep:
    """An assertion about one of the `OBSERVATIONS` of a server."""

    node: NodeId
    test: FieldTest


type ScheduleStep = EventStep | MessageStep | SettleStep | HealStep | ExpectStep


class ScheduleLine(NamedTuple):
    """A step, how often it is taken, and where it is written."""

    number: int
    text: str
    step: ScheduleStep
    times: int


@dataclass(kw_only=True)
class TextSchedule:
    """The settings and the steps of a schedule."""

    servers: int = 3
    voters: int | None = None
    network: NetworkPart = field(default_factory=lambda: NetworkPart(name="replayable"))
    options: dict[str, str] = field(default_factory=dict)
    """For an adapter."""
    core: dict[str, str] = field(default_factory=dict)
    """For a core: its settings, and those of its `model_check.raft.named_core.NamedCore`."""
    manual: set[str] = field(default_factory=set)
    """`WRITES`, `LEASES`, `APPLIES`, and the kinds of messages that only a line delivers."""
    finding: str = field(default="", compare=False)
    """The comment in the first line, which names the finding of a saved run."""
    lines: list[ScheduleLine] = field(default_factory=list)
    age: ClusterAge | None = None
