"""The world chooses the limits for which a program's adapter asks."""

import re

import pytest

from model_check.world.runs import RefusedSettings, RunManner, run_and_check
from tests.support.edits import TextEdit
from tests.support.linux_programs import SCRIPT, needs_supervisor, program_harness

pytestmark = needs_supervisor

ASKS = """    def command(self):
        print("got", *eval(self.options["limits"]), flush=True)
"""


@pytest.fixture(scope="module")
def asking(tmp_path_factory):
    """A function that returns a calm run in which the adapter evaluates a list of limits."""
    folder = tmp_path_factory.mktemp("limits")
    edit = TextEdit("adapter.py", "    def command(self):\n", ASKS)
    harness = program_harness(folder / "project", [SCRIPT], edits=[edit])

    def run(limits, seed=0):
        options = {"command": '["true"]', "limits": limits}
        manner = RunManner(is_calm=True, is_detailed=True)
        made = run_and_check(harness, seed, folder, frozenset(), options, manner)
        printed = re.search("got (.*)", made.files["harness"].read_text())[1]
        return [*map(int, printed.split())], made.world

    return run


def test_most_values_are_small_and_some_are_usual(asking):
    values, _ = asking("map(self.limit, map(str, range(400)), [4] * 400, [4096] * 400)")
    assert (min(values), max(values)) == (4, 4096)
    assert 80 < values.count(4) < 180
    assert 30 < values.count(4096) < 100
    assert sum(4 < it <= 128 for it in values) > 2 * sum(128 < it < 4096 for it in values) > 0


def test_only_the_name_and_the_low_bits_of_the_seed_choose_a_value(asking):
    limits = "map(self.limit, 'abcdefgha', [1] * 9, [10**6] * 9)"
    values, world = asking(limits, seed=5)
    assert values[0] == values[-1]
    assert asking(limits.replace("abcdefgha", "ahgfedcba"), seed=5 + (1 << 41))[0] == values[::-1]
    assert asking(limits, seed=6)[0] != values
    assert world.limits == dict.fromkeys("abcdefgh", (1, 10**6))
    told = [it.text for it in world.events]
    assert told.count(f'the limit "a" is {values[0]} (usually 1000000)') == 1


@pytest.mark.parametrize(
    ("limits", "problem"),
    [
        ("self.limit('batch', 64, 1)", '"batch" is to be from 64 to 1: give first the least'),
        ("self.limit('batch', 1, 6.4)", "give a name and two ints"),
        ("self.limit('', 1, 2)", "a limit has no name"),
        ("self.limit('page', 1, 2), self.limit('page', 1, 3)", "was from 1 to 2 before"),
    ],
)
def test_a_wrong_argument_is_named_with_its_line(asking, limits, problem):
    with pytest.raises(RefusedSettings, match=rf"{problem}.*\(line \d+ of adapter.py\)"):
        asking(limits)
