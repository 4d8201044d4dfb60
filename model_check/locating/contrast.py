"""Finds the branches that set the run of a finding apart from runs that pass.

This is statistical debugging on whole runs of a Go Raft with goroutines. A branch counts only if
the failing run takes it, most other failing runs do, and few passing runs do. Code that merely runs
often, or last, is never named. A *neighbour* is a run with nearly the failing run's schedule.

In a *stall*, a run that does not recover, two more kinds of branch count: one that a leader took
last before it fell silent towards a server, and one that keeps being taken, unlike in a cluster
that has settled.
"""

from collections import Counter, defaultdict
from collections.abc import Iterable, Sequence, Set
from enum import IntEnum, auto
from math import comb, inf
from typing import NamedTuple

from model_check.building.probes.table import ProbeTable
from model_check.building.source_code import SourceFunction
from model_check.findings.location import CodePlace
from model_check.locating.branches import Branch, Branches
from model_check.locating.slicing import ProbedStep

LEAST_PASSING = 3
"""With fewer passing runs, any branch may seem rare."""
RARE = 0.2
UNCOMMON = 0.5
"""A rare branch is in less than the first share of the passing runs. An uncommon one is in at most
the second, and needs more evidence: a fault may often hit it without harm."""
SIGNIFICANT = 0.05
"""A run takes hundreds of branches, so some are rare by chance. One that passing runs take, too,
counts as a cause only below this chance."""
LEAST_FAILING = 0.6
"""The least share of the other failing runs that take a branch."""
LEAST_REPETITIONS = 8
"""A branch keeps being taken if the second half of a stall has it so often. The commands that test
the recovery are fewer."""

type StepKinds = Set[frozenset[int]]
"""The blocks of each step of a run."""


class PassingRun(NamedTuple):
    """A run without a finding."""

    steps: StepKinds
    settled: StepKinds = frozenset()
    """The steps in the second half of its recovery."""
    is_neighbour: bool = False


class Silence(NamedTuple):
    """A leader or candidate has sent a ``peer`` no request ``since`` a time."""

    server: int
    peer: int
    since: float


class RunContrast(NamedTuple):
    """The run of a finding, and the runs with which it is compared. Times are in milliseconds."""

    steps: Sequence[ProbedStep] = ()
    """The steps up to the violation."""
    failing: Sequence[StepKinds] = ()
    """Other runs with the same finding."""
    passing: Sequence[PassingRun] = ()
    servers: Set[int] = frozenset()
    """The servers that the finding is about."""
    horizon: float = inf
    """The time at which passing neighbours end. Whatever begins later follows from a stall."""
    late: float = inf
    """The start of the second half of a stall."""
    silences: Sequence[Silence] = ()


class Sign(IntEnum):
    """The kinds of evidence against a branch, the strongest first."""

    CAUSE = auto()
    """It is rare, also among the runs that reach its function; or a silence follows it."""
    HARM = auto()
    """It is rare but returns an error, or it keeps being taken. That follows from the cause."""
    CIRCUMSTANCE = auto()
    """It is only as rare as its function, or may be rare by chance; or it is uncommon, and no
    passing neighbour takes it."""


class SuspectBranch(NamedTuple):
    """A branch with the evidence against it."""

    place: CodePlace
    sign: Sign
    share: float
    """The share of the passing runs that take it."""
    is_at_server: bool
    """Whether one of the finding's servers takes it, or a leader that is silent towards one."""
    only_returns: bool
    silence: Silence | None
    """The silence that follows it."""
    score: tuple[float, ...]
    """Lower for a likelier cause."""


def suspect_branches(
    table: ProbeTable, contrast: RunContrast, ranked: Sequence[SourceFunction]
) -> list[SuspectBranch]:
    """Return the likeliest branch of each of the ``ranked`` functions that has any, the likeliest
    first. The order of the functions breaks ties."""
    if len(contrast.passing) < LEAST_PASSING:
        return []
    order = {(function.file, function.name): at for at, function in enumerate(ranked)}
    found = sorted(
        (it for it in _Comparison(table, contrast).suspects() if _function(it) in order),
        key=lambda it: (it.sign, it.score, order[_function(it)], -it.place.line),
    )
    best = dict[tuple[str, str], SuspectBranch]()
    for branch in found:
        # Only one branch has led to a silence. The others have run before it.
        if not (branch.silence and any(it.silence for it in best.values())):
            best.setdefault(_function(branch), branch)
    return [*best.values()]


def _function(branch: SuspectBranch) -> tuple[str, str]:
    return branch.place.file, branch.place.name


