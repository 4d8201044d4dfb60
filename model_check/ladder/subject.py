"""The interface between the fixed plan of searches and the system under test, the *subject*.

Each search of the plan is a *rung*. `Subject.complete` runs a rung and returns a `RungResult`, with
a `RungFault` for each violation. Subclasses supply the search itself, for Raft as a Python step
function (a *core*) or for an external implementation. This module repeats searches so that one
fault hides no other, and filters out two kinds of faults:

- Harmless deviations from the paper's rules. The *profile* is the set of deviations that are
  allowed now. The *fallbacks* are deviations that are added to it automatically when a run shows
  them, which *clears* the fault.
- Known bugs, which the user lists in a *baseline*. They are matched by *signature*: the name of the
  violation, with the conditions of its run.
"""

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
"""The type of a finding with its run, which depends on the kind of subject."""


@dataclass(frozen=True)
class RungFault(Generic[F]):
    """A violated property, a broken rule, or a failed step."""

    names: tuple[str, ...]
    """The name of what the last action violates; then the rule broken first, if that differs."""
    actions: int
    """The length of the run."""
    finding: F
    is_shortened: bool = True
    cost: Cost | None = None
    """The consequences of the bug behind it, which are searched for after the last rung."""
    failure: str | None = None
    """The label of a failed step, if its kind is known."""
    signatures: RunSignatures = field(default_factory=RunSignatures)
    """The signatures of the violations in its run, which `Subject.with_signatures` adds."""

    @property
    def labels(self) -> tuple[str, ...]:
        """The keys by which duplicates are recognized: `names`, with the kind of a failed step."""
        return self.failure or self.names[0], *self.names[1:]

    @property
    def is_safe(self) -> bool:
        """Whether it breaks only rules that risk no data. A worse bug may first show this way."""
        return all(map(risks_no_data, self.names))

    def is_new(self, known: Collection[str]) -> bool:
        """Whether it adds something to the findings with the ``known`` labels."""
        return not all(is_known(label, known) for label in self.labels)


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
    inconclusive_reason: str | None = None
    """A potential violation that there was no time to confirm or refute."""
    remark: str | None = None
    """How a completed rung falls short of an exhaustive search."""
    size: int = 0
    """The states explored, or the steps taken."""
    reached: Mapping[str, int] = field(default_factory=dict)
    """The notable events reached, such as a commit, each with the length of a run to it."""
    coverage: SearchCoverage | None = None
    """The coverage of its guided runs."""
    unjudged: Mapping[str, tuple[str, ...]] = field(default_factory=dict)
    """The rules and properties that could not be checked, each with what was not observable."""
    known: frozenset[int] = frozenset()
    """The positions of the baseline entries that matched a violation."""
    deferred: frozenset[str] = frozenset()
    """The labels of the violations that it has left to an earlier rung; see `FindingClaims`."""
    seconds: float = 0.0
    source: CheckResult | Campaign | None = None
    """The exploration of a core, or the batch of played runs, that these figures are from."""

    @classmethod
    def skipped(cls, rung: Rung, why: str) -> Self:
        """The result of a rung that does not apply."""
        return cls(rung=rung, incomplete=f"skipped: {why}", is_skipped=True)

    @property
    def violated(self) -> list[str]:
        """The names of its faults."""
        return [*dict.fromkeys(name for fault in self.faults for name in fault.names)]

    @property
    def is_done(self) -> bool:
        """Whether the rung was completed, or does not apply."""
        return self.incomplete is None or self.is_skipped


