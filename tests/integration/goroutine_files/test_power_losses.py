"""The files of the kit for goroutines obey the one model of a power loss."""

import pytest

from tests.integration.goroutine_files.programs import run
from tests.support.power_losses import MODES, OLD, PROGRAMS, TWO_PAGES


@pytest.mark.parametrize("steps", PROGRAMS)
@pytest.mark.parametrize("mode", MODES)
def test_a_power_loss_leaves_the_outcomes_of_the_model(program, tmp_path, mode, steps):
    found, allowed = run(program, tmp_path, "power", mode, steps), PROGRAMS[steps]
    assert {*found} == {*allowed.of(mode)}
    only_bare = {*allowed.of("posix")} - {*allowed.of("reordered")} if mode == "posix" else set()
    assert only_bare <= {outcome for outcome, is_marked in found.items() if is_marked}
    assert mode == "posix" or not any(found.values())


@pytest.mark.parametrize(
    ("model", "steps", "outcomes"),
    [
        ("first", "add a 1; sync a", {"-,-", "1,-"}),
        ("first", f"{TWO_PAGES}; put a 0 3; dsync a 1 4", {"34,-"}),
        ("second", "add a 1; kill", {"1,-"}),
        ("second", f"{OLD}; rename a b", {"-,1"}),
        ("second", f"{OLD}; add b 2; rename b a", {"1,-", "2,-"}),
    ],
)
def test_the_runs_of_earlier_releases_keep_their_disk(program, tmp_path, model, steps, outcomes):
    assert {*run(program, tmp_path, "power", model, steps)} == outcomes
