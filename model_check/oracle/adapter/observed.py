"""The reports of an adapter, translated into the types of the reference core.

The properties, rules and milestones of `spec` can then check a foreign server like our own, and a
run of one is displayed like a run of the other.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import lru_cache
from typing import Literal, TypeAlias, cast

import msgspec
from msgspec import UNSET, UnsetType

from model_check.findings.promises import BrokenPromise, OpenCall
from model_check.findings.settings import SettingValue
from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.node import Outcome, T
from model_check.oracle.adapter.continuations import ContinuedDelivery
from model_check.oracle.adapter.custom import NO_DECLARATIONS, CustomDeclarations
from model_check.oracle.adapter.declarations import (
    ELECTION_TIMER,
    HAS_EQUAL_TIMEOUTS,
    HAS_WIDE_LIMITS,
    MEMBERS_ON_ARRIVAL,
    SOLE_VOTER_WAITS,
    STRICT_TIMER,
    require_as_declared,
)
from model_check.oracle.adapter.replies import (
    AnswerPart,
    AppliedPart,
    EventReply,
    ProposeOk,
    RepeatOk,
    ResetOk,
)
from model_check.oracle.adapter.settings import RunSettings
from model_check.oracle.adapter.states import (
    DiskPart,
    ReadProgress,
    ReadsPart,
    StatePart,
)
from model_check.oracle.adapter.stored import durable_state, persistent_state
from model_check.oracle.adapter.timers import TimerEffect, TimerOutput
from model_check.oracle.wire.cache import BoundedCache
from model_check.oracle.wire.decoding import AdapterProtocolError
from model_check.oracle.wire.entries import entry_in
from model_check.oracle.wire.messages import (
    ForeignMessage,
    MessagePart,
    message_in,
    relayed_read,
    term_in,
    understood,
)
from model_check.oracle.wire.number_sets import numbers_in
from model_check.oracle.wire.values import optional_members
from model_check.raft.custom_events import EventDeclaration, as_custom
from raft_ref import (
    Apply,
    ElectionTimeout,
    Follower,
    Leader,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    Restart,
    Restore,
    Role,
    RoleName,
    Send,
)
from raft_ref.disk import AsyncDisk, Write
from raft_ref.event_kinds import EnvironmentEvent
from raft_ref.messages import LeaderRequest
from spec.describe import servers_text
from spec.extensions.disk.evidence import ReportedState, disk_of
from spec.observation.answers import ClientAnswer
from spec.observation.events import HarmlessMessage, ObservedEvent, UnknownMessage
from spec.observation.observed_step import BARE_ROLES, ShutDown
from spec.observation.records import monitor_record

NO_READS = ReadProgress(pending=frozenset(), round=0)


@dataclass(frozen=True, slots=True)
class ObservedState(ReportedState):
    """The observable state of a foreign server.

    A field that cannot be observed has its initial value. States that look the same are
    distinguished by `fingerprint`.
    """

    fingerprint: str = ""
    waiting: tuple[ForeignMessage, ...] = ()
    """The messages that wait for a write. `disk` has those of them that the rules can read."""
    reads: ReadProgress = NO_READS
    backlog: int = 0
    """The number of items that wait for the thread that applies."""
    sole_voter_waits: bool = False
    """Whether the adapter declares `SOLE_VOTER_WAITS`."""
    harmless_kinds: frozenset[str] = frozenset()
    """As the adapter declares them in `InitOk`."""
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

    @property
    def outstanding_writes(self) -> int:
        """The number of writes that the disk has not completed yet."""
        return 0 if self.disk is None else len(self.disk.writes)

    @property
    def has_pending_work(self) -> bool:
        """Whether it has outstanding writes, due events, or a backlog."""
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
    """The settings of the run that begins in these states; none unless its adapter declares any."""
    first = initial[0]
    return first.settings.values if isinstance(first, ObservedState) and first.settings else ()


def allows_sole_voter(state: NodeState) -> bool:
    """Whether a server may be given a configuration with one voter. With an asynchronous disk, that
    voter may commit in memory, and rely on its caller to hold back the outputs."""
    return disk_of(state) is None or (isinstance(state, ObservedState) and state.sole_voter_waits)


@monitor_record
class Arrival:
    """A foreign message has arrived."""

    message: ForeignMessage


@monitor_record
class ForeignSend:
    """A foreign server made a message, or let one leave."""

    message: ForeignMessage
    stage: Literal["sent", "waiting", "released"] = "sent"
    """``sent``: it was made in this step, and left at once. ``waiting``: it was made in this step,
    and waits for the disk. ``released``: it has waited, and left in this step."""


@monitor_record
class Continued:
    """The step goes on with an earlier event, and the rules take it for that event."""

    event: Arrival | ElectionTimeout


ForeignEvent: TypeAlias = EnvironmentEvent | Arrival
ForeignOutput: TypeAlias = (
    ForeignSend
    | Apply
    | NotLeader
    | Restore
    | ReadReady
    | ReadLost
    | ClientAnswer
    | BrokenPromise
    | TimerOutput
    | Continued
)
ForeignOutcome: TypeAlias = Outcome[ObservedState, ForeignOutput, ForeignMessage]
ForeignMoment: TypeAlias = Moment[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]
ForeignReplay: TypeAlias = Replay[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]


# --- states and replies --------------------------------------------------------------------------


_encoded = msgspec.json.Encoder().encode
# The key of each is the JSON of a part, and what else its translation depends on.
_STATES: BoundedCache[Hashable, ObservedState] = BoundedCache(most=1 << 23)
_DISKS: BoundedCache[Hashable, tuple[AsyncDisk, tuple[ForeignMessage, ...]]] = BoundedCache(1 << 22)


def observed_state(
    part: StatePart,
    fingerprint: str,
    provided: frozenset[str],
    harmless_kinds: frozenset[str] = frozenset(),
    *,
    custom: CustomDeclarations = NO_DECLARATIONS,
) -> ObservedState:
    """The state in ``part``, from an adapter that provides these fields (`InitOk.provided`).

    Raises:
        AdapterProtocolError: if ``part`` lacks one of them, or has another one.
    """
    key = _encoded(part), fingerprint, custom, provided, harmless_kinds
    if (state := _STATES.get(key)) is None:
        state = _translated(part, custom, fingerprint, provided, harmless_kinds)
        _STATES.add(key, state, 500 + len(key[0]) + len(fingerprint) + 8 * len(state.log.entries))
    return state


def _translated(
    part: StatePart,
    custom: CustomDeclarations,
    fingerprint: str,
    provided: frozenset[str],
    harmless_kinds: frozenset[str],
) -> ObservedState:
    if part.busy and not part.due:
        raise AdapterProtocolError("state.busy needs an event in state.due, which ends the wait")
    persistent = persistent_state("state", part, provided)
    disk, waiting = (None, ()) if isinstance(part.disk, UnsetType) else _disk(part.disk, provided)
    return ObservedState(
        persistent=persistent,
        role=ShutDown() if part.shut_down else _role(part.role, part.in_contact, part.transferee),
        commit_index=part.commit_index or 0,
        fingerprint=fingerprint,
        reads=_reads(part.reads),
        members=optional_members(part.members),
        backlog=part.backlog or 0,
        skips_pre_vote=part.skips_pre_vote,
        sole_voter_waits=SOLE_VOTER_WAITS in provided,
        members_on_arrival=MEMBERS_ON_ARRIVAL in provided,
        harmless_kinds=harmless_kinds,
        has_wide_limits=HAS_WIDE_LIMITS in provided,
        reports_timer=provided >= {ELECTION_TIMER, "current_term", "role"},
        has_strict_timer=STRICT_TIMER in provided,
        has_equal_timeouts=HAS_EQUAL_TIMEOUTS in provided,
        disk=disk,
        waiting=waiting,
        due=custom.due(part.due) if part.due else (),
        offered=custom.offered(part.offered) if part.offered else (),
        is_busy=part.busy,
        open_calls=custom.open_calls(part.open_calls) if part.open_calls else (),
    )


def _disk(part: DiskPart, provided: frozenset[str]) -> tuple[AsyncDisk, tuple[ForeignMessage, ...]]:
    """A disk, and the messages that wait for it."""
    key = _encoded(part), provided
    if (known := _DISKS.get(key)) is not None:
        return known
    writes, waiting = [], []
    for number, write in enumerate(part.writes):
        stored = durable_state(f"state.disk.writes[{number}].durable", write.durable, provided)
        messages = [foreign_message(each, each.source) for each in write.messages]
        writes.append(Write(stored, tuple(filter(None, map(understood, messages)))))
        waiting += messages
    durable = durable_state("state.disk.durable", part.durable, provided)
    disk = AsyncDisk(durable, tuple(writes)), tuple(waiting)
    latest = writes[-1].persistent if writes else durable
    _DISKS.add(key, disk, size=300 + len(key[0]) + 8 * len(latest.log.entries))
    return disk


@lru_cache(maxsize=1 << 8)
def _role(
    name: RoleName | UnsetType, in_contact: bool | UnsetType, transferee: NodeId | UnsetType | None
) -> Role:
    role = BARE_ROLES[_value_or(name, "follower")]
    if isinstance(role, Follower) and in_contact is True:
        return replace(role, in_contact=True)
    if isinstance(role, Leader) and isinstance(transferee, int):
        return replace(role, transferee=transferee)
    return role


@lru_cache(maxsize=1 << 10)
def _reads(part: ReadsPart | UnsetType) -> ReadProgress:
    if part is UNSET:
        return NO_READS
    return ReadProgress(pending=numbers_in(part.pending), round=part.round, expired=part.expired)


def reported_outputs(
    reply: EventReply, provided: frozenset[str]
) -> tuple[
    tuple[Apply, ...],
    NodeId | None,
    Restore | None,
    tuple[ReadReady, ...],
    tuple[ClientAnswer, ...],
]:
    """The entries that the server applied, the leader that it named to a client, the snapshot that
    it loaded, the reads that it answered, and its answers to writes.

    Raises:
        AdapterProtocolError: if ``reply`` lacks a field that the adapter provides, or has one that
            it does not.
    """
    if isinstance(reply, (ResetOk, RepeatOk)):  # they have only a state
        return (), None, None, (), ()
    require_as_declared("the reply", reply, provided)
    is_proposal = isinstance(reply, ProposeOk)
    if not (reply.applied or reply.read_ready or reply.restored or reply.answers or is_proposal):
        return (), None, None, (), ()
    applied = tuple(map(_applied, reply.applied)) if reply.applied else ()
    redirect = _value_or(reply.redirect, None) if isinstance(reply, ProposeOk) else None
    restored = Restore(reply.restored.index, reply.restored.term) if reply.restored else None
    answers = [ReadReady(each.read, each.index) for each in reply.read_ready]
    if reply.answers and "answers" not in provided:
        raise AdapterProtocolError(
            "the reply has the field 'answers', which init_ok does not list in reports"
        )
    return applied, redirect, restored, tuple(answers), tuple(map(_answer, reply.answers))


def reported_continuation(reply: EventReply, node: NodeId) -> Continued | None:
    """The earlier event with which the step of ``node`` goes on, if any.

    Raises:
        AdapterProtocolError: if that is a message to another server.
    """
    if not isinstance(reply.continues, ContinuedDelivery):
        return None if reply.continues is None else Continued(ElectionTimeout())
    if (part := reply.continues.message).destination != node:
        raise AdapterProtocolError(
            f"server {node} continues a message to server {part.destination}"
        )
    return Continued(Arrival(foreign_message(part, part.source)))


def late_messages(reply: EventReply) -> tuple[ForeignMessage, ...]:
    """The messages in ``reply`` that the server has created in an earlier state."""
    return tuple([message_in(part) for part in reply.messages if part.late])


def reported_timer(reply: EventReply, provided: frozenset[str]) -> TimerEffect:
    """Return the effect of the event on the election timer. A leader has no such timer.

    Raises:
        AdapterProtocolError: if ``reply`` reports the timer, and the adapter has not declared that.
    """
    if reply.election_timer == "kept" or isinstance(reply, (ResetOk, RepeatOk)):
        return "kept"
    if ELECTION_TIMER not in provided:
        raise AdapterProtocolError(
            f"the reply has the field {ELECTION_TIMER!r}, which init_ok does not list in reports"
        )
    return "kept" if reply.state.role == "leader" else reply.election_timer


def _answer(part: AnswerPart) -> ClientAnswer:
    members = optional_members(part.members)
    return ClientAnswer(part.outcome, part.command, members, part.index, part.term)


def lost_reads(
    before: ObservedState, event: ForeignEvent, after: ObservedState, answers: Sequence[ReadReady]
) -> tuple[ReadLost, ...]:
    """The reads that a step has dropped without an answer, other than by a crash.

    Raises:
        AdapterProtocolError: if it answers or keeps a read that was not pending. Nothing could
            check the answer to such a read.
    """
    had, has = (
        (NO_READS if isinstance(event, Restart) else before.reads).pending,
        after.reads.pending,
    )
    is_new = isinstance(event, ReadRequest) and event.id not in had
    if not (answers or is_new) and had == has:
        return ()
    left = {*(had - has), *([cast(ReadRequest, event).id] if is_new else ())}
    for read in (*(each.id for each in answers), *(has - had)):
        if read not in left:
            raise AdapterProtocolError(
                f"read {read} is in read_ready or in state.reads.pending, but it has not begun, or "
                "it was answered, dropped or lost in a crash"
            )
        left.remove(read)
    return tuple(map(ReadLost, sorted(left)))


def require_begun_rounds(state: ObservedState, sent: Iterable[ForeignMessage]) -> None:
    """Check that a leader's state counts the rounds that it has ``sent``.

    Raises:
        AdapterProtocolError: if it does not. The lease of such a round could never expire.
    """
    if not isinstance(state.role, Leader):
        return
    for request in map(understood, sent):
        if (
            isinstance(request, LeaderRequest)
            and request.term == state.current_term
            and request.round > state.reads.round
        ):
            raise AdapterProtocolError(
                f"server {request.source} sent round {request.round}, but state.reads.round is "
                f"{state.reads.round}"
            )


@lru_cache(maxsize=1 << 12)
def _applied(part: AppliedPart) -> Apply:
    return Apply(part.index, entry_in(part))


def _value_or(value: T | UnsetType, default: T) -> T:
    return default if value is UNSET else value


# --- messages ------------------------------------------------------------------------------------


def foreign_message(part: MessagePart, sender: NodeId) -> ForeignMessage:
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


def observed_event(event: ForeignEvent, state: NodeState | None = None) -> ObservedEvent:
    """``event`` as the rules see it, at a server in ``state``."""
    if not isinstance(event, Arrival):
        return custom.for_rules if (custom := as_custom(event)) else event
    message = understood(event.message) or relayed_read(event.message)
    if message is None:
        source, kind = event.message.source, event.message.kind
        is_harmless = isinstance(state, ObservedState) and kind in state.harmless_kinds
        if is_harmless:
            return HarmlessMessage(source, kind, term_in(event.message))
        return UnknownMessage(source, kind)
    if message.source == message.destination:  # its own read has begun already
        return HarmlessMessage(event.message.source, event.message.kind)
    return Receive(message)


def handled_event(event: ForeignEvent, outputs: Sequence[ForeignOutput]) -> ForeignEvent:
    """The event that a step with these outputs handles: ``event``, unless it is `Continued`."""
    return outputs[0].event if outputs and isinstance(outputs[0], Continued) else event


def leaving(outputs: Iterable[ForeignOutput]) -> tuple[ForeignMessage, ...]:
    """The messages that leave a server in a step with these outputs."""
    return tuple(
        [it.message for it in outputs if type(it) is ForeignSend and it.stage != "waiting"]
    )


def as_core_output(output: ForeignOutput) -> Output | None:
    """``output`` as an output of the core; None for a message of an unknown kind, and for one that
    was made in an earlier step."""
    if not isinstance(output, ForeignSend):
        return cast("Output", output)  # the rules pass over answers and broken promises
    message = understood(output.message)
    return None if message is None or output.stage == "released" else Send(message)
