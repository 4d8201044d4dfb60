"""The states, events and outputs of another Raft's server, in the types of raft-ref's own Raft.

That server runs behind an *adapter*, which reports on it in JSON (`states`, `replies`). Once
translated into these types, it is checked by the same properties and rules of `spec` as raft-ref's
own Raft, the *core*, and the same code displays its runs.

The types extend the core's by what only an adapter has: messages of unknown kinds, events that it
declares itself, and a *fingerprint* that stands for the state which it does not show.
"""

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal, cast

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.messages import (
    TERMLESS_HEARTBEAT,
    AdapterMessage,
    MessagePart,
    message_in,
    relayed_read,
    term_in,
    understood,
)
from model_check.findings.promises import BrokenPromise, OpenCall
from model_check.findings.settings import SettingValue
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.node import Outcome
from model_check.raft.custom_events import EventDeclaration, as_custom
from model_check.stepped.protocol.settings import RunSettings
from model_check.stepped.protocol.states import ReadProgress
from model_check.stepped.protocol.timers import TimerOutput
from raft_ref import (
    Apply,
    ElectionTimeout,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    ReadLost,
    ReadReady,
    Receive,
    Restore,
    Send,
)
from raft_ref.event_kinds import EnvironmentEvent
from spec.describe import servers_text
from spec.extensions.disk.losable import Losable
from spec.observation.answers import ClientAnswer
from spec.observation.events import (
    HarmlessMessage,
    ObservedEvent,
    TermlessHeartbeat,
    UnknownMessage,
)
from spec.observation.extensions.disk import Acknowledged, ReportedState, disk_of
from spec.observation.key_value import StoreOutput
from spec.observation.records import monitor_record

NO_READS = ReadProgress(pending=frozenset(), round=0)


@dataclass(frozen=True, slots=True)
class ObservedState(ReportedState):
    """The observable state of a server behind an adapter.

    A field that cannot be observed has its initial value. States that look the same are
    distinguished by `fingerprint`.
    """

    fingerprint: str = ""
    waiting: tuple[AdapterMessage, ...] = ()
    """The messages that wait for a write. `disk` also lists those whose kind the rules can read."""
    reads: ReadProgress = NO_READS
    backlog: int = 0
    """The number of items that wait for the thread that applies."""
    sole_voter_waits: bool = False
    """Whether the adapter declares `SOLE_VOTER_WAITS`."""
    harmless_kinds: frozenset[str] = frozenset()
    """The kinds of message that the adapter declares harmless in `InitOk`."""
    has_wide_limits: bool = False
    """Whether the adapter was started with the option `WIDE_LIMITS`."""
    settings: RunSettings | None = field(default=None, compare=False, repr=False)
    """The settings of the run, if this is an initial state of an adapter that declares settings."""
    due: tuple[EnvironmentEvent, ...] = ()
    """The custom events that the application owes."""
    offered: tuple[tuple[EventDeclaration, int | None], ...] = ()
    """The custom events that matter now, each with its argument."""
    open_calls: tuple[OpenCall, ...] = ()
    members_on_arrival: bool = False
    """Whether the adapter declares `MEMBERS_ON_ARRIVAL`."""
    is_busy: bool = False
    """Whether the server must take its `due` events before it can crash."""
    losable: Losable | None = field(default=None, repr=False)
    """The changes that a crash may undo, in a search that merges runs with equal states. The
    checker derives them; see `model_check.stepped.confirming.losses`."""

    @property
    def as_reported(self) -> ObservedState:
        """The state as the adapter has reported it, without `losable`."""
        return self if self.losable is None else replace(self, losable=None)

    @property
    def outstanding_writes(self) -> int:
        """The number of writes that the disk has not completed yet."""
        return 0 if self.disk is None else len(self.disk.writes)

    @property
    def has_pending_work(self) -> bool:
        """Whether the server has outstanding writes, due events, or entries yet to be applied."""
        return bool(self.due or self.backlog or self.outstanding_writes)

    @property
    def may_await_members(self) -> bool:
        """Whether the members of its snapshot may still wait for its disk or apply thread."""
        durable = self.disk.durable if self.disk else self.persistent
        is_unwritten = durable.log.snapshot_index < self.log.snapshot_index
        return not self.members_on_arrival and (self.backlog > 0 or is_unwritten)

    def __hash__(self) -> int:
        return hash(self.fingerprint)


