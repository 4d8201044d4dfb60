"""The large cases of `tests.explorer.test_run`."""

import pytest

from tests.explorer.test_run import alarms
from tests.support.explorer import PAGES

pytestmark = pytest.mark.slow("commands")


@pytest.mark.parametrize("rule", ["SNAPSHOT-KEEPS", "READ-CONFIRMED", "LEASE-KEPT"])
def test_a_rule_of_snapshots_or_reads_opens_at_the_run_without_it(rule: str) -> None:
    assert rule in alarms(PAGES.page(PAGES.opened(rule)))
    assert PAGES.answer(f"open={rule}", is_part=True).status == 200
