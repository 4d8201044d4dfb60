"""The large cases of `tests.cluster.test_simulation`."""

import json
from collections.abc import Sequence
from dataclasses import replace

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from raft_ref.cluster.simulation import NetworkConditions, SimulationScale, simulate
from spec import formats
from tests.cluster.test_simulation import problems
from tests.support.cluster_bugs import EVERYTHING, REPETITIVE
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("cluster")


def simulated_by_command(
    arguments: Sequence[str], capsys: pytest.CaptureFixture[str]
) -> tuple[int, dict[str, object]]:
    code = run(["cluster", "simulate", *arguments, "--json", "-"])
    report: dict[str, object] = json.loads(capsys.readouterr().out)
    schema = formats.schema("simulation_report")
    Draft202012Validator(schema).validate(report)
    return code, report


def test_the_number_of_jobs_changes_nothing(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["--runs", "25", "--seed", "7"]
    code, alone = simulated_by_command([*arguments, "--jobs", "1"], capsys)
    assert (code, alone["verdict"], alone["runs"], alone["traces_judged"]) == (0, "holds", 25, 3)
    _, together = simulated_by_command([*arguments, "--jobs", "2"], capsys)
    assert {**alone, "seconds": 0} == {**together, "seconds": 0}


@pytest.mark.parametrize(
    "scale",
    [
        SimulationScale(),
        SimulationScale(servers=5, clients=5),
        SimulationScale(seconds=20, clients=6, session_clients=3),
        SimulationScale(
            fault_interval=0.2, network=NetworkConditions(loss=0.15, repetition=0.15, delay=0.03)
        ),
        REPETITIVE,
        EVERYTHING,
        replace(EVERYTHING, traces=False, fault_interval=0.2),
        replace(EVERYTHING, servers=1),
    ],
)
def test_many_runs_hold(scale: SimulationScale) -> None:
    for seed in range(sized(30, full=80)):
        outcome = simulate(seed, scale)
        assert list(problems(outcome, judges_traces=seed % 10 == 0)) == [], f"seed {seed}"
