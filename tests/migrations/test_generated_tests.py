"""The tests that ``--show pytest`` wrote for a planted bug still run, and still find that bug."""

import shutil
import subprocess
import sys

import pytest

from tests.migrations.record_files import RELEASES

STORED = RELEASES / "1552fba/stored"


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("file", "violated"),
    [("test-of-check.py.txt", "ElectionSafety"), ("test-of-prove.py.txt", "VOTE-ONCE")],
)
def test_a_generated_test_fails_for_its_violation(file, violated, tmp_path):
    shutil.copy(STORED / file, tmp_path / "test_it.py")
    command = [sys.executable, "-m", "pytest", "-q", "-vv", "test_it.py"]
    done = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True, check=False)  # noqa: S603
    errors = "\n".join(line for line in done.stdout.splitlines() if line.startswith("E "))
    assert (done.returncode, violated in errors) == (1, True), done.stdout
