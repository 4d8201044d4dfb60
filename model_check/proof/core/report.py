"""The reports of ``raft-ref prove core`` and ``raft-ref prove paths``."""

from collections.abc import Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.output.report import Count, Duration, Report, ReportPart, part_from
from model_check.proof.core.case_proofs import CaseResult
from model_check.proof.core.goals import GoalKind
from model_check.proof.core.path_questions import PathCover, PathPart
from model_check.proof.core.paths import CasePaths
from model_check.proof.core.replay import RuleBreach, RunDisk, as_python
from model_check.proof.core.result import CoreProof, CoreVerdict
from model_check.proof.core.scope import PROVED_FEATURES
from model_check.proof.interpreter.machine import SourceLine
from model_check.proof.prove import ObligationResult
from model_check.proof.solvers import SolverName
from spec.proof.extended.scope import BASIC_CLUSTERS, ProvedCluster


def place_of(line: SourceLine) -> str:
    """A line as ``FILE:NUMBER``."""
    return f"{line.file}:{line.number}"


class OpenGoalPart(ReportPart, frozen=True, kw_only=True):
    """A goal that is not proved."""

    kind: GoalKind
    """`rule`: a step obeys a rule. `invariant`: it keeps a part of the local invariant.
    `contract`: a function does what the rest of the proof relies on. `exception`: it does not raise
    this one. `subset`: it does not reach a construct that the interpreter refuses.
    `comparison`: real Python gives the result of the formulas, a real step is as the proof
    assumes, or a branch has an example or is impossible."""
    name: str
    place: str | None
    """The file and line of the exception, the construct, or the field that breaks the invariant."""
    solver: SolverName
    example: Sequence[str] | None
    """A configuration, a state and an event for which the solver says that it fails, as Python."""


class ProofCasePart(ReportPart, frozen=True, kw_only=True):
    """The steps of a server with one role, on events of one kind."""

    name: str
    goals: Count
    asked: Count
    """The goals that do not hold as they are written, so that a solver is asked."""
    queries: Count
    seconds: Duration
    open: Sequence[OpenGoalPart]
    compared: Count = 0
    """The calls of the real code in which Python gave the result of the formulas."""
    real_steps: Count = 0
    """Those of these calls that are from real runs, and satisfy all that the case assumes."""


class CoreBreachPart(ReportPart, frozen=True, kw_only=True):
    """Events that lead a new server to break a rule, by the real step and the real monitor."""

    rule: str | None
    """Or the property ClientAnswers. Null if the step raises an exception."""
    diagnosis: str
    config: str
    """As Python, like the next three."""
    events: Sequence[str]
    state: str
    """The state before the last event."""
    result: str
    lines: Sequence[str]
    """The files and lines that the last step runs."""
    members: str | None = None
    """The first members, as Python, if the log of the new server names them."""
    disk: RunDisk = "sync"


class CorePart(ReportPart, frozen=True, kw_only=True):
    """The proof that the source of the core obeys the rules."""

    verdict: CoreVerdict
    subject: str
    features: Sequence[str]
    """Each of these may be on or off at each server. All others are off."""
    assumptions: Sequence[str]
    obstacle: str | None
    """Why there is no proof, if no goal says so."""
    seconds: Duration
    cases: Sequence[ProofCasePart]
    left_out: Count
    """The cases that were not tried."""
    received: Sequence[ObligationResult]
    """The facts about received messages, created entries and leases, proved from the invariants."""
    functions: Sequence[str]
    """The functions that were interpreted."""
    breach: CoreBreachPart | None
    clusters: Sequence[ProvedCluster] = BASIC_CLUSTERS
    """The kinds of clusters of which the verdict speaks."""
    quorums: str | None = None
    """The result on the code's quorums, if they are no majorities."""
    replayed: Count = 0
    """The sides of branches with an example, for which Python gave the result of the formulas."""
    impossible: Count = 0
    """The sides of branches that are proved to be never taken."""


