"""Simplifies a counterexample by replaying it from a lower starting term and log index.

A cluster's *age* is the term and log index at which it starts. To find overflows, many runs start
just below a boundary such as 2**32, but most bugs found there do not need that. So
`AgeReduction.at_lowest_age` replays the run in a *new* cluster, which starts at zero; then below
lower boundaries; and then closer to its own boundary, where it needs fewer moves to cross it. A
reported run has large numbers only if the bug needs them.

The moves stay, and their terms and indexes shift with the start. A bug may need just any snapshot
or any earlier term, so a new cluster is also tried after a *prelude* of ordinary moves that gives
it these.
"""

from collections.abc import Callable, Collection, Iterator, Sequence
from dataclasses import fields, replace

from model_check.kernel.shortening import first_success
from model_check.raft.age import ClusterAge
from model_check.simulator.ages import distance, younger
from model_check.simulator.healing.phase import with_phase_of
from model_check.simulator.move_removal import kind_of_message, moves_before_healing
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage
from model_check.simulator.stabilize import stabilizing, take_moves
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
"""The budget of steps for all attempts. Only very long runs and hanging servers use it up."""
PRELUDE = 60
"""The maximum length of the prelude, in moves per server."""


class AgeReduction[MessageT: RoutedMessage]:
    """Replays runs at lower ages. An attempt returns a run with the same violation, or None.

    ``before_each`` is called before each move, and may raise an exception.
    """

    def __init__(self, before_each: Callable[[], None]) -> None:
        self._before_each = before_each
        self._steps = 0

    def in_new_cluster(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """Return ``run`` replayed from term and index 0; None if it began there, or that fails."""
        return None if run.servers.setup.age is None else self._replay_at(None, run)

    def at_lowest_age(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """Return ``run`` in a new cluster, or else just below the lowest boundary that keeps its
        violation; None if no simpler age does."""
        lowest = None
        younger_run = first_success(self._attempts(run))
        while younger_run is not None:
            lowest = younger_run
            younger_run = first_success(self._attempts(lowest))
        return lowest

    def _attempts(self, run: Run[MessageT]) -> Iterator[Run[MessageT] | None]:
        """The results of replaying ``run`` at other ages, the simplest age first."""
        if (age := run.servers.setup.age) is None:
            return
        yield self._replay_at(None, run)
        yield self._replay_at(None, run, has_prelude=True)
        yield from (self._replay_at(lower, run) for lower in younger(age))
        yield from (
            self._replay_at(later, run, without) for later, without in _later_starts(run, age)
        )

    def _replay_at(
        self,
        age: ClusterAge | None,
        old: Run[MessageT],
        without: Collection[int] = (),
        *,
        has_prelude: bool = False,
    ) -> Run[MessageT] | None:
        """Replay ``old`` from ``age`` (None is a new cluster), ``without`` the moves at some
        positions. If it ended in a fault-free phase without progress, that phase is run anew."""
        if self._steps > MOST_STEPS or (servers := old.servers.aged(age)) is None:
            return None
        run = Run(servers, only=old.violated).resume()
        waste = servers.waste

        def take(move: RunMove[MessageT]) -> None:
            self._before_each()
            run.take(move)

        if has_prelude:
            take_moves(run, _prelude(run, old), limit=PRELUDE * len(run.nodes), take=take)
        take_moves(run, _shifted_moves(run, old, without), limit=2 * len(old.moves), take=take)
        run = with_phase_of(old.stall, run, self._before_each)
        # `waste` is the time lost to crashed or hung servers, counted in steps.
        self._steps += len(run.moves) + servers.waste - waste
        return run if run.can_replace(old) else None


def _later_starts[MessageT: RoutedMessage](
    run: Run[MessageT], age: ClusterAge
) -> Iterator[tuple[ClusterAge, Collection[int]]]:
    """Ages nearer to the boundary, each with the positions of moves that it may make unnecessary.

    For example, a run that starts in term 253 and needs term 256 may start in term 255 instead,
    without two of its election timeouts, or without all moves before a later timeout.
    """
    events = [move.event for move in moves_before_healing(run)]
    timeouts = [
        position for position, event in enumerate(events) if isinstance(event, ElectionTimeout)
    ]
    requests = [
        position for position, event in enumerate(events) if isinstance(event, ClientRequest)
    ]
    # `distance` is how far a number lies below its boundary. The largest gain comes first.
    for gain in reversed(range(1, distance(age.term))):
        later = replace(age, term=age.term + gain)
        yield from (
            (later, timeouts[first : first + gain]) for first in range(len(timeouts) - gain + 1)
        )
        # Cut at each of the first three timeouts that follow the saved terms, or cut nothing.
        yield from ((later, range(end)) for end in (*timeouts[gain : gain + 3], 0))
    for gain in reversed(range(1, distance(age.index))):
        later = replace(age, index=age.index + gain)
        yield from ((later, without) for without in (requests[:gain], ()))


def _prelude[MessageT: RoutedMessage](
    run: Run[MessageT], old: Run[MessageT]
) -> Iterator[RunMove[MessageT]]:
    """The moves that make new servers resemble the start of ``old``: an election, a snapshot if
    ``old`` starts with one, and a restart of every server."""
    has_snapshot = old.servers.initial[0].log.base != run.states[0].log.base

    def settled(node: NodeId, *events: EnvironmentEvent) -> Iterator[RunMove[MessageT]]:
        for event in events:
            yield from run.moves_for(node, event)
            yield from stabilizing(run, run.nodes)

    # Server 1 is elected. It commits a command if the snapshots need one to cover.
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


def _shifted_moves[MessageT: RoutedMessage](
    run: Run[MessageT], old: Run[MessageT], without: Collection[int]
) -> Iterator[RunMove[MessageT]]:
    """The moves of ``old`` from the present states of ``run``, as far as they are possible. Terms
    and indexes shift by the difference between the two starts. They do not shift if moves are left
    out (``without``): the higher start then replaces the terms or entries that those moves
    added."""
    then = old.servers.initial[0]
    now = run.states[0]
    by_index = 0 if without else now.log.last_index - then.log.last_index
    by_term = 0 if without else now.current_term - then.current_term
    sent: dict[int, Sequence[SentMessage[MessageT]]] = {}
    for position, move in enumerate(moves_before_healing(old)):
        if position not in without:
            for counterpart in _counterparts(run, move, sent, by_index=by_index, by_term=by_term):
                yield counterpart
                sent[position] = run.sent


def _counterparts[MessageT: RoutedMessage](
    run: Run[MessageT],
    move: RunMove[MessageT],
    sent: dict[int, Sequence[SentMessage[MessageT]]],
    *,
    by_index: int,
    by_term: int,
) -> Iterator[RunMove[MessageT]]:
    """The moves of ``run`` that correspond to ``move`` of the old run.

    ``sent`` has the new messages of each old position. Indexes and terms are higher than in the old
    run by ``by_index`` and ``by_term``.
    """
    node, event, wanted, is_loss = move
    if isinstance(event, Compact):
        yield from run.moves_for(node, Compact(event.index + by_index))
    elif isinstance(event, ReadRequest) and (node, event.id) not in run.requests.unanswered:
        yield move
    elif event is not None:
        yield from run.moves_for(node, event)
    elif wanted is not None:
        kind = kind_of_message(wanted)

        def alike(messages: Sequence[SentMessage[MessageT]]) -> list[SentMessage[MessageT]]:
            on_link = (it for it in messages if it.link == wanted.link and run.can_arrive(it))
            return [it for it in on_link if kind_of_message(it) == kind]

        # Prefer the messages that the same move has sent in the new run.
        possible = alike(sent.get(wanted.origin, ())) or alike(run.pending)
        if possible:
            closest = max(
                possible,
                key=lambda candidate: _matching_fields(candidate, wanted, (by_index, by_term)),
            )
            yield RunMove(node, None, closest, is_loss)


def _matching_fields[MessageT: RoutedMessage](
    new: SentMessage[MessageT], old: SentMessage[MessageT], shifts: Collection[int]
) -> int:
    """Count the fields in which two messages of one kind are equal, or differ by a shift."""
    if not (isinstance(new.arrival, Receive) and isinstance(old.arrival, Receive)):
        return 0
    count = 0
    messages = (new.arrival.message, old.arrival.message)
    for field in fields(messages[0]):
        now, then = (getattr(message, field.name) for message in messages)
        if isinstance(now, tuple) and isinstance(then, tuple):
            count += len(now) == len(then)
        else:
            count += now == then or (type(now) is type(then) is int and now - then in shifts)
    return count
