"""Measurements as text: ``raft-ref bench``."""

from collections.abc import Sequence

from model_check.bench.engines import Comparison, Measurement
from model_check.bench.explorations import ExplorationCost
from model_check.bench.histories import HistorySpeed
from model_check.bench.on_ray import TimedSearch
from model_check.bench.profile import ProfiledSearch
from model_check.bench.proofs import ProofCost
from model_check.bench.traces import TraceSpeed
from model_check.bench.wires import WireCost, WireSpeed
from model_check.output.answer import Table

LEAST_STORED = 10_000
"""With fewer states than this, bytes per state are not shown."""


def engines_table(measurements: Sequence[Measurement]) -> Table:
    """A row for each way to explore each configuration."""
    figures = ("states", "stored", "transitions", "seconds", "states/s", "trans./s", "bytes")
    header = ["three servers", *figures, "faster", "fewer"]
    rows: list[Sequence[str]] = []
    configuration = ""
    for each in measurements:
        if configuration != each.configuration:
            configuration = each.configuration
            rows.append([configuration])
        rows.append(
            [
                f"  {_way(each)}",
                *(f"{figure:,}" for figure in (each.states, each.orbits, each.transitions)),
                f"{each.seconds:.1f}",
                f"{each.states_per_second:,.0f}",
                f"{each.transitions_per_second:,.0f}",
                _bytes(each),
                _times(each.speedup),
                _times(each.reduction),
            ]
        )
    return Table(header, rows)


def profiles_table(profiles: Sequence[ProfiledSearch]) -> Table:
    """A row for each way in which the profiled search was run."""
    figures = ("states", "transitions", "probes", "seconds", "expanding", "storing", "bytes")
    header = ["2 terms, in processor time", *figures, "times as long"]
    rows = [
        [
            each.way,
            *(f"{figure:,}" for figure in (each.states, each.transitions, each.probes)),
            *(f"{seconds:.1f}" for seconds in (each.seconds, each.expanding, each.storing)),
            f"{each.bytes_per_state:.0f}",
            f"{each.seconds / profiles[0].seconds:.2f}",
        ]
        for each in profiles
    ]
    return Table(header, rows)


def tlc_table(comparisons: Sequence[Comparison]) -> Table:
    """A row for each configuration that TLC and the compiled engine have explored."""
    figures = ("states", "transitions", "TLC, s", "compiled, s", "times faster")
    header = ["three servers, no properties", *figures]
    rows = [
        [
            each.configuration,
            f"{each.states:,}",
            f"{each.transitions:,}",
            f"{each.tlc_seconds:.1f}",
            f"{each.seconds:.1f}",
            _times(each.ratio),
        ]
        for each in comparisons
    ]
    return Table(header, rows)


def explorations_table(this: ExplorationCost, other: ExplorationCost) -> Table:
    """The costs of two installations, and their ratios."""
    own, others = (
        {
            "one worker, s": each.seconds_of_one_worker,
            "two workers, s": each.seconds_of_two_workers,
            "two workers, to one": each.seconds_of_two_workers / each.seconds_of_one_worker,
            "two workers, GiB": each.memory_bytes / 2**30,
            "first counterexample, processor s": each.counterexample_processor_seconds,
        }
        for each in (this, other)
    )
    rows = [
        [name, f"{figure:.2f}", f"{others[name]:.2f}", f"{figure / max(others[name], 1e-9):.2f}"]
        for name, figure in own.items()
    ]
    return Table([f"check {this.search}", "this", "the other", "ratio"], rows)


def ray_table(searches: Sequence[TimedSearch]) -> Table:
    """A column for each search: first that on threads, then those on Ray's actors."""
    threads = searches[0]
    whole = threads.starting + threads.seconds
    columns = [
        {
            "workers": str(each.workers),
            "nodes": str(each.nodes),
            "start, s": f"{each.starting:.1f}",
            "search, s": f"{each.seconds:.1f}",
            "search, processor s": f"{each.processor_seconds:.1f}",
            "  in kernels": f"{each.kernels.expanding + each.kernels.storing:.1f}",
            "  in the command's process": f"{each.driver_seconds:.1f}",
            "speed, wall clock": f"{threads.seconds / each.seconds:.2f}",
            "  with the start": f"{whole / (each.starting + each.seconds):.2f}",
            "speed, processor time": f"{threads.processor_seconds / each.processor_seconds:.2f}",
            "supersteps on Ray": f"{each.kernels.supersteps:,}",
            "rows sent, bytes a state": f"{each.kernels.row_bytes / each.states:.0f}",
            "tables sent, MB an actor": f"{each.kernels.table_bytes / 1e6:.0f}",
        }
        for each in searches
    ]
    header = [f"{threads.states:,} states", *(each.engine for each in searches)]
    rows = [[name, *(column[name] for column in columns)] for name in columns[0]]
    return Table(header, rows)


