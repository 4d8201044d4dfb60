"""Rules against their guards in the proof, on random steps."""

from collections import Counter
from dataclasses import dataclass
from pprint import pformat
from random import Random

from hypothesis import strategies as st

from spec.observation.observed_step import ObservedStep
from spec.proof.guards import GUARDS
from tests.differential.harness import Comparison, assert_equal
from tests.support.guards import GUARDED, UNDEFINED, as_guarded, finite
from tests.support.random_steps import random_step


class DrawnRandom(Random):
    """Randomness that Hypothesis draws, and so can shrink.

    The floats of ``st.randoms`` are mostly extreme, which would distort every probability.
    """

    def __init__(self, draw: st.DrawFn) -> None:
        super().__init__(0)
        self._draw = draw

    def random(self) -> float:
        # It shrinks towards 1, where nothing optional happens.
        return 0.975 - self._draw(st.integers(0, 19)) / 20

    def _randbelow(self, limit: int) -> int:
        """`Random` makes all its choices and integers with this method."""
        return self._draw(st.integers(0, limit - 1))


@dataclass(frozen=True)
class GuardCase:
    """A step, and which of `UNDEFINED` gives the values that the proof leaves open."""

    step: ObservedStep
    undefined: int


@st.composite
def cases(draw: st.DrawFn) -> GuardCase:
    undefined = draw(st.integers(0, len(UNDEFINED) - 1))
    return GuardCase(random_step(DrawnRandom(draw), has_features=draw(st.booleans())), undefined)


def compare(case: GuardCase) -> Counter[str]:
    """Each guard allows the step if and only if its rule does, but see `as_guarded`."""
    step = case.step
    by_rules = [rule.id for rule in GUARDED if rule.predicate(as_guarded(rule, step)) is not None]
    by_guards = [
        rule.id
        for rule in GUARDED
        if not finite(GUARDS[rule.id], step.after.members.voters, case.undefined).obeys(step)
    ]
    assert_equal(broken_rules=by_rules, broken_guards=by_guards)
    return Counter({"broken rules": len(by_rules)})


COMPARISON = Comparison(
    name="guards",
    cases=cases(),
    compare=compare,
    needs=("broken rules",),
    cases_per_round=500,
    describe=pformat,
)
