"""Replays a random run that an adapter has taken by itself, so that all rules can check it.

The adapter lists the run's moves, and names each message by its position among all messages sent so
far. `replayed_moves` decodes one move at a time, and yields it for the caller to take. Each move
must be legal, and have the result that the adapter has reported in ``after``: the server's term,
last index, commit index and number of new messages.

A run that ends in a failure has no result for its last move, which must fail again. A *traced* run,
which was recovered from a process that hung or exited, needs no results at all.

An *adapter* is a program that runs another Raft one event at a time, and may also simulate whole
runs, which is much faster.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import islice
from typing import cast

import msgspec
from msgspec import UNSET

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.messages import AdapterMessage
from model_check.kernel.actions import Action, Deliver, Lose, Occur
from model_check.raft.custom_events import CustomEvent, custom_event
from model_check.simulator.guided.continuing import ContinuingChecker
from model_check.simulator.run import Run, RunMove, SentMessage, delivery_of, loss_of
from model_check.stepped.confirming.determinism import NotRepeated, RunInputs
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.requests import (
    REPEATED_EVENTS,
    CustomAgain,
    RepeatedEvent,
    SimulatedMove,
)
from model_check.stepped.protocol.schedule import within_cluster
from model_check.stepped.protocol.simulation import ReturnedRun
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.simulation.requests import TRACED
from raft_ref.event_kinds import EnvironmentEvent

_MOVES = msgspec.json.Decoder(list[SimulatedMove])
_RESULT = "term {}, last index {}, commit index {} and {} new messages"
_REMEDY = "remove clocks, random numbers and unordered maps, and any state that servers share"


def replayed_moves(
    returned: ReturnedRun, run: Run[AdapterMessage]
) -> Iterator[RunMove[AdapterMessage]]:
    """Yield the moves of ``returned`` for a new ``run``. Take each before asking for the next.

    They end early at an event that is impossible after a violation: the adapter tracks leases and
    removed servers on the assumption that its Raft is correct.

    Raises:
        AdapterFailed: if a move is impossible, or has another result than in the simulation.
    """
    try:
        parts = decode_strictly(bytes(returned.moves), _MOVES)
    except AdapterProtocolError as error:
        raise AdapterFailed(f"the moves of a simulated run are malformed: {error}") from None
    sent: list[SentMessage[AdapterMessage]] = []
    is_traced = returned.surprise == TRACED
    prefetched = 0
    for number, part in enumerate(parts, start=1):
        is_last = number == len(parts)
        lacks_result = part.after is None and part.lose is None
        try:
            move = _move(part, run, sent)
            if lacks_result and not (is_last or is_traced):
                raise AdapterProtocolError("it needs `after`, since the run goes on")
            if move.event is not None and next(run.moves_for(move.node, move.event), None) != move:
                if _has_violation(run):
                    return
                raise AdapterProtocolError("the protocol does not allow that event in this state")
        except AdapterProtocolError as error:
            # In the simulation, an earlier step may have sent other messages.
            reason = f"{_describe(number, part)} is illegal: {error}"
            raise NotRepeated(reason, inputs=_inputs_of(run), is_certain=False) from None
        # To save round trips, send ahead the next moves whose messages are already known.
        if number > prefetched:
            known = [*_known_actions(islice(parts, number - 1, len(parts) - 1), run, sent)]
            run.prefetch(known)
            prefetched = number - 1 + len(known)
        yield move
        sent += run.sent
        state = run.states[part.node - 1]
        after = state.current_term, state.log.last_index, state.commit_index, len(run.sent)
        # A caller stops at a failure. So if it asks for more, the expected failure has not come.
        if is_last and (is_traced or lacks_result):
            simulated = f"a failure ({returned.reason})" if is_traced else "a failure"
        elif part.after is not None and part.after != after:
            simulated = _RESULT.format(*part.after)
        else:
            continue
        raise NotRepeated(
            f"the servers are not deterministic: {_describe(number, part)} gave {simulated}, but "
            f"its replay {_RESULT.format(*after)}; {_REMEDY}",
            inputs=_inputs_of(run),
        )


def _known_actions(
    parts: Iterable[SimulatedMove],
    run: Run[AdapterMessage],
    sent: list[SentMessage[AdapterMessage]],
) -> Iterator[Action[EnvironmentEvent, AdapterMessage]]:
    """Yield the actions of ``parts``, up to the first whose message is not ``sent`` yet. A
    malformed part ends them too, and is reported in its turn."""
    with suppress(AdapterProtocolError):
        for part in parts:
            number = part.deliver if part.lose is None else part.lose
            if part.event is not None and part.node in run.nodes:
                yield Occur(part.node, _event(part.event, run))
            elif number is not None and number < len(sent):
                message = sent[number].message
                yield Deliver(message) if part.lose is None else Lose(message)
            else:
                return


def _inputs_of(run: Run[AdapterMessage]) -> RunInputs:
    adapter = cast(AdapterServers, run.servers).given.adapter
    return RunInputs.of(adapter, (move.action for move in run.moves))


def _has_violation(run: Run[AdapterMessage]) -> bool:
    """Return whether ``run`` has gone on after a new or accepted violation."""
    checker = cast(ContinuingChecker, run.checker)
    # A broken rule, a state that a violation has corrupted, or a violation that the baseline
    # accepts.
    return bool(checker.broken or checker.is_corrupted or checker.baseline_monitor.has_accepted)


def _describe(number: int, part: SimulatedMove) -> str:
    move = msgspec.json.encode(msgspec.structs.replace(part, after=None)).decode()
    return f"step {number} of a simulated run, {move},"


def _move(
    part: SimulatedMove, run: Run[AdapterMessage], sent: list[SentMessage[AdapterMessage]]
) -> RunMove[AdapterMessage]:
    """Return the move that ``part`` encodes. It names a message by its position in ``sent``."""
    if part.node not in run.nodes:
        raise AdapterProtocolError("there is no such server")
    if (part.event, part.deliver, part.lose).count(None) != 2:
        raise AdapterProtocolError("a move has exactly one of `event`, `deliver` and `lose`")
    if part.event is not None:
        return RunMove(part.node, _event(part.event, run))
    number = part.deliver if part.lose is None else part.lose
    if number is None or number >= len(sent) or sent[number].link[1] != part.node:
        raise AdapterProtocolError("no such message was sent to that server")
    message = sent[number]
    if not run.can_arrive(message):
        raise AdapterProtocolError(f"that message cannot come next on a {run.network} network")
    if part.lose is not None and run.network != "fifo":
        raise AdapterProtocolError("only a fifo network has moves that lose messages")
    return delivery_of(message) if part.lose is None else loss_of(message)


def _event(part: RepeatedEvent, run: Run[AdapterMessage]) -> EnvironmentEvent:
    if not isinstance(part, CustomAgain):
        return within_cluster(REPEATED_EVENTS.event(part), len(run.nodes))
    declared = cast(AdapterServers, run.servers).reader.custom
    kind = declared.events.get(part.name)
    like = None if part.like is UNSET else _event(part.like, run)
    argument = part.argument if kind and kind.argument else None
    return declared.declared(cast(CustomEvent, custom_event(part.name, argument, like)))