def traces_table(speeds: Sequence[TraceSpeed]) -> Table:
    """The lines that each installation judges in a processor second, and their ratio."""
    others = ["the other", "ratio"] if speeds[0].processor_seconds[1:] else []
    header = ["lines a second", "this", *others, "time, to that of a tenth"]
    rows: list[Sequence[str]] = []
    for each in speeds:
        own, *rest = each.processor_seconds
        rates = (f"{each.lines / seconds:,.0f}" for seconds in each.processor_seconds)
        ratios = (*(other / own for other in rest), own / each.processor_seconds_of_a_tenth)
        rows.append([each.workload, *rates, *map(_times, ratios)])
    return Table(header, rows)


def wires_table(speeds: Sequence[WireSpeed]) -> Table:
    """The lines that each installation judges in a processor second, and its peak memory."""
    others = ["the other", "its MiB", "ratio"] if speeds[0].against else []
    header = ["lines", "lines a second", "MiB", *others]
    rows: list[Sequence[str]] = []
    for each in speeds:
        cells = [f"{each.lines:,}"]
        costs: list[WireSpeed | WireCost] = [each, each.against] if each.against else [each]
        for cost in costs:
            rate = each.lines / cost.processor_seconds
            cells += [f"{rate:,.0f}", f"{cost.memory_bytes / 2**20:.0f}"]
        if each.against:
            cells.append(f"{each.against.processor_seconds / each.processor_seconds:.2f}")
        rows.append(cells)
    return Table(header, rows)


def proofs_table(costs: Sequence[ProofCost]) -> Table:
    """A row for each Raft and size, and one for all sizes of a Raft, one after the other."""

    def row(raft: str, parts: Sequence[ProofCost]) -> list[str]:
        return [
            raft,
            ", ".join(str(each.servers) for each in parts),
            f"{sum(each.paths for each in parts):,}",
            f"{sum(each.goals for each in parts):,}",
            f"{sum(each.processor_seconds for each in parts):.1f}",
            f"{max(each.memory_bytes for each in parts) / 2**20:.0f}",
        ]

    rows = []
    for raft in dict.fromkeys(each.raft for each in costs):
        of_raft = [each for each in costs if each.raft == raft]
        rows += [row(raft, [each]) for each in of_raft]
        rows += [row(raft, of_raft)] if len(of_raft) > 1 else []
    return Table(["Raft", "servers", "paths", "goals", "processor seconds", "MiB"], rows)


def histories_table(speeds: Sequence[HistorySpeed]) -> Table:
    """Processor seconds of each installation, and their ratio if there are two."""
    has_other = len(speeds[0].verdicts) > 1
    header = ["processor seconds", "operations", "this", *(["the other", "faster"] * has_other)]
    rows: list[Sequence[str]] = []
    for each in speeds:
        # An undecided run was stopped, so its time is only a lower bound.
        signs = ["> " * (verdict == "undecided") for verdict in each.verdicts]
        own, *others = each.processor_seconds
        cells = [f"{sign}{took:.2f}" for sign, took in zip(signs, [own, *others], strict=True)]
        cells += ["" if signs[0] or not own else signs[1] + _times(other / own) for other in others]
        rows.append([each.history, f"{each.operations:,}", *cells])
    return Table(header, rows)


def _way(each: Measurement) -> str:
    if each.engine == "reference":
        return "reference" if each.complete else "reference, in part"
    ways = [name for name in ("symmetry", "eager", "forget", "subsume") if getattr(each, name)]
    return ", ".join([each.engine, *ways, *(["2 workers"] if each.workers > 1 else [])])


def _bytes(each: Measurement) -> str:
    # In a small space it is the size of the smallest tables.
    if each.bytes_per_state is None or each.orbits < LEAST_STORED:
        return ""
    return f"{each.bytes_per_state:.0f}"


def _times(ratio: float | None) -> str:
    return "" if ratio is None else f"{ratio:,.1f}"
