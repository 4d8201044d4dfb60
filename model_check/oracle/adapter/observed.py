"""The reports of an adapter, translated into the types of the reference core.

The properties, rules and milestones of `spec` can then check a foreign server like our own, and a
run of one is displayed like a run of the other.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, replace
from functools import lru_cache
from typing import Literal, TypeAlias

import msgspec
from msgspec import UNSET, Struct, UnsetType

from model_check.kernel.counterexample import Moment, Replay
from model_check.kernel.node import Outcome, T
from model_check.oracle.adapter.declarations import BASIC_NAMES, DECLARED_AS, SOLE_VOTER_WAITS
from model_check.oracle.adapter.replies import AppliedPart, EventReply, ProposeOk, ResetOk
from model_check.oracle.adapter.states import DiskPart, ReadProgress, StatePart, StoredPart
from model_check.oracle.wire.cache import BoundedCache
from model_check.oracle.wire.decoding import AdapterProtocolError
from model_check.oracle.wire.messages import (
    ForeignMessage,
    MessagePart,
    message_in,
    relayed_read,
    understood,
)
from model_check.oracle.wire.values import ConfigurationPart, EntryPart, optional_members
from raft_ref import (
    Apply,
    Entry,
    Follower,
    Leader,
    Log,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    PersistentState,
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
from spec.observation.events import HarmlessMessage, ObservedEvent, UnknownMessage
from spec.observation.observed_step import BARE_ROLES, ShutDown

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

    @property
    def outstanding_writes(self) -> int:
        """The number of writes that the disk has not completed yet."""
        return 0 if self.disk is None else len(self.disk.writes)

    def __hash__(self) -> int:
        return hash(self.fingerprint)


def allows_sole_voter(state: NodeState) -> bool:
    """Whether a server may be given a configuration with one voter. With an asynchronous disk, that
    voter may commit in memory, and rely on its caller to hold back the outputs."""
    return disk_of(state) is None or (isinstance(state, ObservedState) and state.sole_voter_waits)


@dataclass(frozen=True, slots=True)
class Arrival:
    """A foreign message has arrived."""

    message: ForeignMessage


@dataclass(frozen=True, slots=True)
class ForeignSend:
    """A foreign server made a message, or let one leave."""

    message: ForeignMessage
    stage: Literal["sent", "waiting", "released"] = "sent"
    """``sent``: it was made in this step, and left at once. ``waiting``: it was made in this step,
    and waits for the disk. ``released``: it has waited, and left in this step."""


ForeignEvent: TypeAlias = EnvironmentEvent | Arrival
ForeignOutput: TypeAlias = ForeignSend | Apply | NotLeader | Restore | ReadReady | ReadLost
ForeignOutcome: TypeAlias = Outcome[ObservedState, ForeignOutput, ForeignMessage]
ForeignMoment: TypeAlias = Moment[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]
ForeignReplay: TypeAlias = Replay[ObservedState, ForeignEvent, ForeignOutput, ForeignMessage]


# --- states and replies --------------------------------------------------------------------------


_STATES: BoundedCache[str, tuple[StatePart, frozenset[str], ObservedState]] = BoundedCache(
    most=1 << 22
)
"""By fingerprint, which is only a hint here: a faulty adapter gives one to several states."""


def observed_state(
    part: StatePart,
    fingerprint: str,
    provided: frozenset[str],
    harmless_kinds: frozenset[str] = frozenset(),
) -> ObservedState:
    """The state in ``part``, from an adapter that provides these fields (`InitOk.provided`).

    Raises:
        AdapterProtocolError: if ``part`` lacks one of them, or has another one.
    """
    known = _STATES.get(fingerprint)
    if (
        known is not None
        and known[0] == part
        and (known[1] is provided or known[1] == provided)
        and known[2].harmless_kinds == harmless_kinds
    ):
        return known[2]
    state = _translated(part, fingerprint, provided, harmless_kinds)
    size = 500 + len(fingerprint) + len(msgspec.json.encode(part))
    _STATES.add(fingerprint, (part, provided, state), size)
    return state


def _translated(
    part: StatePart, fingerprint: str, provided: frozenset[str], harmless_kinds: frozenset[str]
) -> ObservedState:
    persistent = _persistent("state", part, provided)
    disk, waiting = (None, ()) if isinstance(part.disk, UnsetType) else _disk(part.disk, provided)
    return ObservedState(
        persistent=persistent,
        role=ShutDown() if part.shut_down else _role(part.role, part.in_contact, part.transferee),
        commit_index=_value_or(part.commit_index, 0),
        fingerprint=fingerprint,
        reads=_value_or(part.reads, NO_READS),
        members=optional_members(part.members),
        backlog=_value_or(part.backlog, 0),
        skips_pre_vote=part.skips_pre_vote,
        sole_voter_waits=SOLE_VOTER_WAITS in provided,
        harmless_kinds=harmless_kinds,
        disk=disk,
        waiting=waiting,
    )


def _disk(part: DiskPart, provided: frozenset[str]) -> tuple[AsyncDisk, tuple[ForeignMessage, ...]]:
    """A disk, and the messages that wait for it."""
    writes, waiting = [], []
    for number, write in enumerate(part.writes):
        stored = _persistent(f"state.disk.writes[{number}].durable", write.durable, provided)
        messages = [foreign_message(each, each.source) for each in write.messages]
        writes.append(Write(stored, tuple(filter(None, map(understood, messages)))))
        waiting += messages
    durable = _persistent("state.disk.durable", part.durable, provided)
    return AsyncDisk(durable, tuple(writes)), tuple(waiting)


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


def _persistent(name: str, part: StoredPart, provided: frozenset[str]) -> PersistentState:
    _require_as_declared(name, part, provided)
    base = part.snapshot_index, part.snapshot_term, part.snapshot_members
    return _stored(part.current_term, part.voted_for, tuple(part.log or ()), base)


_Base: TypeAlias = tuple[int, int, ConfigurationPart | UnsetType]


@lru_cache(maxsize=1 << 11)
def _stored(
    term: int | UnsetType, vote: NodeId | UnsetType | None, log: tuple[EntryPart, ...], base: _Base
) -> PersistentState:
    """Few steps change this part of a state, and identical objects are quick to compare."""
    return PersistentState(_value_or(term, 0), _value_or(vote, None), _log(log, base))


@lru_cache(maxsize=1 << 11)
def _log(entries: tuple[EntryPart, ...], base: _Base) -> Log:
    index, term, members = base
    return Log(tuple(map(_entry, entries)), index, term, optional_members(members))


def reported_outputs(
    reply: EventReply, provided: frozenset[str]
) -> tuple[tuple[Apply, ...], NodeId | None, Restore | None, tuple[ReadReady, ...]]:
    """The entries that the server applied, the leader that it named to a client, the snapshot that
    it loaded, and the reads that it answered.

    Raises:
        AdapterProtocolError: if ``reply`` lacks a field that the adapter provides, or has one that
            it does not.
    """
    if isinstance(reply, ResetOk):  # a reset is not an event: nothing is reported of it
        return (), None, None, ()
    _require_as_declared("the reply", reply, provided)
    applied = tuple(map(_applied, reply.applied)) if reply.applied else ()
    redirect = _value_or(reply.redirect, None) if isinstance(reply, ProposeOk) else None
    restored = Restore(reply.restored.index, reply.restored.term) if reply.restored else None
    answers = [ReadReady(each.read, each.index) for each in reply.read_ready]
    return applied, redirect, restored, tuple(answers)


def lost_reads(
    before: ObservedState, event: ForeignEvent, after: ObservedState, answers: Sequence[ReadReady]
) -> tuple[ReadLost, ...]:
    """The reads that a step has dropped without an answer, other than by a crash.

    Raises:
        AdapterProtocolError: if it answers or keeps a read that was not pending. Nothing could
            check the answer to such a read.
    """
    if not (before.reads.pending or after.reads.pending or answers):
        return (ReadLost(event.id),) if isinstance(event, ReadRequest) else ()
    left = set() if isinstance(event, Restart) else {*before.reads.pending}
    if isinstance(event, ReadRequest):
        left.add(event.id)
    for read in (*(each.id for each in answers), *after.reads.pending):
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


def _require_as_declared(name: str, part: Struct, provided: frozenset[str]) -> None:
    """Check that ``part`` has exactly those of its declarable fields that the adapter provides.

    Raises:
        AdapterProtocolError: if it does not.
    """
    for field, declared, is_provided in _declarable_fields(type(part), provided):
        if (is_given := getattr(part, field) is not UNSET) is not is_provided:
            if field == "snapshot_members":
                raise AdapterProtocolError(
                    f"{name} must have the field {field!r} if, and only if, init_ok lists "
                    "single_server_changes or joint_consensus"
                )
            is_basic = field in BASIC_NAMES
            raise AdapterProtocolError(
                f"{name} {'has' if is_given else 'lacks'} the field {field!r}, which init_ok "
                f"{'lists' if is_given == is_basic else 'does not list'} in "
                f"{'unobservable' if is_basic else 'reports'}"
                + ("" if declared == field else f" as {declared!r}")
            )


@lru_cache(maxsize=1 << 10)
def _declarable_fields(
    part_type: type[Struct], provided: frozenset[str]
) -> tuple[tuple[str, str, bool], ...]:
    """The fields whose presence depends on what the adapter declared at ``init``: each with the
    name that declares it, and whether that is ``provided``."""
    names = sorted(each.name for each in msgspec.structs.fields(part_type) if each.default is UNSET)
    declaring = {name: DECLARED_AS.get(name, name) for name in names}
    return tuple((name, declared, declared in provided) for name, declared in declaring.items())


@lru_cache(maxsize=1 << 12)
def _entry(part: EntryPart) -> Entry:
    return Entry(part.term, part.command, optional_members(part.members))


@lru_cache(maxsize=1 << 12)
def _applied(part: AppliedPart) -> Apply:
    return Apply(part.index, _entry(part))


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
        return event
    message = understood(event.message) or relayed_read(event.message)
    if message is None:
        source, kind = event.message.source, event.message.kind
        is_harmless = isinstance(state, ObservedState) and kind in state.harmless_kinds
        return (HarmlessMessage if is_harmless else UnknownMessage)(source, kind)
    if message.source == message.destination:  # its own read has begun already
        return HarmlessMessage(event.message.source, event.message.kind)
    return Receive(message)


def leaving(outputs: Iterable[ForeignOutput]) -> tuple[ForeignMessage, ...]:
    """The messages that leave a server in a step with these outputs."""
    sends = (each for each in outputs if isinstance(each, ForeignSend))
    return tuple(each.message for each in sends if each.stage != "waiting")


def as_core_output(output: ForeignOutput) -> Output | None:
    """``output`` as an output of the core; None for a message of an unknown kind, and for one that
    was made in an earlier step."""
    if not isinstance(output, ForeignSend):
        return output
    message = understood(output.message)
    return None if message is None or output.stage == "released" else Send(message)
