"""Describes the actions, messages and states of a run in words, for the core and for adapters.

The *core* is raft-ref's own Raft, and an *adapter* runs another one. An adapter's message is
*understood* if it is of a kind that the core has, too. A *custom* event is one that the adapter
declares for its library. A `Forged` message was made up by a search, not sent by a server's code.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from contextvars import ContextVar
from dataclasses import fields, is_dataclass
from typing import assert_never

from model_check.encoding.messages import AdapterMessage, own_name, understood
from model_check.findings.promises import BrokenPromise
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.kernel.counterexample import Moment
from model_check.kernel.node import Outcome
from model_check.raft.check import RaftReplay
from model_check.raft.custom_events import as_custom
from model_check.raft.disk_faults import DISK_EVENTS
from model_check.raft.most_general import Forged, MessageOrForged, MostGeneralRun
from model_check.raft.own_messages import OwnSend, added_fields
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterMoment,
    AdapterOutput,
    AdapterReplay,
    AdapterSend,
    Arrival,
    Continued,
    ObservedState,
)
from raft_ref import (
    NOOP,
    Appended,
    Apply,
    ApplyTurn,
    ChangeRefused,
    ChangeRequest,
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    Entry,
    HeartbeatTimeout,
    LeaseExpired,
    Log,
    Message,
    NodeId,
    NodeState,
    NotLeader,
    Output,
    QuorumCheck,
    ReadLost,
    ReadReady,
    ReadRequest,
    Receive,
    RequestTimeout,
    ResetElectionTimer,
    Restart,
    Restore,
    Send,
    TransferRequest,
    TransferTimeout,
)
from raft_ref.disk import AsyncDisk, ServerEvent, WriteCompleted
from raft_ref.event_kinds import kind_of
from raft_ref.events import ExtensionEvent
from raft_ref.schema import EXTENSION
from raft_ref.support.text import abridged, shortened
from raft_ref.types import Members
from spec.describe import base_text, members_text
from spec.observation.answers import ClientAnswer
from spec.observation.extensions.disk import Acknowledged, Released, disk_of
from spec.observation.extensions.pulling import IMPLIED_FIELDS
from spec.observation.extensions.timers import TimerUnobserved
from spec.observation.key_value import StoreOutput

type AnyEvent = ServerEvent | AdapterEvent


AnyMessage = Message | Forged | AdapterMessage


type AnyAction = (
    Action[ServerEvent, Message]
    | Action[ServerEvent, MessageOrForged]
    | Action[AdapterEvent, AdapterMessage]
)


type AnyMoment = (
    Moment[NodeState, ServerEvent, Output, Message]
    | Moment[NodeState, ServerEvent, Output, MessageOrForged]
    | AdapterMoment
)


type AnyOutcome = (
    Outcome[NodeState, Output, Message]
    | Outcome[NodeState, Output, MessageOrForged]
    | Outcome[ObservedState, AdapterOutput, AdapterMessage]
)


type AnyReplay = RaftReplay | MostGeneralRun | AdapterReplay


SERVER_NAMES: ContextVar[Sequence[str]] = ContextVar("SERVER_NAMES", default=())
"""The names of servers 1, 2, and so on, while a recording with names of its own is described."""


def server_name(server: NodeId | None) -> str:
    """``S1``, as in the paper's figures, unless there are `SERVER_NAMES`."""
    if server is None:
        return "none"
    names = SERVER_NAMES.get()
    return names[server - 1] if names else f"S{server}"


MOST_ENTRIES = 20
"""The longest list of entries, reads or outputs that is shown whole. Others show both ends."""
AT_EACH_END = 4
MOST_CHARACTERS = 200
"""The maximum number of characters that are shown of a command, a kind or a field."""


def _text(written: object) -> str:
    """Text that a user or an adapter has written, made safe to show."""
    return abridged(str(written), MOST_CHARACTERS)


def listed[T](items: Sequence[T], describe: Callable[[T], str] = str) -> list[str]:
    """The texts of ``items``; of many, those in the middle are only counted.

    >>> " ".join(listed(range(100)))
    '0 1 2 3 ... 92 more ... 96 97 98 99'
    """
    if len(items) <= MOST_ENTRIES:
        return [*map(describe, items)]
    gap = f"... {len(items) - 2 * AT_EACH_END:,} more ..."
    return [*map(describe, items[:AT_EACH_END]), gap, *map(describe, items[-AT_EACH_END:])]


def describe_entries(entries: tuple[Entry, ...]) -> str:
    """Entries as ``[term:command ...]``, at most `MOST_ENTRIES` of them."""
    return f"[{' '.join(listed(entries, _describe_entry))}]"


