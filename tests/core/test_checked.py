"""The core, explored within small bounds with all properties and rules. This can notice changes of
the core that other tests miss."""

import pytest

from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check

SMALL = [
    (Bounds(servers=1, max_term=2, max_log=2, restarts=True), 49),
    (Bounds(servers=2, max_term=1, max_log=1, restarts=True), 439),
    (Bounds(servers=2, max_term=2, max_log=1, values=1), 2103),
    (Bounds(servers=3, max_term=1, max_log=0), 704),
]


@pytest.mark.parametrize(("bounds", "states"), SMALL)
def test_properties_and_rules_hold_in_the_expected_number_of_states(
    bounds: Bounds, states: int
) -> None:
    found = check(Setup(bounds=bounds, rules=True), means=Means(engine="reference")).exploration
    assert (found.verdict, found.states) == ("holds", states)
