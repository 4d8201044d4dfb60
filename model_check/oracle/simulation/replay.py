"""Repeats a run that an adapter has simulated, and verifies that it is legal and repeats."""

from __future__ import annotations

from collections.abc import Iterator
from typing import cast

import msgspec
from msgspec import UNSET

from model_check.drive.run import Run, RunMove, SentMessage, delivery_of, loss_of
from model_check.oracle.adapter.process import AdapterFailed
from model_check.oracle.adapter.requests import (
    REPEATED_EVENTS,
    CustomAgain,
    RepeatedEvent,
    SimulatedMove,
)
from model_check.oracle.adapter.schedule import within_cluster
from model_check.oracle.adapter.simulation import ReturnedRun
from model_check.oracle.guided.adapter import AdapterServers
from model_check.oracle.wire.decoding import AdapterProtocolError, decode_strictly
from model_check.oracle.wire.messages import ForeignMessage
from model_check.raft.custom_events import custom_event
from raft_ref.event_kinds import EnvironmentEvent

_MOVES = msgspec.json.Decoder(list[SimulatedMove])
_REMEDY = "remove clocks, random numbers and unordered maps, and any state that servers share"


def replayed_moves(
    returned: ReturnedRun, run: Run[ForeignMessage]
) -> Iterator[RunMove[ForeignMessage]]:
    """Yield the moves of ``returned`` for a new ``run``. Take each before asking for the next.

    Raises:
        AdapterFailed: if a move is impossible, or has another result than in the simulation.
    """
    try:
        parts = decode_strictly(bytes(returned.moves), _MOVES)
    except AdapterProtocolError as error:
        raise AdapterFailed(f"the moves of a simulated run are malformed: {error}") from None
    sent: list[SentMessage[ForeignMessage]] = []
    for number, part in enumerate(parts, start=1):
        try:
            move = _move(part, run, sent)
        except AdapterProtocolError as error:
            raise AdapterFailed(f"{_describe(number, part)} is illegal: {error}") from None
        yield move
        sent += run.sent
        state = run.states[part.node - 1]
        after = state.current_term, state.log.last_index, state.commit_index, len(run.sent)
        must_fail = number == len(parts) and part.after is None and not move.is_loss
        if must_fail or part.after not in (None, after):
            raise AdapterFailed(
                f"the servers are not deterministic: {_describe(number, part)} gave "
                f"{_result(part.after)}, but its replay {_result(after)}; {_REMEDY}"
            )


def _describe(number: int, part: SimulatedMove) -> str:
    move = msgspec.json.encode(msgspec.structs.replace(part, after=None)).decode()
    return f"step {number} of a simulated run, {move},"


def _result(after: tuple[int, int, int, int] | None) -> str:
    words = "term {}, last index {}, commit index {} and {} new messages"
    return "a failure" if after is None else words.format(*after)


def _move(
    part: SimulatedMove, run: Run[ForeignMessage], sent: list[SentMessage[ForeignMessage]]
) -> RunMove[ForeignMessage]:
    if part.node not in run.nodes:
        raise AdapterProtocolError("there is no such server")
    if part.event is not None:
        move = RunMove[ForeignMessage](part.node, event := _event(part.event, run))
        if next(run.moves_for(part.node, event), None) != move:
            raise AdapterProtocolError("the protocol does not allow that event in this state")
        return move
    number = part.deliver if part.lose is None else part.lose
    if number is None or number >= len(sent) or sent[number].link[1] != part.node:
        raise AdapterProtocolError("no such message was sent to that server")
    message, links = sent[number], run.links
    if run.network != "replayable" and (not links.is_pending(message) or links.ahead_of(message)):
        raise AdapterProtocolError(f"that message cannot come next on a {run.network} network")
    if part.lose is not None and run.network != "fifo":
        raise AdapterProtocolError("only a fifo network has moves that lose messages")
    return delivery_of(message) if part.lose is None else loss_of(message)


def _event(part: RepeatedEvent, run: Run[ForeignMessage]) -> EnvironmentEvent:
    if not isinstance(part, CustomAgain):
        return within_cluster(REPEATED_EVENTS.event(part), len(run.nodes))
    declared = cast(AdapterServers, run.servers).reader.custom
    kind, like = declared.events.get(part.name), None if part.like is UNSET else part.like
    argument = part.argument if kind and kind.argument else None
    return declared.declared(custom_event(part.name, argument, like and _event(like, run)))
