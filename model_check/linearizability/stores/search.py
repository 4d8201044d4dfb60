"""The search for a linearization of the operations on one key of a store.

It goes through the responses in order, depth first. Where operations do not overlap, there is no
choice. A read is placed as soon as the state is right, since that changes nothing. `moves` has the
other choices.

A point from which the search has failed is remembered, with those optional operations whose absence
mattered. It fails again wherever at least these are used up. So operations of unknown outcome do
not multiply the search while there are enough of them.

The answered operations are *required*, and numbered in the order of their responses. Those of
unknown outcome are *optional*, and follow them. Each *needs* a state, or `ANY`, and *puts* one, or
`KEEP` for a read. `UNSEEN` is a state that no operation observes, and `REFUSED` means that an
operation does not fit. `moves.ChoicePoint` explains ``first``, ``early``, ``used``, ``overwritten``
and ``trail``: the next response, the bits of the later and of the optional operations already
placed, the time of the last write, and the states since an operation that nothing has needed yet.
"""

import time
from collections.abc import Iterator
from typing import NamedTuple

from model_check.linearizability.history import Time
from model_check.linearizability.search import Exhausted
from model_check.linearizability.stores.lookahead import RegisterLookahead
from model_check.linearizability.stores.moves import (
    ChoicePoint,
    MoveChooser,
    Placed,
    Placement,
    can_hide,
)
from model_check.linearizability.stores.problem import KeyProblem
from model_check.linearizability.stores.steps import (
    ANY,
    COMPUTED,
    KEEP,
    REFUSED,
    UNSEEN,
    Code,
    state_after,
)

PATIENCE = 1 / 128
"""Dead ends for each operation, after which it pays to build the tables of the lookahead. They help
less, and so are built later, if each value is written many times."""
_ALWAYS_TRIED = 64
"""The configurations that are visited whatever the time, so that a tiny history gets a verdict."""
_STRIDE = 256
"""The most points that are passed between two checks of the budget."""


class DeadEnd(NamedTuple):
    """There is no linearization."""

    order: list[int]
    """The order with which the search got furthest."""
    reached: Time
    """That order explains all responses before this time."""
    refuted: Time
    """No order explains all responses until this time."""


