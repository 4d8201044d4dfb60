"""Puts the steps of a *trace*, a real Raft cluster's log of what its servers did, into words.

The trace checker's findings and the explorer quote these texts, such as "S1 compacts its log". A
state comes in two forms: the fields that a line shows (`ObservedFields`), and a complete state that
the checker considers possible (`Belief`).
"""

from collections.abc import Iterator
from typing import assert_never

from msgspec import UnsetType

from model_check.stepped.describe import describe_entries, describe_event, describe_way, server_name
from model_check.trace.belief import Belief
from model_check.trace.steps import (
    ELIDED_TERM,
    ElidedEntries,
    LogBase,
    LogChange,
    MessageArrival,
    ObservedFields,
    ObservedMessage,
    OpaqueMessage,
    Shutdown,
    SnapshotLoaded,
    Start,
    TraceStep,
    UnmodelledEvent,
)
from raft_ref import ChangeRequest, Compact, InstallSnapshot, Message, NodeId, ReadReady
from spec.describe import entry_text, members_text
from spec.observation.shared_log import Chain

NO_CHANGE = "no change"


def describe_observed_message(message: ObservedMessage) -> str:
    """A message, with its source and destination."""
    match message:
        case ElidedEntries(request, count):
            return describe_way(request).replace("entries=[]", f"{count} entries")
        case InstallSnapshot():
            return describe_way(message).replace(f"={ELIDED_TERM}", "=?")
        case OpaqueMessage(source, destination, kind):
            return f"{kind} from {server_name(source)} to {server_name(destination)}"
        case _ if isinstance(message, Message):
            return describe_way(message)
        case _:
            assert_never(message)


def describe_step(step: TraceStep) -> str:
    """The cause of a step, as a sentence."""
    server = step.server
    cause = step.cause
    match cause:
        case Start():
            return f"{server_name(server)} starts"
        case Shutdown():
            return f"{server_name(server)} shuts down"
        case UnmodelledEvent(feature):
            return f"{server_name(server)}: {feature}"
        case MessageArrival(message):
            return f"{server_name(server)} receives {describe_observed_message(message)}"
        case ChangeRequest(members):
            return f"{server_name(server)} is asked for the configuration {members_text(members)}"
        case Compact():
            return f"{server_name(server)} compacts its log"
        case _:
            return describe_event(server, cause)


def describe_sent(step: TraceStep) -> Iterator[str]:
    """The messages that a step sends, the entries that it applies, and the reads that it ends."""
    for sent in step.sent:
        yield f"sends {describe_observed_message(sent.message)}"
    for applied in step.to_state_machine:
        if isinstance(applied, SnapshotLoaded):
            yield f"restores the snapshot up to index {applied.index}"
            continue
        entry = "" if isinstance(applied.entry, UnsetType) else f", {entry_text(applied.entry)}"
        yield f"applies index {applied.index}{entry}"
    for answer in (each.answer for each in step.answered):
        if isinstance(answer, ReadReady):
            yield f"answers read {answer.id} at index {answer.index}"
        else:
            yield f"gives up read {answer.id}"


# --- states --------------------------------------------------------------------------------------


def describe_observed_fields(observed: ObservedFields) -> str:
    """The fields of a server's state that were observed."""
    return ", ".join(_parts(observed)) or "nothing"


def _parts(observed: ObservedFields) -> Iterator[str]:
    if not isinstance(observed.current_term, UnsetType):
        yield f"term {observed.current_term}"
    if not isinstance(observed.voted_for, UnsetType):
        yield _vote(observed.voted_for)
    if not isinstance(observed.role, UnsetType):
        yield observed.role
    if not isinstance(observed.commit_index, UnsetType):
        yield f"commit index {observed.commit_index}"
    if isinstance(observed.log, LogChange):
        entries = observed.log.entries
        held = f"log with {describe_entries(entries)}" if entries else "no log entries"
        yield f"{held} from index {observed.log.start}"
    if not isinstance(observed.last_log_index, UnsetType):
        yield f"log up to index {observed.last_log_index}"
    if not isinstance(observed.last_log_term, UnsetType):
        yield f"last entry of term {observed.last_log_term}"
    if isinstance(observed.base, LogBase):
        yield f"snapshot up to index {observed.base.index}, of term {observed.base.term}"
    if observed.members is not None:
        yield f"members ({members_text(observed.members)})"


def describe_belief(belief: Belief) -> str:
    """A state in which a server may be."""
    end = belief.log.last_index
    log = f"log up to index {end}, of term {belief.log.last_term}" if end else "empty log"
    log += f", snapshot up to index {belief.base}" if belief.base else ""
    log += f", last configuration ({members_text(named)})" if (named := belief.log.members) else ""
    return (
        f"term {belief.current_term}, {_vote(belief.voted_for)}, {belief.role}, commit index "
        f"{belief.commit_index}, {log}"
    )


def describe_change(before: Belief, after: Belief) -> str:
    """The fields in which ``after`` differs from ``before``."""
    parts = []
    if after.current_term != before.current_term:
        parts.append(f"term {after.current_term}")
    if after.voted_for != before.voted_for:
        parts.append(_vote(after.voted_for))
    if after.role != before.role:
        parts.append(after.role)
    if after.base != before.base:
        parts.append(f"snapshot up to index {after.base}")
    if after.log is not before.log:
        parts.append(_describe_log_change(before.log, after.log))
    if after.commit_index != before.commit_index:
        parts.append(f"commit index up to {after.commit_index}")
    return ", ".join(parts) or NO_CHANGE


def _vote(voted_for: NodeId | None) -> str:
    return "no vote" if voted_for is None else f"vote for {server_name(voted_for)}"


def _describe_log_change(before: Chain, after: Chain) -> str:
    kept = before.meeting(after)
    added = after.between(kept, after.last_index)
    return f"log with {describe_entries(added)} from index {kept + 1}"
