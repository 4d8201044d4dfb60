"""The operations that the search tries to place next, the most promising first.

An operation is placed as late as possible: at its response, or earlier only if that helps the one
whose response is next, the *first* (just-in-time linearization: G. Lowe, "Testing for
Linearizability", 2017). Each rule below leaves out orders that can be changed into one that is
tried, with the same results.

- A write or an append that was in progress when a write was placed is *exempt*: it may have come
  directly before that write, where nothing saw it. So the search can skip it at its response, and
  never tries the subsets of such operations.
- So a write, an append or an optional operation is placed early only for an operation that depends
  on it. Until one does, the *trail* holds the states since, and no write follows.
- Of operations that need and put the same, only the one with the earliest response is tried.
- A transaction that commutes with the first, and with all that conflict with it, waits.

An operation *needs* a state (`ANY` for a write, a `Suffix` for an append) and *puts* one (`KEEP`
for a read). `UNSEEN` is a state that no operation observes, and `REFUSED` means that an operation
does not fit. An *optional* operation has no answer, and may never have taken effect.
"""

import sys
from collections.abc import Iterator
from typing import Any

from msgspec import Struct

from model_check.linearizability.history import Time
from model_check.linearizability.stores.lookahead import RegisterLookahead
from model_check.linearizability.stores.problem import EqualSteps, KeyProblem
from model_check.linearizability.stores.steps import (
    ANY,
    KEEP,
    REFUSED,
    UNSEEN,
    Code,
    Suffix,
    Transaction,
    Unequal,
    state_after,
)

type Placement = tuple[int, Code]
"""The number of an operation, or its complement if it is skipped, and the state after it."""
type Placed = tuple[int, Any] | None
"""The operations that are placed, as a linked list from the last one."""


class ChoicePoint(Struct, gc=False):
    """A point of the search at which more than one operation may come next."""

    first: int
    """The operation with the earliest response that is not placed."""
    early: int
    """Bit i is set if the operation ``first + i`` is placed."""
    state: Code
    used: int
    """The optional operations that are placed, as a set of bits."""
    overwritten: Time
    """When the last write was placed."""
    trail: tuple[Code, ...]
    order: Placed
    reads: list[int]
    """The operations in progress that change nothing, and need another state."""
    changers: list[int]
    """The operations in progress that change the state."""


def can_hide(need: Code) -> bool:
    """Whether a step is possible in any state, so that a write after it leaves no sign of it."""
    return need is ANY or type(need) is Suffix


def _distance(state: Code, need: Code) -> int:
    """A measure of how far a state is from one that is needed."""
    if state is REFUSED:
        return sys.maxsize
    if type(need) is Transaction:
        return int((state & need.read ^ need.expected).bit_count())
    return int(state != need)


