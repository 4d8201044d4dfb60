"""The report of ``raft-ref prove progress``."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.output.report import Count, Duration, Report, ReportPart, part_from
from model_check.proof.core.replay import as_python
from model_check.proof.core.report import CorePart
from model_check.proof.core.result import CoreVerdict
from model_check.proof.progress.answer import ASSUMPTIONS, IN_PROSE, OF_MINORITY
from model_check.proof.progress.prove import ProgressProof
from model_check.proof.progress.runs import StuckRun
from model_check.proof.solvers import SolverName
from model_check.stepped.describe import describe_event


class OpenLemmaPart(ReportPart, frozen=True, kw_only=True):
    """A lemma on progress that is not proved."""

    name: str
    statement: str
    case: str
    example: Sequence[str] | None
    """A configuration, a state and an event for which the solver says that it fails, as Python."""


class StuckPart(ReportPart, frozen=True, kw_only=True):
    """The end of a real run that meets the assumptions, and makes no progress."""

    lack: str
    states: Mapping[str, str]
    """By server of the majority: its state, as Python."""
    following: Sequence[str]
    """The next steps."""
    is_cycle: bool
    """Whether these steps lead back to the states. If not, elections keep raising the terms."""


class ProgressPart(ReportPart, frozen=True, kw_only=True):
    """The proof that the core makes progress."""

    verdict: CoreVerdict
    features: Sequence[str]
    """Those that may be on, beside Figure 2."""
    assumptions: Sequence[str]
    obstacle: str | None
    goals: Count
    open: Sequence[OpenLemmaPart]
    runs: Count
    """The concrete runs that have met the assumptions, and have made progress."""
    stuck: StuckPart | None
    seconds: Duration
    in_prose: str | None = None
    """The part of the proof that no solver checks."""


class ProveProgressReport(Report, frozen=True, kw_only=True):
    """`proved` only if every solver that was asked proved safety, and every lemma on progress."""

    command: Literal["prove progress"] = "prove progress"
    verdict: CoreVerdict
    solvers: Annotated[Sequence[SolverName], Meta(min_length=1)]
    seed: Count
    progress: ProgressPart
    core: CorePart | None
    """The proof of safety, on which it rests. Null if the lemmas fail anyway."""


def progress_part(proof: ProgressProof) -> ProgressPart:
    """A proof of progress, as a part of a report."""
    lemmas = [
        part_from(OpenLemmaPart, lemma, example=lemma.example and [*map(as_python, lemma.example)])
        for lemma in proof.open_lemmas
    ]
    return part_from(
        ProgressPart,
        proof,
        features=sorted(proof.features),
        assumptions=(*ASSUMPTIONS, f"of the minority: {OF_MINORITY}"),
        in_prose=IN_PROSE,
        open=lemmas,
        stuck=_stuck_part(proof.stuck) if proof.stuck else None,
    )


def _stuck_part(stuck: StuckRun) -> StuckPart:
    return StuckPart(
        lack=stuck.lack,
        states={str(each): as_python(stuck.states[each]) for each in stuck.majority},
        following=[describe_event(*each) for each in stuck.following],
        is_cycle=stuck.is_cycle,
    )
