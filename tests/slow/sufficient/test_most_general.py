"""The rules are enough: the most general server keeps every property."""

from __future__ import annotations

import pytest

from model_check.kernel.explore import Budget
from model_check.rules.necessity import (
    SUFFICIENT,
    SearchScope,
    find_sufficiency,
)

LARGEST = [
    SearchScope(max_term=3, reduced=True),
    SearchScope(servers=4, reduced=True),
    SearchScope(max_log=2, reduced=True),
    SearchScope(max_term=4, restarts=False, reduced=True),
]
"""These take a quarter of an hour together. ``raft-ref rules sufficient`` explores them whole."""


@pytest.mark.parametrize("search", [each for each in SUFFICIENT if each not in LARGEST], ids=str)
def test_the_rules_are_enough_wherever_it_is_said(search: SearchScope) -> None:
    assert find_sufficiency(search).exploration.verdict == "holds"


@pytest.mark.parametrize("search", LARGEST, ids=str)
def test_the_rules_are_enough_in_the_first_states_of_the_largest_scopes(search) -> None:
    assert search in SUFFICIENT
    found = find_sufficiency(search, Budget(max_states=300_000)).exploration
    assert found.violation is None
    assert found.states >= 300_000