class ProveCoreReport(Report, frozen=True, kw_only=True):
    """`proved` only if every solver that was asked proved every goal of every case."""

    command: Literal["prove core"] = "prove core"
    verdict: CoreVerdict
    solvers: Annotated[Sequence[SolverName], Meta(min_length=1)]
    seed: Count
    core: CorePart


class CasePathsPart(ReportPart, frozen=True, kw_only=True):
    """The paths of one case, such as a server with one role on events of one kind."""

    name: str
    part: PathPart = "step"
    """`step`: with a fixed membership. `head`, `stage`: a part of a step with changes.
    `staged step`: all its parts together, on legal inputs. `other`: a contract, or the disk."""
    feature: str | None = None
    """The feature that is on, if each is listed by itself."""
    cover: PathCover = "paths"
    """`outcomes`: paths were listed until they had each way at a branch, and each statement."""
    paths: Count
    """Those that have a witness."""
    outcomes: Count = 0
    """Those that these paths have, if they were counted."""
    without_witness: Count
    """Those that the solver has listed, and for which none was found."""
    is_whole: bool = False
    """Whether it is proved that inputs larger than a witness may be have no others."""
    disagreements: Sequence[Sequence[str]]
    """Witnesses, as Python, for which the real step's result is not the interpreter's."""


class ProvePathsReport(Report, frozen=True, kw_only=True):
    """Whether every path that the core takes on small inputs has a witness."""

    command: Literal["prove paths"] = "prove paths"
    verdict: Literal["holds", "unknown", "violated"]
    features: Sequence[str]
    stopped_by: str | None
    cases: Sequence[CasePathsPart]


def _case_part(case: CaseResult) -> ProofCasePart:
    found = [
        part_from(
            OpenGoalPart,
            each,
            place=each.line and place_of(each.line),
            example=each.example and [as_python(it) for it in each.example],
        )
        for each in case.open_goals
    ]
    compared, real_steps = case.check.compared, case.check.real_steps
    return part_from(ProofCasePart, case, open=found, compared=compared, real_steps=real_steps)


def _breach_part(breach: RuleBreach) -> CoreBreachPart:
    return CoreBreachPart(
        rule=breach.rule,
        diagnosis=breach.diagnosis,
        config=as_python(breach.config),
        events=[as_python(each) for each in breach.events],
        state=as_python(breach.state),
        result=as_python(breach.result),
        lines=[place_of(each) for each in breach.lines],
        members=None if breach.members is None else as_python(breach.members),
        disk=breach.disk,
    )


def core_part(proof: CoreProof) -> CorePart:
    """A proof of the core, as a part of a report."""
    return part_from(
        CorePart,
        proof,
        subject=proof.subject.title,
        features=[name for name in PROVED_FEATURES if name in proof.features],
        assumptions=[each.statement for each in proof.assumptions],
        cases=[_case_part(each) for each in proof.cases],
        functions=sorted({name for each in proof.cases for name in each.functions}),
        replayed=len(proof.replayed),
        impossible=len(proof.impossible),
        breach=_breach_part(proof.breach) if proof.breach else None,
    )


def paths_report(
    cases: Sequence[CasePaths], features: frozenset[str], stopped_by: str | None
) -> ProvePathsReport:
    """The report of a search for witnesses."""
    is_whole = stopped_by is None and all(it.witnesses and not it.without_witness for it in cases)
    is_wrong = any(each.disagreements for each in cases)
    parts = [
        CasePathsPart(
            name=each.question.case.name,
            part=each.question.part,
            feature=each.question.feature,
            cover=each.question.cover,
            paths=len(each.witnesses),
            outcomes=each.covered if each.question.cover == "outcomes" else 0,
            is_whole=each.is_whole,
            without_witness=each.without_witness,
            disagreements=[[as_python(it) for it in inputs] for inputs in each.disagreements],
        )
        for each in cases
    ]
    return ProvePathsReport(
        verdict="violated" if is_wrong else "holds" if is_whole else "unknown",
        features=[name for name in PROVED_FEATURES if name in features],
        stopped_by=stopped_by,
        cases=parts,
    )
