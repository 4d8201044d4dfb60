"""Counts the findings of many runs by their kind, and applies the baseline to them.

The runs are the random runs of a Raft with threads, and the *baseline* is the user's list of
accepted findings. A finding's *key* says in which way it breaks its rule.

`FindingTally.add` files each finding of a run under the baseline entries that accept it, or else
under its *kind*: its rule, its key, and the unusual conditions before it, such as a crash between
two writes of a vote. Each kind keeps one example run.

`FindingTally.groups` then merges the kinds. A race shows as almost any violation, so the kinds that
appear only after the same unusual condition become one group. A kind that also appears without the
condition has met it by chance, and joins the plain kind.

A baseline entry for a race accepts findings by its condition and `severity_class`, such as a risk
to data, so it may hide another bug. But most runs cannot meet that condition, and still show that
bug. An entry also stops accepting a finding that has become much more frequent.

A finding's *signature* is its identity across runs: its rule, its key, and as ``needs`` the
conditions that its run had met. A baseline entry is a signature, too. The *world* is the simulator
for a user's own Raft, whose crashes may lose unsynced data; the *form* of a lost file is its name
without numbers. The *base* is the build before the user's change.
"""

from collections import Counter
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from functools import partial, reduce
from itertools import chain
from operator import or_
from pathlib import Path

from model_check.findings.conditions import LOST_WRITE
from model_check.findings.consequence import (
    CONSEQUENCES,
    SAFETY_VIOLATIONS,
    Consequence,
    FailOn,
    rank,
)
from model_check.findings.races import accepts
from model_check.findings.rates import exceeds, max_rate
from model_check.findings.severity import severity_class
from model_check.findings.signature import MIN_SAMPLES, Baseline, Signature
from model_check.world.harness import UPGRADE
from model_check.world.judges.notes import LossNote
from model_check.world.runs import HarnessRun
from model_check.world.sources import RunFinding

type RunCounts = Counter[frozenset[Signature]]
"""The number of runs for each set of findings, whether or not the baseline accepts them."""


