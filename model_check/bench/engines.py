"""Speed and memory of the engines on this machine: the same systems, explored in several ways.

Machines differ, and the same machine differs from minute to minute. So only ratios within one run
are meaningful, such as `Measurement.speedup`: transitions per second, relative to the reference
engine on the same configuration.
"""

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from typing import Literal, get_args

from model_check.bench.tlc import run_tlc
from model_check.kernel.explore import UNLIMITED, Budget, Figures, ignore
from model_check.kernel.means import EngineName, Means
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup, check
from model_check.raft.setup import NetworkName
from model_check.support.deadline import INTERRUPT

Size = Literal["small", "medium", "large"]
SIZES: tuple[Size, ...] = get_args(Size)

REFERENCE_STATES = 200_000
"""The reference engine stops after this many states where a complete exploration would take
minutes."""


@dataclass(frozen=True, slots=True)
class BenchConfiguration:
    """A configuration that is explored in several ways."""

    name: str
    bounds: Bounds
    size: Size
    """The smallest benchmark that contains it."""
    complete_reference: Size | None
    """The smallest benchmark in which the reference engine explores it completely."""
    network: NetworkName = "replayable"
    is_for_tlc: bool = False
    """Whether TLC explores it too, which takes it a few minutes at most."""

    def is_in(self, size: Size) -> bool:
        """Whether a benchmark of ``size`` contains it."""
        return SIZES.index(self.size) <= SIZES.index(size)

    def has_complete_reference_in(self, size: Size) -> bool:
        """Whether the reference engine explores it completely in a benchmark of ``size``."""
        smallest = self.complete_reference
        return smallest is not None and SIZES.index(smallest) <= SIZES.index(size)


CONFIGURATIONS = (
    BenchConfiguration("1 term, 1 entry, 2 values", Bounds(), "small", "small", is_for_tlc=True),
    BenchConfiguration(
        "1 term, 1 entry, 2 values, restarts",
        Bounds(restarts=True),
        "small",
        "small",
        is_for_tlc=True,
    ),
    BenchConfiguration(
        "1 term, 2 entries", Bounds(max_log=2, values=1), "medium", "large", is_for_tlc=True
    ),
    BenchConfiguration("2 terms, no entries", Bounds(max_term=2, max_log=0), "medium", "large"),
    BenchConfiguration("1 term, 3 entries", Bounds(max_log=3, values=1), "medium", "large"),
    BenchConfiguration("1 term, 3 entries, 2 values", Bounds(max_log=3), "large", None),
    BenchConfiguration("2 terms, 1 entry", Bounds(max_term=2, values=1), "large", None),
    BenchConfiguration("FIFO: 1 term, 1 entry, 2 values", Bounds(), "small", None, "fifo"),
    BenchConfiguration(
        "FIFO: 1 term, 2 entries, 2 values", Bounds(max_log=2), "medium", None, "fifo"
    ),
)
"""All with three servers and all properties."""

WAYS = (
    Means(engine="compiled", workers=1, symmetry=False),
    Means(engine="compiled", workers=2, symmetry=False),
    Means(engine="compiled", workers=1, symmetry=True),
    Means(engine="compiled", workers=2, symmetry=True),
)
"""These must find the same states and transitions."""

