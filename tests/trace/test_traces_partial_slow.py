"""The large cases of `tests.trace.test_traces_partial`."""

import pytest

from tests.support.recorded_runs import CALM, STORMY, Weather, random_trace
from tests.support.sparse import sparse
from tests.support.trace_lines import verdict_on

pytestmark = pytest.mark.slow("traces")


def require_no_violation(servers: int, steps: int, seeds: range) -> None:
    weathers = (STORMY, Weather(restarts=1, elections=2), CALM)
    verdicts = set()
    for seed in seeds:
        lines = random_trace(servers, steps, seed, weathers[seed % 3])
        found = verdict_on(sparse(lines, seed))
        assert found.verdict != "violates", seed
        verdicts.add(found.verdict)
    assert verdicts == {"conforms", "inconclusive"}


def test_missing_lines_never_cause_a_violation() -> None:
    require_no_violation(servers=3, steps=60, seeds=range(60))


@pytest.mark.parametrize("servers", [2, 3, 5])
def test_missing_lines_of_long_runs_never_cause_a_violation(servers: int) -> None:
    require_no_violation(servers, steps=150, seeds=range(60, 90))
