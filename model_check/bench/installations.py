"""Runs and times raft-ref as a child process, as its users do.

An *installation* is the command that starts one copy of raft-ref. The benchmarks run this copy and
another, such as an earlier release, on the same input, since only times on the same machine can be
compared.
"""

import os
import subprocess
import sys
import time
from collections.abc import Sequence
from dataclasses import dataclass

from model_check.adequacy import OPTION
from model_check.bench.orphans import waiting_for_orphans

THIS = (sys.executable, "-m", "model_check")
"""The command of this installation."""
_PEAK = (
    "import resource, subprocess, sys; code = subprocess.call(sys.argv[1:]); "
    "print(resource.getrusage(resource.RUSAGE_CHILDREN).ru_maxrss); sys.exit(code)"
)
"""A child inherits the peak memory of its parent, so a small process starts the command."""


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
    """With those of its descendants."""

    @property
    def has_checked_all(self) -> bool:
        """Whether a check has read its whole input and found nothing, though perhaps in a run that
        is too calm to pass."""
        return self.exit_code == 0 or OPTION.encode() in self.output


def timed(words: Sequence[str]) -> TimedProcess:
    """Run a command line to its end.

    Raises:
        BenchFailed: if it cannot be started.
    """
    with waiting_for_orphans():
        started = time.monotonic()
        # The user and system time of the children that have ended.
        spent = sum(os.times()[2:4])
        try:
            done = subprocess.run(words, capture_output=True, check=False)  # noqa: S603 - the user's
        except OSError as error:
            raise BenchFailed(f"cannot start {words[0]}: {error.strerror}") from None
        seconds = time.monotonic() - started
    return TimedProcess(
        done.returncode,
        done.stdout,
        done.stderr.decode(errors="replace").strip().rpartition("\n")[2],
        seconds,
        sum(os.times()[2:4]) - spent,
    )


def timed_with_memory(words: Sequence[str]) -> tuple[TimedProcess, int]:
    """Return `timed`, and the peak memory of the command's largest process in bytes. The output has
    a further line at its end. A command that cannot be started has used no memory."""
    done = timed([sys.executable, "-c", _PEAK, *words])
    peak = done.output.rstrip().rpartition(b"\n")[2]
    # ru_maxrss counts bytes on macOS, and KiB elsewhere.
    unit = 1 if sys.platform == "darwin" else 1024
    return done, int(peak) * unit if peak.isdigit() else 0
