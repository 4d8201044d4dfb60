"""With its known bugs fixed, raft-rs passes the deepest check without a baseline."""

import pytest

from tests.support.edits import edited_release, read_edits
from tests.support.libraries import run_on


@pytest.mark.parametrize("seed", range(3))
def test_the_fixed_library_conforms(seed, tmp_path):
    source = edited_release("raft-rs", tmp_path, read_edits("raft-rs").values())
    done = run_on("raft-rs", "conform", "--source", source, "--depth=deep", f"--seed={seed}")
    assert done.returncode == 0, done.stdout
