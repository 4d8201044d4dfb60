"""A baseline of hashicorp/raft accepts the release's bugs, and no planted one."""

import pytest

from tests.support.hashicorp import MUTANTS, NAME, RELEASE, edited_copy
from tests.support.libraries import report_on, run_on
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("hashicorp_bugs")


@pytest.fixture(scope="module")
def baseline(tmp_path_factory):
    path = tmp_path_factory.mktemp("baseline") / "known.toml"
    report_on(RELEASE, "conform", "--baseline", path, "--update-baseline")
    return path


def test_a_baseline_holds_for_another_seed(baseline):
    depth = sized("quick", full="standard")
    done = run_on(RELEASE, "conform", "--baseline", baseline, "--seed=2", "--depth", depth)
    assert done.returncode == 0, done.stdout


@pytest.mark.parametrize("mutant", MUTANTS)
def test_a_baseline_hides_no_planted_bug(mutant, baseline, tmp_path, monkeypatch):
    # These runs only simplify the example of a finding. The part `hashicorp` makes them.
    monkeypatch.setattr("model_check.world.reduce.REDUCING_RUNS", (0,))
    source = edited_copy(tmp_path / "planted", [mutant])
    options = "--baseline", baseline, "--stop-at-first", "--save-schedule", tmp_path / "found"
    assert report_on(NAME, "conform", "--source", source, *options)["causes"]