@dataclass(frozen=True, kw_only=True)
class SimilarViolations:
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
    followers: Counter[str] = field(default_factory=Counter)
    """For each rule or property, the number of the group's runs that go on to violate it."""
    saved: Path | None = None
    """The file that repeats the example, if the world has made its run."""
    foreign_harms: frozenset[tuple[str, str]] = frozenset()
    """The rules and keys of the violations that are bugs of their own, and so no consequence."""
    is_undecided: bool = False
    """Whether its comparison with the base has no result, so that it may be old or new."""
    versions: str = ""
    """If only upgrades have shown it, the result of trying each version alone, in words."""
    needs_both_versions: bool = False
    lost_files: tuple[LossNote, ...] | None = None
    """The losses of unsynced data without which the example passes; None if that was not tried."""
    by_losses: Mapping[frozenset[str], SimilarViolations] = field(default_factory=dict, repr=False)
    """Its findings, by the kinds of files that their runs had lost. Their records may be gone."""
    why_new: str = ""
    """The result of its comparison with the base."""
    usual_output: str = field(default="", repr=False)
    """The servers' output in a run that has passed."""

    @property
    def lost_forms(self) -> frozenset[str]:
        """The kinds of files whose loss the example is known to need."""
        return frozenset(loss.form for loss in self.lost_files or ())

    @property
    def needed_files(self) -> frozenset[str]:
        """`lost_forms`, or all that the example has lost if it was not shortened that far."""
        if self.run.world is None or LOST_WRITE not in self.needs:
            return frozenset()
        return self.lost_forms or frozenset(loss.form for loss in self.run.world.losses)

    @property
    def runs(self) -> int:
        """The number of runs with such a finding."""
        return self.run_bits.bit_count()

    @property
    def order(self) -> tuple[int, ...]:
        """The sort key that puts the best example first, among findings of several kinds.

        A violated property leads, then damage to data, then the most frequent finding, which is
        probably nearest to the defect.
        """
        rule = self.finding.rule
        # Violations of safety have the lowest ranks. All other ranks count as equal here.
        ranks = (min(value, len(SAFETY_VIOLATIONS)) for value in (rank(rule), self.severity))
        return severity_class(rule), *ranks, -self.runs

    @property
    def severity(self) -> int:
        """The rank of the example's worst consequence; lower is worse."""
        return rank(self.finding.consequence[0] if self.finding.consequence else self.finding.rule)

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

    @property
    def name(self) -> str:
        """The violated rule, with the symptom, the promise or the conditions in parentheses."""
        finding = self.finding
        mark = finding.symptom or " and ".join(sorted(self.signature.needs))
        if finding.promise:
            mark = ", ".join([finding.signature.key, *sorted(self.needs & self.run.unusual)])
        return f"{finding.rule} ({mark})" if mark else finding.rule

    def baseline_entry(self, counts: RunCounts) -> Signature:
        """Return `signature`, with the files whose loss it needs, or else with a maximum rate that
        follows from the runs that it accepts."""
        entry = self.signature
        unusual = self.run.unusual
        if self.needed_files:
            return replace(entry, files=self.needed_files)
        seen = sum(
            count
            for findings, count in counts.items()
            if any(accepts(entry, found, unusual) for found in findings)
        )
        return replace(entry, max_rate=max_rate(seen, counts.total()))

    def with_example(self, run: HarnessRun, finding: RunFinding) -> SimilarViolations:
        """Return the group with this example, whose consequence is none of `foreign_harms`."""
        if finding.harm and (finding.harm.rule, finding.harm.signature.key) in self.foreign_harms:
            finding = replace(finding, harm=None, consequence=None)
        return replace(self, run=run, finding=finding)

    def merged(self, other: SimilarViolations) -> SimilarViolations:
        """Return the union of both groups, with the example of this group."""
        by_losses = dict(self.by_losses)
        for forms, part in other.by_losses.items():
            _merge_into(by_losses, forms, part)
        return replace(
            self,
            run_bits=self.run_bits | other.run_bits,
            needs=self.needs & other.needs,
            common_settings=self.common_settings & other.common_settings,
            followers=self.followers + other.followers,
            by_losses=by_losses,
        )


def runs_of(groups: Iterable[SimilarViolations]) -> int:
    """Return the number of runs with a finding of any of the ``groups``."""
    return reduce(or_, (group.run_bits for group in groups)).bit_count()


def consequence_of(findings: Iterable[RunFinding], fail_on: FailOn) -> Consequence:
    """Return the consequences that the runs of ``findings`` have shown."""
    names = [each.rule for finding in findings for each in (finding, finding.harm) if each]
    return Consequence(
        rules=tuple(dict.fromkeys(name for name in names if name not in CONSEQUENCES)),
        violated=tuple(sorted(CONSEQUENCES.keys() & names, key=rank)),
        fail_on=fail_on,
    )


def _example_order(group: SimilarViolations) -> tuple[float, ...]:
    """Return the sort key for examples of one kind: the worst, without an upgrade, nearest to the
    default settings, proved by a file, with the fewest faults, and earliest."""
    finding = group.finding
    options = len(group.run.changed_options)
    needs_harness = finding.judge == "harness"
    is_upgrade = UPGRADE in finding.signature.needs
    time = (finding.harm or finding).time
    schedule = group.run.world.schedule if group.run.world else None
    faults = len(schedule.faults) if schedule else 0
    return group.severity, is_upgrade, options, needs_harness, faults, time, finding.line


def _merge_into[KeyT](
    groups: dict[KeyT, SimilarViolations], key: KeyT, group: SimilarViolations
) -> None:
    """Add ``group`` to the group at ``key``, keeping the better example."""
    if earlier := groups.get(key):
        group = SimilarViolations.merged(*sorted([earlier, group], key=_example_order))
    groups[key] = group


