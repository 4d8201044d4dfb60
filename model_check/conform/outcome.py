"""The result of checking a target: the part that is the same for every kind of check."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import Generic, Literal, NamedTuple, TypeAlias

from model_check.findings.availability import AvailabilityLimit
from model_check.findings.base import OldViolations
from model_check.findings.grouping import ViolationGroup, ViolationT
from model_check.findings.location import CauseLocation
from model_check.findings.signature import Baseline
from model_check.targets.coverage.meter import CodeCoverage

CheckVerdict: TypeAlias = Literal[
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

CheckStatus: TypeAlias = Literal["passed", "failed", "inconclusive", "adapter-failed"]
"""The answer to a script, which gets it as the exit code."""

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
class CheckOutcome(Generic[ViolationT]):
    """A verdict with its causes. A subclass for each kind of Raft adds what its searches did."""

    search_verdict: CheckVerdict
    """The verdict of the searches, which pass over accepted and old violations."""
    causes: tuple[ViolationGroup[ViolationT], ...] = ()
    """The presumed bugs, in the order of the report."""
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
    def status(self) -> CheckStatus:
        """Whether the check passes. Old and accepted violations do not fail it."""
        if self.search_verdict in ("inconclusive", "adapter-failed"):
            return self.search_verdict
        return "passed" if self.search_verdict in _CLEAN else "failed"

    @property
    def locations(self) -> list[CauseLocation]:
        """The locations of the causes that have one."""
        return [cause.location for cause in self.causes if cause.location]
