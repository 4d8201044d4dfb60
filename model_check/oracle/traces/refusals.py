"""The built-in departures that may change the verdict on a server of a trace.

If a line does not show a field, the rules choose its value. So a departure may come to light later,
and under another rule: a leader commits by a smaller quorum without showing its commit index, and
then seems to apply an entry that is not committed.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable
from dataclasses import dataclass, field

from model_check.oracle.traces.estimator import CheckedStep
from spec.monitor.checker import atomic_steps
from spec.monitor.departures import Departure
from spec.monitor.fallbacks import FALLBACKS

MAX_REFUSALS = 1024
"""The number of refused ways to take a step that are remembered of a server."""

_WEAKENED = frozenset(each.rule.id for each in FALLBACKS)


@dataclass(slots=True)
class Refusals:
    """The ways to take its steps that the rules have refused a server."""

    _unexamined: deque[CheckedStep] = field(default_factory=lambda: deque(maxlen=MAX_REFUSALS))
    _tolerating: frozenset[Departure] = frozenset()

    def add(self, ways: Iterable[CheckedStep]) -> None:
        """Add those of ``ways`` that first break a rule from which there is a departure."""
        self._unexamined.extend(it for it in ways if it.broken and it.broken[0][0].id in _WEAKENED)

    def tolerating(self) -> frozenset[Departure]:
        """The departures that may tolerate one of them."""
        while self._unexamined:
            way = self._unexamined.pop()
            others = (each for each in FALLBACKS if each not in self._tolerating)
            self._tolerating |= {each for each in others if _may_tolerate(each, way)}
        return self._tolerating


def _may_tolerate(departure: Departure, way: CheckedStep) -> bool:
    if departure.rule is not way.broken[0][0]:
        return False
    evidence = way.observed.after.evidence
    if any(getattr(evidence, name) is None for name in departure.keeps.evidence):
        return True  # that is recorded only once the departure is in force
    return any(map(departure.tolerates, atomic_steps(way.observed)))