class _Comparison:
    """Counts the runs that take each branch."""

    def __init__(self, table: ProbeTable, contrast: RunContrast) -> None:
        self._table = table
        self._contrast = contrast
        self._branches = Branches(table)
        passing = contrast.passing
        self._failing = self._counted(contrast.failing)
        self._passing = self._counted(run.steps for run in passing)
        self._settled = self._counted(run.settled for run in passing)
        self._neighbours = self._counted(run.steps for run in passing if run.is_neighbour)
        self._reaching = Counter(it for run in passing for it in self._functions_in(run.steps))
        self._has_neighbours = sum(run.is_neighbour for run in passing) >= LEAST_PASSING

    def _counted(self, runs: Iterable[StepKinds]) -> Counter[Branch]:
        return Counter(branch for run in runs for branch in self._branches.of_run(run))

    def _function_of(self, block: int) -> SourceFunction | None:
        probe = self._table.probes[block]
        return self._table.function_at(probe.file, probe.line)

    def _functions_in(self, steps: StepKinds) -> set[SourceFunction | None]:
        return {*map(self._function_of, frozenset[int]().union(*steps))}

    def suspects(self) -> list[SuspectBranch]:
        """Return the branches of the failing run against which there is evidence."""
        steps = self._contrast.steps
        kinds = {blocks: self._branches.of_step(blocks) for blocks in {it.blocks for it in steps}}
        taken = defaultdict[Branch, list[ProbedStep]](list)
        for step in steps:
            for branch in kinds[step.blocks]:
                taken[branch].append(step)
        return [*filter(None, (self._suspect(branch, own) for branch, own in taken.items()))]

    def _suspect(self, branch: Branch, steps: Sequence[ProbedStep]) -> SuspectBranch | None:
        """Return the evidence against a branch that these ``steps`` take, if there is any."""
        contrast = self._contrast
        probe = self._table.probes[branch.block]
        function = self._function_of(branch.block)
        support = self._failing[branch] / len(contrast.failing) if contrast.failing else 1
        if not function or support < LEAST_FAILING or self._branches.passes_error_on(branch):
            return None
        silence = next((it for it in contrast.silences if self._ends_in(it, steps)), None)
        if not (evidence := self._evidence(branch, steps, silence)):
            return None
        sign, reason = evidence
        share = self._passing[branch] / len(contrast.passing)
        is_at_server = bool(silence) or any(step.server in contrast.servers for step in steps)
        score = share + (1 - support) / 2 + RARE * (not is_at_server) - RARE * bool(silence)
        place = CodePlace(name=function.name, file=probe.file, line=probe.line, reason=reason)
        only_returns = self._branches.only_returns(branch)
        # Before a silence, the last branch is the likeliest, and in that step one that gives up.
        scores = (score, -_last_time(steps, silence.server), -only_returns) if silence else (score,)
        return SuspectBranch(place, sign, share, is_at_server, only_returns, silence, scores)

    def _evidence(
        self, branch: Branch, steps: Sequence[ProbedStep], silence: Silence | None
    ) -> tuple[Sign, str] | None:
        """Return the kind of the evidence against a branch, and the words for it."""
        runs = len(self._contrast.passing)
        passing = self._passing[branch]
        others = f"{f'only {passing}' if passing else 'none'} of {runs} passing runs"
        is_error = self._branches.makes_error(branch)
        does = "is skipped" if branch.is_skipped else "returns an error" if is_error else "runs"
        is_timely = steps[0].t <= self._contrast.horizon
        if sum(step.t > self._contrast.late for step in steps) >= LEAST_REPETITIONS:
            # What every run does, such as an election, follows from any stall.
            is_unusual = passing < runs and self._settled[branch] < RARE * runs
            reason = f"{does} again and again, unlike in a healthy cluster"
            return (Sign.HARM, reason) if is_unusual and not branch.is_skipped else None
        if not is_timely or passing > UNCOMMON * runs:
            return None
        if silence:
            when = f"as server {silence.server} falls silent towards server {silence.peer}"
            return Sign.CAUSE, f"{does} {when}, but in {others}"
        if passing < RARE * runs:
            # If the runs that reach a function mostly take the branch, it only sets the scene.
            is_scene = 0 < self._reaching[self._function_of(branch.block)] <= 2 * passing
            is_weak = is_scene or (passing and self._chance_of(branch) > SIGNIFICANT)
            sign = Sign.HARM if is_error else Sign.CIRCUMSTANCE if is_weak else Sign.CAUSE
            return sign, f"{does} here, but in {others}"
        if self._has_neighbours and not self._neighbours[branch]:
            return Sign.CIRCUMSTANCE, f"{does} here, but in no similar run that passes"
        return None

    def _chance_of(self, branch: Branch) -> float:
        """Return the p-value of Fisher's exact test: the chance that an innocent branch is in at
        least as many of the failing runs as ``branch`` is."""
        failing = 1 + len(self._contrast.failing)
        passing = len(self._contrast.passing)
        seen = 1 + self._failing[branch]
        taking = seen + self._passing[branch]
        ways = (comb(failing, it) * comb(passing, taking - it) for it in range(seen, taking + 1))
        return sum(ways) / comb(failing + passing, taking)

    def _ends_in(self, silence: Silence, steps: Sequence[ProbedStep]) -> bool:
        """Return whether the silent server last takes the branch of these ``steps`` soon after its
        last request."""
        last = _last_time(steps, silence.server)
        return silence.since < last <= min(self._contrast.horizon, self._contrast.late)


def _last_time(steps: Iterable[ProbedStep], server: int) -> float:
    return max((step.t for step in steps if step.server == server), default=-inf)
