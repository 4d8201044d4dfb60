"""Runs installations of raft-ref as their users do, so that one can be compared with another."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass

THIS = (sys.executable, "-m", "model_check")
"""The command of this installation."""


class BenchFailed(Exception):
    """An installation gave no result, or a wrong one."""


@dataclass(frozen=True, slots=True)
class TimedProcess:
    """A process that has ended."""

    exit_code: int
    output: bytes
    complaint: str
    """Its last line on standard error."""
    seconds: float
    processor_seconds: float
    """With those of its children."""


def timed(words: Sequence[str]) -> TimedProcess:
    """Run a command line to its end.

    Raises:
        BenchFailed: if it cannot be started.
    """
    started, spent = time.monotonic(), sum(os.times()[2:4])
    try:
        done = subprocess.run(words, capture_output=True, check=False)  # noqa: S603 - the user's
    except OSError as error:
        raise BenchFailed(f"cannot start {words[0]}: {error.strerror}") from None
    return TimedProcess(
        done.returncode,
        done.stdout,
        done.stderr.decode(errors="replace").strip().rpartition("\n")[2],
        time.monotonic() - started,
        sum(os.times()[2:4]) - spent,
    )
