"""Taking a guided run again without some of its moves.

Without one move, the messages of the later ones have other terms and indexes. So a delivery names
its message not by its contents, but by the move that sent it. If that move is gone, the newest
message of the same kind on the link takes its place. A *literal* attempt does not adapt the moves:
it skips those that have become impossible.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator
from typing import Generic

from model_check.oracle.guided.healing import heal
from model_check.oracle.guided.run import Run, RunMove, Sending
from model_check.oracle.guided.servers import M, Servers
from raft_ref import NodeId, ReadRequest, Receive


def moves_before_healing(run: Run[M]) -> list[RunMove[M]]:
    """The moves of ``run`` without those of a healing phase that has failed."""
    return run.moves if run.stall is None else run.moves[: run.stall.begins]


class Retaking(Generic[M]):
    """Takes the shortest run so far again. Each method gives None unless the new run has the same
    violation. ``before_each`` is called before each move; for ``trusts_fingerprints``, see `heal`.
    """

    def __init__(self, before_each: Callable[[], None], *, trusts_fingerprints: bool) -> None:
        self._before_each, self._trusts_fingerprints = before_each, trusts_fingerprints
        self.steps = 0
        """The steps of all attempts."""
        self._prefixes: list[Run[M]] = []
        """The run that was returned last, before each of its moves."""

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
        states = [each.states for each in self._prefixes]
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
        shared = min([*without, len(self._prefixes) - 1]) if without and self._prefixes else 0
        prefixes = self._prefixes[:shared]
        run = (self._prefixes[shared] if shared else Run(servers, only=old.violated)).resume()
        places = {place: place for place in range(shared)}
        moves, adapted = moves_before_healing(old), _same if is_literal else _similar
        for place in range(shared, len(moves)):
            self._before_each()
            for each in () if place in without else adapted(run, moves[place], places):
                places[place] = len(run.moves)
                prefixes.append(run.copy())
                run.take(each)
                self.steps += 1
                if run.violated is not None:
                    is_longer = len(run.moves) > len(moves) - bool(without)
                    return None if is_longer else self._if_like(old, run, prefixes)
        if old.stall is None or len(run.moves) > len(moves) - bool(without):
            return None
        down, trusts = old.stall.down - {revived}, self._trusts_fingerprints
        healing = heal(run, down, trusts_fingerprints=trusts, before_each=self._before_each)
        self.steps += healing.steps
        return self._if_like(old, healing.run, [*prefixes, run])

    def _if_like(self, old: Run[M], run: Run[M], prefixes: list[Run[M]]) -> Run[M] | None:
        if run.label != old.label or run.is_known():
            return None
        self._prefixes = prefixes
        return run


def _similar(run: Run[M], move: RunMove[M], places: dict[int, int]) -> Iterator[RunMove[M]]:
    """The moves of ``run`` for a move of another run, whose moves are now at ``places``."""
    if (wanted := move.sending) is None:
        assert move.event is not None
        return run.moves_for(move.node, move.event)
    possible, kind = _on_link(run, wanted), _kind(wanted)
    if run.network != "fifo":
        possible = [each for each in possible if _kind(each) == kind]
    return _closest(run, move, possible, places)


def _same(run: Run[M], move: RunMove[M], places: dict[int, int]) -> Iterator[RunMove[M]]:
    """As `_similar`, but only with the same action."""
    node, event, wanted, _ = move
    if wanted is not None:
        possible = [each for each in _on_link(run, wanted) if each.message == wanted.message]
        yield from _closest(run, move, possible, places)
    elif isinstance(event, ReadRequest):
        if event.id not in run.servers.reads(run.states[node - 1]).pending:
            yield move
    elif next(_similar(run, move, places), None) == move:
        yield move


def _on_link(run: Run[M], wanted: Sending[M]) -> list[Sending[M]]:
    link = wanted.link
    return [it for it in (*run.delivered, *run.delayed, *run.deliverable()) if it.link == link]


def _closest(
    run: Run[M], move: RunMove[M], possible: list[Sending[M]], places: dict[int, int]
) -> Iterator[RunMove[M]]:
    assert move.sending is not None
    origin, message = places.get(move.sending.origin), move.sending.message
    possible = [each for each in possible if each.origin == origin] or possible
    if len(possible) > 1:
        old = {*run.delivered}
        possible = [max(possible, key=lambda it: (it.message == message, it not in old, it.origin))]
    return (RunMove(move.node, None, each, move.is_loss) for each in possible)


def _kind(sending: Sending[M]) -> object:
    arrival = sending.arrival
    return type(arrival.message) if isinstance(arrival, Receive) else arrival
