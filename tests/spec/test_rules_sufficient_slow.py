"""The rules are enough: the most general server keeps every property."""

import pytest

from model_check.kernel.explore import Budget
from model_check.rules.necessity import SUFFICIENT, SearchScope, find_sufficiency
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("sufficient")


LARGEST = [
    SearchScope(max_term=3, reduced=True),
    SearchScope(servers=4, reduced=True),
    SearchScope(max_log=2, reduced=True),
    SearchScope(max_term=4, restarts=False, reduced=True),
]
"""These take a quarter of an hour together. ``raft-ref rules sufficient`` explores them whole."""


def most_states(scope: SearchScope) -> int | None:
    """The states after which the search of ``scope`` may end; None if it must be complete.

    The part `proofs` shows without bounds that the rules are enough, except for leases, follower
    reads and redirects. Where it does, a search is only a second opinion. It needs some size: a
    missing VOTE-STORED-WITH-TERM shows only after 335,000 stored states.
    """
    if scope.leases or scope.requests or scope.redirects:
        return None
    return sized(100_000, full=300_000) if scope in LARGEST else sized(500_000, full=None)


def test_the_largest_scopes_are_among_those_that_are_claimed() -> None:
    assert {*LARGEST} <= {*SUFFICIENT}


@pytest.mark.parametrize("scope", SUFFICIENT, ids=str)
def test_the_rules_are_enough_wherever_it_is_said(scope: SearchScope) -> None:
    limit = most_states(scope)
    found = find_sufficiency(scope, Budget(max_states=limit)).exploration
    assert found.violation is None
    assert found.verdict == "holds" or (limit and found.states >= limit)
