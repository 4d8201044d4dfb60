"""Decides which findings in a Raft with threads are new against the base, an earlier build.

With ``--against``, only what a change has caused fails the check. Each build has a *harness*, the
program that makes one run of a cluster for a seed. After any change of timing, one seed gives the
two builds different runs. So `FrequencyComparison` compares how often each *kind* of finding shows:
a broken part of a rule, with or without an unusual condition before it. `add` collects the search's
findings, `judge_all` decides, and `why_new` returns the result.

The base first runs a sample of the search's seeds, and if necessary a few of the kind's own. If it
shows the kind about as often, the kind is *old*, and does not fail the check. Otherwise both builds
repeat the kind's settings in *pairs* of runs with fresh timing. The kind is new if that test is
significant, or if it is no known bug and the base never shows it. If the base never shows it, but
its runs of those seeds cannot be judged, the check is inconclusive.

The test is sequential, by betting. The *evidence* starts at 1. While the base has never shown the
kind, a pair in which only the changed build does multiplies it by 1.9, so 11 such pairs reach
`SIGNIFICANT`. Once the base has, the changed build may show the kind `MARGIN` times as often: such
a pair then multiplies by 1.3, and one in which only the base shows it by 0.1. Within the allowed
rate, the mean factor is at most 1. So by Ville's inequality, a false alarm has a probability of at
most 1 / `SIGNIFICANT`, whenever the test stops.

The most frequent kinds are tested first. Once a test is significant, the verdict is plain, and the
other kinds get only a few pairs. A kind whose test was cut short is neither old nor new.

A finding's *signature* is its identity across runs. An *unusual condition* is a rare event, such as
a torn write. A *limit* is a stall that the Raft does not promise to avoid.
"""

from collections import Counter, defaultdict
from collections.abc import Callable, Container, Iterable, Sequence
from dataclasses import dataclass, field
from itertools import count, cycle, islice
from typing import NamedTuple

from model_check.findings.base import OldEvidence, OldViolations, kind_of
from model_check.findings.races import accepts
from model_check.findings.signature import Baseline, Signature
from model_check.world.harness import Harness
from model_check.world.runs import varied
from model_check.world.sources import RunFinding

MARGIN = 3
"""The factor by which a harmless change of timing may make an old race more frequent."""
SIGNIFICANT = 1000
FUTILE = 0.05
"""The evidence at which a kind is new, and at which its test is given up."""
STAKE = 0.9
"""The share of the evidence that is lost if only the base shows the kind in a pair."""
SAMPLED = 5
"""The sampling interval: the base runs one in this many of the search's seeds, to estimate its own
rate of each finding."""
OWN_SEEDS = 3
"""The number of a kind's runs whose seeds the base takes, if that sample lacks the kind."""
MOST_PAIRS = 300
PAIRS_PER_HIT = 16
PAIRS_AT_ONCE = 2
"""The maximum number of pairs in one test, the further pairs for each unit of `PairedTest.lead`,
and the pairs that run in parallel."""

type MakeRuns = Callable[[Sequence[tuple[Harness, int]]], Iterable[frozenset[Signature] | None]]
"""Makes a run for each harness and seed, and returns the signatures of each run's findings;
None for a run that has no finding and cannot be judged."""


class ThreadedBase(NamedTuple):
    """The base's name and harness, and the signatures of the known bugs that it may have."""

    name: str
    harness: Harness
    known: Baseline = ()
    unshared: frozenset[str] = frozenset()
    """The target's functions that only one of the two builds has."""


class _Kind(NamedTuple):
    """A kind of finding: the broken part of a rule, and whether the run had met a rare condition
    that the target's known races need."""

    violation: Signature
    follows_race: bool


