"""The linearizability checker: on known anomalies, and compared with brute force."""

from __future__ import annotations

from hypothesis import given, settings

from tests.kernel.test_linearizability import found_linearizable
from tests.support.histories import (
    KeyValueHistory,
    altered_histories,
    is_linearizable,
)


@given(altered_histories())
@settings(max_examples=200)
def test_the_search_agrees_with_brute_force_on_altered_histories(history: KeyValueHistory) -> None:
    assert found_linearizable(history) == is_linearizable(history)