class FindingTally:
    """The findings of all runs so far. It deletes the files of the runs that are no example."""

    def __init__(self, baseline: Baseline, unusual: frozenset[str]) -> None:
        self._baseline = baseline
        self._accepts = partial(accepts, unusual=unusual)
        self._kinds: dict[Signature, SimilarViolations] = {}
        """The new findings by *kind*: their signature with only its unusual conditions."""
        self._accepted: dict[int, SimilarViolations] = {}
        """The accepted findings, by the index of the baseline entry that accepts them."""
        self.run_counts: RunCounts = Counter()

    @property
    def seen(self) -> frozenset[int]:
        """The indexes of the baseline's entries that have accepted a finding."""
        return frozenset(self._accepted)

    def add(self, run: HarnessRun) -> None:
        """Count the findings of a run."""
        bit = 1 << self.run_counts.total()
        self.run_counts[frozenset(finding.signature for finding in run.findings)] += 1
        earlier = self._examples()
        accepted = dict[int, SimilarViolations]()
        for finding in run.findings:
            found = finding.signature
            group = SimilarViolations(
                run=run,
                finding=finding,
                run_bits=bit,
                needs=found.needs,
                common_settings=run.changed_options,
                followers=Counter(finding.later_rules),
            )
            if run.world:
                lost = (it.form for it in run.world.losses if it.t <= finding.time)
                group = replace(group, by_losses={frozenset(lost): group})
            if indexes := [
                index for index, entry in enumerate(self._baseline) if self._accepts(entry, found)
            ]:
                # Each baseline entry keeps only the run's first finding that it accepts.
                accepted = dict.fromkeys(indexes, group) | accepted
            else:
                _merge_into(self._kinds, replace(found, needs=found.needs & run.unusual), group)
        for index, group in accepted.items():
            _merge_into(self._accepted, index, group)
        examples = self._examples()
        for seed, candidate in (earlier | {run.seed: run}).items():
            if seed not in examples:
                candidate.discard()

    def keep_only(self, is_wanted: Callable[[Signature], object]) -> None:
        """Drop the unwanted kinds of findings, so that they are not grouped with wanted kinds."""
        self._kinds = {kind: group for kind, group in self._kinds.items() if is_wanted(kind)}

    def groups(self) -> list[SimilarViolations]:
        """Return the groups of new or too frequent findings, the worst first."""
        groups: dict[Hashable, SimilarViolations] = {}
        for kind, group in sorted(
            self._kinds.items(), key=lambda item: (len(item[0].needs), item[1].order)
        ):
            # The key is a signature for one kind, or a set of conditions for a race.
            key = self._group_of(kind, groups)
            # In the world, experiments will tell which lost file each kind needs.
            if group.run.world and isinstance(key, frozenset):
                key = kind
            if key in groups:
                also = groups[key].also
                if key == kind.needs:
                    also |= {kind.violates}
                group = replace(groups[key].merged(group), also=also)
            groups[key] = group
        found = [*groups.values(), *self._too_frequent()]
        return sorted(found, key=lambda group: (group.severity, group.order))

    def _examples(self) -> dict[int, HarnessRun]:
        """Return the runs that are the example of some group, by seed."""
        return {
            group.run.seed: group.run
            for group in chain(self._kinds.values(), self._accepted.values())
        }

    def _too_frequent(self) -> Iterator[SimilarViolations]:
        """Yield the accepted findings that exceed their entry's rate, unless a wider entry allows a
        higher rate."""
        runs = self.run_counts.total()
        for index, group in self._accepted.items():
            entry = self._baseline[index]
            if exceeds(group.runs, runs, entry.max_rate) and not any(
                other.covers(entry) and other.max_rate > entry.max_rate for other in self._baseline
            ):
                yield replace(group, exceeded=entry)

    def _group_of(self, kind: Signature, groups: Mapping[Hashable, SimilarViolations]) -> Hashable:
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
