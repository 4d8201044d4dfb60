"""`CheckOutcome`: the result of checking a target, whichever driver has run it.

The *target* is the Raft under test. A violation does not fail the check if the user's *baseline*
lists it, or if the *base*, the build before a change, has it too.

A *driver* runs the target: either *stepped*, one event at a time through an adapter, or free on its
own threads. Only two things depend on it: the type of the violations, and the record of the `work`.
`model_check.conform.stepped` and `model_check.conform.threads` define those.
"""

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Literal, NamedTuple

from model_check.building.coverage.meter import CodeCoverage
from model_check.building.target import Target
from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import OldEvidence, OldViolations
from model_check.findings.consequence import rank
from model_check.findings.grouping import ViolationGroup
from model_check.findings.location import CauseLocation
from model_check.findings.signature import Baseline, Signature
from model_check.output.verdicts import Status
from model_check.stepped.protocol.process import AdapterFailed

type CheckVerdict = Literal[
    "conforms",
    "played",
    "not reproduced",
    "violates",
    "failed-step",
    "unexpected",
    "inconclusive",
    "adapter-failed",
]
"""A statement about the target. `played`: a schedule has run to its end, and violates nothing.
`unexpected`: it does not meet one of its own expectations. `not reproduced`: a saved run no longer
shows its violation. `failed-step`: each finding is a crash or a hang."""

_CLEAN: Collection[CheckVerdict] = "conforms", "played", "not reproduced"


@dataclass(frozen=True, kw_only=True)
class BaselineUse:
    """The user's accepted findings, and which of them a check has met."""

    entries: Baseline = ()
    seen: frozenset[int] = frozenset()
    """The indexes of the entries that have accepted a violation, including those `added`."""
    added: frozenset[int] = frozenset()
    """The indexes of the entries that this check has written."""
    is_complete: bool | None = None
    """Whether all searches were completed, so that the other entries were really missed. None for
    the replay of one run."""

    @classmethod
    def of(
        cls, before: Baseline, after: Baseline, seen: Collection[int], *, is_complete: bool | None
    ) -> BaselineUse:
        """Return the use of a baseline that had the entries ``before`` when the check began."""
        old = {*before}
        added = frozenset(index for index, entry in enumerate(after) if entry not in old)
        return cls(entries=after, seen=added.union(seen), added=added, is_complete=is_complete)


class BaseResult(NamedTuple):
    """The comparison with the base of ``--against``."""

    name: str
    old: OldViolations
    """The violations that the base shows too. They belong to no cause."""

    def evidence_by_kind(self) -> dict[Signature, dict[OldEvidence, int]]:
        """Return for each kind of old violation, the worst first, the number of its occurrences by
        the reason why they are old."""
        kinds: dict[Signature, dict[OldEvidence, int]] = {}
        for (kind, evidence), number in self.old.items():
            kinds.setdefault(kind, {})[evidence] = number
        worst_first = sorted(kinds, key=lambda kind: (rank(kind.violates), kind.violates, kind.key))
        return {kind: kinds[kind] for kind in worst_first}


@dataclass(frozen=True, kw_only=True)
class ReachedCode:
    """The parts of the target's source that the runs have reached, as far as that was measured."""

    coverage: CodeCoverage | None = None
    adapter_files: Sequence[str] = ()
    """The adapter's own files, if `coverage` counts them because no Raft was found elsewhere."""
    unreached_lines: Sequence[tuple[str, int]] = ()
    """The lines that differ from the base and that no run has reached, each with its file."""
    obstacle: str = ""
    """The reason why those lines are unknown."""


@dataclass(frozen=True, kw_only=True)
class CheckOutcome[ViolationT, WorkT]:
    """A verdict on ``target``, with its causes."""

    target: Target
    work: WorkT
    """The driver's record of what was done."""
    search_verdict: CheckVerdict
    """The verdict of the searches, which pass over accepted and old violations."""
    causes: tuple[ViolationGroup[ViolationT], ...] = ()
    """The presumed bugs, in the order of the report."""
    why_incomplete: str = ""
    """The reason why the searches may have missed a cause, if `is_tolerated`."""
    failure: AdapterFailed | None = None
    """A fault of the adapter itself. Causes that were confirmed before it keep the verdict."""
    baseline: BaselineUse = BaselineUse()
    against: BaseResult | None = None
    availability_limits: tuple[AvailabilityLimit, ...] = ()
    """The stalls under a lasting fault that the target does not promise to avoid."""
    reached_code: ReachedCode = ReachedCode()
    why_unlocated: str = ""
    """The reason why locating has ended before each cause had its location."""

    @property
    def excused_by(self) -> Literal["base", "baseline"] | None:
        """The reason why the check passes although it has met violations; None if it has met none,
        or does not pass."""
        if self.search_verdict not in _CLEAN:
            return None
        if self.against and self.against.old:
            return "base"
        return "baseline" if self.baseline.seen else None

    @property
    def verdict(self) -> CheckVerdict:
        """The verdict on the target. An old or accepted violation is still a violation."""
        return "violates" if self.excused_by else self.search_verdict

    @property
    def is_tolerated(self) -> bool:
        """Whether there are causes, but none is bad enough for ``--fail-on``."""
        return bool(self.causes) and not any(cause.fails for cause in self.causes)

    @property
    def status(self) -> Status:
        """Whether the check passes. Old and accepted violations do not fail it. Tolerated causes
        pass only if no worse cause can have been missed."""
        if self.is_tolerated and self.failure:
            return "adapter-failed"
        if self.is_tolerated:
            return "inconclusive" if self.why_incomplete else "passed"
        if self.search_verdict in ("inconclusive", "adapter-failed"):
            return self.search_verdict
        return "passed" if self.search_verdict in _CLEAN else "failed"

    @property
    def locations(self) -> list[CauseLocation]:
        """The locations of the causes that have one."""
        return [cause.location for cause in self.causes if cause.location]
