"""Where the compiled engine spends its time, and what checkpoints and files cost.

Everything is measured in processor time and with one worker, so that other load matters little.
"""

import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from pathlib import Path
from tempfile import TemporaryDirectory

from model_check.bench.engines import MeasurementError, Size
from model_check.kernel.checkpoints import Checkpoints
from model_check.kernel.explore import Budget, Figures, ignore
from model_check.kernel.means import Means
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup, check
from model_check.support.deadline import INTERRUPT

PROFILED = Setup(bounds=Bounds(max_term=2))
STATES: dict[Size, int] = {"small": 10**5, "medium": 10**7, "large": 10**8}
"""The search is stopped after this many states."""


@dataclass(frozen=True, slots=True, kw_only=True)
class ProfiledSearch:
    """One way to do the same search. All times are processor seconds."""

    way: str
    states: int
    transitions: int
    depth: int
    probes: int
    """The successors that were looked up among the stored states."""
    seconds: float
    expanding: float
    storing: float
    """The rest of the time goes into tables, which call the core, and into checkpoints."""
    bytes_per_state: float


def profile_engine(
    size: Size, on_progress: Callable[[Figures], None] = ignore
) -> Iterator[ProfiledSearch]:
    """Search undisturbed; stopped halfway, saved and resumed; and with the states in files.

    Raises:
        MeasurementError: if the figures differ.
        KeyboardInterrupt: if it is interrupted.
    """
    whole = Budget(max_states=STATES[size])
    half = Budget(max_states=STATES[size] // 2)
    undisturbed = _profile("undisturbed", [(whole, None)], on_progress)
    yield undisturbed
    with TemporaryDirectory(prefix="raft-ref-") as name:
        path = Path(name)
        ways: dict[str, list[tuple[Budget, Checkpoints | None]]] = {
            "resumed halfway": [(half, Checkpoints(path)), (whole, Checkpoints(path, resume=True))],
            "states in files": [(replace(whole, spill=path), None)],
        }
        for way, parts in ways.items():
            found = _profile(way, parts, on_progress)
            figures = [(each.states, each.transitions, each.depth) for each in (found, undisturbed)]
            if figures[0] != figures[1]:
                raise MeasurementError(
                    f"{way}: {figures[0]} states, transitions and depth; undisturbed: {figures[1]}"
                )
            yield found


def _profile(
    way: str, parts: list[tuple[Budget, Checkpoints | None]], on_progress: Callable[[Figures], None]
) -> ProfiledSearch:
    started = time.process_time()
    results = []
    for budget, checkpoints in parts:
        means = Means(workers=1, symmetry=False, checkpoints=checkpoints)
        results.append(check(PROFILED, budget, means, on_progress).exploration)
        if results[-1].stopped_by == INTERRUPT:
            raise KeyboardInterrupt
    last = results[-1]
    return ProfiledSearch(
        way=way,
        states=last.states,
        transitions=last.transitions,
        depth=last.depth,
        probes=sum(each.kernels.probes for each in results),
        seconds=max(time.process_time() - started, 1e-9),
        expanding=sum(each.kernels.expanding for each in results),
        storing=sum(each.kernels.storing for each in results),
        bytes_per_state=(last.state_bytes or 0) / last.orbits,
    )
