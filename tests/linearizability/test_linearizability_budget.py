"""The budget of the linearizability checker, and the work that it reports.

The clock is read only now and then, so a budget of no time ends a search after the same number of
steps on every machine. All histories are short, so that a search also ends if it ignores a limit.
"""

import pytest

from model_check.linearizability.check import (
    Linearizable,
    NotLinearizable,
    SearchBudget,
    UndecidedHistory,
    check,
)
from model_check.linearizability.models import Get, Set
from model_check.linearizability.search import CLOCK_INTERVAL
from tests.support.histories import STORE, KeyValueHistory, done


def writes(key: str, count: int) -> KeyValueHistory:
    """Writes in sequence. The search has one state for each, besides the initial one."""
    return [done("a", 2 * at, 2 * at + 1, Set(key, f"{at}"), "OK") for at in range(count)]


@pytest.mark.parametrize(
    ("max_states", "resource"), [(10, "states"), (2 * CLOCK_INTERVAL, "seconds")]
)
def test_the_limit_that_is_reached_first_ends_the_search(max_states: int, resource: str) -> None:
    found = check(writes("x", 3 * CLOCK_INTERVAL), STORE, SearchBudget(max_states, 0))
    assert isinstance(found, UndecidedHistory)
    assert found.keys == {"x": resource}


@pytest.mark.parametrize("budget", [SearchBudget(None, None), SearchBudget(None, 3600)])
def test_a_limit_that_is_absent_or_far_does_not_end_the_search(budget: SearchBudget) -> None:
    assert isinstance(check(writes("x", CLOCK_INTERVAL), STORE, budget), Linearizable)


@pytest.mark.parametrize(("max_states", "verdict"), [(3, UndecidedHistory), (4, NotLinearizable)])
def test_a_short_history_is_refuted_with_just_enough_states_and_no_time(
    max_states: int, verdict: type
) -> None:
    history = [*writes("x", 3), done("b", 8, 9, Get("x"), None)]
    assert isinstance(check(history, STORE, SearchBudget(max_states, 0)), verdict)


def test_progress_and_work_add_up_over_the_keys_from_the_smallest_on() -> None:
    progress: list[int] = []
    history = [*writes("x", 4), *writes("y", 1), *writes("z", 2)]
    work = check(history, STORE, on_progress=progress.append).work
    assert progress == [1, 3, 7]
    assert (work.keys, work.operations, work.configurations) == (3, 7, 10)