@dataclass
class PairedTest:
    """Tests whether the changed build shows a kind over ``margin`` times as often as the base."""

    margin: int
    pairs: int = 0
    changed: int = 0
    base: int = 0
    evidence: float = 1

    @property
    def lead(self) -> int:
        """The number of the changed build's findings beyond what the margin allows."""
        return max(0, self.changed - self.margin * self.base)

    def add(self, *, in_changed: bool, in_base: bool) -> None:
        """Count a pair of runs."""
        self.pairs += 1
        self.changed += in_changed
        self.base += in_base
        self.evidence *= 1 + STAKE * (in_changed / self.margin - in_base)


@dataclass
class _KindRecord:
    """The seeds on which the changed build has shown one kind of finding, and the verdict on it."""

    seeds: list[int] = field(default_factory=list)
    is_known: bool = True
    """Whether every finding of this kind fits a known bug."""
    is_limit: bool = False
    """Whether the kind is a limit of availability, which counts only if it is new."""
    is_judged: bool = False
    counts: str = ""
    """The results of its pairs so far, in words."""
    why_new: str = ""
    is_absent: bool = False
    """Whether the kind was called new because the base had never shown it."""
    lead: int = 0
    """The changed build's findings beyond `MARGIN`, in the pairs before the base showed any."""


