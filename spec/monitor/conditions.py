"""Parses and evaluates the conditions under which a Raft library may deviate from one of the rules.

A library's *profile* is a TOML file that lists its safe *deviations*. Each states a weaker rule as
comparisons of *quantities*, named values of one step (`quantities`). *Evidence* is the monitor's
record of the messages that have reached a server, and the *most general server* does everything
that the rules and deviations allow.

It is small on purpose. A deviation is judged by exploring the most general server, which leaves out
steps that others make redundant (`spec.most_general.server`). That is sound only for conditions
that cannot tell these steps apart:

- Evidence is only ever an upper bound, so more of it never forbids anything.
- Only a message of the current term can be read, and not its leaderCommit. So old messages stay
  dead unless they add evidence, and stronger messages still subsume weaker ones.
- A condition on messages reads only the state in which they are sent, and the request that they
  answer. So they may as well be sent when that request arrives again.
- A claim in a vote message can only allow a commit, whatever the state before. So it may as well
  arrive in a message of its own.
- A truth can only be required, not denied.
- The only number is 0, so no condition names a term or an index beyond the bounds of a search.

Deviations from rules of liveness are not explored, so they may read everything.
"""

import operator
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import cached_property
from itertools import product
from typing import Any, NamedTuple

from spec.monitor.quantities import QUANTITIES
from spec.observation.observed_step import ObservedStep

_OPERATORS: Mapping[str, Callable[[Any, Any], bool]] = {
    "==": operator.eq,
    "!=": operator.ne,
    "<": operator.lt,
    "<=": operator.le,
    ">": operator.gt,
    ">=": operator.ge,
}

_VOTES = "sends_RequestVote sends_RequestVoteReply sends_PreVote sends_PreVoteReply"
_ONLY_WITH = {
    "sent.commit_index": _VOTES,
    "sent.commit_is_in_log": _VOTES,
    "sent.commit_message_term": _VOTES,
    "sent.grant_is_due": "sends_RequestVoteReply",
    "sent.read_index_is_committed": "sends_ReadIndexReply",
    "sent.read_is_of_leader": "ReadReady",
    "election.refusal_keeps_term": "receives_PreVoteReply",
    "change.is_settled_in_term": "log",
}
"""Quantities of common promises, and the aspects without which a step has no value for them."""


class StepCondition(NamedTuple):
    """A comparison of two quantities."""

    left: str
    operator: str
    right: str

    def pairs(self, step: ObservedStep) -> list[tuple[object, object]]:
        """The values that it compares in ``step``."""
        left = [*QUANTITIES[self.left].values(step)]
        return [*product(left, QUANTITIES[self.right].values(step))] if left else []

    def may_apply(self, aspects: frozenset[str]) -> bool:
        """Whether it may have `pairs` in a step with these `spec.observation.aspects`."""
        return self.left not in _ONLY_WITH or not aspects.isdisjoint(_ONLY_WITH[self.left].split())

    def accepts(self, pair: tuple[object, object]) -> bool:
        """Whether it is true of these values."""
        return _OPERATORS[self.operator](*pair)

    def __str__(self) -> str:
        return " ".join(self)


@dataclass(frozen=True)
class StepConditions:
    """A conjunction."""

    parts: tuple[StepCondition, ...] = ()

    def __call__(self, step: ObservedStep) -> bool:
        """Whether each part is true of ``step``, which must have all their quantities."""
        return all(
            (pairs := each.pairs(step)) and all(map(each.accepts, pairs)) for each in self.parts
        )

    @cached_property
    def observes(self) -> frozenset[str]:
        """The observations that it needs."""
        return frozenset(each for name in self._names for each in QUANTITIES[name].observes.split())

    @cached_property
    def evidence(self) -> frozenset[str]:
        """The variables of the evidence that it reads."""
        return frozenset(filter(None, (QUANTITIES[name].evidence for name in self._names)))

    @property
    def needs(self) -> frozenset[str]:
        """See `Quantity.needs`."""
        return frozenset(filter(None, (QUANTITIES[name].needs for name in self._names)))

    def without(self, unobserved: frozenset[str]) -> StepConditions:
        """The parts that can be decided without these observations."""
        parts = (each for each in self.parts if not StepConditions((each,)).observes & unobserved)
        return StepConditions(tuple(parts))

    @property
    def _names(self) -> Iterator[str]:
        return (name for each in self.parts for name in (each.left, each.right))


def parse_condition(text: str, groups: tuple[str, ...]) -> StepCondition:
    """The condition in ``text``, which may name constants and the quantities of these ``groups``.

    Raises:
        ValueError: if it is not one.
    """
    words = text.split()
    if len(words) != 3 or words[1] not in _OPERATORS:
        raise ValueError(f"{text!r} must be two quantities around one of {' '.join(_OPERATORS)}")
    left, compared, right = words
    usable = [name for name in QUANTITIES if "." not in name or name.startswith(groups)]
    # Evidence may stand only on the greater side of a comparison.
    for name, as_upper_bound in ((left, ">"), (right, "<")):
        if name not in usable:
            raise ValueError(f"{name!r} cannot be used here; use {', '.join(usable)}")
        if name.startswith("evidence.") and not compared.startswith(as_upper_bound):
            raise ValueError(f"{name} can only be an upper bound")
    if left.startswith("sent.") and right.startswith("sent."):
        raise ValueError(f"{text!r} compares two messages; compare each with the state")
    sorts = {QUANTITIES[left].sort, QUANTITIES[right].sort}
    if "truth" in sorts and (compared, right) != ("==", "true"):
        raise ValueError(f"{text!r}: a truth can only be required, by == true")
    is_numeric = sorts <= {"number", "term"} or sorts <= {"number", "index"}
    if not is_numeric and (len(sorts) > 1 or compared not in ("==", "!=")):
        raise ValueError(
            f"{text!r}: {' and '.join(sorted(sorts))} cannot be compared by {compared}"
        )
    return StepCondition(left, compared, right)
