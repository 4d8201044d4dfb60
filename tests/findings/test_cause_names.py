"""An unusual condition joins the findings of one bug, but not those of two."""

import pytest

from model_check.findings.signature import Signature
from model_check.simulator.consequences.cause_names import CauseNames

RARE = "leader without a vote"


def breach(rule, *needs):
    return Signature(rule, needs=frozenset({"membership change", *needs}))


@pytest.mark.parametrize("is_added_later", [False, True])
@pytest.mark.parametrize(
    ("earlier", "is_joined"),
    [
        (breach("MEMBERS-LATEST"), False),
        (breach("MEMBERS-LATEST", RARE), True),
        (breach("TIMER-RESET"), True),
    ],
)
def test_the_consequence_of_an_ordinary_bug_has_the_condition_by_chance(
    earlier, is_joined, is_added_later
):
    other = breach("REMOVED-LEADER", RARE)
    consequence = breach("SNAPSHOT-MEMBERS", RARE, f"after {earlier.violates}")
    names = CauseNames([other, earlier] if is_added_later else [other, earlier, consequence])
    names.add(consequence)
    assert bool({*names.of(other)} & {*names.of(consequence)}) == is_joined