def describe_log(log: Log) -> str:
    """The entries of a log, after its snapshot if it has one."""
    named = f", {describe_members(log.snapshot_members)}" if log.snapshot_members else ""
    snapshot = f"(snapshot {base_text(log)}{named}) " if log.snapshot_index else ""
    return snapshot + describe_entries(log.entries)


def describe_members(members: Members) -> str:
    """A configuration without spaces: ``{1,2}``, joint ``{1,2}→{2,3}``, with a learner
    ``{1,2}+{3}``."""
    new, old, learners = (
        f"{{{','.join(map(str, sorted(each)))}}}" for each in (*members.halves, members.learners)
    )
    voters = f"{old}→{new}" if members.outgoing else new
    return f"{voters}+{learners}" if members.learners else voters


def _describe_entry(entry: Entry) -> str:
    if entry.members is not None:
        return f"{entry.term}:{describe_members(entry.members)}"
    added = "".join(f",{name}={describe_value(it)}" for name, it in added_fields(entry))
    return f"{entry.term}:{'(no-op)' if entry.payload is NOOP else _text(entry.payload)}{added}"


def describe_message(message: AnyMessage) -> str:
    """A message's kind and fields, without its source and destination."""
    match message:
        case Forged(sender, forged):
            return f"{describe_message(forged)}, which {server_name(sender)} forged,"
        case AdapterMessage(kind=kind):
            understood_message = understood(message)
            if understood_message is not None:
                return with_own_name(describe_message(understood_message), message)
            return f"{_text(kind)}({_describe_fields(message.fields)})"
        case _:
            return f"{type(message).__name__}({_describe_declared(message)})"


def with_own_name(text: str, message: AnyMessage) -> str:
    """``text`` about a message, followed by the library's own name for it, if that says more."""
    name = own_name(message)
    if name is None or name.lower() in text.partition("(")[0].lower().split():
        return text
    return f"{text} [{_text(name)}]"


def _describe_declared(value: object) -> str:
    """The fields of a value of the core, without source, destination and unused extensions."""
    hidden = "source", "destination", *IMPLIED_FIELDS.get(type(value), ())
    declared = fields(value) if is_dataclass(value) else ()
    shown = ((it, getattr(value, it.name)) for it in declared if it.name not in hidden)
    return ", ".join(
        f"{field.name}={describe_value(item)}"
        for field, item in shown
        if not (field.metadata == EXTENSION and item == field.default)
    )


def describe_value(value: object) -> str:
    """The value of a field, which may be one that a user's variant has added."""
    match value:
        case tuple() if all(isinstance(each, Entry) for each in value):
            return describe_entries(value)
        case tuple():
            return f"[{', '.join(listed(value, describe_value))}]"
        case Members(voters, outgoing, learners) if not outgoing | learners:
            return describe_value(voters)
        case frozenset() if all(type(each) is int for each in value):
            return f"{{{', '.join(map(server_name, sorted(value)))}}}"
        case frozenset():
            return f"{{{', '.join(sorted(map(describe_value, value)))}}}"
        case _:
            return f"({_describe_declared(value)})" if is_dataclass(value) else str(value)


def _describe_fields(text: str) -> str:
    try:
        named = json.loads(text)
    except ValueError:  # such as a number with thousands of digits
        return _text(text)
    shown = ((name, json.dumps(value, ensure_ascii=False)) for name, value in named.items())
    return abridged(", ".join(f"{name}={text}" for name, text in shown), 5 * MOST_CHARACTERS)


def describe_way(message: AnyMessage) -> str:
    """A message with its source and destination."""
    way = f"{server_name(message.source)} → {server_name(message.destination)}"
    return f"{way} {describe_message(message)}"


def describe_event(node: NodeId, event: AnyEvent) -> str:
    """An event at ``node`` as a sentence."""
    name = server_name(node)
    if as_custom(event):
        return f"{name} {event_predicate(event)}"
    match event:
        case ClientRequest(command):
            return f"a client asks {name} for {_text(command)}"
        case WriteCompleted():
            return f"the disk of {name} completes a write"
        case TransferTimeout():
            return f"the transfer of {name} times out"
        case ReadRequest(read):
            return f"a client begins read {read} at {name}"
        case LeaseExpired(number):
            return f"the lease of round {number} expires at {name}"
        case ApplyTurn():
            return f"the thread of {name} that applies takes its turn"
        case RequestTimeout():
            return f"the requests of {name} time out"
        case _:
            return f"{name} {event_predicate(event)}"


