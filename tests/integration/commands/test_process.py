"""``raft-ref`` as a process: an output that cannot be written, and what it imports."""

from __future__ import annotations

import subprocess
import sys
from pathlib import Path


def test_a_full_disk_is_told_in_a_line() -> None:
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(
            [
                sys.executable,
                "-m",
                "model_check",
                "check",
                "--servers",
                "1",
                "--engine",
                "reference",
            ],
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
        )
    assert done.returncode == 2
    assert done.stderr == "raft-ref: cannot go on: [Errno 28] No space left on device\n"


def test_the_reference_engine_needs_no_compiler() -> None:
    program = (
        "import sys, model_check.cli.main as cli\n"
        "assert cli.run(['check', '--servers', '1', '--engine', 'reference']) == 0\n"
        "assert 'numba' not in sys.modules"
    )
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
