"""Groups the findings of many runs by their probable cause, and applies the baseline to them.

A race shows as almost any violation, so its symptom does not identify it. A finding that shows only
after an unusual condition, such as a crash between two writes of a vote, is therefore
identified by that condition and by its `severity_class`: a risk to data, a crash, a lack of
progress, or a rule that serves only liveness. Any other finding is identified by its rule and key.
Most runs cannot meet a given unusual condition, so they still show the bugs that a baseline entry
for that condition hides in other runs. An entry also stops accepting a finding that has become much
more frequent, since that suggests a second bug.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Hashable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import partial
from itertools import chain
from typing import TypeVar

from model_check.findings.cost import SAFETY_VIOLATIONS, rank
from model_check.findings.known import KnownMatch
from model_check.findings.races import accepts
from model_check.findings.rates import exceeds, max_rate
from model_check.findings.severity import severity_class
from model_check.findings.signature import MIN_SAMPLES, Baseline, Signature
from model_check.recorded.threaded.runs import HarnessRun
from model_check.recorded.threaded.sources import RunFinding

_KeyT = TypeVar("_KeyT")


@dataclass(frozen=True, kw_only=True)
class FindingGroup:
    """A group of similar findings. `run` and `finding` are its best example."""

    run: HarnessRun
    finding: RunFinding
    run_bits: int
    """The runs with such a finding, as one bit for each run of the search."""
    needs: frozenset[str]
    """The conditions that all findings of the group have."""
    also: frozenset[str] = frozenset()
    """The rules that the group's other findings violate without a further unusual condition."""
    common_settings: frozenset[str] = frozenset()
    """The option names of the settings that differ from the default in all runs of the group."""
    exceeded: Signature | None = None
    """The baseline entry that matches these findings, but allows them in fewer runs."""
    known: tuple[KnownMatch, ...] = ()
    """The library's documented bugs that this group resembles."""
    candidates: tuple[str, ...] = ()
    """The names of the known races that it follows, if the runs do not tell which one causes it."""
    why_new: str = ""
    """The evidence that the base of ``--against`` lacks this cause, or shows it far less often."""

    @property
    def runs(self) -> int:
        """The number of runs with such a finding."""
        return self.run_bits.bit_count()

    @property
    def order(self) -> tuple[int, ...]:
        """The sort key that puts the best example first, among findings of several kinds.

        A violated property leads, then harm to data, then the most frequent finding, which is
        probably nearest to the defect.
        """
        rule = self.finding.rule
        # Violations of safety have the lowest ranks. All other ranks count as equal here.
        ranks = (min(value, len(SAFETY_VIOLATIONS)) for value in (rank(rule), self.severity))
        return severity_class(rule), *ranks, -self.runs

    @property
    def severity(self) -> int:
        """The rank of the example's worst consequence; lower is worse."""
        return rank(self.finding.harm[0] if self.finding.harm else self.finding.rule)

    @property
    def signature(self) -> Signature:
        """The signature by which a baseline would accept this group.

        It needs the group's unusual conditions. Without any, it needs the common conditions, but
        only if enough runs share them: two runs may both have a failed write by chance.
        """
        if self.exceeded:
            return self.exceeded
        needs = self.needs & self.run.unusual
        if not needs and self.runs >= MIN_SAMPLES:
            needs = self.needs
        return replace(self.finding.signature, needs=needs)

    def merged(self, other: FindingGroup) -> FindingGroup:
        """Return the union of both groups, with the example of this group."""
        return replace(
            self,
            run_bits=self.run_bits | other.run_bits,
            needs=self.needs & other.needs,
            common_settings=self.common_settings & other.common_settings,
        )


def _example_order(cause: FindingGroup) -> tuple[int, ...]:
    """Return the sort key for examples of one kind: the worst, nearest to the default settings,
    proved by a file, and earliest."""
    finding = cause.finding
    return cause.severity, len(cause.run.changed_options), finding.judge == "harness", finding.line


def _merge_into(causes: dict[_KeyT, FindingGroup], key: _KeyT, cause: FindingGroup) -> None:
    """Add ``cause`` to the group at ``key``, keeping the better example."""
    if earlier := causes.get(key):
        cause = FindingGroup.merged(*sorted([earlier, cause], key=_example_order))
    causes[key] = cause


