"""The searches of ``tests/support/searches.toml`` give the figures that are recorded there.

A search that takes long only repeats, with larger bounds, what a short one checks. So only its
start is run.
"""

import json
import shlex

import pytest

from model_check.cli.main import run
from tests.support.recorded_searches import SEARCHES

pytestmark = pytest.mark.slow("figures")


BY_COMMAND = {f"check {each.options}": each for table in SEARCHES.values() for each in table}
START = 20_000
"""States."""


def report_of(command, capsys):
    name, *options = shlex.split(command)
    code = run([name, "--max-term=1", *options, "--workers", "1", "--json", "-"])
    return code, json.loads(capsys.readouterr().out)


@pytest.mark.parametrize("command", [each for each in BY_COMMAND if BY_COMMAND[each].short])
def test_a_short_search_holds_with_as_many_states(command, capsys):
    code, report = report_of(command, capsys)
    assert (code, report["verdict"], report["states"]) == (0, "holds", BY_COMMAND[command].states)


@pytest.mark.parametrize("command", [each for each in BY_COMMAND if not BY_COMMAND[each].short])
def test_the_start_of_a_long_search_violates_nothing(command, capsys):
    code, report = report_of(f"{command} --max-states {START}", capsys)
    assert (code, report["verdict"]) == (4, "inconclusive")
    assert report["states"] >= START


@pytest.mark.parametrize("command", ["prove satisfiable", "prove --without COMMIT-STABLE"])
def test_a_proof_succeeds(command):
    """The part `proofs` runs the other commands of the proof."""
    assert run(shlex.split(command)) == 0
