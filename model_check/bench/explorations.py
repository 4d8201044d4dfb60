"""Times whole commands of ``raft-ref check`` in this installation and in another one.

One is the README's counterexample, as a fresh installation runs it: with nothing compiled. The
other is a large search, with one worker and with two.
"""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.bench.engines import Size
from model_check.bench.installations import BenchFailed, TimedProcess, timed_with_memory

BROKEN = "def is_up_to_date(*arguments): return True\n"
COUNTEREXAMPLE = "--max-term 2 --values 1"
"""The bounds within which the core with `BROKEN` loses an entry."""
COMPILING = "--max-term 2 --max-states 1000000"
"""An incomplete search that is long enough to have the engine compiled."""
HEADLINE = "--max-term 4 --values 1 --reduce --restarts"
SEARCHES: dict[Size, str] = {
    "small": "--max-term 3 --values 1 --reduce --restarts",
    "medium": HEADLINE,
    "large": HEADLINE,
}


@dataclass(frozen=True, slots=True, kw_only=True)
class ExplorationCost:
    """The cost of both commands in one installation, with its start."""

    search: str
    """The options of the large search."""
    seconds_of_one_worker: float
    seconds_of_two_workers: float
    memory_bytes: int
    """The peak with two workers."""
    counterexample_processor_seconds: float


def measure_explorations(
    installation: Sequence[str], size: Size, on_progress: Callable[[str], None]
) -> ExplorationCost:
    """Run both commands.

    Raises:
        BenchFailed: if one has the wrong verdict.
    """

    def check(exit_code: int, *options: str, start: Sequence[str] = ()) -> tuple[TimedProcess, int]:
        words = [*installation, "check", *options]
        on_progress(" ".join(words))
        done, memory = timed_with_memory([*start, *words])
        if done.exit_code != exit_code:
            raise BenchFailed(f"{' '.join(words)} has exit code {done.exit_code}: {done.complaint}")
        return done, memory

    with TemporaryDirectory() as directory:
        Path(directory, "broken.py").write_text(BROKEN)
        mutant = f"--mutant={directory}/broken.py:is_up_to_date"
        without_cache = "env", f"NUMBA_CACHE_DIR={directory}"
        fresh, _ = check(1, mutant, *COUNTEREXAMPLE.split(), start=without_cache)
    check(4, *COMPILING.split())
    one, _ = check(0, *SEARCHES[size].split(), "--workers=1")
    two, memory = check(0, *SEARCHES[size].split(), "--workers=2")
    return ExplorationCost(
        search=SEARCHES[size],
        seconds_of_one_worker=one.seconds,
        seconds_of_two_workers=two.seconds,
        memory_bytes=memory,
        counterexample_processor_seconds=fresh.processor_seconds,
    )
