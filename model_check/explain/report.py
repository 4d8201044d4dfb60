"""The parts that the JSON reports of several checks share: on explorations, breaches and stalls.

An *exploration* visits all states of a cluster within some bounds. *Milestones* are events, such as
an election or a commit, that show how far it got. `model_check.output.report` has the base classes.
"""

from collections.abc import Hashable, Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, Annotated, Any, get_type_hints

import msgspec
from msgspec import UNSET, Meta, Struct, UnsetType

from model_check.findings.lasting_fault import LastingFault
from model_check.findings.stall import HealingWorkload, Stall
from model_check.kernel.explore import Beam, Exploration
from model_check.kernel.means import EngineName
from model_check.kernel.monitor import Violation
from model_check.kernel.option import options_of
from model_check.output.report import Count, Duration, Positive, Report, ReportPart, part_from
from model_check.raft.bounds import OF_THE_CORE, Bounds
from spec.milestones import MILESTONES, RaftMilestone
from spec.monitor.run import RuleViolation

ProfileName = Annotated[
    str | None,
    Meta(
        description="The profile whose deviations from the rules were tolerated; null if rules "
        "were not checked."
    ),
]

# --- bounds --------------------------------------------------------------------------------------


def _bounds_part(name: str, bounds: Iterable[str]) -> type[Struct]:
    """Return a struct type with the named fields of `Bounds`, and their help texts and minimums.

    A bound that is missing has its default, so that reports from before it existed can be read.
    """
    types = get_type_hints(Bounds)
    defaults = Bounds()
    options = options_of(Bounds)

    def annotated_type(bound: str) -> Any:
        declared = options[bound]
        kind = types[bound]
        if declared.least is not None:
            least = Annotated[int, Meta(ge=declared.least)]
            kind = least if kind is int else least | None
        elif kind == tuple[int, ...]:
            kind = tuple[Positive, ...]
        return Annotated[kind, Meta(description=declared.help)]

    fifo_fields = [
        ("max_in_flight", Positive | UnsetType, UNSET),
        ("loss", bool | UnsetType, UNSET),
    ]
    return msgspec.defstruct(
        name,
        [
            *((bound, annotated_type(bound), getattr(defaults, bound)) for bound in bounds),
            *fifo_fields,
        ],
        bases=(ReportPart,),
        namespace={"__doc__": "Bounds of an exploration; the last two only on the network `fifo`."},
        module=__name__,
        frozen=True,
        kw_only=True,
    )


if TYPE_CHECKING:
    BoundsPart = Struct
    AdapterBoundsPart = Struct
else:
    BoundsPart = _bounds_part("BoundsPart", options_of(Bounds))
    AdapterBoundsPart = _bounds_part(
        "AdapterBoundsPart", [name for name in options_of(Bounds) if name not in OF_THE_CORE]
    )


# --- explorations --------------------------------------------------------------------------------


class ExplorationReport(Report, frozen=True, kw_only=True):
    """The report of an exploration."""

    verdict: str
    engine: EngineName
    stopped_by: str | None
    """The reason why an exploration is inconclusive."""
    states: Count
    """Distinct states found, including what the properties remember; 0 if the exploration ended
    before it began."""
    transitions: Count
    """Actions enabled in these states, including those that lead back to the same state."""
    depth: Count
    """Actions to the farthest state; if a property is violated, actions to the violation."""
    frontier: Count
    """States found but not expanded; 0 if the exploration is complete."""
    seconds: Duration
    workers: Positive
    """Threads that explored."""
    reduced: bool
    """Whether states, transitions and depths are those of a space reduced beyond symmetry."""
    control_states: Count | None
    """For the symbolic engine, the states without their messages in flight; otherwise null. Its
    frontier counts these, and its depths the changes between them."""
    beam: Beam | None
    """The width and seed of a beam search; null if all states were followed."""
    shortest: bool
    """Whether no run to a violation within the bounds is shorter."""
    state_bytes: Count | None
    """Bytes of memory for the stored states, with parents and index; compiled engine only."""
    memory_bytes: Count | None
    """Bytes of memory of the whole process; null for the reference engine."""
    notes: Sequence[str]
    """Remarks on how it was explored, as sentences."""
    reached: Mapping[str, Positive | None]
    """Milestones, each with the fewest actions to it, or null if it was not reached."""


def exploration_report[E: Hashable, M: Hashable](
    command: str,
    engine: EngineName,
    found: Exploration[E, M],
    milestones: Iterable[RaftMilestone] = MILESTONES,
) -> ExplorationReport:
    """Return the fields that the reports of all explorations have."""
    return part_from(
        ExplorationReport,
        found,
        command=command,
        engine=engine,
        reduced=found.is_reduced,
        shortest=found.is_shortest,
        reached=reached_report(found.reached, milestones),
    )


def reached_report(
    reached: Mapping[str, int], milestones: Iterable[RaftMilestone] = MILESTONES
) -> dict[str, int | None]:
    """Return the fewest actions to each milestone, or None if it was not reached."""
    return {milestone.name: reached.get(milestone.name) for milestone in milestones}


# --- violations ----------------------------------------------------------------------------------


class BreachPart(ReportPart, frozen=True, kw_only=True):
    """The first rule that a run breaks: the diagnosis."""

    rule: str
    """The id of the rule; see raft-ref rules."""
    action: Positive
    """The number of the action that breaks it, from 1."""
    node: Positive
    """The server that breaks it."""
    key: str = ""
    """The stable name of the broken part of the rule, which is never reworded."""
    conjunct: str
    """The part of the rule that is broken."""
    expected: str
    seen: str


def breach_part(breach: RuleViolation | None) -> BreachPart | None:
    """Return the description of a step that breaks a rule; None if there is no such step."""
    if breach is None:
        return None
    return BreachPart(
        rule=breach.rule.id,
        action=breach.action,
        node=breach.node,
        key=breach.mismatch.key,
        conjunct=breach.mismatch.conjunct,
        expected=breach.mismatch.expected,
        seen=breach.mismatch.observed,
    )


class StallPart(ReportPart, frozen=True, kw_only=True):
    """A fault-free phase in which the cluster made no progress. A replay takes the actions before
    the phase, and then runs the phase anew."""

    begins: Count
    """The number of actions before the phase."""
    down: Sequence[Positive]
    """The servers that stay cut off during the phase."""
    timeouts: Count
    """The length of the phase in election timeouts; the reported run has only its beginning."""
    cycle: Count | None
    """The number of actions before the servers begin to repeat themselves; null if they do not. The
    run ends after the first repetition."""
    is_exact: bool
    """Whether the servers return to the same states in the cycle."""
    key: str | None = None
    """The stable name of the missed goal."""
    symptom: str = ""
    """The stable name of the way in which the cluster is stuck; empty if only the goal is known."""
    obstacle: str = ""
    """The symptom in words."""
    workload: HealingWorkload = "all"
    """The requests that the cluster got during the phase."""
    fault: LastingFault | UnsetType = UNSET
    """The fault that lasts during the phase, if one does."""


def stall_part(violation: Violation) -> StallPart | None:
    """Return the description of a stall; None for any other violation."""
    if not isinstance(violation, Stall):
        return None
    return part_from(
        StallPart, violation, down=sorted(violation.down), fault=violation.fault or UNSET
    )