class MoveChooser:
    """Chooses the moves for one problem."""

    def __init__(self, problem: KeyProblem, *, is_hasty: bool = False) -> None:
        """If it ``is_hasty``, an optional transaction follows another only if it brings the state
        closer to what the first one needs. That may miss an order."""
        self._problem = problem
        self._is_hasty = is_hasty
        self._needs, self._puts, _, self._kind, self._has_unequal = problem.steps
        self._general: list[EqualSteps] = []
        """The optional operations that are possible in many states."""
        self._by_need: dict[Code, list[EqualSteps]] = {}
        """The others."""
        for each in problem.optional():
            if self._kind == "transactions" or can_hide(each.need) or type(each.need) is Unequal:
                self._general.append(each)
            else:
                self._by_need.setdefault(each.need, []).append(each)
        # Whether the useful states cannot be listed, since some needs are no single value.
        self._is_vague = self._kind != "register" or any(
            type(each.need) is Unequal for each in self._general
        )
        self.lookahead: RegisterLookahead | None = None
        self.lacked = 0
        """The optional operations that would have been tried again if they had not been used."""

    def moves(self, at: ChoicePoint) -> Iterator[Placement]:
        """The moves from a point."""
        first = at.first
        state = at.state
        ahead = self.lookahead
        need = self._needs[first]
        put = self._puts[first]
        after = REFUSED
        if put is not KEEP and not (at.trail and need is ANY):
            after = state_after(need, put, state)
        if at.trail[1:] and self._is_superfluous(at, need, put, after):
            after = REFUSED
        skips = []
        # The first operation is exempt, so skipping it is a move, unless some read needs its value.
        if self._problem.invoked[first] <= at.overwritten and can_hide(need) and not at.trail:
            skips = [] if ahead and ahead.must_be_seen(put) else [(~first, state)]
        if ahead and (forced := self._forced(at, ahead)) is not None:
            yield from skips + forced
        elif after is REFUSED:
            yield from skips
            yield from self._early(at)
        elif after is not UNSEEN:
            yield first, after
            yield from skips
            yield from self._early(at)
        elif type(need) is Suffix:  # most appends are read, so another one probably came before
            yield from self._early(at)
            yield from (*skips, (first, after))
        else:
            yield from (*skips, (first, after))
            yield from self._early(at)

    def _forced(self, at: ChoicePoint, ahead: RegisterLookahead) -> list[Placement] | None:
        if ahead.must_stay(at.state, self._problem.responded[at.first]):
            return []
        successor = ahead.successor(at.state, at.changers)
        return None if successor is None else [(successor, self._puts[successor])]

    def _early(self, at: ChoicePoint) -> Iterator[Placement]:
        """The moves of operations other than the first."""
        needs = self._needs
        changers = at.changers
        optional = self._general
        if self._kind == "transactions":
            changers, optional = self._conflicting(at)
        wanted = {needs[each] for each in at.reads + changers}
        is_vague = self._is_vague or (self._has_unequal and Unequal in map(type, wanted))
        moves = self._required(at, changers, None if is_vague else wanted)
        goal = needs[at.first]
        if len(moves) > 1:
            moves.sort(key=lambda move: _distance(move[1], goal))
        yield from moves
        if at.state in self._by_need:
            optional = self._by_need[at.state] + optional
        if self._is_hasty and at.trail:
            now = _distance(at.state, goal)
            optional = [
                each for each in optional if _distance(each.need.after(at.state), goal) < now
            ]
        if optional and (len(wanted) > 1 or ANY not in wanted):
            moves = self._optional(at, optional, None if is_vague else wanted)
            moves.sort(key=lambda move: (_distance(move[1], goal), move[1] not in wanted))
            yield from moves

    def _required(
        self, at: ChoicePoint, changers: list[int], wanted: set[Code] | None
    ) -> list[Placement]:
        moves = []
        tried = set()
        for each in changers:
            need = self._needs[each]
            put = self._puts[each]
            is_exempt = type(need) is Suffix and self._problem.invoked[each] <= at.overwritten
            if (need, put, is_exempt) in tried or (at.trail and need is ANY):
                continue
            tried.add((need, put, is_exempt))
            after = REFUSED if each == at.first else state_after(need, put, at.state)
            if at.trail[1:] and self._is_superfluous(at, need, put, after):
                continue
            if after is not REFUSED and (not can_hide(need) or self._may_help(after, wanted)):
                moves.append((each, after))
        return moves

    def _optional(
        self, at: ChoicePoint, groups: list[EqualSteps], wanted: set[Code] | None
    ) -> list[Placement]:
        invoked = self._problem.invoked
        now = self._problem.responded[at.first]
        moves = []
        for need, put, members, mask in groups:
            if invoked[members[0]] > now or (at.trail and need is ANY):
                continue
            after = state_after(need, put, at.state)
            if after is REFUSED or after in at.trail or not self._may_help(after, wanted):
                continue
            if at.trail[1:] and self._is_superfluous(at, need, put, after):
                continue
            if after == at.state and not (need is ANY and self._would_exempt(at)):
                continue
            # Equal operations are used in the order of their invocation, so the next is this one.
            count = (at.used & mask).bit_count()
            if count < len(members) and invoked[members[count]] <= now:
                moves.append((members[count], after))
            else:
                self.lacked |= at.used & mask
        return moves

    @staticmethod
    def _is_superfluous(at: ChoicePoint, need: Code, put: Code, after: Code) -> bool:
        """Whether a step has the same effect without the optional operations placed last."""
        return any(state_after(need, put, each) == after for each in at.trail[:-1])

    def _may_help(self, state: Code, wanted: set[Code] | None) -> bool:
        """Whether an operation may depend on ``state``; ``wanted`` is None if any state may do."""
        if wanted is None:
            return state is not UNSEEN or self._has_unequal
        return state in wanted or state in self._by_need

    def _would_exempt(self, at: ChoicePoint) -> bool:
        invoked = self._problem.invoked
        return any(
            can_hide(self._needs[each]) and invoked[each] > at.overwritten for each in at.changers
        )

    def _conflicting(self, at: ChoicePoint) -> tuple[list[int], list[EqualSteps]]:
        """The transactions that are connected with the first one by conflicts."""
        needs = self._needs
        invoked = self._problem.invoked
        now = self._problem.responded[at.first]
        optional = [
            each
            for each in self._general
            if each.need.last_reader >= at.first and invoked[each.members[0]] <= now
        ]
        apart = {needs[each] for each in at.reads + at.changers} | {each.need for each in optional}
        joined = [needs[at.first]]
        read = 0
        written = 0
        while joined:
            apart.difference_update(joined)
            for need in joined:
                read = read | need.read
                written = written | need.written
            joined = [need for need in apart if need.conflicts_with(read, written)]
        changers = [each for each in at.changers if needs[each] not in apart]
        return changers, [each for each in optional if each.need not in apart]
