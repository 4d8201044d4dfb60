"""``raft-ref`` as a process: an output that cannot be written, and what it imports."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

TINY = "check --max-term 1 --servers 2 --max-log 0 --engine reference"


@pytest.mark.parametrize("words", [TINY, "rules", "--help"])
def test_a_closed_pipe_is_no_violation(words: str) -> None:
    reader, writer = os.pipe()
    os.close(reader)
    command = [sys.executable, "-m", "model_check", *words.split()]
    with os.fdopen(writer) as pipe:
        done = subprocess.run(command, stdout=pipe, stderr=subprocess.PIPE, check=False)  # noqa: S603
    assert (done.returncode, done.stderr) == (4, b"")


def test_a_full_disk_is_told_in_a_line() -> None:
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(  # noqa: S603
            [sys.executable, "-m", "model_check", *TINY.split()],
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
        f"assert cli.run({TINY.split()}) == 0\n"
        "assert 'numba' not in sys.modules"
    )
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
