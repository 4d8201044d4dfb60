"""`CoreProof`: the result of a proof of the core, with its verdict."""

from dataclasses import dataclass
from typing import Literal

from model_check.proof.core.case_proofs import CaseResult
from model_check.proof.core.module_state import ModuleRefusal
from model_check.proof.core.replay import RuleBreach
from model_check.proof.core.scope import OWN_EVENTS, Assumption, assumptions_for, has_changes
from model_check.proof.core.subject import ProofSubject
from model_check.proof.interpreter.machine import Way
from model_check.proof.prove import ObligationResult
from model_check.proof.solvers import SolverName
from spec.monitor.profiles import ON_APPLY
from spec.proof.extended.scope import BASIC_CLUSTERS, EXTENDED_CLUSTERS, ProvedCluster

type CoreVerdict = Literal["proved", "violated", "unknown"]


@dataclass(frozen=True, slots=True)
class CoreProof:
    """The proof that a subject obeys the rules with some features."""

    subject: ProofSubject
    features: frozenset[str]
    solvers: tuple[SolverName, ...]
    cases: tuple[CaseResult, ...] = ()
    left_out: int = 0
    """The cases that were not tried, since time ran out or a violation was found."""
    received: tuple[ObligationResult, ...] = ()
    """The results for `received`, `clients`, `leases` and `on_apply` in `spec.proof`."""
    obstacle: str | None = None
    """The reason why the cases do not suffice for a proof; None if they do."""
    seconds: float = 0.0
    is_asynchronous: bool = False
    """Whether it includes `disks`."""
    stopped_by: str | None = None
    """The deadline or interrupt, if that is the `obstacle`."""
    random_breach: RuleBreach | None = None
    """A breach from `random_runs`, `backlogs` or `intersection`."""
    quorums: str | None = None
    """The result on the subject's quorums, if they are no majorities."""
    needing_majorities: frozenset[str] = frozenset()
    """The features that cannot be proved with the subject's own quorums."""
    refusals: tuple[ModuleRefusal, ...] = ()
    """The lines of modules that the prover cannot read. The first is the `obstacle`."""

    @property
    def breach(self) -> RuleBreach | None:
        """A run that breaks a rule."""
        return self.random_breach or next((it.breach for it in self.cases if it.breach), None)

    @property
    def assumptions(self) -> list[Assumption]:
        """All that the proof assumes of a run."""
        usual = assumptions_for(self.features, is_asynchronous=self.is_asynchronous)
        return usual if self.subject.gets_all_events else [*usual, OWN_EVENTS]

    @property
    def clusters(self) -> list[ProvedCluster]:
        """The kinds of clusters that the proof covers."""
        return [
            each
            for each in (*BASIC_CLUSTERS, *EXTENDED_CLUSTERS)
            if (each.disks == "synchronous" or self.is_asynchronous)
            and (each.membership == "fixed" or has_changes(self.features))
            and (each.membership != "changes_on_apply" or ON_APPLY in self.features)
        ]

    @property
    def replayed(self) -> frozenset[Way]:
        """The sides of branches for which Python has given the result of the formulas."""
        return frozenset[Way]().union(*(each.check.replayed for each in self.cases))

    @property
    def impossible(self) -> frozenset[Way]:
        """The other sides of branches that some case has ruled out. In a proof, all cases have."""
        return frozenset[Way]().union(*(it.check.impossible for it in self.cases)) - self.replayed

    @property
    def verdict(self) -> CoreVerdict:
        """`proved` only if every solver has proved every goal of every case."""
        if self.breach is not None:
            return "violated"
        is_whole = self.cases and self.received and not self.left_out and self.obstacle is None
        replayed = self.replayed
        is_open = any(each.open_goals or each.check.unsettled - replayed for each in self.cases)
        is_open |= any(each.verdict != "proved" for each in self.received)
        return "proved" if is_whole and not is_open else "unknown"
