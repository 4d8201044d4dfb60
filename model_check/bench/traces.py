"""Measures how fast ``raft-ref trace`` checks a long trace, the log of each server's Raft steps.

`recordings` generates the traces. The command is timed as a whole process, with its start, and also
on a tenth of the lines, which shows whether the time grows linearly. So is ``raft-ref schedule``.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.bench.installations import BenchFailed, timed
from model_check.bench.recordings import WORKLOADS, record

_SCHEDULE = "schedule, a new entry in each line"
_LINES_PER_REQUEST = 40
"""A schedule is shorter than the traces, since its steps are taken as well as judged."""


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
    """Let each installation judge a trace of each workload, and play a schedule.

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
    on_progress(_SCHEDULE)
    requests = lines // _LINES_PER_REQUEST
    seconds = [_seconds_of_schedule(each, requests) for each in installations]
    tenth = _seconds_of_schedule(installations[0], requests // 10)
    yield TraceSpeed(_SCHEDULE, requests, seconds, tenth)


def _seconds_of_schedule(installation: Sequence[str], requests: int) -> float:
    with TemporaryDirectory() as directory:
        path = Path(directory, "run.txt")
        lines = ["timeout 1", "settle", *(f"request 1 put{each}" for each in range(requests))]
        path.write_text("\n".join(lines), "utf-8")
        return _seconds(installation, str(path), "schedule")


def _seconds(installation: Sequence[str], path: str, command: str = "trace") -> float:
    done = timed([*installation, command, path])
    if not done.has_checked_all:
        said = done.complaint or done.output.decode(errors="replace").partition("\n")[0]
        raise BenchFailed(
            f"{' '.join(installation)} {command} has exit code {done.exit_code} for a {command} of "
            f"the core: {said}"
        )
    return done.processor_seconds