class StoreSearch:
    """The search for one problem. Orders are lists of its ``origins``.

    The dead end of one that ``is_hasty`` proves nothing; see `MoveChooser`.
    """

    def __init__(self, problem: KeyProblem, *, is_hasty: bool = False) -> None:
        self._problem = problem
        self._needs = problem.steps.needs
        self._puts = problem.steps.puts
        self._chooser = MoveChooser(problem, is_hasty=is_hasty)
        self._stack: list[tuple[ChoicePoint, Iterator[Placement] | None, int]] = []
        """Each point, its other moves once they are chosen, and ``lacked`` before it."""
        self._failed: dict[int, dict[object, list[int]]] = {}
        """By a point's first operation and `_key`: the sets of optional operations it lacked."""
        self._furthest: tuple[int, Placed] = 0, None
        repeats = min(len(self._puts) / len(set(self._puts)), 256)
        self._patience = int(PATIENCE * problem.required * repeats)
        self._dead_ends = 0
        self._order: Placed = None
        self.configurations = 1
        """The points with a choice that were visited. One with many operations in progress counts
        several times, since it takes more memory."""

    def run(
        self, max_states: int | None = None, deadline: float | None = None
    ) -> list[int] | DeadEnd | Exhausted:
        """Search until there is a result, or for ``max_states``, or until ``deadline``."""
        stack = self._stack
        chooser = self._chooser
        if self._problem.is_crowded and self._problem.steps.kind == "register":
            chooser.lookahead = RegisterLookahead(self._problem)
        at = self._advance(0, 0, self._problem.steps.start, 0, float("-inf"), (), None)
        while at is not None:
            self.configurations += 1 + (len(at.reads) + len(at.changers) >> 2)
            if max_states is not None and self.configurations > max_states:
                return Exhausted("states")
            may_stop = self.configurations > _ALWAYS_TRIED
            if may_stop and deadline is not None and time.monotonic() > deadline:
                return Exhausted("seconds")
            if at.first not in self._failed or not self._has_failed(at):
                stack.append((at, chooser.moves(at), chooser.lacked))
                chooser.lacked = 0
            move = self._next_move()
            while move is None:
                has_retreated = self._retreat()
                if not has_retreated:
                    return self._dead_end()
                move = self._next_move()
            at = self._place(stack[-1][0], *move)
        return self._unrolled(self._order)

    def _next_move(self) -> Placement | None:
        at, moves, lacked = self._stack[-1]
        if moves is None:
            moves = (each for each in self._chooser.moves(at) if each[0] != at.first)
            self._stack[-1] = at, moves, lacked
        return next(moves, None)

    def _advance(  # noqa: C901 - the innermost loop, where a call costs as much as a step
        self,
        begun: int,
        early: int,
        state: Code,
        used: int,
        overwritten: Time,
        trail: tuple[Code, ...],
        order: Placed,
    ) -> ChoicePoint | None:
        """Place each operation at its response, until that is impossible or may be a bad choice.

        Returns None if all required operations are placed.
        """
        problem = self._problem
        chooser = self._chooser
        needs = self._needs
        puts = self._puts
        begins = problem.begins
        invoked = problem.invoked
        responded = problem.responded
        stride = 0 if chooser.lookahead else _STRIDE
        for first in range(begun, problem.required):
            if early and early & 1:
                early >>= 1
                continue
            need = needs[first]
            put = puts[first]
            if need == state or need is ANY:
                after = state if put is KEEP else put
            else:
                after = state_after(need, put, state)
            # There is a choice if the operation does not fit; or if it writes, and overlaps a later
            # one, may have preceded the last write, or may need an optional operation before it.
            if after is REFUSED or (
                put is not KEEP
                and (
                    begins[first + 1] <= responded[first]
                    or invoked[first] <= overwritten
                    or (put is COMPUTED and problem.required < len(needs))
                )
            ):
                if first != begun:
                    trail = ()
                reads, changers = ([first], []) if put is KEEP else ([], [first])
                for each in problem.open_at(first):
                    if early and early >> (each - first) & 1:
                        continue
                    if puts[each] is not KEEP:
                        changers.append(each)
                    elif state_after(needs[each], KEEP, state) is REFUSED:
                        reads.append(each)
                    else:
                        early = early | 1 << (each - first)
                        order = (each, order)
                        trail = ()
                at = ChoicePoint(
                    first, early, state, used, overwritten, trail, order, reads, changers
                )
                if (
                    after is REFUSED
                    or after is UNSEEN
                    or trail
                    or stride <= 0
                    or first in self._failed
                ):
                    return at
                # Take the obvious move at once. The other moves (None) are made only on the way
                # back.
                weight = 1 + (len(reads) + len(changers) >> 2)
                stride -= weight
                self.configurations += weight
                self._stack.append((at, None, chooser.lacked))
                chooser.lacked = 0
                if need is ANY:
                    overwritten = responded[first]
            state = after
            order = (first, order)
            early >>= 1
        self._order = order
        return None

    def _place(self, at: ChoicePoint, number: int, state: Code) -> ChoicePoint | None:
        """Make a move, and go on to the next choice."""
        first = at.first
        early = at.early
        used = at.used
        order = at.order
        overwritten = at.overwritten
        required = self._problem.required
        trail: tuple[Code, ...] = ()
        if number < 0:  # the first operation is skipped, as if the last write had hidden it
            return self._advance(first, early | 1, state, used, overwritten, (), (number, order))
        need = self._needs[number]
        if need is ANY:
            overwritten = self._problem.responded[first]
            if self._chooser.lookahead and len(at.changers) > 1:
                early, order = self._with_settled(at, number, self._chooser.lookahead)
        if number >= required:
            used |= 1 << (number - required)
            trail = (state,) if need is ANY else (*(at.trail or (at.state,)), state)
        else:
            early |= 1 << (number - first)
            if number != first and can_hide(need):
                trail = (state,)
        return self._advance(first, early, state, used, overwritten, trail, (number, order))

    def _with_settled(
        self, at: ChoicePoint, write: int, ahead: RegisterLookahead
    ) -> tuple[int, Placed]:
        """Place the settled writes and their reads, before ``write``."""
        early = at.early
        order = at.order
        others = [each for each in at.changers if each not in (write, at.first)]
        if settled := ahead.settled(others, self._problem.responded[at.first]):
            reads: dict[Code, list[int]] = {}
            for each in at.reads:
                reads.setdefault(self._needs[each], []).append(each)
            for other in settled:
                for each in (other, *reads.pop(self._puts[other], ())):
                    early = early | 1 << (each - at.first)
                    order = (each, order)
        return early, order

    def _key(self, at: ChoicePoint) -> object:
        """All that the future of a point depends on, besides its first operation and ``used``."""
        invoked = self._problem.invoked
        overwritten = at.overwritten
        exempt = len([each for each in at.changers if invoked[each] <= overwritten])
        return at.early, at.state, exempt, at.trail

    def _has_failed(self, at: ChoicePoint) -> bool:
        for lacked in self._failed[at.first].get(self._key(at), ()):
            if lacked & at.used == lacked:
                self._chooser.lacked |= lacked
                return True
        return False

    def _retreat(self) -> bool:
        """Give up the last point. Returns False if the search has failed."""
        chooser = self._chooser
        at, _, lacked_before = self._stack.pop()
        failed = self._failed.setdefault(at.first, {})
        failed.setdefault(self._key(at), []).append(chooser.lacked & at.used)
        chooser.lacked |= lacked_before
        if at.first >= self._furthest[0]:
            self._furthest = at.first, at.order
        self._dead_ends += 1
        if self._dead_ends == self._patience + 1 and self._problem.steps.kind == "register":
            chooser.lookahead = RegisterLookahead(self._problem)
            if chooser.lookahead.has_unwritten_value():
                return False
        return bool(self._stack)

    def _dead_end(self) -> DeadEnd:
        first, order = self._furthest
        reached = self._problem.responded[first]
        ahead = self._chooser.lookahead
        refuted = max(reached, ahead.relied_on) if ahead else reached
        return DeadEnd(self._unrolled(order), reached, refuted)

    def _unrolled(self, placed: Placed) -> list[int]:
        """An order as a list, in which each skipped operation is before the write that hides it."""
        order = []
        skipped = []
        needs = self._needs
        while placed is not None:
            number, placed = placed
            if number < 0:
                skipped.append(~number)
                continue
            order.append(number)
            if skipped and needs[number] is ANY:
                order += skipped
                skipped.clear()
        order.reverse()
        origins = self._problem.origins
        return order if isinstance(origins, range) else [origins[each] for each in order]
