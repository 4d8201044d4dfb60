"""The large cases of `tests.linearizability.test_linearizability`."""

import pytest
from hypothesis import given, settings

from tests.linearizability import test_linearizability as small
from tests.linearizability.test_linearizability import found_linearizable
from tests.support.histories import (
    KeyValueHistory,
    altered_histories,
    any_histories,
    is_linearizable,
    served_histories,
)

pytestmark = pytest.mark.slow("kernel")


@given(altered_histories() | any_histories() | served_histories())
@settings(max_examples=600)
def test_the_search_agrees_with_brute_force(history: KeyValueHistory) -> None:
    assert found_linearizable(history) == is_linearizable(history)


@given(altered_histories())
def test_the_partial_linearization_is_correct(history: KeyValueHistory) -> None:
    small.test_the_partial_linearization_is_correct.hypothesis.inner_test(history)
