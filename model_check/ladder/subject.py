"""A subject, on which rungs are run, and the result of one rung."""

from __future__ import annotations

import time
from abc import ABC, abstractmethod
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Generic, NamedTuple, Self, TypeVar

from model_check.drive.consequences.guides import ClusterShape
from model_check.drive.failures import is_known
from model_check.drive.guided.search import SearchCoverage
from model_check.drive.guided.variants import VariantRun
from model_check.drive.run import Run
from model_check.drive.servers import Servers
from model_check.findings.conditions import LEADER_WITHOUT_VOTE
from model_check.findings.cost import ANSWERS, SPOILS_ANSWERS, Cost, risks_no_data
from model_check.findings.signature import Baseline, RunSignatures, Signature, covering
from model_check.kernel.counterexample import Replay
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.monitor import TOTALITY
from model_check.ladder.claims import FindingClaims
from model_check.ladder.rungs import Rung, SubjectKind
from model_check.raft.check import CheckResult
from model_check.raft.mutants import MUTANTS
from model_check.raft.setup import NetworkName
from spec.extensions.membership.rules import removed_leader
from spec.milestones import RaftMilestone
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import FALLBACKS, Accusation, Fallbacks, clearing
from spec.monitor.profiles import PAPER, Profile
from spec.monitor.run import MonitoredStep, rule_violations

if TYPE_CHECKING:
    from model_check.oracle.play.campaign import Campaign

F = TypeVar("F")
"""A finding, with its run."""


@dataclass(frozen=True)
class RungFault(Generic[F]):
    """A violated property, a broken rule, or a failed step."""

    names: tuple[str, ...]
    """That which the last action violates; then the rule broken first, if it is another."""
    actions: int
    finding: F
    is_shortened: bool = True
    cost: Cost | None = None
    """Known once the ladder has ended; see `model_check.ladder.costs`."""
    failure: str | None = None
    """The label of a failed step, if its kind is known."""
    signatures: RunSignatures = field(default_factory=RunSignatures)
    """See `Subject.signed`."""

    @property
    def labels(self) -> tuple[str, ...]:
        """Its `names`, with the kind of a failure."""
        return self.failure or self.names[0], *self.names[1:]

    @property
    def is_safe(self) -> bool:
        """Whether it breaks only rules that risk no data. A worse bug may first show this way."""
        return all(map(risks_no_data, self.names))

    def is_new(self, known: Collection[str]) -> bool:
        """Whether it adds something to the findings with the ``known`` labels."""
        return not all(is_known(each, known) for each in self.labels)


class ObservedRun(NamedTuple):
    """A run, its steps, and the checker of all rules that bind its servers."""

    run: Replay[Any, Any, Any, Any]
    steps: Sequence[MonitoredStep | None]
    checker: RuleChecker


