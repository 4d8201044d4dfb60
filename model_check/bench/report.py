"""The report of ``raft-ref bench``."""

import platform
from collections.abc import Sequence
from typing import Annotated, Any, Literal

from msgspec import Meta, field

from model_check.bench.engines import Comparison, Measurement, Size
from model_check.bench.explorations import ExplorationCost
from model_check.bench.findings import FindingCost
from model_check.bench.histories import HistorySpeed
from model_check.bench.libraries import QuickCheck
from model_check.bench.on_ray import TimedSearch
from model_check.bench.profile import ProfiledSearch
from model_check.bench.proofs import ProofCost
from model_check.bench.real_bugs.measure import BugResult
from model_check.bench.real_bugs.project import SimulationSpeed
from model_check.bench.searches.comparison import SearchComparison
from model_check.bench.traces import TraceSpeed
from model_check.bench.wires import WireSpeed
from model_check.output.report import Report


class MeasuredReport(Report, frozen=True, kw_only=True):
    """Something measured on one machine."""

    python: str = field(default_factory=platform.python_version)
    machine: str = field(default_factory=platform.machine)


class RayBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """Ray's actors and threads, measured on one machine."""

    command: Literal["bench ray"] = "bench ray"
    searches: Sequence[TimedSearch]


class ConformBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """Installations of `raft-ref conform`, measured on one machine."""

    command: Literal["bench conform"] = "bench conform"
    budget: float
    """The processor seconds for the searches on one seed; 0 with `checks`."""
    bugs: Sequence[str] = ()
    installations: Sequence[dict[str, Any]] = ()
    """Empty, like `bugs`, except in reports of release 0.8.0 and earlier."""
    searches: SearchComparison | None = None
    """The result for libraries and commits."""
    checks: Sequence[QuickCheck] = ()
    """The result in place of `searches` with `--against`, or for a project."""
    findings: Sequence[FindingCost] = ()
    """The result with `--finding`."""


class BugsBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """The results of `raft-ref conform` on bugs that the libraries really had."""

    command: Literal["bench bugs"] = "bench bugs"
    depth: str
    seed: int
    results: Sequence[BugResult]
    simulation: Sequence[SimulationSpeed] = ()
    """With `--project`: the speeds of the shipped adapter and of the project's adapter."""
    against: Sequence[BugResult] = ()
    """With `--against`: the other installation's result for each of the same bugs."""


class ProofBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """`raft-ref prove`, measured on users' Rafts."""

    command: Literal["bench prove"] = "bench prove"
    proofs: Annotated[Sequence[ProofCost], Meta(min_length=1)]


class TraceBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """Installations of `raft-ref trace`, measured on one machine."""

    command: Literal["bench trace"] = "bench trace"
    traces: Annotated[Sequence[TraceSpeed], Meta(min_length=1)]


class WireBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """`raft-ref wire`, measured on a short wire and on a long one."""

    command: Literal["bench wire"] = "bench wire"
    wires: Annotated[Sequence[WireSpeed], Meta(min_length=1)]


class HistoryBenchReport(MeasuredReport, frozen=True, kw_only=True):
    """Installations of `raft-ref linearizable`, measured on one machine."""

    command: Literal["bench linearizable"] = "bench linearizable"
    installations: Annotated[Sequence[Sequence[str]], Meta(min_length=1)]
    """The command of this one, and then that of `--against`."""
    histories: Annotated[Sequence[HistorySpeed], Meta(min_length=1)]


class BenchReport(MeasuredReport, frozen=True, kw_only=True):
    """The engines, measured on one machine."""

    command: Literal["bench"] = "bench"
    size: Size
    measurements: Annotated[Sequence[Measurement], Meta(min_length=1)]
    """In the order in which they were made: the reference engine first on each configuration."""
    profiles: Sequence[ProfiledSearch]
    """One search of the compiled engine: undisturbed, resumed, and with its states in files."""
    against_tlc: Sequence[Comparison]
    """Empty unless requested."""
    against: Sequence[ExplorationCost] = ()
    """With `--against`: the costs of this installation, and then those of the other."""
