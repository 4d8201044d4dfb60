"""Groups the findings of many runs by their probable cause, and compares them with a baseline.

A race shows as almost any violation, so its symptom does not identify it. A finding that shows only
after one of the `UNUSUAL_WITH_THREADS` conditions is therefore identified by that condition and by
its `gravity`. Any other is identified by its rule and its detail. Most runs cannot meet a given
unusual condition, so these runs show the bugs that an entry for it would hide.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from dataclasses import dataclass, replace

from model_check.drive.baseline.conditions import UNUSUAL_WITH_THREADS
from model_check.drive.baseline.signature import ENOUGH, Baseline, Signature
from model_check.drive.cost import rank, risks_no_data
from model_check.drive.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.wiretap.threaded.runs import RunFinding, RunResult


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

    run: RunResult
    finding: RunFinding
    runs: int
    needs: frozenset[str]
    """The conditions that all of them have."""
    rules: frozenset[str]
    """All that they violate."""

    @property
    def order(self) -> tuple[int, ...]:
        """A key that puts the worst first; among equals, those that a file proves, and early."""
        finding = self.finding
        ranks = rank(finding.rule), rank(finding.harm[0] if finding.harm else finding.rule)
        return gravity(finding.rule), *ranks, finding.judge == "harness", finding.line

    @property
    def signature(self) -> Signature:
        """Its entry in a baseline. Few runs share conditions by chance."""
        own = replace(self.finding.signature, needs=self.needs)
        usual = self.needs.difference(UNUSUAL_WITH_THREADS) if self.runs >= ENOUGH else frozenset()
        return replace(own, needs=_unusual(own) or usual)

    def merged(self, other: FoundCause, *, keeps_example: bool = False) -> FoundCause:
        """The two as one."""
        best = self if keeps_example or self.order <= other.order else other
        needs, rules = self.needs & other.needs, self.rules | other.rules
        return replace(best, runs=self.runs + other.runs, needs=needs, rules=rules)


class FindingTally:
    """The findings so far. It deletes the files of the runs that are no example."""

    def __init__(self, baseline: Baseline) -> None:
        self._baseline = baseline
        self._symptoms: dict[Signature, FoundCause] = {}
        self.seen: set[int] = set()
        """The places of the entries that have accepted a finding."""

    def __bool__(self) -> bool:
        """Whether there is a new finding."""
        return bool(self._symptoms)

    def add(self, run: RunResult) -> None:
        """Count the findings of a run."""
        spare = [run]
        for finding in run.findings:
            found = finding.signature
            if known := {at for at, it in enumerate(self._baseline) if accepts(it, found)}:
                self.seen |= known
                continue
            rules = frozenset([finding.rule])
            cause = FoundCause(run=run, finding=finding, runs=1, needs=found.needs, rules=rules)
            symptom = replace(found, needs=_unusual(found))
            if earlier := self._symptoms.get(symptom):
                spare.append(earlier.run)
            self._symptoms[symptom] = earlier.merged(cause) if earlier else cause
        examples = {each.run.seed for each in self._symptoms.values()}
        for each in spare:
            if each.seed not in examples:
                each.discard()

    def causes(self) -> list[FoundCause]:
        """The new findings, the worst first."""
        groups: dict[Hashable, FoundCause] = {}
        for symptom in sorted(self._symptoms, key=lambda each: len(each.needs)):
            cause, keys = self._symptoms[symptom], [*_keys(symptom)]
            key = next((each for each in keys if each in groups), keys[-1])
            if key in groups:  # a run with further unusual conditions is no clean example
                cause = groups[key].merged(cause, keeps_example=key != keys[-1])
            groups[key] = cause
        return sorted(groups.values(), key=lambda each: each.order)


def _keys(symptom: Signature) -> Iterator[Hashable]:
    """The groups that a symptom may belong to. It begins the last, if there is none of them."""
    yield replace(symptom, needs=frozenset())
    kind = symptom.detail if symptom.violates == PROGRESS else gravity(symptom.violates)
    yield from ((frozenset([each]), kind) for each in sorted(symptom.needs))
    if symptom.needs:
        yield symptom.needs, kind