@dataclass(frozen=True, kw_only=True)
class RungResult(Generic[F]):
    """The result of one rung."""

    rung: Rung
    faults: tuple[RungFault[F], ...] = ()
    incomplete: str | None = None
    """Why the rung does not count as completed."""
    is_skipped: bool = False
    """Whether it does not apply to the subject. No amount of time would complete it."""
    has_gone_on: bool = False
    """Whether the search went on after its faults, so that they hide no others."""
    doubt: str | None = None
    """A potential violation that there was no time to confirm or refute."""
    remark: str | None = None
    """How a completed rung falls short of an exhaustive search."""
    size: int = 0
    """The states explored, or the steps taken."""
    reached: Mapping[str, int] = field(default_factory=dict)
    reach: SearchCoverage | None = None
    """The coverage of its guided runs."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    known: frozenset[int] = frozenset()
    """The entries of the baseline that have accepted a violation."""
    deferred: frozenset[str] = frozenset()
    """The labels of the violations that it has left to an earlier rung; see `FindingClaims`."""
    seconds: float = 0.0
    source: CheckResult | Campaign | None = None
    """The exploration of a core, or the campaign, that these figures are from."""

    @classmethod
    def skipped(cls, rung: Rung, why: str) -> Self:
        """The result of a rung that does not apply."""
        return cls(rung=rung, incomplete=f"skipped: {why}", is_skipped=True)

    @property
    def violated(self) -> list[str]:
        """The names of its faults."""
        return [*dict.fromkeys(name for each in self.faults for name in each.names)]

    @property
    def is_done(self) -> bool:
        """Whether nothing is left to do of it."""
        return self.incomplete is None or self.is_skipped


class Subject(ABC, Generic[F]):
    """A core or an implementation. Workers get copies of it; see `learn_from`."""

    kind: SubjectKind
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    """The features that it is checked with; ``async_disk`` counts as one."""
    seed: int = 0
    network: NetworkName = "replayable"
    fallbacks: Fallbacks = FALLBACKS
    baseline: Baseline = ()
    claims: FindingClaims | None = None
    """Only a worker's copy has them."""
    tolerated: tuple[RungFault[F], ...] = ()
    """The faults because of which `profile` has some of the fallbacks."""
    uncombined: tuple[tuple[str, Profile], ...] = ()
    """Each rule or property that a profile would clear, but not beside the fallbacks in force."""
    _start: Profile | None = None
    """The profile without those, once it has some."""

    @abstractmethod
    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[F]:
        """Run ``rung`` without the ``ignored`` labels: up to a fault, or if it ``goes_on`` and the
        kind of rung allows that, to its end or to a new fallback."""

    @abstractmethod
    def obeys(self, finding: F, profile: Profile) -> bool:
        """Whether ``profile`` fits the subject, and tolerates what ``finding`` violates."""

    def shortest(self, fault: RungFault[F], deadline: Deadline) -> RungFault[F]:
        """``fault`` of an exploration, with the shortest run that a small search finds."""
        return fault

    def signed(self, fault: RungFault[F]) -> RungFault[F]:
        """``fault`` with its signatures. The faults of a core have none."""
        return fault

    def accepting(self, fault: RungFault[F]) -> frozenset[int]:
        """The entries of the baseline that together accept a `signed` fault; none if it is new."""
        entries = [covering(self.baseline, each) for each in fault.signatures.own]
        return frozenset[int]().union(*entries) if all(entries) else frozenset()

    def fault_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> RungFault[F] | None:
        """The shortened, confirmed and `signed` fault of a variant, unless it is ``known``."""
        return None

    def learn_from(self, other: Self) -> None:
        """Take over what a copy has found out about the subject while it ran a rung."""
        for fault in other.tolerated:
            self.clears(fault)
        self.uncombined = tuple(dict((*self.uncombined, *other.uncombined)).items())

    def adopted(self, result: RungResult[F], other: Self) -> RungResult[F]:
        """The ``result`` of a copy, after `learn_from`. A fault that the copy has cleared counts
        after all if its fallback was not explored together with those in force here."""
        self.learn_from(other)
        faults = (self.signed(each) for each in other.tolerated if not self.clears(each))
        return replace(result, faults=(*faults, *result.faults))

    # --- what a verdict needs ------------------------------------------------------------------

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged core."""
        return False

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The milestones that it can reach."""
        return ()

    @property
    def events(self) -> frozenset[type]:
        """The classes of the events that must have an effect on it."""
        return frozenset()

    @property
    def promised(self) -> frozenset[str]:
        """The features that must have an effect."""
        return frozenset()

    def shortfalls(self) -> Iterator[str]:
        """Reasons of its own why finding no fault means nothing."""
        return iter(())

    def invisible(self) -> frozenset[str]:
        """The known bugs that the rungs may not show in this subject: a departure may excuse the
        step by which they were found."""
        weakened = self.profile.weakened
        return frozenset(each.id for each in MUTANTS.values() if each.breaks in weakened)

    # --- what a search for consequences needs ---------------------------------------------------

    @abstractmethod
    def observed(self, finding: F) -> ObservedRun:
        """The run of ``finding`` as the rules see it."""

    def tolerated_in(self, fault: RungFault[F]) -> tuple[str, ...]:
        """The rules that the run of ``fault`` breaks in a way that the profile allows."""
        run, steps, checker = self.observed(fault.finding)
        reported = [*rule_violations(run.initial, steps, checker)]
        strict = rule_violations(run.initial, steps, replace(checker, profile=PAPER))
        names = {each.rule.id for each in strict if each not in reported}
        # The rule allows such a leader until its next heartbeat, which a shortened run lacks.
        if any(LEADER_WITHOUT_VOTE in each.needs for each in fault.signatures.own):
            names.add(removed_leader.id)
        return tuple(sorted(names & self.profile.weakened))

    def servers_like(self, finding: F, shape: ClusterShape) -> Servers[Any] | None:
        """The servers of ``finding`` in another number, with all checks; None if they do not
        start."""
        return None

    @abstractmethod
    def confirmed(self, run: Run[Any]) -> RungFault[F]:
        """The violation of a run on such servers, repeated by independent means."""

    # --- running a rung ------------------------------------------------------------------------

    def run(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[F]:
        """`search`, without the faults that fallbacks clear. These are in force from now on, and if
        there are no other faults, the search is repeated."""
        ignored = ignored if ignored.isdisjoint(SPOILS_ANSWERS) else ignored | {ANSWERS}
        while True:
            profile, result = self.profile, self.search(rung, ignored, deadline, goes_on=goes_on)
            faults = tuple(filter(None, map(self.uncleared, result.faults)))
            if self.profile == profile:
                return result
            if faults:
                return replace(result, faults=faults, has_gone_on=False)

    def may_clear(self, name: str) -> bool:
        """Whether a fallback weakens the property or rule of this name."""
        return name in Profile("", (*self.fallbacks,)).weakened

    def takes_fallback(self, fault: RungFault[F]) -> bool:
        """Whether ``fault`` needs a further fallback, which is then in force."""
        profile = self.profile
        self.uncleared(fault)
        return self.profile != profile

    def uncleared(self, fault: RungFault[F]) -> RungFault[F] | None:
        """The remainder of ``fault`` once the fallbacks that it needs are in force."""
        return None if self.clears(fault) else fault

    def clears(self, fault: RungFault[F]) -> bool:
        """Put a profile in force that tolerates ``fault`` as well, if the fallbacks give one."""
        if not (self.may_clear(fault.names[0]) or fault.names[0] in self.profile.weakened):
            return False  # or else all choices for the earlier faults would be tried
        start, faults = self._start or self.profile, (*self.tolerated, fault)
        accusations = [Accusation(it.names[0], partial(self.obeys, it.finding)) for it in faults]
        found = clearing(start, self.fallbacks, accusations)
        if found is not None and found != self.profile:
            self._start, self.profile, self.tolerated = start, found, faults
        name = fault.names[0]
        is_unexplained = found is None and self.tolerated and name not in dict(self.uncombined)
        alone = clearing(start, self.fallbacks, accusations[-1:]) if is_unexplained else None
        if alone is not None and alone != start:  # or else it breaks only a fallback's promise
            self.uncombined += ((name, alone),)
        return found is not None

    def complete(
        self, rung: Rung, known: frozenset[str], deadline: Deadline, *, stop_at_first: bool
    ) -> RungResult[F]:
        """All faults of ``rung``. A search that cannot go on after a fault is `run` again without
        it, so that it hides no other."""
        started = time.monotonic()
        last: RungResult[F] = RungResult(rung=rung)
        faults: list[RungFault[F]] = []
        try:
            with enforced(deadline):
                while True:
                    last = self.run(rung, known, deadline, goes_on=not stop_at_first)
                    new = [self.signed(each) for each in last.faults if each.is_new(known)]
                    faults += new
                    known = known.union(*(each.labels for each in last.faults))
                    unsafe = (each for each in new if not each.is_safe)
                    is_found = stop_at_first and not all(map(self.accepting, unsafe))
                    if is_found or last.has_gone_on or not new:
                        break
                    deadline.check()
                if not rung.steps:
                    faults = [self.shortest(each, deadline) for each in faults]
        except KeyboardInterrupt as interrupt:
            last = replace(last, incomplete=f"stopped by {deadline.interrupted(interrupt)}")
        if last.faults and not last.has_gone_on and deadline.ended is None:
            is_failure = last.faults[0].names[0] == TOTALITY
            why = "a server failed on a step" if is_failure else "stopped at the first finding"
            last = replace(last, incomplete=why)
        # Explorations cannot pass over a known finding as runs do.
        return replace(
            last,
            faults=tuple(each for each in faults if not self.accepting(each)),
            known=last.known.union(*map(self.accepting, faults)),
            seconds=time.monotonic() - started,
        )
