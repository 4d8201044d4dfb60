"""The rules are enough: the most general server keeps every property."""

from __future__ import annotations

import pytest

from model_check.studies.necessity import (
    SUFFICIENT,
    SearchScope,
    find_sufficiency,
)


@pytest.mark.parametrize("search", SUFFICIENT, ids=str)
def test_the_rules_are_enough_wherever_it_is_said(search: SearchScope) -> None:
    assert find_sufficiency(search).exploration.verdict == "holds"


def test_the_rules_are_enough_in_two_terms_of_three_servers() -> None:
    found = find_sufficiency(SearchScope(restarts=False, reduced=True)).exploration
    assert (found.verdict, found.notes) == ("holds", [])