class Subject(ABC, Generic[F]):
    """A system under test. Workers get copies of it, which `learn_from` merges back."""

    kind: SubjectKind
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    """The features that it is checked with; ``async_disk`` counts as one."""
    seed: int = 0
    network: NetworkName = "replayable"
    fallbacks: Fallbacks = FALLBACKS
    baseline: Baseline = ()
    claims: FindingClaims | None = None
    """The violations that parallel rungs are about to report; set only in a worker's copy."""
    tolerated: tuple[RungFault[F], ...] = ()
    """The faults that caused fallbacks to be added to `profile`."""
    uncombined: tuple[tuple[str, Profile], ...] = ()
    """The violations that a profile would allow alone, but that are not known to be safe together
    with the fallbacks in force; each with that profile."""
    _initial_profile: Profile | None = None
    """The profile before the first fallback was added; None until then."""

    @abstractmethod
    def search(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[F]:
        """Run ``rung`` once, without reporting the ``ignored`` labels.

        The search ends at the first fault. If it ``goes_on`` and its kind allows that, it runs to
        its end, or until a fallback is added.
        """

    @abstractmethod
    def obeys(self, finding: F, profile: Profile) -> bool:
        """Whether ``profile`` fits the subject, and tolerates what ``finding`` violates."""

    def shortest(self, fault: RungFault[F], deadline: Deadline) -> RungFault[F]:
        """Return an exploration's ``fault`` with the shortest run that a small search finds."""
        return fault

    def with_signatures(self, fault: RungFault[F]) -> RungFault[F]:
        """Return ``fault`` with its signatures. The faults of a core have none."""
        return fault

    def accepting_entries(self, fault: RungFault[F]) -> frozenset[int]:
        """Return the positions of the baseline entries that together cover all signatures of
        ``fault``. The set is empty if the fault is new."""
        entries = [covering(self.baseline, signature) for signature in fault.signatures.own]
        return frozenset[int]().union(*entries) if all(entries) else frozenset()

    def fault_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> RungFault[F] | None:
        """Return the shortened and confirmed fault of ``variant``, another run to a reported
        violation; None if ``known`` covers it, or the subject has no signatures."""
        return None

    def learn_from(self, other: Self) -> None:
        """Take over what a copy has found out about the subject while it ran a rung."""
        for fault in other.tolerated:
            self.clears(fault)
        self.uncombined = tuple(dict((*self.uncombined, *other.uncombined)).items())

    def adopted(self, result: RungResult[F], other: Self) -> RungResult[F]:
        """Merge the worker's copy ``other``, and return its ``result``. A fault that the copy has
        cleared is put back if its fallback is not known to be safe with those in force here."""
        self.learn_from(other)
        faults = (
            self.with_signatures(fault) for fault in other.tolerated if not self.clears(fault)
        )
        return replace(result, faults=(*faults, *result.faults))

    # --- what a verdict needs ------------------------------------------------------------------

    @property
    def is_reference(self) -> bool:
        """Whether it is the unchanged core."""
        return False

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The notable events, such as a commit, that runs of the subject can reach."""
        return ()

    @property
    def events(self) -> frozenset[type]:
        """The event types that must have an effect in some run, or a pass is inconclusive."""
        return frozenset()

    @property
    def features_to_exercise(self) -> frozenset[str]:
        """The features that must have an effect in some run, or a pass is inconclusive."""
        return frozenset()

    def shortfalls(self) -> Iterator[str]:
        """Yield any further reasons why a check without faults is inconclusive."""
        return iter(())

    def invisible(self) -> frozenset[str]:
        """Return the catalogued bugs that the rungs could miss in this subject, since its profile
        weakens the rule by which they are found."""
        weakened = self.profile.weakened
        return frozenset(bug.id for bug in MUTANTS.values() if bug.breaks in weakened)

    # --- what a search for consequences needs ---------------------------------------------------

    @abstractmethod
    def observed(self, finding: F) -> ObservedRun:
        """The run of ``finding`` as the rules see it."""

    def tolerated_in(self, fault: RungFault[F]) -> tuple[str, ...]:
        """The rules that the run of ``fault`` breaks in a way that the profile allows."""
        run, steps, checker = self.observed(fault.finding)
        reported = [*rule_violations(run.initial, steps, checker)]
        strict = rule_violations(run.initial, steps, replace(checker, profile=PAPER))
        names = {breach.rule.id for breach in strict if breach not in reported}
        # The rule lets a removed leader stay until its next heartbeat, which a shortened run lacks.
        if any(LEADER_WITHOUT_VOTE in signature.needs for signature in fault.signatures.own):
            names.add(removed_leader.id)
        return tuple(sorted(names & self.profile.weakened))

    def servers_like(self, finding: F, shape: ClusterShape) -> Servers[Any] | None:
        """Return a cluster of the size ``shape`` with the settings of ``finding`` and all checks;
        None if it does not start."""
        return None

    @abstractmethod
    def confirmed(self, run: Run[Any]) -> RungFault[F]:
        """Return the fault of a run on `servers_like`, after an independent replay."""

    # --- running a rung ------------------------------------------------------------------------

    def run(
        self, rung: Rung, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool = False
    ) -> RungResult[F]:
        """Return the result of `search` without the faults that fallbacks clear. Those fallbacks
        stay in force, and if no other fault is left, the search is repeated under them."""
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
        """Add the fallbacks that ``fault`` needs, and return whether the profile has changed."""
        profile = self.profile
        self.uncleared(fault)
        return self.profile != profile

    def uncleared(self, fault: RungFault[F]) -> RungFault[F] | None:
        """Add the fallbacks that ``fault`` needs. Return None if they clear it, else the fault."""
        return None if self.clears(fault) else fault

    def clears(self, fault: RungFault[F]) -> bool:
        """Try to switch to a profile that allows ``fault`` and all faults cleared before, and
        return whether there is such a profile. If only the combination fails, note it in
        `uncombined`."""
        if not (self.may_clear(fault.names[0]) or fault.names[0] in self.profile.weakened):
            return False  # or else all choices for the earlier faults would be tried
        start, faults = self._initial_profile or self.profile, (*self.tolerated, fault)
        violations = [
            Accusation(shown.names[0], partial(self.obeys, shown.finding)) for shown in faults
        ]
        found = clearing(start, self.fallbacks, violations)
        if found is not None and found != self.profile:
            self._initial_profile, self.profile, self.tolerated = start, found, faults
        name = fault.names[0]
        is_unexplained = found is None and self.tolerated and name not in dict(self.uncombined)
        alone = clearing(start, self.fallbacks, violations[-1:]) if is_unexplained else None
        if alone is not None and alone != start:  # or else it breaks only a side condition
            self.uncombined += ((name, alone),)
        return found is not None

    def complete(
        self, rung: Rung, known: frozenset[str], deadline: Deadline, *, stop_at_first: bool
    ) -> RungResult[F]:
        """Run ``rung``, and return all its faults that are neither ``known`` nor in the baseline.

        A search that ends at a fault is `run` again with that fault ignored, so that it hides no
        other. An interrupt or the deadline gives an incomplete result.
        """
        started = time.monotonic()
        last: RungResult[F] = RungResult(rung=rung)
        faults: list[RungFault[F]] = []
        try:
            with enforced(deadline):
                while True:
                    last = self.run(rung, known, deadline, goes_on=not stop_at_first)
                    new = [
                        self.with_signatures(fault) for fault in last.faults if fault.is_new(known)
                    ]
                    faults += new
                    known = known.union(*(fault.labels for fault in last.faults))
                    unsafe = (fault for fault in new if not fault.is_safe)
                    is_found = stop_at_first and not all(map(self.accepting_entries, unsafe))
                    if is_found or last.has_gone_on or not new:
                        break
                    deadline.check()
                if not rung.steps:
                    faults = [self.shortest(fault, deadline) for fault in faults]
        except KeyboardInterrupt as interrupt:
            last = replace(last, incomplete=f"stopped by {deadline.interrupted(interrupt)}")
        if last.faults and not last.has_gone_on and deadline.ended is None:
            is_failure = last.faults[0].names[0] == TOTALITY
            why = "a server failed on a step" if is_failure else "stopped at the first finding"
            last = replace(last, incomplete=why)
        # Explorations cannot pass over a known finding as runs do.
        return replace(
            last,
            faults=tuple(fault for fault in faults if not self.accepting_entries(fault)),
            known=last.known.union(*map(self.accepting_entries, faults)),
            seconds=time.monotonic() - started,
        )
