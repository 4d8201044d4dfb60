"""The files of the kit for goroutines obey the one model of a power loss."""

import pytest

from tests.integration.goroutine_files.programs import run
from tests.support.power_losses import MODES, PROGRAMS, TWO_PAGES, as_seen


@pytest.mark.parametrize("steps", PROGRAMS)
@pytest.mark.parametrize("mode", MODES)
def test_a_power_loss_leaves_the_outcomes_of_the_model(program, tmp_path, mode, steps):
    found, allowed = run(program, tmp_path, "power", mode, steps), PROGRAMS[steps]
    assert {*as_seen(found, mode)} == {*allowed.of(mode)}
    only_bare = {*allowed.of("posix")} - {*allowed.of("reordered")} if mode == "posix" else set()
    assert only_bare <= {outcome for outcome, is_marked in found.items() if is_marked}
    assert mode == "posix" or not any(found.values())


def test_an_msync_keeps_only_its_pages(program, tmp_path):
    steps = f"{TWO_PAGES}; put a 0 3; msync a 1 4"
    assert {*run(program, tmp_path, "power", "plain", steps)} == {"14,-", "34,-"}


@pytest.mark.parametrize(
    ("steps", "outcomes"),
    [("add a 1; sync a", {"-,-", "1,-"}), (f"{TWO_PAGES}; put a 0 3; dsync a 1 4", {"34,-"})],
)
def test_the_runs_of_the_first_release_keep_their_disk(program, tmp_path, steps, outcomes):
    assert {*run(program, tmp_path, "power", "first", steps)} == outcomes
