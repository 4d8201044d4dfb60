"""Replays a failing run without some of its moves, to see whether the same violation remains.

This is the test step of shrinking a counterexample; `model_check.simulator.removal_orders` chooses
which moves to leave out.

Without one move, later messages have other terms and indexes: without the first of two timeouts,
the RequestVote of term 2 has term 1. So a delivery identifies its message by the move that sent it,
not by its contents. If that move is gone, the newest message of the same kind on the link takes its
place; on a FIFO link, the next message of any kind. A *literal* attempt adapts nothing, and skips
the moves that have become impossible.

If a run ends in a *stall*, a lack of progress in a final *healing phase* without faults, that phase
is not replayed, but run anew. A *burst* is a block of moves that repeats many times.

`MoveRemoval` records its last successful replay, with *checkpoints*: copies of the run. The next
attempt resumes at the last checkpoint before the first move that it leaves out.
"""

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from model_check.raft.custom_events import as_custom
from model_check.simulator.bursts import Burst, bursts_in
from model_check.simulator.healing.phase import heal_again
from model_check.simulator.run import Run, RunMove, SentMessage
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeId, NodeState, ReadRequest, Receive

CHECKPOINTED_TAIL = 100
"""The number of final moves that each have a checkpoint, from which an attempt can resume."""
SPREAD_CHECKPOINTS = 50
"""The approximate number of checkpoints that are spread evenly over a long run."""
LONG_BURST = 100
"""The length above which a burst is too costly to replay in vain."""
MOST_MISSED = 4
"""The number of moves that may lose their effect before a *hasty* attempt is given up."""

type _Sent[MessageT: RoutedMessage] = Mapping[int, Sequence[SentMessage[MessageT]]]
"""The messages that each move has sent in the new run, by the move's position in the old run."""


def moves_before_healing[MessageT: RoutedMessage](run: Run[MessageT]) -> list[RunMove[MessageT]]:
    """The moves of ``run`` without those of a healing phase that has failed."""
    return run.moves if run.stall is None else run.moves[: run.stall.begins]


@dataclass
class _ReplayRecord[MessageT: RoutedMessage]:
    """The record of a replay: the states before each move, the messages that each move sent, and
    checkpoints, which are copies of the run before some moves."""

    states: list[tuple[NodeState, ...]] = field(default_factory=list)
    sent: list[Sequence[SentMessage[MessageT]]] = field(default_factory=list)
    checkpoints: dict[int, Run[MessageT]] = field(default_factory=dict)

    def add(self, run: Run[MessageT], *, has_checkpoint: bool) -> None:
        if has_checkpoint:
            self.checkpoints[len(self.states)] = run.copy()
        self.states.append((*run.states,))

    def up_to(self, position: int) -> _ReplayRecord[MessageT]:
        """The record up to the last checkpoint at or before ``position``."""
        checkpoints = {
            start: prefix for start, prefix in self.checkpoints.items() if start <= position
        }
        end = max(checkpoints, default=0)
        return _ReplayRecord(self.states[:end], self.sent[:end], checkpoints)


