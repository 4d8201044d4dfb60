"""Taking the run of an old cluster in a younger one, so that a finding is old only if it must be.

The moves stay, and their terms and indexes shift with the start. A bug may need just any snapshot
or any earlier term, so a new cluster is also tried after it has got these by ordinary moves.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import fields, replace
from typing import Generic

from model_check.drive.ages import distance, younger
from model_check.drive.healing.phase import heal
from model_check.drive.move_removal import kind_of_message, moves_before_healing
from model_check.drive.run import Run, RunMove, SentMessage
from model_check.drive.servers import M
from model_check.drive.stabilize import stabilizing, take_moves
from model_check.raft.age import ClusterAge
from raft_ref import (
    ClientRequest,
    Compact,
    ContactLost,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    ReadRequest,
    Receive,
    Restart,
)
from raft_ref.event_kinds import EnvironmentEvent

MOST_STEPS = 20_000
"""After so many steps, a run keeps its age. Only bursts and hanging servers take that long."""
PRELUDE = 60
"""The most moves for each server in which a new cluster gets its first snapshot."""


class AgeReduction(Generic[M]):
    """Each method gives a run with the same violation, or None. ``before_each`` is called before
    each move, and may raise an exception."""

    def __init__(self, before_each: Callable[[], None]) -> None:
        self._before_each, self._steps = before_each, 0

    def as_new(self, run: Run[M]) -> Run[M] | None:
        """``run`` in a new cluster, if it is in an old one."""
        return None if run.servers.setup.age is None else self._at(None, run)

    def youngest(self, run: Run[M]) -> Run[M] | None:
        """``run`` in a new cluster, or else as near to as low a boundary as possible."""
        found = None
        while (better := next(filter(None, self._attempts(found or run)), None)) is not None:
            found = better
        return found

    def _attempts(self, run: Run[M]) -> Iterator[Run[M] | None]:
        if (age := run.servers.setup.age) is None:
            return
        yield self._at(None, run)
        yield self._at(None, run, has_prelude=True)
        yield from (self._at(each, run) for each in younger(age))
        yield from (self._at(each, run, without) for each, without in _later_starts(run, age))

    def _at(
        self,
        age: ClusterAge | None,
        old: Run[M],
        without: Collection[int] = (),
        *,
        has_prelude: bool = False,
    ) -> Run[M] | None:
        if self._steps > MOST_STEPS or (servers := old.servers.aged(age)) is None:
            return None
        run, waste = Run(servers, only=old.violated).resume(), servers.waste

        def take(move: RunMove[M]) -> None:
            self._before_each()
            run.take(move)

        if has_prelude:
            take_moves(run, _prelude(run, old), limit=PRELUDE * len(run.nodes), take=take)
        take_moves(run, _shifted(run, old, without), limit=2 * len(old.moves), take=take)
        if old.stall is not None and run.violated is None:
            run = heal(run, old.stall.down, before_each=self._before_each).run
        self._steps += len(run.moves) + servers.waste - waste
        return run if run.label == old.label and not run.is_known() else None


def _later_starts(run: Run[M], age: ClusterAge) -> Iterator[tuple[ClusterAge, Collection[int]]]:
    """Ages nearer to the boundary, each with moves that may have served only to get there."""
    events = [each.event for each in moves_before_healing(run)]
    timeouts = [at for at, each in enumerate(events) if isinstance(each, ElectionTimeout)]
    requests = [at for at, each in enumerate(events) if isinstance(each, ClientRequest)]
    for gain in reversed(range(1, distance(age.term))):
        later = replace(age, term=age.term + gain)
        yield from ((later, timeouts[at : at + gain]) for at in range(len(timeouts) - gain + 1))
        yield from ((later, range(end)) for end in (*timeouts[gain : gain + 3], 0))
    for gain in reversed(range(1, distance(age.index))):
        later = replace(age, index=age.index + gain)
        yield from ((later, without) for without in (requests[:gain], ()))


def _prelude(run: Run[M], old: Run[M]) -> Iterator[RunMove[M]]:
    """The moves after which new servers are like those at the start of ``old``."""
    has_snapshot = old.servers.initial[0].log.base != run.states[0].log.base

    def settled(node: NodeId, *events: EnvironmentEvent) -> Iterator[RunMove[M]]:
        for event in events:
            yield from run.moves_for(node, event)
            yield from stabilizing(run, run.nodes)

    for node in run.nodes:
        yield from settled(node, ContactLost())
    yield from settled(1, ElectionTimeout())
    if has_snapshot:
        yield from settled(
            1, ClientRequest(f"v{old.requests.last_command + 1}"), HeartbeatTimeout()
        )
    for node in run.nodes:
        if has_snapshot:
            yield from settled(node, Compact(run.states[node - 1].commit_index))
        yield from settled(node, Restart(), ContactLost())


def _shifted(run: Run[M], old: Run[M], without: Collection[int]) -> Iterator[RunMove[M]]:
    """The moves of ``old`` from the present states of ``run``, as far as they are possible. If some
    are left out, the start has made up for them, and the numbers stay."""
    then, now = old.servers.initial[0], run.states[0]
    by_index = 0 if without else now.log.last_index - then.log.last_index
    by_term = 0 if without else now.current_term - then.current_term
    sent: dict[int, Sequence[SentMessage[M]]] = {}
    for place, move in enumerate(moves_before_healing(old)):
        if place not in without:
            for each in _counterparts(run, move, sent, by_index, by_term):
                yield each
                sent[place] = run.sent


def _counterparts(
    run: Run[M], move: RunMove[M], sent: dict[int, Sequence[SentMessage[M]]], *shifts: int
) -> Iterator[RunMove[M]]:
    node, event, wanted, is_loss = move
    if isinstance(event, Compact):
        yield from run.moves_for(node, Compact(event.index + shifts[0]))
    elif isinstance(event, ReadRequest) and (node, event.id) not in run.requests.unanswered:
        yield move
    elif event is not None:
        yield from run.moves_for(node, event)
    elif wanted is not None:
        possible = _like(wanted, run, sent.get(wanted.origin, ())) or _like(
            wanted, run, run.pending
        )
        if possible:
            closest = max(possible, key=lambda each: _agreement(each, wanted, shifts))
            yield RunMove(node, None, closest, is_loss)


def _like(
    wanted: SentMessage[M], run: Run[M], sendings: Sequence[SentMessage[M]]
) -> list[SentMessage[M]]:
    """Those of the same link and kind that can arrive now."""
    links, kind = run.links, kind_of_message(wanted)
    return [
        each
        for each in sendings
        if each.link == wanted.link
        and kind_of_message(each) == kind
        and (run.network == "replayable" or (links.is_pending(each) and not links.ahead_of(each)))
    ]


def _agreement(new: SentMessage[M], old: SentMessage[M], shifts: Collection[int]) -> int:
    """The number of fields in which two messages of one kind agree, but for the ``shifts``."""
    if not (isinstance(new.arrival, Receive) and isinstance(old.arrival, Receive)):
        return 0
    count, messages = 0, (new.arrival.message, old.arrival.message)
    for field in fields(messages[0]):
        now, then = (getattr(each, field.name) for each in messages)
        if isinstance(now, tuple) and isinstance(then, tuple):
            count += len(now) == len(then)
        else:
            count += now == then or (type(now) is type(then) is int and now - then in shifts)
    return count
