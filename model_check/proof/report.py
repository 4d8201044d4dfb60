"""The reports of ``raft-ref prove`` and ``raft-ref prove satisfiable``."""

from collections.abc import Mapping, Sequence
from typing import Annotated, Literal

from msgspec import UNSET, Meta, UnsetType

from model_check.output.report import Count, Duration, Report, ReportPart
from model_check.proof.core.report import CorePart, core_part
from model_check.proof.core.result import CoreProof, CoreVerdict
from model_check.proof.execution import SERVERS
from model_check.proof.extended_replay import TakenAction
from model_check.proof.progress.report import ProgressPart
from model_check.proof.prove import ObligationResult, ProofResult
from model_check.proof.replay import StepResult
from model_check.proof.solvers import SolverName
from spec.proof.extended.actions import EXTENDED_ACTIONS
from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.extended.scope import (
    BASIC_CLUSTERS,
    EXTENDED_ASSUMPTIONS,
    EXTENDED_CLUSTERS,
    ProvedCluster,
)
from spec.proof.guards import WITHOUT_GUARD
from spec.proof.invariants import INVARIANTS
from spec.proof.obligations import Theory


class ProveReport(Report, frozen=True, kw_only=True):
    """`proved` only if every solver that was asked proved every obligation."""

    command: Literal["prove"] = "prove"
    membership: Literal["fixed"] = "fixed"
    """The membership of the basic proof. For all that is proved, see `clusters`."""
    clusters: Sequence[ProvedCluster] = BASIC_CLUSTERS
    """The kinds of clusters of which the verdict speaks, if their servers obey the rules."""
    assumptions: Mapping[str, str] = {}
    """By name: what is assumed of asynchronous disks and of changing members, beyond the rules."""
    without: Sequence[str]
    """Rules that servers need not obey."""
    not_assumed: Mapping[str, str]
    """Rules that the proof never assumes, each with the reason."""
    without_invariants: Sequence[str]
    """Invariants that were left out."""
    verdict: CoreVerdict
    """The verdict on the rules, and on the core if `core` is there. Only the core can be
    `violated`."""
    properties: Annotated[Sequence[str], Meta(min_length=1)]
    solvers: Annotated[Sequence[SolverName], Meta(min_length=1)]
    seed: Count
    seconds: Duration
    obligations: Sequence[ObligationResult]
    """The obligations of the proof of the rules."""
    refuted: str | UnsetType = UNSET
    """The obligation for which a counterexample to induction was found."""
    core: CorePart | UnsetType = UNSET
    """The proof that the core obeys the rules, with its own features and assumptions."""
    progress: ProgressPart | UnsetType = UNSET
    """The proof that the core makes progress. It does not affect the verdict."""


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
    extended_actions: Mapping[str, bool] = {}
    """By action of the extended proof: whether a run of the core takes it."""
    extended_run: Sequence[StepPart] = ()
    """Two runs of the core with asynchronous disks: with changes on append, then on apply.
    Invariants are evaluated after each step, and reported with its last action."""


def prove_report(
    proof: ProofResult,
    properties: Sequence[str],
    theory: Theory,
    solvers: Sequence[SolverName],
    seed: int,
    extended: ExtendedTheory | None = None,
    core: CoreProof | None = None,
    refuted: str | None = None,
) -> ProveReport:
    """The report of a proof."""
    left_out = {each.name for each in INVARIANTS if each not in theory.invariants}
    return ProveReport(
        clusters=BASIC_CLUSTERS + (EXTENDED_CLUSTERS if extended else ()),
        assumptions=dict(EXTENDED_ASSUMPTIONS) if extended else {},
        without=sorted(theory.without),
        not_assumed=dict(WITHOUT_GUARD),
        without_invariants=sorted(left_out.union(extended.left_out if extended else ())),
        verdict=proof.verdict if core is None or core.verdict == "proved" else core.verdict,
        properties=properties,
        solvers=solvers,
        seed=seed,
        seconds=round(proof.seconds + (core.seconds if core else 0), 3),
        obligations=proof.findings,
        refuted=refuted or UNSET,
        core=UNSET if core is None else core_part(core),
    )


def satisfiable_report(
    actions: Mapping[str, bool],
    run: Sequence[StepResult],
    stopped_by: str | None,
    extended: Sequence[TakenAction],
) -> SatisfiableReport:
    """The report of actions that were found possible or not, and of the runs."""
    taken = {it.name: any(each.action == it.name for each in extended) for it in EXTENDED_ACTIONS}
    parts, further = (
        [StepPart(step=str(each), refused=each.refused, broken=each.broken) for each in steps]
        for steps in (run, extended)
    )
    is_refused = any(each.refused or each.broken for each in (*parts, *further))
    hold = all(actions.values()) and all(taken.values()) and not is_refused
    return SatisfiableReport(
        verdict="satisfiable" if hold and stopped_by is None else "unknown",
        stopped_by=stopped_by,
        actions=actions,
        run=parts,
        extended_actions=taken,
        extended_run=further,
        committed={str(each): run[-1].committed(each) for each in sorted(SERVERS) if run},
    )