class MoveRemoval[MessageT: RoutedMessage]:
    """Replays variants of the shortest run so far. An attempt returns the new run if it has the
    same violation, and otherwise None.

    ``before_each`` is called before each move. ``trusts_fingerprints`` makes healing phases
    brief; see `heal_again`.
    """

    def __init__(self, before_each: Callable[[], None], *, trusts_fingerprints: bool) -> None:
        self._before_each = before_each
        self._trusts_fingerprints = trusts_fingerprints
        self.steps = 0
        """The steps of all attempts."""
        self._last: _ReplayRecord[MessageT] = _ReplayRecord()
        """The record of the run that was returned last."""
        self._failed: set[tuple[frozenset[int], bool, bool]] = set()
        """The arguments of `without` that have failed on that run."""
        self._bursts: tuple[Run[MessageT] | None, list[Burst]] = None, []
        """The run that `bursts` was last asked about, with the answer."""

    def bursts(self, run: Run[MessageT]) -> list[Burst]:
        """The repeated blocks of moves before the move or phase that shows the violation."""
        if self._bursts[0] is not run:
            moves = run.moves[: run.stall.begins if run.stall else -1]
            self._bursts = run, bursts_in(move.action for move in moves)
        return self._bursts[1]

    def replayed_on(self, servers: Servers[MessageT], run: Run[MessageT]) -> Run[MessageT] | None:
        """``run`` replayed literally on ``servers``, such as the same servers without a cache."""
        return self._replay(run, servers, (), is_literal=True)

    def without(
        self,
        run: Run[MessageT],
        positions: Collection[int],
        *,
        is_literal: bool = False,
        is_hasty: bool = False,
    ) -> Run[MessageT] | None:
        """Return ``run`` without the moves at ``positions``; None if that loses the violation. With
        ``is_hasty``, give up once several moves have lost their effect, which saves time if the run
        needs nearly all its moves."""
        if (attempt := (frozenset(positions), is_literal, is_hasty)) in self._failed:
            return None
        self._failed.add(attempt)  # A successful replay clears this set.
        return self._replay(run, run.servers, positions, is_literal=is_literal, is_hasty=is_hasty)

    def with_a_feature_less(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """``run`` with one feature turned off: the first that the violation does not need."""
        tried = (self._replay(run, servers, ()) for servers in run.servers.simpler())
        return next(filter(None, tried), None)

    def with_a_simpler_event(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """Return ``run`` with one library-specific (*custom*) event replaced by the standard event
        that it resembles, or given a lower argument; None if each such change loses the
        violation."""
        for position, move in enumerate(moves_before_healing(run)):
            for event in custom.simpler() if (custom := as_custom(move.event)) else ():
                changed = run.copy()
                changed.moves[position] = RunMove(move.node, event)
                found = self._replay(changed, run.servers, ())
                if found:
                    return found
        return None

    def with_a_server_revived(self, run: Run[MessageT]) -> Run[MessageT] | None:
        """``run`` with one of the servers that were down now taking part in the healing phase. A
        stall that needs fewer failed servers is the simpler counterexample."""
        down = frozenset[NodeId]() if run.stall is None else run.stall.down
        tried = (self._replay(run, run.servers, (), revived=node) for node in sorted(down))
        return next(filter(None, tried), None)

    def irrelevant(self, run: Run[MessageT], nodes: Collection[NodeId]) -> set[int]:
        """The positions of the moves that influence neither the last move nor the states of
        ``nodes``.

        This is a backward slice. A move is relevant if it sent a relevant message, changed a server
        with a later relevant move, or cleared a FIFO link for a relevant message. ``run`` must be
        the run that was returned last.

        For example, the last move delivers S1's RequestVote to S2, and ``nodes`` is empty. S1's
        timeout is relevant, but the delivery of its other request to S3 is not.
        """
        found = set()
        origins = set()
        links = set()
        observed = {*nodes}
        states = self._last.states
        for position, (node, _, received, _) in reversed([*enumerate(moves_before_healing(run))]):
            if not (
                position >= len(states) - 1
                or position in origins
                or (node in observed and states[position] != states[position + 1])
                or (received is not None and run.network == "fifo" and received.link in links)
            ):
                found.add(position)
                continue
            observed.add(node)
            if received is not None:
                origins.add(received.origin)
                links.add(received.link)
        return found

    def _replay(
        self,
        old: Run[MessageT],
        servers: Servers[MessageT],
        without: Collection[int],
        revived: NodeId | None = None,
        *,
        is_literal: bool = False,
        is_hasty: bool = False,
    ) -> Run[MessageT] | None:
        """Replay ``old`` on ``servers``, ``without`` some moves, from the nearest checkpoint.

        The result may not be longer, and must be shorter if a move was left out. The ``revived``
        server, if any, takes part in the healing phase. If moves are left out, ``old`` must be the
        run that was returned last, since its checkpoints are used.
        """
        # The moves before the first omission are those of the record, so they need no replay.
        first_change = (
            min([*without, len(self._last.states) - 1]) if without and self._last.states else 0
        )
        record = self._last.up_to(first_change)
        shared = len(record.states)
        moves = moves_before_healing(old)
        run = (
            self._last.checkpoints[shared] if shared else Run(servers, only=old.violated)
        ).resume()
        if is_literal and not without:
            run.prefetch(move.action for move in moves[:-1])
        sent = dict(enumerate(record.sent))
        missed = 0
        max_length = len(moves) - 1 if without else len(moves)
        long_burst_starts = {
            burst.start for burst in self.bursts(old) if len(burst.positions) > LONG_BURST
        }
        for position in range(shared, len(moves)):
            if position in without:
                continue
            self._before_each()
            if position in long_burst_starts and self._has_other_role(
                run, moves[position].node, position
            ):
                return None  # The burst would be wasted, like 500 commands for a deposed leader.
            adapted = _literal_moves if is_literal or position < first_change else adapted_moves
            before = (*run.states,)
            for move in adapted(run, moves[position], sent):
                record.add(run, has_checkpoint=_has_checkpoint(position, len(moves)))
                run.take(move)
                record.sent.append(run.sent)
                sent[position] = run.sent
                self.steps += 1
                if run.violated is not None:
                    is_longer = len(run.moves) > max_length
                    return None if is_longer else self._accept_if_same_violation(old, run, record)
            missed += is_hasty and self._has_lost_effect(position, before, run)
            if missed > MOST_MISSED:
                return None
        # All moves were taken without a violation. Only a stall can still show.
        if old.stall is None or len(run.moves) > max_length:
            return None
        stall = replace(old.stall, down=old.stall.down - {revived})
        healing = heal_again(run, stall, self._before_each, is_brief=self._trusts_fingerprints)
        self.steps += healing.steps
        record.add(run, has_checkpoint=True)
        return self._accept_if_same_violation(old, healing.run, record)

    def _has_lost_effect(
        self, position: int, before: tuple[NodeState, ...], run: Run[MessageT]
    ) -> bool:
        """Whether ``run`` still has the states from ``before`` the move at ``position``, which did
        change them in the run that was returned last."""
        old = self._last.states[position : position + 2]
        return before == (*run.states,) and old[:1] != old[1:]

    def _has_other_role(self, run: Run[MessageT], node: NodeId, position: int) -> bool:
        """Whether ``node`` has another role in ``run`` than at ``position`` in the run that was
        returned last."""
        before = self._last.states[position : position + 1]
        role = run.states[node - 1].role
        return any(type(states[node - 1].role) is not type(role) for states in before)

    def _accept_if_same_violation(
        self, old: Run[MessageT], run: Run[MessageT], record: _ReplayRecord[MessageT]
    ) -> Run[MessageT] | None:
        """Record and return ``run`` if it has the violation of ``old``, and the user's baseline
        does not accept that."""
        if not run.can_replace(old):
            return None
        self._last = record
        self._failed = set()
        return run


def _has_checkpoint(position: int, length: int) -> bool:
    """Whether to keep a checkpoint before this move. A checkpoint before every move would take
    quadratic memory, so a run of 1,000 moves has them at every 20th move, and at the last 100."""
    if length <= 4 * CHECKPOINTED_TAIL or position >= length - CHECKPOINTED_TAIL:
        return True
    return position % (length // SPREAD_CHECKPOINTS) == 0


def adapted_moves[MessageT: RoutedMessage](
    run: Run[MessageT], move: RunMove[MessageT], sent: _Sent[MessageT]
) -> Iterator[RunMove[MessageT]]:
    """The moves that stand in for ``move`` of the old run, adapted to the state of ``run``."""
    if (wanted := move.sent_message) is None:
        assert move.event is not None
        return run.moves_for(move.node, move.event)
    kind = kind_of_message(wanted)
    return _closest_delivery(
        run,
        move,
        sent,
        lambda candidate: run.network == "fifo" or kind_of_message(candidate) == kind,
    )


def _literal_moves[MessageT: RoutedMessage](
    run: Run[MessageT], move: RunMove[MessageT], sent: _Sent[MessageT]
) -> Iterator[RunMove[MessageT]]:
    """``move`` with exactly the same event or message, if that is possible in ``run``."""
    node, event, wanted, _ = move
    if wanted is not None:
        yield from _closest_delivery(
            run, move, sent, lambda candidate: candidate.message == wanted.message
        )
    # Other servers may lack an event that only one adapter declares.
    elif (custom := as_custom(event)) and custom.name not in run.servers.custom_events:
        return
    elif isinstance(event, ReadRequest):
        if event.id not in run.servers.reads(run.states[node - 1]).pending:
            yield move
    # The move counts only if adapting it would change nothing.
    elif next(adapted_moves(run, move, sent), None) == move:
        yield move


def _closest_delivery[MessageT: RoutedMessage](
    run: Run[MessageT],
    move: RunMove[MessageT],
    sent: _Sent[MessageT],
    fits: Callable[[SentMessage[MessageT]], bool],
) -> Iterator[RunMove[MessageT]]:
    """The delivery or loss of the message that best replaces the message of ``move``, if any
    ``fits``.

    Messages from the same originating move come first. Then an equal message is preferred, then a
    message that is still in flight, and then the newest. A ``replayable`` network can also deliver
    a message again.
    """
    wanted = move.sent_message
    links = run.links
    assert wanted is not None

    def among(messages: Iterable[SentMessage[MessageT]]) -> list[SentMessage[MessageT]]:
        return [
            candidate for candidate in messages if candidate.link == wanted.link and fits(candidate)
        ]

    def preference(candidate: SentMessage[MessageT]) -> tuple[bool, bool, int]:
        return candidate.message == wanted.message, links.is_pending(candidate), candidate.origin

    same_origin = filter(run.can_arrive, sent.get(wanted.origin, ()))
    possible = among(same_origin) or among((*run.delivered, *run.deliverable()))
    if possible:
        yield RunMove(move.node, None, max(possible, key=preference), move.is_loss)


def kind_of_message[MessageT: RoutedMessage](sent: SentMessage[MessageT]) -> object:
    """The class of a message; if its kind is unknown, the event of its arrival."""
    arrival = sent.arrival
    return type(arrival.message) if isinstance(arrival, Receive) else arrival
