"""The large cases of `tests.trace.test_traces_apart`."""

import random

import pytest

from tests.support.apart import CHANGES
from tests.support.recorded_runs import random_trace
from tests.support.trace_lines import Json, encoded, verdict_on
from tests.trace import test_traces_apart as small
from tests.trace.test_traces_apart import (
    parsed,
    recorded,
    require_no_field_of_a_start,
    require_no_line,
    without_claims,
)

pytestmark = pytest.mark.slow("traces")


def test_any_line_may_be_missing() -> None:
    require_no_line([random_trace(3, 60, 1), random_trace(3, 60, 2)])


def test_any_line_of_a_recorded_trace_may_be_missing() -> None:
    assert len(recorded()) >= 3
    require_no_field_of_a_start(recorded())
    require_no_line([*recorded(), *(random_trace(3, 150, seed) for seed in range(2))])


def test_any_fields_and_the_lines_of_any_server_may_be_missing() -> None:
    chance = random.Random(1)  # noqa: S311
    for lines in map(without_claims, [*recorded(), random_trace(3, 90, 1)]):
        header, *others = parsed(lines)
        for server in header["servers"]:
            rest = [line for line in others if line["server"] != server]
            assert verdict_on(encoded([header, *rest])).violation is None
        for _ in range(4):
            some = [_without_some_fields(line, chance) for line in others if chance.random() < 0.9]
            assert verdict_on(encoded([header, *some])).violation is None


def _without_some_fields(line: Json, chance: random.Random) -> Json:
    if line["event"] == "start" or "state" not in line:
        return line
    kept = {name: part for name, part in line["state"].items() if chance.random() < 0.8}
    return line | {"state": kept}


@pytest.mark.parametrize("seed", range(5))
@pytest.mark.parametrize("change", CHANGES)
def test_servers_with_threads_conform(change, seed):
    small.conforms_with_threads(change, 150, seed)
