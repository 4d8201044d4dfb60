"""Extracts the outputs of a step, other than messages, from an adapter's reply.

An adapter runs another Raft one event at a time, and answers each in JSON (`replies`). These
functions translate the applied entries, the answers to clients and the timer's resets into the
types that the rules check. The fields that the adapter has declared at its start are the
``provided`` ones. A reply that contradicts them is the adapter's error, and no bug of the Raft.
"""

from collections.abc import Iterable, Sequence
from functools import lru_cache
from typing import cast

from msgspec import UNSET

from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.entries import entry_in
from model_check.encoding.messages import AdapterMessage, message_in, understood
from model_check.encoding.values import optional_members
from model_check.stepped.protocol.continuations import ContinuedDelivery
from model_check.stepped.protocol.declarations import ELECTION_TIMER, require_as_declared
from model_check.stepped.protocol.key_value import store_outputs
from model_check.stepped.protocol.observed import (
    NO_READS,
    AdapterEvent,
    Arrival,
    Continued,
    ObservedState,
    adapter_message,
)
from model_check.stepped.protocol.replies import (
    AnswerPart,
    AppliedPart,
    EventReply,
    ProposeOk,
    RepeatOk,
    ResetOk,
)
from model_check.stepped.protocol.timers import TimerEffect
from raft_ref import (
    Apply,
    ElectionTimeout,
    Leader,
    NodeId,
    ReadLost,
    ReadReady,
    ReadRequest,
    Restart,
    Restore,
)
from raft_ref.messages import LeaderRequest
from spec.observation.answers import ClientAnswer
from spec.observation.key_value import KEY_VALUE, ReadValue, StoreOutput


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
    named = reply.redirect if isinstance(reply, ProposeOk) else UNSET
    redirect = None if named is UNSET else named
    restored = Restore(reply.restored.index, reply.restored.term) if reply.restored else None
    answers = [ReadReady(each.read, each.index) for each in reply.read_ready]
    if reply.answers and "answers" not in provided:
        raise AdapterProtocolError(
            "the reply has the field 'answers', which init_ok does not list in reports"
        )
    if KEY_VALUE not in provided and any(
        each.outcome == "committed" and each.index is None for each in reply.answers
    ):
        raise AdapterProtocolError(
            "an answer with the outcome 'committed' lacks 'index': add it, or say 'unknown'"
        )
    return applied, redirect, restored, tuple(answers), tuple(map(_answer, reply.answers))


def reported_store(reply: EventReply, provided: frozenset[str]) -> tuple[StoreOutput, ...]:
    """What the step shows of a key-value store.

    Raises:
        AdapterProtocolError: if the adapter has not declared one, or answers reads by index, too.
    """
    if KEY_VALUE in provided and reply.read_ready:
        raise AdapterProtocolError(f"give the answers to reads in {KEY_VALUE}, not in read_ready")
    if reply.key_value is None or isinstance(reply, (ResetOk, RepeatOk)):
        return ()
    if KEY_VALUE not in provided:
        raise AdapterProtocolError(
            f"the reply has the field {KEY_VALUE!r}, which init_ok does not list in features"
        )
    return tuple(store_outputs(reply.key_value))


def reported_continuation(reply: EventReply, node: NodeId) -> Continued | None:
    """The earlier event that the step of ``node`` continues, if any.

    Raises:
        AdapterProtocolError: if that is a message to another server.
    """
    if not isinstance(reply.continues, ContinuedDelivery):
        return None if reply.continues is None else Continued(ElectionTimeout())
    if (part := reply.continues.message).destination != node:
        raise AdapterProtocolError(
            f"server {node} continues a message to server {part.destination}"
        )
    return Continued(Arrival(adapter_message(part, part.source)))


def late_messages(reply: EventReply) -> tuple[AdapterMessage, ...]:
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
    before: ObservedState,
    event: AdapterEvent,
    after: ObservedState,
    answers: Sequence[ReadReady | ReadValue],
) -> tuple[ReadLost, ...]:
    """The reads that a step has dropped without an answer, other than by a crash.

    Raises:
        AdapterProtocolError: if it answers or keeps a read that was not pending. Nothing could
            check the answer to such a read.
    """
    had = (NO_READS if isinstance(event, Restart) else before.reads).pending
    has = after.reads.pending
    is_new = isinstance(event, ReadRequest) and event.id not in had
    if not (answers or is_new) and had == has:
        return ()
    # The reads that this step may answer or newly list: those that are no longer pending, and the
    # read that it begins. Any that remains after the loop was dropped.
    left = {*(had - has), *([cast(ReadRequest, event).id] if is_new else ())}
    for read in (*(each.id for each in answers), *(has - had)):
        if read not in left:
            raise AdapterProtocolError(
                f"read {read} is in read_ready or in state.reads.pending, but it has not begun, or "
                "it was answered, dropped or lost in a crash"
            )
        left.remove(read)
    return tuple(map(ReadLost, sorted(left)))


def require_begun_rounds(state: ObservedState, sent: Iterable[AdapterMessage]) -> None:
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
