"""The base class for the results of checking a stepped Raft, and the result of replaying a run.

A *stepped* Raft runs behind an adapter, which causes one event at a time. A *finding* is a
violation together with its run. A *stall* is a lack of progress in a run's final, fault-free phase.
"""

from abc import ABC, abstractmethod
from collections.abc import Mapping
from dataclasses import dataclass

from model_check.findings.availability import AvailabilityLimit
from model_check.stepped.confirming.determinism import NotDeterministic
from model_check.stepped.confirming.finding import ReplayedViolation, finding_in, verdict_on
from model_check.stepped.confirming.promises import promise_finding
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.message_rules import rules_without_messages
from model_check.stepped.protocol.observed import AdapterReplay, leaving
from model_check.stepped.setup import AdapterSetup, ConformanceVerdict, judgeable, unjudged
from spec.milestones import RaftMilestone, reachable_milestones
from spec.monitor.run import RuleViolation


@dataclass(frozen=True, kw_only=True)
class AdapterResult(ABC):
    """The coverage and the findings of a check of an implementation."""

    setup: AdapterSetup
    name: str
    """The implementation's name, as the adapter gives it."""
    hidden: frozenset[str]
    """The fields that the adapter does not give."""
    provided: frozenset[str] = frozenset()
    """The fields that the adapter gives, and the events that it can cause."""
    judged: tuple[str, ...]
    """The properties that could be checked."""
    unjudged: dict[str, tuple[str, ...]]
    """The properties and rules that could not be checked, each with what was not observed."""
    findings: tuple[ReplayedViolation, ...] = ()
    """Violated properties, then broken rules, then failed steps."""
    unconfirmed: ReplayedViolation | None = None
    """The first finding that there was no time to confirm. It is not reported as a violation."""
    sent: frozenset[str] = frozenset()
    """The kinds of the messages that were sent."""
    nondeterminism: NotDeterministic | None = None
    """The failure that has ended the check after its findings were confirmed."""

    def __post_init__(self) -> None:
        # A broken rule counts as checked, even if other steps left it undecided.
        violated = {finding.violation.property for finding in self.findings}
        violated |= {finding.breach.rule.id for finding in self.findings if finding.breach}
        others = {name: why for name, why in self.unjudged.items() if name not in violated}
        object.__setattr__(self, "unjudged", others)

    @property
    @abstractmethod
    def verdict(self) -> ConformanceVerdict | None:
        """The verdict on the implementation; None if the check is too small to give one."""

    @property
    def without_messages(self) -> tuple[str, ...]:
        """The rules that saw no message of their kind, and so were not checked."""
        return rules_without_messages(self.setup.space, self.sent)

    @property
    def milestones(self) -> tuple[RaftMilestone, ...]:
        """The milestones that were looked for."""
        return reachable_milestones(self.setup.features, has_disk="disk" not in self.hidden)


@dataclass(frozen=True, kw_only=True)
class ReplayResult(AdapterResult):
    """The result of replaying one given run. If there is a finding, the run ends with it."""

    run: AdapterReplay
    breach: RuleViolation | None
    """The first rule that the run breaks. Unless a property is violated, the run ends there."""
    uncut: AdapterReplay
    """The whole run, including the actions after the `breach`."""
    undeclared: str = ""
    """If the run has stopped at a custom event that the adapter lacks: the explanation."""
    undecided_healing: str = ""
    """The reason why the final fault-free phase could not be checked; otherwise empty."""
    open_question: str = ""
    """The reason for ``inconclusive`` if the run needs a deviation that may be a bug."""
    availability_limits: tuple[AvailabilityLimit, ...] = ()
    """The run's stalls under lasting faults that are only limits, not findings."""

    @classmethod
    def of(
        cls,
        setup: AdapterSetup,
        reader: StepReader,
        run: AdapterReplay,
        breach: RuleViolation | None,
        undecided: Mapping[str, tuple[str, ...]] | None = None,
    ) -> ReplayResult:
        """The result of ``run``, in which some steps left the rules in ``undecided`` open."""
        finding = finding_in(run, breach) or promise_finding(run, setup)
        judged, _ = judgeable(setup.space.run_properties, reader.hidden)
        return cls(
            setup=setup,
            name=reader.init.name,
            hidden=reader.hidden,
            provided=reader.init.provided,
            judged=tuple(prop.name for prop in judged),
            unjudged={**(undecided or {}), **unjudged(setup.space, reader.hidden)},
            findings=() if finding is None else (finding,),
            run=run if finding is None else finding.run,
            breach=breach,
            uncut=run,
            sent=frozenset(
                message.kind
                for moment in run.moments
                if moment.outcome
                for message in leaving(moment.outcome.outputs)
            ),
        )

    @property
    def verdict(self) -> ConformanceVerdict | None:
        """The verdict on the implementation; None if the run violates nothing any more.

        A run that cannot be taken to its end is inconclusive: the implementation may still have the
        bug, and only name a field differently.
        """
        is_open = self.run.not_enabled is not None or self.undecided_healing or self.open_question
        if not self.findings and not is_open:
            return None
        return verdict_on(self.findings, conforms=False)
