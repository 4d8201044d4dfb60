"""The check at the end of an exploration, which repeats some steps."""

from collections.abc import Callable
from itertools import cycle
from typing import Any

import pytest

from model_check.kernel.contracts import ContractError
from model_check.kernel.engine.explorer import explore as explore_compiled
from model_check.kernel.explore import Budget, Exploration, explore
from model_check.kernel.node import Outcome
from model_check.kernel.symbolic.search import explore as explore_symbolic
from model_check.support.deadline import Deadline
from tests.support.deadlines import out_of_time_when
from tests.support.engines import all_states, by_reference
from tests.support.toys import Counters, NeverAllAtTwo, Ping, counters

IMPURE = "something else is possible when the successors are computed again"


class Alternating(Counters):
    """A counter whose tick leads to 0 and to 1 in turn."""

    def __init__(self) -> None:
        super().__init__(count=1, limit=1)
        self._targets = cycle((0, 1))

    def step(self, node: int, state: int, event: str | Ping) -> Outcome[int, str, Ping]:
        return Outcome(next(self._targets))


@pytest.mark.parametrize("are_all", [False, True])
def test_successors_that_differ_are_refused_even_if_all_are_known(are_all: bool) -> None:
    states = all_states(counters(Counters(count=1, limit=1)))
    with pytest.raises(ContractError, match=IMPURE):
        counters(Alternating()).check_pure(states, Deadline().check, are_all=are_all)


def test_an_unknown_successor_is_refused_only_after_a_complete_search() -> None:
    states = all_states(counters(Counters(count=1, limit=1)))
    changed = counters(Counters(count=1, limit=2))
    changed.check_pure(states, Deadline().check, are_all=False)
    with pytest.raises(ContractError, match=IMPURE):
        changed.check_pure(states, Deadline().check, are_all=True)


def test_a_successor_that_violates_a_property_need_not_be_known() -> None:
    states = all_states(counters(Counters(count=1, limit=1), NeverAllAtTwo()))
    violating = counters(Counters(count=1, limit=2), NeverAllAtTwo())
    violating.check_pure(states, Deadline().check, are_all=True)


@pytest.mark.parametrize(
    "find",
    [explore, by_reference, explore_compiled, explore_symbolic],
    ids=["reference", "interned", "compiled", "symbolic"],
)
def test_the_deadline_ends_the_repetition(find: Callable[..., Exploration[Any, Any]]) -> None:
    found = find(counters(Counters()), Budget(deadline=out_of_time_when("repeating")))
    assert found.verdict == "inconclusive"
    assert found.stopped_by == "the budget of 1 seconds, while repeating some steps"
