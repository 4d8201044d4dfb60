"""Groups the findings of many runs by their probable cause, and compares them with a baseline.

A race shows as almost any violation, so its symptom does not identify it. A finding that shows only
after one of the `UNUSUAL_WITH_THREADS` conditions is therefore identified by that condition and by
its `gravity`. Any other is identified by its rule and its detail. Most runs cannot meet a given
unusual condition, so these runs show the bugs that an entry for it would hide.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from dataclasses import dataclass, replace
from itertools import chain

from model_check.drive.baseline.conditions import UNUSUAL_WITH_THREADS
from model_check.drive.baseline.signature import ENOUGH, Baseline, Signature
from model_check.drive.cost import SAFETY, rank, risks_no_data
from model_check.drive.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.wiretap.threaded.runs import HarnessRun, RunFinding


def gravity(rule: str) -> int:
    """0 if data is at risk; then come a crash, a lack of progress, and a rule for liveness."""
    return 3 if risks_no_data(rule) else {TOTALITY: 1, PROGRESS: 2}.get(rule, 0)


def _unusual(signature: Signature) -> frozenset[str]:
    return signature.needs.intersection(UNUSUAL_WITH_THREADS)


def accepts(entry: Signature, found: Signature) -> bool:
    """Whether an entry of a baseline accepts a finding."""
    is_no_worse = gravity(entry.violates) <= gravity(found.violates)
    follows = bool(_unusual(entry) and _unusual(found)) and entry.needs <= found.needs
    return entry.covers(found) or (follows and is_no_worse)


@dataclass(frozen=True, kw_only=True)
class FoundCause:
    """Similar findings, with the best example."""

    run: HarnessRun
    finding: RunFinding
    runs: int
    needs: frozenset[str]
    """The conditions that all of them have."""
    also: frozenset[str] = frozenset()
    """What the others violate, if they have no further unusual condition."""

    @property
    def order(self) -> tuple[int, ...]:
        """Among findings of several kinds, this key puts the best example first: a violated
        property, then harm to data, then the most frequent, which is nearest to the defect."""
        rule = self.finding.rule
        ranks = (min(each, len(SAFETY)) for each in (rank(rule), self.severity))
        return gravity(rule), *ranks, -self.runs

    @property
    def severity(self) -> int:
        """The rank of its worst consequence."""
        return rank(self.finding.harm[0] if self.finding.harm else self.finding.rule)

    @property
    def signature(self) -> Signature:
        """Its entry in a baseline. Few runs share conditions by chance."""
        own = replace(self.finding.signature, needs=self.needs)
        usual = self.needs.difference(UNUSUAL_WITH_THREADS) if self.runs >= ENOUGH else frozenset()
        return replace(own, needs=_unusual(own) or usual)

    def merged(self, other: FoundCause) -> FoundCause:
        """The two as one, with this example."""
        return replace(self, runs=self.runs + other.runs, needs=self.needs & other.needs)


def _clarity(cause: FoundCause) -> tuple[int, ...]:
    """Among findings of one kind: the worst, then one that a file proves, then the earliest."""
    return cause.severity, cause.finding.judge == "harness", cause.finding.line


class FindingTally:
    """The findings so far. It deletes the files of the runs that are no example."""

    def __init__(self, baseline: Baseline) -> None:
        self._baseline = baseline
        self._kinds: dict[Signature, FoundCause] = {}
        self.seen: set[int] = set()
        """The places of the entries that have accepted a finding."""

    def __bool__(self) -> bool:
        """Whether there is a new finding."""
        return bool(self._kinds)

    def add(self, run: HarnessRun) -> None:
        """Count the findings of a run."""
        spare = [run]
        for finding in run.findings:
            found = finding.signature
            if known := {at for at, it in enumerate(self._baseline) if accepts(it, found)}:
                self.seen |= known
                continue
            cause = FoundCause(run=run, finding=finding, runs=1, needs=found.needs)
            kind = replace(found, needs=_unusual(found))
            if earlier := self._kinds.get(kind):
                spare.append(earlier.run)
                cause = FoundCause.merged(*sorted([earlier, cause], key=_clarity))
            self._kinds[kind] = cause
        examples = {each.run.seed for each in self._kinds.values()}
        for each in spare:
            if each.seed not in examples:
                each.discard()

    def causes(self) -> list[FoundCause]:
        """The new findings, the worst first."""
        groups: dict[Hashable, FoundCause] = {}
        for kind, cause in sorted(
            self._kinds.items(), key=lambda it: (len(it[0].needs), it[1].order)
        ):
            if (key := self._group_of(kind, groups)) in groups:
                also = groups[key].also.union([kind.violates] * (key == kind.needs))
                cause = replace(groups[key].merged(cause), also=also)
            groups[key] = cause
        return sorted(groups.values(), key=lambda each: (each.severity, each.order))

    def _group_of(self, kind: Signature, groups: Mapping[Hashable, FoundCause]) -> Hashable:
        """A run may have met an unusual condition by chance, so fewer of them are preferred."""
        if (plain := replace(kind, needs=frozenset())) in self._kinds:
            return plain
        singles = [frozenset([each]) for each in sorted(kind.needs)]
        alike = (each for each in singles if replace(kind, needs=each) in self._kinds)
        known = (it for it in singles if it in groups and accepts(groups[it].signature, kind))
        return next(chain(alike, known), kind.needs)