class FindingTally:
    """The findings of all runs so far. It deletes the files of the runs that are no example."""

    def __init__(self, baseline: Baseline, unusual: frozenset[str]) -> None:
        self._baseline, self._accepts = baseline, partial(accepts, unusual=unusual)
        self._kinds: dict[Signature, FindingGroup] = {}
        """The new findings by *kind*: their signature with only its unusual conditions."""
        self._known: dict[int, FindingGroup] = {}
        """The known findings, by the index of the baseline entry that accepts them."""
        self._runs = Counter[frozenset[Signature]]()
        """The number of runs for each set of findings."""

    @property
    def has_new_finding(self) -> bool:
        """Whether some finding is not in the baseline, or more frequent than the baseline
        allows."""
        return bool(self._kinds) or any(self._too_frequent())

    @property
    def seen(self) -> frozenset[int]:
        """The indexes of the baseline's entries that have accepted a finding."""
        return frozenset(self._known)

    @property
    def findings(self) -> frozenset[Signature]:
        """The signatures of all findings, whether or not the baseline accepts them."""
        return frozenset(chain.from_iterable(self._runs))

    def add(self, run: HarnessRun) -> None:
        """Count the findings of a run."""
        bit = 1 << self._runs.total()
        self._runs[frozenset(finding.signature for finding in run.findings)] += 1
        earlier, known = self._examples(), dict[int, FindingGroup]()
        for finding in run.findings:
            found = finding.signature
            cause = FindingGroup(
                run=run,
                finding=finding,
                run_bits=bit,
                needs=found.needs,
                common_settings=run.changed_options,
            )
            if indexes := [
                index for index, entry in enumerate(self._baseline) if self._accepts(entry, found)
            ]:
                # Each baseline entry keeps only the run's first finding that it accepts.
                known = dict.fromkeys(indexes, cause) | known
            else:
                _merge_into(self._kinds, replace(found, needs=found.needs & run.unusual), cause)
        for index, cause in known.items():
            _merge_into(self._known, index, cause)
        examples = self._examples()
        for seed, candidate in (earlier | {run.seed: run}).items():
            if seed not in examples:
                candidate.discard()

    def entry(self, cause: FindingGroup) -> Signature:
        """Return the baseline entry for a cause, with a maximum rate derived from these runs."""
        entry = cause.signature
        seen = sum(
            count
            for found, count in self._runs.items()
            if any(self._accepts(entry, signature) for signature in found)
        )
        return replace(entry, max_rate=max_rate(seen, self._runs.total()))

    def keep_only(self, is_wanted: Callable[[Signature], object]) -> None:
        """Forget the other kinds of findings, before they are grouped with the wanted ones."""
        self._kinds = {kind: cause for kind, cause in self._kinds.items() if is_wanted(kind)}

    def causes(self) -> list[FindingGroup]:
        """Return the groups of new or too frequent findings, the worst first."""
        groups: dict[Hashable, FindingGroup] = {}
        for kind, cause in sorted(
            self._kinds.items(), key=lambda item: (len(item[0].needs), item[1].order)
        ):
            if (key := self._group_of(kind, groups)) in groups:
                also = groups[key].also
                if key == kind.needs:
                    also |= {kind.violates}
                cause = replace(groups[key].merged(cause), also=also)
            groups[key] = cause
        found = [*groups.values(), *self._too_frequent()]
        return sorted(found, key=lambda cause: (cause.severity, cause.order))

    def _examples(self) -> dict[int, HarnessRun]:
        """Return the runs that are the example of some group, by seed."""
        return {
            cause.run.seed: cause.run for cause in chain(self._kinds.values(), self._known.values())
        }

    def _too_frequent(self) -> Iterator[FindingGroup]:
        """Yield the known findings that exceed their entry's rate, unless another allows more."""
        runs = self._runs.total()
        for index, cause in self._known.items():
            entry = self._baseline[index]
            if exceeds(cause.runs, runs, entry.max_rate) and not any(
                other.covers(entry) and other.max_rate > entry.max_rate for other in self._baseline
            ):
                yield replace(cause, exceeded=entry)

    def _group_of(self, kind: Signature, groups: Mapping[Hashable, FindingGroup]) -> Hashable:
        """Return the key of the group for a kind of finding, with as few conditions as possible.

        A run may meet an unusual condition by chance. For example, VOTE-ONCE after both a torn
        write and a concurrent heartbeat joins plain VOTE-ONCE, if that was seen, too. Otherwise it
        joins the group of one condition that explains it alone, or else the group of both.
        """
        if (plain := replace(kind, needs=frozenset())) in self._kinds:
            return plain
        singles = [frozenset([condition]) for condition in sorted(kind.needs)]
        alike = (single for single in singles if replace(kind, needs=single) in self._kinds)
        known = (
            single
            for single in singles
            if single in groups and self._accepts(groups[single].signature, kind)
        )
        return next(chain(alike, known), kind.needs)
