"""All runs of a harness, and what they have found."""

from __future__ import annotations

import hashlib
import shutil
import tempfile
from collections import Counter, deque
from collections.abc import Callable, Generator, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import closing
from dataclasses import dataclass, replace
from itertools import islice
from pathlib import Path

from model_check.findings.signature import Baseline
from model_check.kernel.deadline import Deadline
from model_check.kernel.worker_processes import leaving_interrupts_to_the_parent, workers
from model_check.wiretap.threaded.causes import FindingTally, FoundCause
from model_check.wiretap.threaded.runs import HarnessRun, judged_run

RUNS = {"quick": 500, "standard": 4_000, "deep": 40_000}
"""By depth."""
_AHEAD = 4
"""The runs that are ordered for each worker."""


@dataclass(frozen=True, kw_only=True)
class ThreadedPlan:
    """The runs to make."""

    harness: Path
    unusual: frozenset[str]
    """The library's unusual conditions; see `model_check.findings.races`."""
    runs: int
    seed: int = 0
    workers: int = 1
    stop_at_first: bool = False
    baseline: Baseline = ()
    keep: Path | None = None
    """The directory for the recordings of findings; by default, a new temporary one."""


@dataclass(frozen=True, kw_only=True)
class ThreadedOutcome:
    """The result of a plan."""

    plan: ThreadedPlan
    runs: int
    causes: Sequence[FoundCause]
    """The new ones, the worst first."""
    entries: Baseline
    """For each of them, the entry that would accept it."""
    seen: frozenset[int]
    """The places of the baseline's entries that have accepted a finding."""
    reached: Mapping[str, int]
    doubts: Sequence[str]
    """Why this is no full check."""
    unrepeated: frozenset[int] = frozenset()
    """The seeds of the causes that did not show again."""


def seeds_from(seed: int) -> Iterator[int]:
    """The seeds of a plan. That of any run begins a plan with this run, and those of two plans do
    not overlap."""
    while True:
        yield seed
        seed = int.from_bytes(hashlib.sha256(str(seed).encode()).digest()[:5], "big")


def carry_out(
    plan: ThreadedPlan, deadline: Deadline, on_progress: Callable[[str], None] = lambda _: None
) -> ThreadedOutcome:
    """Make and judge the runs. After an interrupt, the result is that of the runs so far.

    Raises:
        LibraryError: if the harness cannot work.
        OSError: if a file cannot be written.
    """
    tally, reached, done = FindingTally(plan.baseline, plan.unusual), Counter[str](), 0
    doubts, unjudged = list[str](), list[str]()
    with tempfile.TemporaryDirectory(prefix="raft-ref-runs-", ignore_cleanup_errors=True) as name:
        try:
            with closing(_runs(plan, Path(name))) as runs:
                for run in runs:
                    done += 1
                    reached.update(run.reached)
                    unjudged += [f"with seed {run.seed}, {run.doubt}"] * bool(run.doubt)
                    tally.add(run)
                    on_progress(f"{done:,} of {plan.runs:,} runs")
                    if done == plan.runs or (plan.stop_at_first and tally):
                        break
                    deadline.check()
        except KeyboardInterrupt as interrupt:
            doubts.append(f"stopped by {deadline.interrupted(interrupt)}")
        if unjudged:
            doubts.append(f"{len(unjudged):,} of the runs cannot be judged: {unjudged[0]}")
        with deadline.finishing():
            causes = _kept(tally.causes(), plan.keep)
            unrepeated = {it.run.seed for it in causes if not _repeats(it, plan, Path(name))}
    return ThreadedOutcome(
        plan=plan,
        runs=done,
        causes=causes,
        entries=tuple(map(tally.entry, causes)),
        seen=tally.seen,
        reached=dict(reached),
        doubts=doubts,
        unrepeated=frozenset(unrepeated),
    )


def _runs(plan: ThreadedPlan, place: Path) -> Generator[HarnessRun, None, None]:
    """In order, so that the result does not depend on the workers."""
    seeds = islice(seeds_from(plan.seed), plan.runs)
    if plan.workers == 1:
        yield from (judged_run(plan.harness, seed, place, plan.unusual) for seed in seeds)
        return
    pending: deque[Future[HarnessRun]] = deque()
    with workers(plan.workers) as pool:
        while True:
            with leaving_interrupts_to_the_parent():
                for seed in islice(seeds, _AHEAD * plan.workers - len(pending)):
                    pending.append(pool.submit(judged_run, plan.harness, seed, place, plan.unusual))
            if not pending:
                return
            yield pending.popleft().result()


def _kept(causes: Sequence[FoundCause], place: Path | None) -> list[FoundCause]:
    if not causes:
        return []
    place = place or Path(tempfile.mkdtemp(prefix="raft-ref-findings-"))
    kept = []
    for cause in causes:
        used = {judge: path for judge, path in cause.run.files.items() if path.stat().st_size}
        files = {judge: shutil.copyfile(path, place / path.name) for judge, path in used.items()}
        kept.append(replace(cause, run=replace(cause.run, files=files)))
    return kept


def _repeats(cause: FoundCause, plan: ThreadedPlan, place: Path) -> bool:
    """Only a finding of the harness needs its run again."""
    if cause.finding.judge != "harness":
        return True
    try:
        again = judged_run(plan.harness, cause.run.seed, place, plan.unusual)
    except KeyboardInterrupt:  # the finding must not be lost
        return False
    return any(each.signature == cause.finding.signature for each in again.findings)
