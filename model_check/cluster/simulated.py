"""Runs and checks simulations, in the order of their seeds, up to the first violation."""

from collections import Counter
from collections.abc import Iterator, Mapping
from dataclasses import asdict, dataclass, field
from functools import partial
from pathlib import Path

from model_check.adequacy import Adequacy
from model_check.cluster.checks import (
    ClusterJudgement,
    ClusterVerdict,
    conforms,
    exactly_once,
    linearizable,
    no_errors,
    overall,
)
from model_check.cluster.history import write_history
from model_check.support.worker_processes import leaving_interrupts_to_the_parent, workers
from model_check.trace.native import reader
from model_check.trace.steps import Place, PlacedLines
from model_check.trace.whole import Trace
from raft_ref.cluster.history import RecordedOperation
from raft_ref.cluster.server.operations import execute
from raft_ref.cluster.simulation import SimulationOutcome, SimulationScale, simulate
from raft_ref.cluster.workload import COUNTING
from raft_ref.types import Index, Log, NodeId

CHUNK = 10
"""The number of runs that a worker process gets at once."""


# --- one run -------------------------------------------------------------------------------------


def judgements(
    outcome: SimulationOutcome, *, judges_traces: bool = True
) -> Iterator[ClusterJudgement]:
    """Check a run."""
    yield no_errors(outcome.errors)
    yield _converged(outcome)
    yield exactly_once(outcome.history)
    yield linearizable([*outcome.history, *_last_reads(outcome)])
    if judges_traces and outcome.recordings:
        yield conforms(lambda: as_trace(outcome.traces))


def as_trace(traces: Mapping[NodeId, bytes]) -> Trace:
    """Merge the traces of the servers of a cluster.

    Raises:
        TraceError: if they cannot be read.
    """
    return reader.read(_placed(traces))


def _placed(traces: Mapping[NodeId, bytes]) -> PlacedLines:
    for server, trace in traces.items():
        for number, line in enumerate(trace.splitlines(), start=1):
            yield Place(number, f"S{server}"), line


def _converged(outcome: SimulationOutcome) -> ClusterJudgement:
    question = "without faults, all servers agree in the end"
    base = max((state.log.snapshot_index for state in outcome.states.values()), default=0)
    compared: dict[str, list[object]] = {
        "the logs": [_after(state.log, base) for state in outcome.states.values()],
        "the commit indexes": [state.commit_index for state in outcome.states.values()],
        "the stores": list(outcome.stores.values()),
        "the digests": list(outcome.digests.values()),
    }
    for what, values in compared.items():
        if any(value != values[0] for value in values):
            return ClusterJudgement(question, "violated", f"{what} differ in the end")
    return ClusterJudgement(question, "holds", f"{len(outcome.states)} servers")


def _after(log: Log, base: Index) -> object:
    """A log as far as no other server has compacted it."""
    return log.term_at(base), log.members_at(base), log.between(base, log.last_index)


def _last_reads(outcome: SimulationOutcome) -> Iterator[RecordedOperation]:
    """Reads of all keys from each server's store, as if by a last client."""
    for store in outcome.stores.values():
        for key in {each.key.encode() for each in outcome.history if each.name not in COUNTING}:
            reply = execute(dict(store), (b"GET", key))
            yield RecordedOperation(0, (b"GET", key), float("inf"), float("inf"), reply)


# --- many ----------------------------------------------------------------------------------------


TRACES_EVERY = 10
"""The traces of one run in this many are judged, since that takes longer than the run."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Series:
    """A series of runs."""

    scale: SimulationScale
    seed: int
    """The seed of the first run. Each further run has the next seed."""
    runs: int

    def judges_traces(self, seed: int) -> bool:
        """Whether those of the run with this seed are."""
        return self.scale.traces and (seed - self.seed) % TRACES_EVERY == 0


@dataclass(frozen=True, slots=True)
class CheckedRun:
    """A run that was checked."""

    seed: int
    counts: Mapping[str, int]
    """How often each event happened, each kind of reply, and whether traces were judged."""
    wrong: tuple[ClusterJudgement, ...]
    """The checks that do not hold."""
    milestones: frozenset[str] = frozenset()


@dataclass(slots=True)
class Total:
    """The results of all runs up to the first violation."""

    runs: int = 0
    counts: Counter[str] = field(default_factory=Counter)
    wrong: list[CheckedRun] = field(default_factory=list)
    """The runs with a check that does not hold."""
    is_interrupted: bool = False
    milestones: set[str] = field(default_factory=set)
    adequacy: Adequacy = field(default_factory=Adequacy)
    """What the runs together have left untested, once all are done and hold."""

    def add(self, judged: CheckedRun) -> None:
        """Add a run."""
        self.runs += 1
        self.counts.update(judged.counts)
        self.milestones |= judged.milestones
        if judged.wrong:
            self.wrong.append(judged)

    @property
    def answer(self) -> ClusterVerdict:
        """The worst answer; a series that is interrupted or has tested too little never holds."""
        found = overall(judgement for each in self.wrong for judgement in each.wrong)
        is_short = self.is_interrupted or self.adequacy.untested
        return "inconclusive" if found == "holds" and is_short else found


def run_and_judge(series: Series, seed: int) -> CheckedRun:
    """Run and check one simulation."""
    outcome = simulate(seed, series.scale)
    judges_traces = series.judges_traces(seed)
    counts: Counter[str] = Counter(each.certainty for each in outcome.history)
    counts.update(asdict(outcome.metrics), traces=int(judges_traces))
    found = [*judgements(outcome, judges_traces=judges_traces)]
    wrong = tuple(each for each in found if each.answer != "holds")
    return CheckedRun(
        seed, counts, wrong, frozenset(it for each in found for it in each.milestones)
    )


def run_and_judge_all(series: Series, jobs: int) -> Iterator[CheckedRun]:
    """Run and check all, in the order of their seeds, up to the first violation."""
    seeds = range(series.seed, series.seed + series.runs)
    work = partial(run_and_judge, series)
    with workers(jobs) as pool:
        results: Iterator[CheckedRun]
        if jobs == 1:
            results = map(work, seeds)
        else:
            with leaving_interrupts_to_the_parent():
                results = pool.map(work, seeds, chunksize=CHUNK)
        for each in results:
            yield each
            if overall(each.wrong) == "violated":
                return


def keep(outcome: SimulationOutcome, directory: Path) -> None:
    """Write the clients' history and the servers' traces into a directory.

    Raises:
        OSError: if the files cannot be written.
    """
    directory.mkdir(parents=True, exist_ok=True)
    write_history(outcome.history, directory)
    for server, trace in outcome.traces.items():
        path = directory / f"server-{server}" / "trace.ndjson"
        path.parent.mkdir()
        path.write_bytes(trace)