def settings_of(initial: Sequence[NodeState]) -> tuple[SettingValue, ...]:
    """Return the settings of the run that begins in these states, if the adapter declares any."""
    first = initial[0]
    return first.settings.values if isinstance(first, ObservedState) and first.settings else ()


def allows_sole_voter(state: NodeState) -> bool:
    """Whether a server may be given a configuration with one voter. With an asynchronous disk, that
    voter may commit in memory, and rely on its caller to hold back the outputs."""
    return disk_of(state) is None or (isinstance(state, ObservedState) and state.sole_voter_waits)


@monitor_record
class Arrival:
    """The event that a message arrives at a server behind an adapter."""

    message: AdapterMessage


@monitor_record
class AdapterSend:
    """The output that a server behind an adapter has created a message, or has let it leave."""

    message: AdapterMessage
    stage: Literal["sent", "waiting", "released"] = "sent"
    """``sent``: it was made in this step, and left at once. ``waiting``: it was made in this step,
    and waits for the disk. ``released``: it has waited, and left in this step."""


@monitor_record
class Continued:
    """Marks a step that continues an earlier event. The rules check it as that event."""

    event: Arrival | ElectionTimeout | Receive
    """A `Receive` is a merged request (`spec.observation.held`), which no adapter has sent."""


type AdapterEvent = EnvironmentEvent | Arrival
type AdapterOutput = (
    AdapterSend
    | Apply
    | NotLeader
    | Restore
    | ReadReady
    | ReadLost
    | ClientAnswer
    | StoreOutput
    | BrokenPromise
    | TimerOutput
    | Continued
    | Acknowledged
)
type AdapterOutcome = Outcome[ObservedState, AdapterOutput, AdapterMessage]
type AdapterMoment = Moment[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]
type AdapterReplay = Replay[ObservedState, AdapterEvent, AdapterOutput, AdapterMessage]


def adapter_message(part: MessagePart, sender: NodeId) -> AdapterMessage:
    """The message in ``part``, sent by ``sender``; its destination may be outside the cluster.

    Raises:
        AdapterProtocolError: if the message names another sender, is addressed to its sender, or
            has a known kind and not the fields of that kind.
    """
    if part.source != sender:
        raise AdapterProtocolError(f"server {sender} sent a message from server {part.source}")
    if part.destination == sender:
        raise AdapterProtocolError(f"server {sender} sent a message to itself")
    return message_in(part)


def describe_undelivered(addresses: Iterable[NodeId]) -> str:
    """A note on messages to ``addresses`` outside the cluster."""
    return (
        f"messages to {servers_text(addresses)}, not among the nodes of init, were checked but not "
        "delivered"
    )


def observed_event(event: AdapterEvent, state: NodeState | None = None) -> ObservedEvent:
    """``event`` as the rules see it, at a server in ``state``."""
    if not isinstance(event, Arrival):
        return custom.for_rules if (custom := as_custom(event)) else event
    # `understood` gives the core's form of a message, and None for a kind that the core lacks.
    message = understood(event.message) or relayed_read(event.message)
    if message is None:
        source = event.message.source
        kind = event.message.kind
        if kind == TERMLESS_HEARTBEAT:
            return TermlessHeartbeat(source, kind)
        is_harmless = isinstance(state, ObservedState) and kind in state.harmless_kinds
        if is_harmless:
            return HarmlessMessage(source, kind, term_in(event.message))
        return UnknownMessage(source, kind)
    if message.source == message.destination:  # its own read has begun already
        return HarmlessMessage(event.message.source, event.message.kind)
    return Receive(message)


def handled_event(event: AdapterEvent, outputs: Sequence[AdapterOutput]) -> AdapterEvent:
    """The event that a step with these outputs handles: ``event``, unless it is `Continued`."""
    if outputs and isinstance(outputs[0], Continued):
        return cast(AdapterEvent, outputs[0].event)
    return event


def leaving(outputs: Iterable[AdapterOutput]) -> tuple[AdapterMessage, ...]:
    """The messages that leave a server in a step with these outputs."""
    return tuple(
        [it.message for it in outputs if type(it) is AdapterSend and it.stage != "waiting"]
    )


def as_core_output(output: AdapterOutput) -> Output | None:
    """``output`` as an output of the core; None for a message that is of an unknown kind, or was
    created in an earlier step."""
    if not isinstance(output, AdapterSend):
        return cast("Output", output)  # the rules pass over answers and broken promises
    message = understood(output.message)
    return None if message is None or output.stage == "released" else Send(message)
