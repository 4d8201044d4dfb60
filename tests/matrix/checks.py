"""Checks one cell as its user would, with ``raft-ref conform --depth quick``."""

import subprocess
import sys
from pathlib import Path
from signal import SIGINT

from tests.matrix.cells import Cell
from tests.matrix.projects import project_of

FOUND, PASSED, INCONCLUSIVE = "found", "passed", "inconclusive"
_RESULTS = {0: PASSED, 1: FOUND, 4: INCONCLUSIVE}
_SIGHTING = "found a violation of "


def result_of(cell: Cell, seed: int, folder: Path) -> str:
    """Return the result of the check of ``cell``, whose project is set up in ``folder``."""
    directory, arguments = project_of(cell, folder)
    options = "--depth=quick", "--stop-at-first", "--workers=1", f"--seed={seed}"
    command = [sys.executable, "-m", "model_check", "conform", *options, *arguments]
    output = []
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
    with subprocess.Popen(command, cwd=directory, **pipes) as check:  # noqa: S603
        for line in check.stdout:
            output.append(line)
            # A run takes longer to shorten than to find.
            if line.startswith(_SIGHTING):
                check.send_signal(SIGINT)
    assert check.returncode in _RESULTS, "".join(output)
    if _RESULTS[check.returncode] == INCONCLUSIVE:
        print(*output, sep="", file=sys.stderr)
    return _RESULTS[check.returncode]
