"""`Subject`, the base class of the Raft under test, which wraps each search in two loops.

Its subclasses are a Python step function and a Raft behind an adapter. The *profile* is the set of
deviations from the paper's rules that are allowed now. A *fallback* is a harmless deviation that is
added to it when a run first shows it. A *label* names a kind of violation.

The plan calls `Subject.complete`, which calls `run`, which calls the subclass's `search`:

- `search` runs the search once, and may end at its first finding.
- `run` tries to clear each finding with a fallback (`clears`). If that changes the profile and
  leaves no finding, it searches again under the new profile.
- `complete` calls `run` again with the found labels ignored, so that one finding hides no other. At
  the end, it drops the accepted findings.

The other methods are mostly hooks by which a subclass describes itself to the verdict and to the
search for consequences.
"""

import time
from abc import ABC, abstractmethod
from collections.abc import Callable, Collection, Iterator, Sequence
from contextlib import nullcontext
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple, Self

from model_check.adequacy import OF_SEARCH, Adequacy, adequacy
from model_check.findings.conditions import LEADER_WITHOUT_VOTE
from model_check.findings.consequence import CLIENT_ANSWERS, SPOILS_ANSWERS
from model_check.findings.signature import Baseline, Signature, covering
from model_check.kernel.counterexample import Replay
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from model_check.plan.claims import FindingClaims
from model_check.plan.plan import plan_of, with_servers
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import Depth, PlannedSearch, RandomRuns, SubjectKind, simulates_quorums
from model_check.raft.mutants import MUTANTS
from model_check.raft.setup import NetworkName
from model_check.scenes import Scene
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.consequences.guides import ClusterShape
from model_check.simulator.guided.variants import VariantRun
from model_check.simulator.run import Run
from model_check.simulator.servers import Servers
from model_check.simulator.shorten import shortened_within
from model_check.support.deadline import Deadline, enforced
from model_check.support.garbage import COLLECTOR
from spec.extensions.membership.rules import removed_leader
from spec.milestones import RaftMilestone
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import FALLBACKS, Fallbacks, ViolatingRun, clearing
from spec.monitor.profiles import PAPER, Profile
from spec.monitor.run import MonitoredStep, rule_violations

NONDETERMINISM = "nondeterminism"
"""The reason why a check has ended early, as in "stopped by ..."."""
SHARE_AFTER_HARMLESS = 0.05
"""With ``stop_at_first``, the share of a simulation that is still run after a finding that risks no
data, to look for a worse finding. The check has failed already, so no pass relies on it."""
STARTS_AFTER_SHORTENING = 6
MOST_SPARED_SHARE = 0.25
"""Shortening leaves time to confirm and locate its run: that of this many starts of the adapter,
but at most this share of the budget."""


class ObservedRun(NamedTuple):
    """A run, its steps, and the checker of all rules that bind its servers."""

    run: Replay[Any, Any, Any, Any]
    steps: Sequence[MonitoredStep | None]
    checker: RuleChecker