class FrequencyComparison:
    """Compares the runs of the ``changed`` harness with those of its ``base``. ``unusual`` names
    the rare conditions, such as a torn write, that the target's known races need. With
    ``tolerates_some``, a new kind need not fail the check."""

    def __init__(
        self,
        changed: Harness,
        base: ThreadedBase,
        unusual: frozenset[str],
        make_runs: MakeRuns,
        on_progress: Callable[[str], None] = lambda _: None,
        *,
        tolerates_some: bool = False,
    ) -> None:
        self._on_progress = on_progress
        self._tolerates_some = tolerates_some
        self._has_failed = False
        """Whether a significant test has decided the verdict."""
        self._changed = changed
        self._base = base
        self._unusual = unusual
        self._make_runs = make_runs
        self._seeds: list[int] = []
        self._kinds = defaultdict[_Kind, _KindRecord](_KindRecord)
        self._of_base: dict[int, frozenset[Signature] | None] = {}
        """The findings of all runs of the base, by seed."""
        self._variations = count(1)
        self._aliases = defaultdict[_Kind, dict[_Kind, None]](dict)
        """The kinds under which a kind is compared, in the order in which they were met."""

    def shared_signature(self, finding: RunFinding) -> Signature:
        """Return the signature to `add` for a finding, which names only a function that both builds
        have. `why_new` then answers for the finding's own signature, too."""
        shared = finding.signature_without(self._base.unshared)
        self._aliases[self._kind_of(finding.signature)][self._kind_of(shared)] = None
        return shared

    def add(
        self, seed: int, findings: Iterable[Signature], limits: Container[Signature] = ()
    ) -> None:
        """Note a run of the changed build. Some of its ``findings`` may be ``limits``."""
        self._seeds.append(seed)
        for found in findings:
            record = self._kinds[self._kind_of(found)]
            # Count a seed once, even if its run has several findings of this kind.
            if seed not in record.seeds[-1:]:
                record.seeds.append(seed)
            record.is_limit = found in limits
            record.is_known &= record.is_limit or any(
                accepts(bug, found, self._unusual) for bug in self._base.known
            )

    def why_new(self, found: Signature) -> str:
        """Return the evidence that a finding is new; empty if it is old, or was not judged."""
        return next((record.why_new for _, record in self._records(found) if record.why_new), "")

    def why_undecided(self, found: Signature) -> str:
        """Return the words for a finding that may be old or new; empty for any other."""
        for kind, record in () if self.why_new(found) else self._records(found):
            if self._is_undecided(kind, record):
                return f"not compared: its run with {self._base.name} cannot be judged"
            if not (record.is_judged or record.is_limit):
                so_far = record.counts and f"; so far, {record.counts}"
                return f"not yet compared with {self._base.name}, so it may be old{so_far}"
        return ""

    def _records(self, found: Signature) -> list[tuple[_Kind, _KindRecord]]:
        own = self._kind_of(found)
        kinds = self._aliases.get(own, [own])
        return [(kind, self._kinds[kind]) for kind in kinds if kind in self._kinds]

    def end(self) -> None:
        """Make no further run. An unjudged kind is old if the base has shown it, unless its pairs
        have shown it far more often with the change. A known bug is presumed old."""
        for kind, record in self._kinds.items():
            is_old = record.is_known or self._base_hits(kind, self._of_base)
            record.is_judged |= bool(is_old) and not record.lead

    @property
    def old(self) -> OldViolations:
        """The counts of old findings, by whether the base showed their kind with the same seed
        ("same run"), with another seed ("similar run"), or never ("presumed")."""
        old: OldViolations = Counter()
        for kind, record in self._kinds.items():
            if record.is_limit or self._is_undecided(kind, record):
                continue
            other: OldEvidence = (
                "similar run" if self._base_hits(kind, self._of_base) else "presumed"
            )
            for seed in record.seeds if record.is_judged and not record.why_new else ():
                old[kind.violation, "same run" if self._base_hits(kind, [seed]) else other] += 1
        return old

    @property
    def undecided(self) -> list[str]:
        """For each kind that may be old or new, the reason why the check is inconclusive."""
        return [
            f"seed {record.seeds[0]} violates {kind.violation.violates}, and its run with "
            f"{self._base.name} cannot be judged"
            for kind, record in self._kinds.items()
            if self._is_undecided(kind, record)
        ]

    def _is_undecided(self, kind: _Kind, record: _KindRecord) -> bool:
        is_settled = record.why_new or self._base_hits(kind, self._of_base)
        was_run = record.is_judged and record.seeds[0] in self._of_base
        return was_run and not is_settled and not self._has_judged_base_run(record)

    def _has_judged_base_run(self, record: _KindRecord) -> bool:
        return any(self._of_base.get(seed) is not None for seed in record.seeds)

    def has_new_kind(self) -> bool:
        """Judge the kinds that are no known bugs now, and return whether one is new."""
        unjudged = [it for it in self._by_frequency() if not (it[1].is_known or it[1].is_judged)]
        for kind, record in unjudged:
            self._judge(kind, record, ())
        return any(record.why_new for _, record in unjudged)

    def judge_all(self) -> None:
        """Judge all kinds, after the last run of the search."""
        sample = self._seeds[::SAMPLED] if self._kinds else []
        self._run_base(sample)
        for kind, record in self._by_frequency():
            if not record.why_new:
                self._judge(kind, record, sample)
        for kind, record in self._kinds.items():
            # The base may have shown this kind after all, in the runs that tested another kind.
            if record.is_absent and self._base_hits(kind, self._of_base):
                self._judge(kind, record, sample)

    def _by_frequency(self) -> list[tuple[_Kind, _KindRecord]]:
        return sorted(self._kinds.items(), key=lambda item: -len(item[1].seeds))

    def _judge(self, kind: _Kind, record: _KindRecord, sample: Sequence[int]) -> None:
        """Decide whether ``kind`` is new, and note that in ``record``. It is tested if the base has
        never shown it, or shows it far less often in that test or on the seeds in ``sample``."""
        record.why_new = ""
        record.is_absent = False
        record.is_judged = False
        for seed in record.seeds[:OWN_SEEDS]:
            if not self._base_hits(kind, self._of_base):
                self._run_base([seed])
        pairs = PAIRS_AT_ONCE * len(record.seeds)
        # First test: has the change brought the kind about? Margin 1 means "just as often".
        if not self._base_hits(kind, self._of_base):
            is_brief = record.is_known or self._has_failed
            test = self._run_test(kind, record, PairedTest(1), pairs if is_brief else MOST_PAIRS)
            record.lead = max(0, test.changed - MARGIN * max(1, test.base))
            needs_no_test = not record.is_known and self._has_judged_base_run(record)
            if not test.base and (test.evidence >= SIGNIFICANT or needs_no_test):
                record.why_new = self._describe(kind, record, test)
                record.is_absent = True
        # Second test: has the change made it far more frequent? Scale the base's sample up to all
        # runs. A sample without the kind counts as half a hit.
        expected = SAMPLED * (self._base_hits(kind, sample) or 0.5)
        is_suspect = record.lead > 0 or len(record.seeds) > MARGIN * expected
        if is_suspect and self._base_hits(kind, self._of_base):
            pairs += PAIRS_PER_HIT * record.lead
            test = self._run_test(kind, record, PairedTest(MARGIN), pairs)
            if test.evidence >= SIGNIFICANT:
                record.why_new = self._describe(kind, record, test)
        record.is_judged = True

    def _run_test(
        self, kind: _Kind, record: _KindRecord, test: PairedTest, pairs: int
    ) -> PairedTest:
        """Add ``pairs`` pairs of runs to ``test``, more while the kind recurs, and return it."""
        settings = cycle(record.seeds)
        while test.pairs < (most := min(MOST_PAIRS, pairs + PAIRS_PER_HIT * test.lead)):
            what = f"{kind.violation.violates} with {self._base.name}"
            self._on_progress(f"comparing {what}: {test.pairs} of at most {most} pairs of runs")
            seeds = [
                varied(seed, next(self._variations)) for seed in islice(settings, PAIRS_AT_ONCE)
            ]
            builds = self._changed, self._base.harness
            found = iter(self._make_runs([(build, seed) for seed in seeds for build in builds]))
            for seed in seeds:
                in_changed = self._has(kind, next(found))
                self._of_base[seed] = next(found)
                in_changed &= self._of_base[seed] is not None  # or else the pair is no evidence
                test.add(in_changed=in_changed, in_base=self._has(kind, self._of_base[seed]))
            record.counts = (
                f"its settings show it in {test.changed:,} of {test.pairs:,} further runs, and in "
                f"{test.base:,} of {test.pairs:,} with {self._base.name}"
            )
            # A test of "just as often" (margin 1) also ends once the base shows the kind.
            if not FUTILE < test.evidence < SIGNIFICANT or (test.base and test.margin == 1):
                break
        self._has_failed |= test.evidence >= SIGNIFICANT and not self._tolerates_some
        return test

    def _describe(self, kind: _Kind, record: _KindRecord, test: PairedTest) -> str:
        counts = record.counts
        if test.evidence < SIGNIFICANT:
            return f"{counts}. That is too rare for a test, but the base has passed the same seed"
        if self._base_hits(kind, self._of_base):
            how = f"over {MARGIN} times as often (p < {1 / SIGNIFICANT})"
            return f"{counts}: {how}. This run may show either cause"
        return f"{counts} (p < {1 / SIGNIFICANT})"

    def _run_base(self, seeds: Iterable[int]) -> None:
        missing = [seed for seed in seeds if seed not in self._of_base]
        found = iter(self._make_runs([(self._base.harness, seed) for seed in missing]))
        for done, seed in enumerate(missing):
            self._on_progress(f"comparing with {self._base.name}: {done} of {len(missing)} runs")
            self._of_base[seed] = next(found)

    def _kind_of(self, found: Signature) -> _Kind:
        return _Kind(kind_of(found), bool(found.needs & self._unusual))

    def _has(self, kind: _Kind, findings: Iterable[Signature] | None) -> bool:
        """Whether a run shows ``kind``. A violation without a known race also counts for the kind
        with a race, but not the reverse."""
        fitting = kind, (kind.violation, False)
        return any(self._kind_of(found) in fitting for found in findings or ())

    def _base_hits(self, kind: _Kind, seeds: Iterable[int]) -> int:
        """Return the number of the base's runs with these seeds that show ``kind``."""
        return sum(self._has(kind, self._of_base.get(seed)) for seed in seeds)
