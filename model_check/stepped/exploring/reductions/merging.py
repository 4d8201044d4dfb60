"""Merges the states of a server that differ only in leftovers, such as the votes of an old term.

A *guess* names some steps, such as those to a follower. It says that the state after such a step
behaves like every other that looks the same, that is, has the same reported fields. The search goes
on from the first such state, the *representative*.

`StateMerging.verify` shows that nothing is lost. It keeps *pairs* of a real state and the state
that stands for it. Each event that the search has tried in the second must have the same outputs in
the first, and lead to states that look the same, which are a pair again. So the pairs are a
bisimulation on these events. By induction on its length, each run of the real cluster has the same
observations as a run that the search has covered.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Collection
from dataclasses import replace
from typing import NamedTuple

from model_check.kernel.contracts import attempt
from model_check.kernel.explore import UnsoundReductionError
from model_check.stepped.confirming.servers import AnyAdapterNode
from model_check.stepped.exploring.appearance import Appearances
from model_check.stepped.exploring.table import LocalEvent
from model_check.stepped.protocol.observed import (
    AdapterEvent,
    AdapterOutcome,
    Arrival,
    ObservedState,
)
from raft_ref import Follower, Leader, NodeId, Restart, role_name

FOLLOWERS = "followers"
LATE_VOTES = "leaders with and without a late vote"
LONGEST_CHAIN = 16
"""A guess is given up if pairs lead to new pairs this often within a term. A server with a counter,
even one that the bounds limit, would otherwise have pairs without end."""

type _Outcomes = tuple[AdapterOutcome, ...]
_Pair = tuple[NodeId, ObservedState, ObservedState]
"""A server, its real state, and the state that stands for it."""


class RefutedMergeError(UnsoundReductionError):
    """Two states that were merged behave differently, or cannot be shown to behave alike."""

    def __init__(self, guess: str) -> None:
        super().__init__(guess)
        self.guess = guess


class _Origin(NamedTuple):
    """How a pair follows from a merge."""

    guess: str
    term: int
    """The highest term on the way."""
    distance: int = 0
    """The number of steps since the merge, or since that term began."""

    def followed_to(self, state: ObservedState) -> _Origin:
        """The origin of the next pair, which has this ``state``."""
        if state.current_term > self.term:
            return _Origin(self.guess, state.current_term)
        return self._replace(distance=self.distance + 1)


class StateMerging:
    """The steps of ``servers``, with representatives in the place of the states that they reach."""

    def __init__(self, servers: AnyAdapterNode, refuted: Collection[str]) -> None:
        """The guesses in ``refuted`` are not made."""
        self._servers = servers
        self._refuted = refuted
        self._looks = Appearances()
        self._representatives: dict[tuple[NodeId, int], ObservedState] = {}
        self._steps = defaultdict[
            tuple[NodeId, ObservedState], list[tuple[AdapterEvent, _Outcomes]]
        ](list)
        """By server and state: the steps that the search has taken."""
        self._pairs: dict[_Pair, _Origin] = {}
        self._compared = Counter[_Pair]()
        """By pair: the number of steps that have been compared."""

    @property
    def has_merged(self) -> bool:
        """Whether any state has been replaced."""
        return bool(self._pairs)

    def outcomes(self, step: LocalEvent) -> _Outcomes:
        """Take a step of the search. Call this once for each step."""
        node, before, event = step
        outcomes = tuple(self._merged(step, each) for each in attempt(self._servers, *step))
        self._steps[node, before].append((event, outcomes))
        return outcomes

    def _merged(self, step: LocalEvent, outcome: AdapterOutcome) -> AdapterOutcome:
        node, before, event = step
        after = outcome.state
        guesses = [] if after == before else _guesses(before, event, after)
        guess = next((each for each in guesses if each not in self._refuted), None)
        if guess is None:
            return outcome
        if guess != LATE_VOTES:
            chosen = self._representatives.setdefault((node, self._looks[after]), after)
        else:
            chosen = before if self._looks[before] == self._looks[after] else after
        self._add_pair((node, after, chosen), _Origin(guess, after.current_term))
        return replace(outcome, state=chosen)

    def _add_pair(self, pair: _Pair, origin: _Origin) -> None:
        if pair[1] == pair[2] or pair in self._pairs:
            return
        if origin.distance > LONGEST_CHAIN:
            raise RefutedMergeError(origin.guess)
        self._pairs[pair] = origin

    def verify(self, check_deadline: Callable[[], None]) -> None:
        """Verify all merges on the steps that the search has taken so far.

        ``check_deadline`` is called regularly, and may raise an exception to stop.

        Raises:
            RefutedMergeError: if two merged states behave differently.
        """
        while pending := self._pending():
            check_deadline()
            self._servers.prefetch(step for step, _, _ in pending)
            for step, expected, origin in pending:
                self._compare(step, expected, origin)

    def _pending(self) -> list[tuple[LocalEvent, _Outcomes, _Origin]]:
        """The real steps that are still to compare, each with the expected outcomes."""
        pending = []
        for pair, origin in self._pairs.items():
            node, real, chosen = pair
            steps = self._steps[node, chosen]
            for event, outcomes in steps[self._compared[pair] :]:
                pending.append(((node, real, event), outcomes, origin))
            self._compared[pair] = len(steps)
        return pending

    def _compare(self, step: LocalEvent, expected: _Outcomes, origin: _Origin) -> None:
        outcomes = attempt(self._servers, *step)
        if [*map(self._observed, outcomes)] != [*map(self._observed, expected)]:
            raise RefutedMergeError(origin.guess)
        for real, chosen in zip(outcomes, expected, strict=True):
            self._add_pair((step[0], real.state, chosen.state), origin.followed_to(real.state))

    def _observed(self, outcome: AdapterOutcome) -> object:
        return self._looks[outcome.state], outcome.outputs, outcome.messages, outcome.failure


def _guesses(before: ObservedState, event: AdapterEvent, after: ObservedState) -> list[str]:
    """The guesses that apply to a step, the strongest first. Each is named by what it merges."""
    role = after.role
    guesses = [FOLLOWERS] if isinstance(role, Follower) else []
    is_same_role = type(role) is type(before.role) and after.current_term == before.current_term
    is_vote = isinstance(event, Arrival) and event.message.kind == "RequestVoteReply"
    if not is_same_role or isinstance(event, Restart):
        guesses.append(f"new {role_name(role)}s")
    elif is_vote and isinstance(role, Leader):
        guesses.append(LATE_VOTES)
    return guesses