def event_predicate(event: AnyEvent) -> str:
    """An event as the rest of a sentence whose subject is its server, such as "times out"."""
    if custom := as_custom(event):
        if reserved := DISK_EVENTS.get(custom.name):
            return reserved.text_for(custom.argument or 0)
        has_field = custom.like and kind_of(custom.like).argument
        field = f"it {event_predicate(custom.for_rules)}" if has_field else ""
        remarks = "; ".join(filter(None, (custom.description, field)))
        return f"runs {custom} ({remarks})" if remarks else f"runs {custom}"
    match event:
        case ElectionTimeout():
            return "times out"
        case HeartbeatTimeout():
            return "is due to send heartbeats"
        case ClientRequest(command):
            return f"gets the command {shortened(str(command), 20)}"
        case Restart():
            return "crashes and restarts"
        case WriteCompleted():
            return "completes a disk write"
        case Receive(message) | Arrival(message):
            return f"receives {describe_message(message)} from {server_name(message.source)}"
        case _:
            return _extension_event_predicate(event)


def _extension_event_predicate(event: ExtensionEvent) -> str:  # noqa: C901 - one flat case for each kind
    match event:
        case ContactLost():
            return "loses contact with its leader"
        case QuorumCheck():
            return "checks that a quorum has answered"
        case TransferRequest(target):
            return f"is asked to hand over to {server_name(target)}"
        case TransferTimeout():
            return "gives up its transfer"
        case Compact(index):
            return f"takes a snapshot up to index {index}"
        case ReadRequest(read):
            return f"gets read {read} from a client"
        case LeaseExpired(number):
            return f"lets the lease of round {number} expire"
        case ChangeRequest(members):
            return f"is asked to change the members to {members_text(members)}"
        case ApplyTurn():
            return "runs its apply thread"
        case RequestTimeout():
            return "lets its requests time out"
        case _:
            assert_never(event)


def describe_action(action: AnyAction) -> str:
    """An action as a sentence."""
    match action:
        case Occur(node, event):
            return describe_event(node, event)
        case Deliver(message):
            return (
                f"{server_name(message.destination)} receives {describe_message(message)} from "
                f"{server_name(message.source)}"
            )
        case Lose(message):
            return f"{describe_way(message)} is lost"


def describe_outputs(outcome: AnyOutcome) -> Iterator[str]:
    """The outputs of a step that readers need to see. With an asynchronous disk, messages are
    listed when they are made, and again when they leave."""
    return iter(listed([*_all_outputs(outcome)]))


def _all_outputs(outcome: AnyOutcome) -> Iterator[str]:
    disk = disk_of(outcome.state)
    waiting = frozenset[Message]() if disk is None else _waiting(disk)
    made: set[AnyMessage] = set()
    outputs: tuple[Output | AdapterOutput | OwnSend, ...] = outcome.outputs
    for output in outputs:
        text = describe_output(output)
        if isinstance(output, NotLeader) and any(isinstance(it, AdapterSend) for it in outputs):
            # An adapter names the leader also if its server forwards the request.
            text = f"takes {server_name(output.leader)} for the leader"
        elif isinstance(output, Send | AdapterSend | OwnSend):
            made.add(output.message)
            waits = (
                output.stage == "waiting"
                if isinstance(output, AdapterSend)
                else output.message in waiting
            )
            if waits:
                text += " (waits for the disk)"
            elif disk and isinstance(output, Send) and output.message not in outcome.messages:
                text += " (dropped)"
        if text:
            yield text
    # The messages of earlier steps that a completed write has now let go.
    if disk is not None:
        for message in outcome.messages:
            if message not in made:
                yield f"to {server_name(message.destination)}: {describe_message(message)}"


def _waiting(disk: AsyncDisk) -> frozenset[Message]:
    return frozenset(message for write in disk.writes for message in write.messages)


def describe_output(output: Output | AdapterOutput | Released | OwnSend) -> str:
    """An output of a server as text; empty if readers need not see it."""
    match output:
        case Send(message) | AdapterSend(message) | OwnSend(message):
            return f"to {server_name(message.destination)}: {describe_message(message)}"
        case Apply(index, entry):
            return f"applies {_describe_entry(entry)} at index {index}"
        case NotLeader(leader):
            return f"answers: not the leader, that is {server_name(leader)}"
        case Restore(index):
            return f"restores its state machine from the snapshot up to index {index}"
        case ReadReady(read, index):
            return f"answers read {read} with the entries up to index {index}"
        case _ if isinstance(output, StoreOutput | BrokenPromise):
            return str(output)
        case ReadLost(read):
            return f"drops read {read}"
        case ChangeRefused(reason):
            return f"refuses the change: {reason.replace('_', ' ')}"
        case (
            ClientAnswer()
            | Continued()
            | Acknowledged()
            | Appended()
            | ResetElectionTimer()
            | TimerUnobserved()
            | Released()
        ):
            return f"answers: {output}" if isinstance(output, ClientAnswer) else ""
        case _:
            assert_never(output)