class Subject[CounterexampleT](ABC):
    """The Raft under test. Workers get copies of it, which `learn_from` merges back."""

    kind: SubjectKind
    profile: Profile = PAPER
    features: frozenset[str] = frozenset()
    """The features that it is checked with; ``async_disk`` counts as one."""
    seed: int = 0
    simulates: bool = False
    """Whether its adapter takes random runs by itself; see `model_check.stepped.simulation`."""
    minor_promises: frozenset[str] = frozenset()
    """The labels of its library's promises whose breach risks no data."""
    fixed_servers: int | None = None
    """The only number of servers with which it may be started; None for any."""
    allow_untested: frozenset[str] = frozenset()
    """The main properties that the user does not require to be tested."""
    added: tuple[PlannedSearch, ...] = ()
    """The searches that the user adds. They come first."""
    is_unit_test: bool = False
    """Whether a failure should come soon: ``stop_at_first`` also ends the check at a finding that
    risks no data, and ``quick`` searches only briefly for consequences."""
    why_unsearchable: str | None = None
    """The reason why no search could test it, if that is known beforehand."""
    network: NetworkName = "replayable"
    fallbacks: Fallbacks = FALLBACKS
    baseline: Baseline = ()
    base: BaseComparison | None = None
    """The comparison with the build from before a change, whose violations do not count."""
    claims: FindingClaims | None = None
    """The violations that parallel searches are about to report; set only in a worker's copy."""
    tolerated: tuple[SearchFinding[CounterexampleT], ...] = ()
    """The findings that caused fallbacks to be added to `profile`."""
    uncombined: tuple[tuple[str, Profile], ...] = ()
    """The names of the violations that some deviation would allow, if it were known to be safe with
    the fallbacks in force. Each comes with the profile that allows it alone."""
    is_deterministic: bool = True
    """False once the same inputs have had different results, which ends the check."""
    _initial_profile: Profile | None = None
    """The profile before the first fallback was added; None until then."""

    @abstractmethod
    def search(
        self,
        search: PlannedSearch,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool = False,
    ) -> SearchResult[CounterexampleT]:
        """Run ``search`` once, without reporting the ``ignored`` labels.

        The search ends at the first finding. If it ``goes_on`` and its kind allows that, it runs to
        its end, or until a fallback is added.
        """

    @abstractmethod
    def obeys(self, counterexample: CounterexampleT, profile: Profile) -> bool:
        """Whether ``profile`` fits the subject, and tolerates what ``counterexample`` violates."""

    def shortest(
        self, finding: SearchFinding[CounterexampleT], deadline: Deadline
    ) -> SearchFinding[CounterexampleT]:
        """Return an exploration's ``finding`` with the shortest run that a small search finds."""
        return finding

    def with_signatures(
        self, finding: SearchFinding[CounterexampleT]
    ) -> SearchFinding[CounterexampleT]:
        """Return ``finding`` with its signatures. The findings of a core have none."""
        return finding

    def accepting_entries(self, finding: SearchFinding[CounterexampleT]) -> frozenset[int]:
        """Return the positions of the baseline entries that together cover all signatures of
        ``finding``. The set is empty if the finding is new."""
        entries = [
            covering(self.baseline, signature) for signature in finding.signatures.of_finding
        ]
        return frozenset[int]().union(*entries) if all(entries) else frozenset()

    def accepts(self, finding: SearchFinding[CounterexampleT]) -> bool:
        """Return whether ``finding`` is in the baseline, or the base shows it too."""
        return finding.is_old or bool(self.accepting_entries(finding))

    def finding_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> SearchFinding[CounterexampleT] | None:
        """Return the shortened and confirmed finding of ``variant``, another run to a reported
        violation; None if ``known`` covers it, or the subject has no signatures."""
        return None

    def stop_if_nondeterministic(self, failed: ExternalFailure, deadline: Deadline) -> None:
        """End ``deadline``, and so the check, if ``failed`` is due to nondeterminism."""
        return

    def learn_from(self, other: Self) -> None:
        """Take over what a copy has found out about the subject while it ran a search."""
        for finding in other.tolerated:
            self.clears(finding)
        self.uncombined = tuple(dict((*self.uncombined, *other.uncombined)).items())

    def adopted(
        self, result: SearchResult[CounterexampleT], other: Self
    ) -> SearchResult[CounterexampleT]:
        """Merge the worker's copy ``other`` of this subject, and return the worker's ``result``. A
        finding that the copy has cleared is put back if its fallback conflicts with this
        subject's."""
        self.learn_from(other)
        findings = (
            self.with_signatures(finding) for finding in other.tolerated if not self.clears(finding)
        )
        return replace(result, findings=(*findings, *result.findings))

    def plan(self, depth: Depth) -> tuple[PlannedSearch, ...]:
        """Return the searches of its check at ``depth``."""
        if self.why_unsearchable:
            return ()
        searches = plan_of(self.kind, depth, self.features, simulates=self.simulates)
        if self.fixed_servers:
            searches = with_servers(searches, self.fixed_servers)
        return (*self.added, *searches)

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

    def remedy_for(self, name: str) -> str | None:
        """Return what the user can do if the event or feature ``name`` has no effect, if known."""
        return None

    def adequacy(self, reached: Collection[str], remedy: str) -> Adequacy:
        """Return what searches that have ``reached`` these milestones leave untested."""
        return adequacy(OF_SEARCH, reached, remedy, allowed=self.allow_untested)

    def report_adequacy(self, reached: Collection[str]) -> Adequacy:
        """Return what is untested since the subject has not reported it. A core hides nothing."""
        return Adequacy()

    def scene_adequacy(self, missed: Sequence[Scene]) -> Adequacy:
        """Return what the ``missed`` scenes leave untested. A core's plan rests on explorations."""
        return Adequacy()

    @property
    def _ruled_out(self) -> Collection[str]:
        """The main properties that cannot fail with the number of servers that the user gave."""
        return OF_SEARCH if self.fixed_servers == 1 else ()

    def shortfalls(self) -> Iterator[str]:
        """Yield any further reasons why a check without findings is inconclusive."""
        return iter(())

    def invisible(self) -> frozenset[str]:
        """Return the mutants that the searches could miss in this subject, since its
        profile weakens the rule by which they are found."""
        weakened = self.profile.weakened
        return frozenset(bug.id for bug in MUTANTS.values() if bug.breaks in weakened)

    # --- what a search for consequences needs ---------------------------------------------------

    @abstractmethod
    def observed(self, counterexample: CounterexampleT) -> ObservedRun:
        """The run of ``counterexample`` as the rules see it."""

    def tolerated_in(self, finding: SearchFinding[CounterexampleT]) -> tuple[str, ...]:
        """The rules that the run of ``finding`` breaks in a way that the profile allows."""
        run, steps, checker = self.observed(finding.counterexample)
        reported = [*rule_violations(run.initial, steps, checker)]
        strict = rule_violations(run.initial, steps, replace(checker, profile=PAPER))
        names = {breach.rule.id for breach in strict if breach not in reported}
        # The rule lets a removed leader stay until its next heartbeat, which a shortened run lacks.
        if any(
            LEADER_WITHOUT_VOTE in signature.needs for signature in finding.signatures.of_finding
        ):
            names.add(removed_leader.id)
        return tuple(sorted(names & self.profile.weakened))

    def servers_like(
        self, counterexample: CounterexampleT, shape: ClusterShape
    ) -> Servers[Any] | None:
        """Return a cluster of the size ``shape`` with the settings of ``counterexample`` and all
        checks; None if it does not start."""
        return None

    @abstractmethod
    def confirmed(self, run: Run[Any]) -> SearchFinding[CounterexampleT]:
        """Return the finding of a run on `servers_like`, after an independent replay."""

    @property
    def start_seconds(self) -> float:
        """The time that a new process of its servers takes to start, if they need one."""
        return 0

    def shortened_finding(
        self,
        run: Run[Any],
        deadline: Deadline,
        confirmed: Callable[[Run[Any]], SearchFinding[CounterexampleT]],
        *,
        is_hasty: bool = False,
    ) -> SearchFinding[CounterexampleT]:
        """Return the finding of ``run``, shortened until the deadline and then ``confirmed``."""
        most = MOST_SPARED_SHARE * (deadline.seconds or 0)
        with deadline.sparing(min(STARTS_AFTER_SHORTENING * self.start_seconds, most)):
            shortest, is_minimal = shortened_within(run, deadline, is_hasty=is_hasty)
        with deadline.finishing():
            return replace(confirmed(shortest), is_shortened=is_minimal)

    def show_early(self, confirm: Callable[[], SearchFinding[CounterexampleT]]) -> None:
        """Note a violation that a search has just met. ``confirm`` returns it, unshortened."""
        return

    def is_known(self, finding: SearchFinding[CounterexampleT], deadline: Deadline) -> bool:
        """Whether ``finding`` is a known bug, and this check gives such bugs less time."""
        return False

    def is_accepted_consequence(
        self, finding: SearchFinding[CounterexampleT], deadline: Deadline
    ) -> bool:
        """Whether the run of ``finding`` can be shortened to an accepted finding that has the same
        consequence, and none of the new breaches."""
        return False

    # --- running a search ------------------------------------------------------------------------

    def run(
        self,
        search: PlannedSearch,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool = False,
    ) -> SearchResult[CounterexampleT]:
        """Return the result of `search` without the findings that fallbacks clear. Those fallbacks
        stay in force, and if no other finding is left, the search is repeated under them."""
        # After a violation such as two leaders, wrong answers to clients are no separate finding.
        ignored = ignored if ignored.isdisjoint(SPOILS_ANSWERS) else ignored | {CLIENT_ANSWERS}
        while True:
            profile = self.profile
            result = self.search(search, ignored, deadline, goes_on=goes_on)
            with deadline.finishing() if result.findings else nullcontext():
                findings = tuple(filter(None, map(self.uncleared, result.findings)))
            if self.profile == profile:
                return result
            if findings:
                return replace(result, findings=findings, has_gone_on=False)

    def may_clear(self, name: str) -> bool:
        """Whether a fallback weakens the property or rule of this name."""
        return name in Profile("", (*self.fallbacks,)).weakened

    def takes_fallback(self, finding: SearchFinding[CounterexampleT]) -> bool:
        """Add the fallbacks that ``finding`` needs, and return whether the profile has changed."""
        profile = self.profile
        self.uncleared(finding)
        return self.profile != profile

    def uncleared(
        self, finding: SearchFinding[CounterexampleT]
    ) -> SearchFinding[CounterexampleT] | None:
        """Add the fallbacks that ``finding`` needs, and return it unless they clear it."""
        return None if self.clears(finding) else finding

    @property
    def unexplored_rules(self) -> frozenset[str]:
        """The rules of `uncombined` whose deviations are not yet among the allowed ones."""
        # `borrowed` has the deviations of which a profile takes only the side conditions.
        allowed = {it.id for it in (*self.profile.safety_deviations, *self.profile.borrowed)}
        return frozenset(
            rule
            for rule, alone in self.uncombined
            if not {it.id for it in (*alone.safety_deviations, *alone.borrowed)} <= allowed
        )

    def clears(self, finding: SearchFinding[CounterexampleT]) -> bool:
        """Try to switch to a profile that allows ``finding`` and all findings cleared before, and
        return whether there is such a profile.

        The profile is built anew from `_initial_profile`, since not all deviations may be combined.
        For example, an earlier finding needed the deviation A, and this one needs B. If A and B are
        known to be safe together, both become allowed. If not, the finding stays, and is noted in
        `uncombined`.
        """
        if not (self.may_clear(finding.names[0]) or finding.names[0] in self.profile.weakened):
            # No deviation concerns this violation, so the search for a profile is skipped.
            return False
        start = self._initial_profile or self.profile
        findings = (*self.tolerated, finding)
        violations = [*map(self._violating_run, findings)]
        found = clearing(start, self.fallbacks, violations)
        if found is not None and found != self.profile:
            self._initial_profile = start
            self.profile = found
            self.tolerated = findings
        name = finding.names[0]
        # If the finding cannot be cleared with the earlier ones, see whether it could be alone.
        is_unexplained = found is None and self.tolerated and name not in dict(self.uncombined)
        alone = clearing(start, self.fallbacks, violations[-1:]) if is_unexplained else None
        # If the initial profile allows the finding, it breaks only a side condition of a fallback.
        if alone is not None and alone != start:
            self.uncombined += ((name, alone),)
        return found is not None

    def would_clear(self, finding: SearchFinding[CounterexampleT]) -> bool:
        """Whether `clears` would allow ``finding``. The profile stays as it is."""
        if not self.may_clear(finding.names[0]):
            return False
        violations = [*map(self._violating_run, (*self.tolerated, finding))]
        start = self._initial_profile or self.profile
        return clearing(start, self.fallbacks, violations) is not None

    def _violating_run(self, finding: SearchFinding[CounterexampleT]) -> ViolatingRun:
        return ViolatingRun(finding.names[0], partial(self.obeys, finding.counterexample))

    def complete(
        self,
        search: PlannedSearch,
        known: frozenset[str],
        deadline: Deadline,
        *,
        stop_at_first: bool,
    ) -> SearchResult[CounterexampleT]:
        """Run ``search``, and return all its findings that are neither ``known`` nor in the
        baseline.

        A search that ends at a finding is `run` again with that finding ignored, so that it hides
        no other. An interrupt or the deadline gives an incomplete result.
        """
        started = time.monotonic()
        planned = search
        last: SearchResult[CounterexampleT] = SearchResult(search=search)
        findings: list[SearchFinding[CounterexampleT]] = []
        try:
            with enforced(deadline):
                while True:
                    COLLECTOR.collect_if_grown()
                    last = self.run(search, known, deadline, goes_on=not stop_at_first)
                    with deadline.finishing():
                        new = [
                            self.with_signatures(finding)
                            for finding in last.findings
                            if finding.is_new(known)
                        ]
                        findings += new
                    known = known.union(*(finding.labels for finding in last.findings))
                    # With `stop_at_first`, a harmless finding ends only a unit test. Other checks
                    # repeat the search, to look for a worse finding.
                    final = (finding for finding in new if not finding.may_precede_worse)
                    grave = (finding for finding in new if not finding.only_refuses_reads)
                    ending = grave if self.is_unit_test else final
                    is_found = stop_at_first and not all(map(self.accepts, ending))
                    if is_found or last.has_gone_on or not new:
                        break
                    deadline.check()
                    # After a new harmless finding, the simulation is repeated only briefly.
                    if (
                        stop_at_first
                        and simulates_quorums(planned)
                        and not all(map(self.accepts, new))
                    ):
                        search = planned.scaled(SHARE_AFTER_HARMLESS)
                        known |= self.minor_promises  # only a worse finding is wanted
                if not isinstance(search, RandomRuns):
                    findings = [self.shortest(finding, deadline) for finding in findings]
        except KeyboardInterrupt as interrupt:
            last = replace(last, incomplete=f"stopped by {deadline.interrupted(interrupt)}")
        if last.findings and not last.has_gone_on and deadline.ended is None:
            is_failure = last.findings[0].names[0] == TOTALITY
            why = "a server failed on a step" if is_failure else "stopped at the first finding"
            last = replace(last, incomplete=why)
        # Random runs pass over accepted violations, but explorations report them: drop them here.
        return replace(
            last,
            findings=tuple(finding for finding in findings if not self.accepts(finding)),
            accepted=last.accepted.union(*map(self.accepting_entries, findings)),
            seconds=time.monotonic() - started,
        )