REDUCED = (
    Means(engine="compiled", workers=2, eager=True),
    Means(engine="compiled", workers=2, forget=True),
    Means(engine="compiled", workers=2, eager=True, forget=True),
    Means(engine="compiled", workers=2, eager=True, forget=True, subsume=True),
)
"""These explore a reduced space, and must reach the same verdict."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Measurement:
    """One exploration, measured."""

    configuration: str
    engine: EngineName
    workers: int
    symmetry: bool
    eager: bool
    forget: bool
    subsume: bool = False
    complete: bool
    """Whether the whole space was explored; otherwise, the figures are those of the explored
    part."""
    states: int
    orbits: int
    transitions: int
    depth: int
    seconds: float
    state_bytes: int | None
    core_calls: int
    speedup: float | None
    """Transitions per second, relative to the reference engine on the same configuration.

    If both explored everything, this is also the ratio of states per second. If the reference
    engine saw only the beginning, states per second cannot be compared: early states have fewer
    transitions than most. None for a reduced space.
    """
    reduction: float | None
    """For a reduced space, how many times fewer states it has than the full one. For the symbolic
    engine, the states for each control state or vertex that it stores."""
    progress: tuple[tuple[float, int, int], ...]
    """Samples over time: seconds, stored states, and their size in bytes."""
    states_per_second: int
    transitions_per_second: int
    bytes_per_state: float | None
    """Bytes of memory for each stored state."""


class MeasurementError(AssertionError):
    """Two ways to explore the same space found different results: a defect of this program."""


def measure(size: Size, on_progress: Callable[[Figures], None] = ignore) -> Iterator[Measurement]:
    """Explore every configuration of a benchmark of ``size`` in every way, one after the other.

    Raises: MeasurementError: if complete explorations of a configuration differ in states,
    transitions or depth, or a reduced one in the verdict. KeyboardInterrupt: if it is interrupted:
    a partial exploration is no measurement.
    """
    check(Setup(bounds=Bounds(servers=1)), means=WAYS[0])  # so that the engine is compiled
    for configuration in CONFIGURATIONS:
        if configuration.is_in(size):
            yield from _measure(configuration, size, on_progress)


def _measure(
    configuration: BenchConfiguration, size: Size, on_progress: Callable[[Figures], None]
) -> Iterator[Measurement]:
    reference = _reference(configuration, size, on_progress)
    yield replace(reference, speedup=1.0)
    whole = reference
    for means in WAYS:
        found = _explore(configuration, means, UNLIMITED, on_progress)
        whole = whole if whole.complete else found
        _require_equal(whole, found)
        speedup = found.transitions_per_second / reference.transitions_per_second
        yield replace(found, speedup=speedup)
    if configuration.network == "fifo":
        found = _explore(configuration, Means(reduce=True), UNLIMITED, on_progress)
        if not found.complete:
            raise MeasurementError(f"{configuration.name}: does not hold any more when reduced")
        _require_equal(whole, replace(found, depth=whole.depth))  # it knows no distances
        speedup = found.transitions_per_second / reference.transitions_per_second
        yield replace(found, speedup=speedup, reduction=found.states / found.orbits)
        return
    for means in REDUCED:
        found = _explore(configuration, means, UNLIMITED, on_progress)
        if not found.complete:
            raise MeasurementError(f"{configuration.name}: does not hold any more with {means}")
        yield replace(found, reduction=whole.states / found.states)


def _reference(
    configuration: BenchConfiguration, size: Size, on_progress: Callable[[Figures], None]
) -> Measurement:
    completes = configuration.has_complete_reference_in(size)
    budget = UNLIMITED if completes else Budget(max_states=REFERENCE_STATES)
    return _explore(configuration, Means(engine="reference"), budget, on_progress)


def _explore(
    configuration: BenchConfiguration,
    means: Means,
    budget: Budget,
    on_progress: Callable[[Figures], None],
) -> Measurement:
    progress: list[tuple[float, int, int]] = []

    def note(found: Figures) -> None:
        # Some twenty points a decade are enough for a curve.
        if not progress or found.orbits > 1.12 * progress[-1][1]:
            progress.append((found.seconds, found.orbits, found.state_bytes or 0))
        on_progress(found)

    setup = Setup(bounds=configuration.bounds, network=configuration.network)
    result = check(setup, budget, means, note)
    found = result.exploration
    if found.stopped_by == INTERRUPT:
        raise KeyboardInterrupt
    seconds = max(found.seconds, 1e-9)
    return Measurement(
        configuration=configuration.name,
        engine=result.engine,
        workers=found.workers,
        symmetry=found.renamings > 1,
        eager=means.eager,
        forget=means.forget,
        subsume=means.subsume,
        complete=found.verdict == "holds",
        states=found.states,
        orbits=found.orbits,
        transitions=found.transitions,
        depth=found.depth,
        seconds=found.seconds,
        state_bytes=found.state_bytes,
        core_calls=found.core_calls,
        speedup=None,
        reduction=None,
        progress=tuple(progress),
        states_per_second=round(found.states / seconds),
        transitions_per_second=round(found.transitions / seconds),
        bytes_per_state=None if found.state_bytes is None else found.state_bytes / found.orbits,
    )


def _require_equal(one: Measurement, other: Measurement) -> None:
    figures = [(each.states, each.transitions, each.depth) for each in (one, other)]
    if other.complete and figures[0] != figures[1]:
        raise MeasurementError(
            f"{one.configuration}: the {one.engine} engine found {figures[0]} states, transitions "
            f"and depth; the {other.engine} engine with {other.workers} workers, symmetry "
            f"{other.symmetry}, found {figures[1]}"
        )


# --- TLC ---------------------------------------------------------------------------------------


@dataclass(frozen=True, slots=True, kw_only=True)
class Comparison:
    """The same space explored by TLC and by the compiled engine, each in a process of its own."""

    configuration: str
    states: int
    transitions: int
    tlc_seconds: float
    """From the start of the Java process to its end."""
    seconds: float
    """The compiled engine, without symmetry, with the same number of workers."""
    ratio: float
    """How many times longer TLC took."""


def compare_with_tlc(size: Size) -> Iterator[Comparison]:
    """Explore with TLC those configurations of a benchmark of ``size`` that are meant for it.
    Properties are left out, since TLC checks its own.

    Raises: MeasurementError: if it finds other numbers of states or transitions. TlcMissing: if TLC
    or Java is not installed.
    """
    for configuration in CONFIGURATIONS:
        if configuration.is_in(size) and configuration.is_for_tlc:
            setup = Setup(bounds=configuration.bounds, properties=())
            theirs = run_tlc(setup)
            ours = check(setup, means=WAYS[1]).exploration
            if (theirs.states, theirs.transitions) != (ours.states, ours.transitions):
                raise MeasurementError(
                    f"{configuration.name}: TLC found {theirs.states} states and "
                    f"{theirs.transitions} transitions, the compiled engine {ours.states} and "
                    f"{ours.transitions}"
                )
            yield Comparison(
                configuration=configuration.name,
                states=ours.states,
                transitions=ours.transitions,
                tlc_seconds=theirs.seconds,
                seconds=ours.seconds,
                ratio=theirs.seconds / max(ours.seconds, 1e-9),
            )
