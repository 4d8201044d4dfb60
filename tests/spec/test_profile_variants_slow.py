"""The large cases of `tests.spec.test_profile_variants`."""

import pytest

from model_check.rules.deviations import explore_deviations, scopes_for
from spec.monitor.profiles import parse_profile
from tests.spec.test_profile_variants import EVEN, SINGLE, dropping

pytestmark = pytest.mark.slow("departures")


@pytest.mark.parametrize(
    "text", [SINGLE + EVEN, dropping("MEMBERS-OWN-TERM")], ids=["even", "2015"]
)
def test_changing_members_refute_a_deviation(text: str) -> None:
    profile = parse_profile("", text)
    scopes = (each for each in scopes_for(profile) if each.configurations)
    assert "violated" in (explore_deviations(profile, each).exploration.verdict for each in scopes)
