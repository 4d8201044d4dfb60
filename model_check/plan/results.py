"""The result of one search, and the findings in it.

``check`` and ``conform`` run a fixed list of searches of several kinds, and each returns a
`SearchResult`. `model_check.plan.verdict` combines them. A finding may be accepted because the
user's *baseline* lists it, or because the *base*, the build before a change, shows it too.
"""

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Self

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import OldViolations
from model_check.findings.consequence import risks_no_data
from model_check.findings.controls import ControlResult
from model_check.findings.signature import RunSignatures
from model_check.findings.stall import PROGRESS
from model_check.plan.search import PlannedSearch
from model_check.raft.check import CheckResult
from model_check.simulator.failures import is_known
from model_check.simulator.guided.search import SearchCoverage
from spec.monitor.run import RuleViolation

if TYPE_CHECKING:
    from model_check.stepped.play.campaign import Campaign


@dataclass(frozen=True)
class SearchFinding[CounterexampleT]:
    """A violated property, a broken rule, or a failed step."""

    names: tuple[str, ...]
    """The name of what the last action violates; then the rule broken first, if that differs."""
    actions: int
    """The length of the run."""
    counterexample: CounterexampleT
    is_shortened: bool = True
    failure: str | None = None
    """The label that tells a crash, a hang, a stall or a broken promise from others with the same
    name; None for any other finding."""
    signatures: RunSignatures = field(default_factory=RunSignatures)
    """The signatures of the violations in its run, which `Subject.with_signatures` adds."""
    is_old: bool = False
    """Whether the base shows it too."""
    accepted_breaches: tuple[RuleViolation, ...] = ()
    """The breaches of rules in its run that are in the baseline, or that the base shows too."""
    stored_run: str | None = None
    """The name of a known bug's schedule, if it stands in for the run that the search found."""

    @property
    def labels(self) -> tuple[str, ...]:
        """The keys by which duplicates are recognized: `names`, with the kind of a failed step."""
        return self.failure or self.names[0], *self.names[1:]

    @property
    def is_safe(self) -> bool:
        """Whether it breaks only rules that risk no data."""
        return all(map(risks_no_data, self.names))

    @property
    def may_precede_worse(self) -> bool:
        """Whether it `is_safe`, but may be the first sign of a worse bug. A wrong timer is not,
        since safety depends on no timing."""
        return self.is_safe and not all(name.startswith("TIMER-") for name in self.names)

    @property
    def only_refuses_reads(self) -> bool:
        """Whether the cluster refuses all reads, but commits, so that the rest can be checked."""
        return self.labels == (f"{PROGRESS}: read-refused",)

    def is_new(self, known: Collection[str]) -> bool:
        """Whether it adds something to the findings with the ``known`` labels."""
        return not all(is_known(label, known) for label in self.labels)


@dataclass(frozen=True, kw_only=True)
class SearchResult[CounterexampleT]:
    """The result of one search."""

    search: PlannedSearch
    findings: tuple[SearchFinding[CounterexampleT], ...] = ()
    incomplete: str | None = None
    """Why the search does not count as completed."""
    is_skipped: bool = False
    """Whether it does not apply to the subject. No amount of time would complete it."""
    has_gone_on: bool = False
    """Whether the search went on after its findings, so that they hide no others."""
    inconclusive_reason: str | None = None
    """A potential violation that there was no time to confirm or refute."""
    remark: str | None = None
    """How a completed search falls short of an exhaustive search."""
    size: int = 0
    """The states explored, or the steps taken."""
    reached: Mapping[str, int] = field(default_factory=dict)
    """The notable events reached, such as a commit, each with the length of a run to it."""
    coverage: SearchCoverage | None = None
    """The coverage of its guided runs."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules and properties that could not be checked, each with what was not observable."""
    provided: frozenset[str] = frozenset()
    """The fields and events that an adapter has provided with the drawn settings."""
    sent: frozenset[str] = frozenset()
    """The kinds of the messages that an adapter's servers have sent."""
    accepted: frozenset[int] = frozenset()
    """The positions of the baseline entries that matched a violation."""
    old: OldViolations = field(default_factory=Counter)
    """The violations that the subject's base shows too."""
    deferred: frozenset[str] = frozenset()
    """The labels of the violations that it has left to an earlier search on another worker."""
    availability_limits: tuple[AvailabilityLimit, ...] = ()
    survived: Mapping[str, int] = field(default_factory=dict)
    """The number of runs with progress under a lasting fault, by the kind of the fault."""
    controls: tuple[ControlResult, ...] = ()
    seconds: float = 0.0
    source: CheckResult | Campaign | None = None
    """The origin of these figures: an exploration of Python code, or a batch of prepared runs."""

    @classmethod
    def skipped(cls, search: PlannedSearch, why: str) -> Self:
        """The result of a search that does not apply."""
        return cls(search=search, incomplete=f"skipped: {why}", is_skipped=True)

    @property
    def violated(self) -> list[str]:
        """The names of its findings."""
        return [*dict.fromkeys(name for finding in self.findings for name in finding.names)]

    @property
    def is_done(self) -> bool:
        """Whether the search was completed, or does not apply."""
        return self.incomplete is None or self.is_skipped
