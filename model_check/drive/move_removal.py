"""Taking a guided run again without some of its moves.

Without one move, the messages of the later ones have other terms and indexes. So a delivery names
its message not by its contents, but by the move that sent it. If that move is gone, the newest
message of the same kind on the link takes its place. A *literal* attempt does not adapt the moves:
it skips those that have become impossible.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Generic, TypeAlias

from model_check.drive.bursts import Burst, bursts_in
from model_check.drive.healing.phase import heal
from model_check.drive.run import Run, RunMove, SentMessage
from model_check.drive.servers import M, Servers
from raft_ref import NodeId, NodeState, ReadRequest, Receive

DENSE = 100
"""An attempt can go on from any of so many last moves, without taking earlier ones again."""

_Sent: TypeAlias = Mapping[int, Sequence[SentMessage[M]]]
"""By the place of a move in the old run, the messages that it has sent in the new one."""


def moves_before_healing(run: Run[M]) -> list[RunMove[M]]:
    """The moves of ``run`` without those of a healing phase that has failed."""
    return run.moves if run.stall is None else run.moves[: run.stall.begins]


@dataclass
class _TakenRun(Generic[M]):
    """The states before each move of a run, the messages of each, and copies before some."""

    states: list[tuple[NodeState, ...]] = field(default_factory=list)
    sent: list[Sequence[SentMessage[M]]] = field(default_factory=list)
    prefixes: dict[int, Run[M]] = field(default_factory=dict)

    def add(self, run: Run[M], *, is_kept: bool) -> None:
        if is_kept:
            self.prefixes[len(self.states)] = run.copy()
        self.states.append((*run.states,))

    def up_to(self, place: int) -> _TakenRun[M]:
        """The part before the last copy that is not after ``place``."""
        prefixes = {at: each for at, each in self.prefixes.items() if at <= place}
        end = max(prefixes, default=0)
        return _TakenRun(self.states[:end], self.sent[:end], prefixes)


class MoveRemoval(Generic[M]):
    """Takes the shortest run so far again. Each method gives None unless the new run has the same
    violation. ``before_each`` is called before each move; for ``trusts_fingerprints``, see `heal`.
    """

    def __init__(self, before_each: Callable[[], None], *, trusts_fingerprints: bool) -> None:
        self._before_each, self._trusts_fingerprints = before_each, trusts_fingerprints
        self.steps = 0
        """The steps of all attempts."""
        self._last: _TakenRun[M] = _TakenRun()
        """The run that was returned last."""
        self._bursts: tuple[Run[M] | None, list[Burst]] = None, []

    def bursts(self, run: Run[M]) -> list[Burst]:
        """Those before the move or the healing phase that shows the violation."""
        if self._bursts[0] is not run:
            moves = run.moves[: run.stall.begins if run.stall else -1]
            self._bursts = run, bursts_in(each.action for each in moves)
        return self._bursts[1]

    def on(self, servers: Servers[M], run: Run[M]) -> Run[M] | None:
        """The same moves on other servers."""
        return self._take(run, servers, (), is_literal=True)

    def without(
        self, run: Run[M], places: Collection[int], *, is_literal: bool = False
    ) -> Run[M] | None:
        """``run`` without the moves at ``places``."""
        return self._take(run, run.servers, places, is_literal=is_literal)

    def with_a_feature_less(self, run: Run[M]) -> Run[M] | None:
        """``run`` on simpler servers."""
        tried = (self._take(run, each, ()) for each in run.servers.simpler())
        return next(filter(None, tried), None)

    def with_a_server_more(self, run: Run[M]) -> Run[M] | None:
        """``run`` with one more server in its healing phase."""
        down = frozenset[NodeId]() if run.stall is None else run.stall.down
        tried = (self._take(run, run.servers, (), revived=each) for each in sorted(down))
        return next(filter(None, tried), None)

    def irrelevant(self, run: Run[M], nodes: Collection[NodeId]) -> set[int]:
        """The places of the moves that have no influence on the last move of ``run``, nor on the
        last states of ``nodes``. It must be the run that was returned last."""
        found, origins, links, observed = set(), set(), set(), {*nodes}
        states = self._last.states
        for place, (node, _, sending, _) in reversed([*enumerate(moves_before_healing(run))]):
            if not (
                place >= len(states) - 1
                or place in origins
                or (node in observed and states[place] != states[place + 1])
                or (sending is not None and run.network == "fifo" and sending.link in links)
            ):
                found.add(place)
                continue
            observed.add(node)
            if sending is not None:
                origins.add(sending.origin)
                links.add(sending.link)
        return found

    def _take(
        self,
        old: Run[M],
        servers: Servers[M],
        without: Collection[int],
        revived: NodeId = 0,
        *,
        is_literal: bool = False,
    ) -> Run[M] | None:
        """The other moves on ``servers``, which must be fewer if any was left out. The server that
        is ``revived`` takes part in the healing phase."""
        first = min([*without, len(self._last.states) - 1]) if without and self._last.states else 0
        taken = self._last.up_to(first)
        shared, moves = len(taken.states), moves_before_healing(old)
        run = (self._last.prefixes[shared] if shared else Run(servers, only=old.violated)).resume()
        sent = dict(enumerate(taken.sent))
        starts = {each.start for each in self.bursts(old) if len(each.places) > DENSE}
        for place in (each for each in range(shared, len(moves)) if each not in without):
            self._before_each()
            if place in starts and self._has_other_role(run, moves[place].node, place):
                return None  # the whole burst would be in vain
            adapted = _same if is_literal or place < first else _similar
            for each in adapted(run, moves[place], sent):
                taken.add(run, is_kept=_is_kept(place, len(moves)))
                run.take(each)
                taken.sent.append(run.sent)
                sent[place] = run.sent
                self.steps += 1
                if run.violated is not None:
                    is_longer = len(run.moves) > len(moves) - bool(without)
                    return None if is_longer else self._if_like(old, run, taken)
        if old.stall is None or len(run.moves) > len(moves) - bool(without):
            return None
        down, trusts = old.stall.down - {revived}, self._trusts_fingerprints
        healing = heal(run, down, trusts_fingerprints=trusts, before_each=self._before_each)
        self.steps += healing.steps
        taken.add(run, is_kept=True)
        return self._if_like(old, healing.run, taken)

    def _has_other_role(self, run: Run[M], node: NodeId, place: int) -> bool:
        before, role = self._last.states[place : place + 1], run.states[node - 1].role
        return any(type(each[node - 1].role) is not type(role) for each in before)

    def _if_like(self, old: Run[M], run: Run[M], taken: _TakenRun[M]) -> Run[M] | None:
        if run.label != old.label or run.is_known():
            return None
        self._last = taken
        return run


def _is_kept(place: int, length: int) -> bool:
    """Copies before all moves of a long run would take quadratic memory."""
    return length <= 4 * DENSE or place >= length - DENSE or not place % (2 * length // DENSE)


def _similar(run: Run[M], move: RunMove[M], sent: _Sent[M]) -> Iterator[RunMove[M]]:
    """The moves of ``run`` for a move of another run."""
    if (wanted := move.sending) is None:
        assert move.event is not None
        return run.moves_for(move.node, move.event)
    kind = kind_of_message(wanted)
    return _closest(
        run, move, sent, lambda it: run.network == "fifo" or kind_of_message(it) == kind
    )


def _same(run: Run[M], move: RunMove[M], sent: _Sent[M]) -> Iterator[RunMove[M]]:
    """As `_similar`, but only with the same action."""
    node, event, wanted, _ = move
    if wanted is not None:
        yield from _closest(run, move, sent, lambda it: it.message == wanted.message)
    elif isinstance(event, ReadRequest):
        if event.id not in run.servers.reads(run.states[node - 1]).pending:
            yield move
    elif next(_similar(run, move, sent), None) == move:
        yield move


def _closest(
    run: Run[M], move: RunMove[M], sent: _Sent[M], fits: Callable[[SentMessage[M]], bool]
) -> Iterator[RunMove[M]]:
    wanted, links = move.sending, run.links
    assert wanted is not None

    def among(sendings: Iterable[SentMessage[M]]) -> list[SentMessage[M]]:
        return [each for each in sendings if each.link == wanted.link and fits(each)]

    def merit(each: SentMessage[M]) -> tuple[bool, bool, int]:
        return each.message == wanted.message, links.is_pending(each), each.origin

    possible = among(
        each
        for each in sent.get(wanted.origin, ())
        if run.network == "replayable" or (links.is_pending(each) and not links.ahead_of(each))
    ) or among((*run.delivered, *run.deliverable()))
    if possible:
        yield RunMove(move.node, None, max(possible, key=merit), move.is_loss)


def kind_of_message(sending: SentMessage[M]) -> object:
    """Its class; for an unknown kind, its arrival."""
    arrival = sending.arrival
    return type(arrival.message) if isinstance(arrival, Receive) else arrival
