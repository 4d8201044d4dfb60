"""Groups the findings of many runs by their probable cause, and compares them with a baseline.

A race shows as almost any violation, so its symptom does not identify it. A finding that shows only
after one of the library's unusual conditions is therefore identified by that condition and by
its `severity_class`. Any other is identified by its rule and its key.
Most runs cannot meet a given
unusual condition, so these runs show the bugs that an entry for it would hide. Any entry
also stops accepting a finding that has become much more frequent; see `rates`.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Hashable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import TypeVar

from model_check.findings.cost import SAFETY, rank
from model_check.findings.races import accepts
from model_check.findings.rates import exceeds, max_rate
from model_check.findings.severity import severity_class
from model_check.findings.signature import MIN_SAMPLES, Baseline, Signature
from model_check.wiretap.threaded.runs import HarnessRun, RunFinding

_K = TypeVar("_K")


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
    exceeded: Signature | None = None
    """The entry of the baseline that fits them, but allows fewer runs."""

    @property
    def order(self) -> tuple[int, ...]:
        """Among findings of several kinds, this key puts the best example first: a violated
        property, then harm to data, then the most frequent, which is nearest to the defect."""
        rule = self.finding.rule
        ranks = (min(each, len(SAFETY)) for each in (rank(rule), self.severity))
        return severity_class(rule), *ranks, -self.runs

    @property
    def severity(self) -> int:
        """The rank of its worst consequence."""
        return rank(self.finding.harm[0] if self.finding.harm else self.finding.rule)

    @property
    def signature(self) -> Signature:
        """Its entry in a baseline. Few runs share conditions by chance."""
        if self.exceeded:
            return self.exceeded
        own = replace(self.finding.signature, needs=self.needs)
        usual = self.needs - self.run.unusual if self.runs >= MIN_SAMPLES else frozenset()
        return replace(own, needs=self.needs & self.run.unusual or usual)

    def merged(self, other: FoundCause) -> FoundCause:
        """The two as one, with this example."""
        return replace(self, runs=self.runs + other.runs, needs=self.needs & other.needs)


def _clarity(cause: FoundCause) -> tuple[int, ...]:
    """Among findings of one kind: the worst, then one that a file proves, then the earliest."""
    return cause.severity, cause.finding.judge == "harness", cause.finding.line


def _count(causes: dict[_K, FoundCause], key: _K, cause: FoundCause) -> None:
    if earlier := causes.get(key):
        cause = FoundCause.merged(*sorted([earlier, cause], key=_clarity))
    causes[key] = cause


class FindingTally:
    """The findings so far. It deletes the files of the runs that are no example."""

    def __init__(self, baseline: Baseline, unusual: frozenset[str]) -> None:
        self._baseline, self._accepts = baseline, partial(accepts, unusual=unusual)
        self._kinds: dict[Signature, FoundCause] = {}
        self._known: dict[int, FoundCause] = {}
        """By the place of the entry that accepts them."""
        self._runs = Counter[frozenset[Signature]]()
        """By their findings."""

    def __bool__(self) -> bool:
        """Whether there is a new finding."""
        return bool(self._kinds) or any(self._too_frequent())

    @property
    def seen(self) -> frozenset[int]:
        """The places of the entries that have accepted a finding."""
        return frozenset(self._known)

    def add(self, run: HarnessRun) -> None:
        """Count the findings of a run."""
        self._runs[frozenset(each.signature for each in run.findings)] += 1
        earlier, known = self._examples(), dict[int, FoundCause]()
        for finding in run.findings:
            found = finding.signature
            cause = FoundCause(run=run, finding=finding, runs=1, needs=found.needs)
            if places := [at for at, it in enumerate(self._baseline) if self._accepts(it, found)]:
                known = dict.fromkeys(places, cause) | known
            else:
                _count(self._kinds, replace(found, needs=found.needs & run.unusual), cause)
        for place, cause in known.items():
            _count(self._known, place, cause)
        examples = self._examples()
        for seed, each in (earlier | {run.seed: run}).items():
            if seed not in examples:
                each.discard()

    def entry(self, cause: FoundCause) -> Signature:
        """The entry of a baseline that accepts a cause in runs like these."""
        own = cause.signature
        seen = sum(
            n for found, n in self._runs.items() if any(self._accepts(own, it) for it in found)
        )
        return replace(own, max_rate=max_rate(seen, self._runs.total()))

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
        found = [*groups.values(), *self._too_frequent()]
        return sorted(found, key=lambda each: (each.severity, each.order))

    def _examples(self) -> dict[int, HarnessRun]:
        return {it.run.seed: it.run for it in chain(self._kinds.values(), self._known.values())}

    def _too_frequent(self) -> Iterator[FoundCause]:
        """An update accepts a higher rate by a further entry."""
        runs = self._runs.total()
        for place, cause in self._known.items():
            entry = self._baseline[place]
            if exceeds(cause.runs, runs, entry.max_rate) and not any(
                each.covers(entry) and each.max_rate > entry.max_rate for each in self._baseline
            ):
                yield replace(cause, exceeded=entry)

    def _group_of(self, kind: Signature, groups: Mapping[Hashable, FoundCause]) -> Hashable:
        """A run may have met an unusual condition by chance, so fewer of them are preferred."""
        if (plain := replace(kind, needs=frozenset())) in self._kinds:
            return plain
        singles = [frozenset([each]) for each in sorted(kind.needs)]
        alike = (each for each in singles if replace(kind, needs=each) in self._kinds)
        known = (it for it in singles if it in groups and self._accepts(groups[it].signature, kind))
        return next(chain(alike, known), kind.needs)
