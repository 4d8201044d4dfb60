"""The large cases of `tests.integration.cluster.test_power_cuts`."""

import pytest

from tests.integration.cluster import test_power_cuts as small

pytestmark = [pytest.mark.slow("cluster"), small.pytestmark]


@pytest.mark.parametrize(("script", "release"), small.CASES)
def test_any_part_of_what_was_not_synced_may_survive(tmp_path, script, release):
    killed, opened = small.cut_at_every_call(tmp_path, script, release, torn=4)
    small.cut_after_every_kill(tmp_path, killed, opened, torn=2)
