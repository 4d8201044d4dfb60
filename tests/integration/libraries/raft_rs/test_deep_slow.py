"""With its known bugs fixed, raft-rs passes the deepest check without a baseline."""

import pytest

from tests.support.deep import SEEDS, assert_conforms_with_all_fixes
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import run_on

pytestmark = pytest.mark.slow("raft_rs_deep")


TIMINGS = read_edits("raft-rs", "timings.toml")


@pytest.mark.parametrize("seed", SEEDS)
def test_the_fixed_library_conforms(seed, tmp_path):
    assert_conforms_with_all_fixes("raft-rs", seed, tmp_path)


@pytest.mark.parametrize("timing", TIMINGS)
def test_it_conforms_with_another_timing(timing, tmp_path):
    source = edited_release("raft-rs", tmp_path, [*read_edits("raft-rs").values(), TIMINGS[timing]])
    done = run_on("raft-rs", "conform", "--source", source, "--depth=quick")
    assert done.returncode == 0, done.stdout
