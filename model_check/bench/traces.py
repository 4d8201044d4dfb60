"""Measures how fast ``raft-ref trace`` checks a long trace, the log of each server's Raft steps.

`recordings` generates the traces. The command is timed as a whole process, with its start, and also
on a tenth of the lines, which shows whether the time grows linearly.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.bench.installations import BenchFailed, timed
from model_check.bench.recordings import WORKLOADS, record


@dataclass(frozen=True, slots=True)
class TraceSpeed:
    """The time that installations take for one trace, with their start."""

    workload: str
    lines: int
    processor_seconds: Sequence[float]
    """The time of this installation, and then that of `--against`."""
    processor_seconds_of_a_tenth: float
    """The time of this installation for a trace with a tenth of the lines."""


def measure_traces(
    installations: Sequence[Sequence[str]], lines: int, on_progress: Callable[[str], None]
) -> Iterator[TraceSpeed]:
    """Let each installation judge a trace of each workload.

    Raises:
        BenchFailed: if one does not find that the trace conforms.
    """
    for workload in WORKLOADS:
        with TemporaryDirectory() as long, TemporaryDirectory() as short:
            on_progress(f"{workload.name}: recording")
            written = record(workload, lines, Path(long))
            record(workload, lines // 10, Path(short))
            on_progress(f"{workload.name}: judging")
            seconds = [_seconds(each, long) for each in installations]
            yield TraceSpeed(workload.name, written, seconds, _seconds(installations[0], short))


def _seconds(installation: Sequence[str], directory: str) -> float:
    done = timed([*installation, "trace", directory])
    if not done.has_checked_all:
        said = done.complaint or done.output.decode(errors="replace").partition("\n")[0]
        raise BenchFailed(
            f"{' '.join(installation)} trace has exit code {done.exit_code} for a trace of the "
            f"core: {said}"
        )
    return done.processor_seconds
