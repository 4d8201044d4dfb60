"""The large case of `tests.stepped.test_impossible_numbers`."""

import pytest

from tests.stepped import test_impossible_numbers as small

pytestmark = pytest.mark.slow("oracle")


def test_the_plan_reports_a_short_run_that_can_be_replayed(tmp_path, capsys):
    plan = ["--stop-at-first", "--workers", "1"]
    small.test_conform_reports_a_short_run_that_can_be_replayed(plan, tmp_path, capsys)
