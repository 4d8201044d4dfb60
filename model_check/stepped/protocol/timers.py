"""Translates what an adapter reports on its Raft's election timer, for the rules on timers.

It may say for each step whether the timer was reset, and at its start give samples of the election
timeout. `spec.extensions.timers` checks the resets. The samples show a Raft whose timeouts are not
random, and which may therefore split its votes for ever.
"""

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Literal

from model_check.stepped.protocol.declarations import ELECTION_TIMER
from raft_ref import ResetElectionTimer
from spec.observation.extensions.timers import TimerUnobserved
from spec.rule_forms import Rule
from spec.rules import TIMER_RULES

type TimerEffect = Literal["kept", "reset", "unknown"]
type TimerOutput = ResetElectionTimer | TimerUnobserved

TIMER_OUTPUTS: Mapping[TimerEffect, tuple[TimerOutput, ...]] = {
    "kept": (),
    "reset": (ResetElectionTimer(),),
    "unknown": (TimerUnobserved(),),
}
MIN_SAMPLES = 20
"""The fewest samples of election timeouts. Even with only two likely timeouts, two servers then
seem to share a fixed timeout less than once in 10¹¹ times."""


def reports_timer(provided: frozenset[str]) -> bool:
    """Return whether an adapter that provides these fields shows the resets of its timer."""
    return provided >= {ELECTION_TIMER, "current_term", "role"}


def timer_rules(provided: frozenset[str]) -> list[Rule]:
    """Return the timer rules that bind an adapter that provides these fields."""
    usable = provided if reports_timer(provided) else provided - {ELECTION_TIMER}
    return [rule for rule in TIMER_RULES if rule.observes <= usable]


def timer_effect(outputs: Sequence[object]) -> TimerEffect:
    """Return what a step with these outputs has done to the timer."""
    kinds = {*map(type, outputs)}
    if ResetElectionTimer in kinds:
        return "reset"
    return "unknown" if TimerUnobserved in kinds else "kept"


def check_timeouts(samples: Sequence[Sequence[float]], servers: int) -> None:
    """Check the ``election_timeouts`` of ``init_ok``.

    Raises:
        ValueError: if there are some, but too few to tell whether they vary.
    """
    are_too_few = any(len(each) < MIN_SAMPLES and len(set(each)) < 2 for each in samples)
    if samples and (len(samples) != servers or are_too_few):
        raise ValueError(
            f"init_ok has election_timeouts of the lengths {[*map(len, samples)]}: give an array "
            f"of at least {MIN_SAMPLES} for each of the {servers} servers, or leave the field out"
        )


def majority_shares_timeout(samples: Sequence[Sequence[float]]) -> bool:
    """Return whether several servers, which form a majority, always have the same timeout."""
    fixed = Counter(own[0] for own in samples if min(own) == max(own))
    return max(fixed.values(), default=0) > max(1, len(samples) // 2)
