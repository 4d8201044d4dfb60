"""The reports of ``raft-ref prove`` and ``raft-ref prove satisfiable``."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Annotated, Literal

from msgspec import Meta

from model_check.present.json.report import Count, Duration, Report, ReportPart
from model_check.proof.execution import SERVERS
from model_check.proof.prove import ObligationResult, ProofResult, ProofVerdict
from model_check.proof.replay import StepResult
from model_check.proof.solvers import SolverName
from spec.proof.guards import WITHOUT_GUARD
from spec.proof.invariants import INVARIANTS
from spec.proof.obligations import Theory


class ProveReport(Report, frozen=True, kw_only=True):
    """`proved` only if every solver that was asked proved every obligation."""

    command: Literal["prove"] = "prove"
    membership: Literal["fixed"] = "fixed"
    """The proof assumes that the members never change."""
    without: Sequence[str]
    """Rules that servers need not obey."""
    not_assumed: Mapping[str, str]
    """Rules that the proof never assumes, each with the reason."""
    without_invariants: Sequence[str]
    """Invariants that were left out."""
    verdict: ProofVerdict
    properties: Annotated[Sequence[str], Meta(min_length=1)]
    solvers: Annotated[Sequence[SolverName], Meta(min_length=1)]
    seed: Count
    seconds: Duration
    obligations: Sequence[ObligationResult]


class StepPart(ReportPart, frozen=True, kw_only=True):
    """An action of the run."""

    step: str
    refused: Sequence[str]
    """Hypotheses of the action that do not hold before it."""
    broken: Sequence[str]
    """Invariants, and consequences of them, that do not hold after it."""


class SatisfiableReport(Report, frozen=True, kw_only=True):
    """Whether the hypotheses of the proof can all hold."""

    command: Literal["prove satisfiable"] = "prove satisfiable"
    verdict: Literal["satisfiable", "unknown"]
    stopped_by: str | None
    actions: Mapping[str, bool]
    """By action: whether a small world was found in which all invariants hold and it is possible.
    """
    run: Sequence[StepPart]
    """A run to a commit in a second term, with every hypothesis evaluated at each action."""
    committed: Mapping[str, Count]
    """By server: the number of entries that are committed in the end."""


def prove_report(
    proof: ProofResult,
    properties: Sequence[str],
    theory: Theory,
    solvers: Sequence[SolverName],
    seed: int,
) -> ProveReport:
    """The report of a proof."""
    kept = {each.name for each in theory.invariants}
    return ProveReport(
        without=sorted(theory.without),
        not_assumed=dict(WITHOUT_GUARD),
        without_invariants=sorted({each.name for each in INVARIANTS} - kept),
        verdict=proof.verdict,
        properties=properties,
        solvers=solvers,
        seed=seed,
        seconds=round(proof.seconds, 3),
        obligations=proof.findings,
    )


def satisfiable_report(
    actions: Mapping[str, bool], run: Sequence[StepResult], stopped_by: str | None
) -> SatisfiableReport:
    """The report of actions that were found possible or not, and of a run."""
    hold = all(actions.values()) and not any(each.refused or each.broken for each in run)
    return SatisfiableReport(
        verdict="satisfiable" if hold and stopped_by is None else "unknown",
        stopped_by=stopped_by,
        actions=actions,
        run=[StepPart(step=str(each), refused=each.refused, broken=each.broken) for each in run],
        committed={str(each): run[-1].committed(each) for each in sorted(SERVERS) if run},
    )
