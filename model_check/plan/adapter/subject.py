"""An implementation behind an adapter as the subject of ``raft-ref conform``.

The *subject* is the Raft under test, and its *adapter* the program through which the checker steps
it. A *fallback* is a harmless deviation from Raft's rules, which is allowed once a run shows it.
The *baseline* is the user's list of accepted findings, and the *base* the build before a change.

`adapter_subject` runs the adapter's self-test, and yields an `AdapterSubject`. Its `search` hands
each search to `AdapterSearches`. The rest of the class has three jobs:

- It handles a failure of the adapter itself. Explorations are skipped from then on, and
  nondeterminism ends the check.
- It decides whether a finding counts: a fallback may clear it (`uncleared`), and the baseline or
  the base may accept it (`with_signatures`, `is_shown_by`).
- It shortens and confirms runs, on servers that start like those of the run. A known bug gets less
  effort (`shortened_finding`).
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, replace
from functools import partial
from typing import Any, Protocol, Self, cast

from model_check.encoding.messages import AdapterMessage
from model_check.findings.crashes import failure_key
from model_check.findings.signature import Signature, covering
from model_check.kernel.monitor import TOTALITY
from model_check.kernel.node import ExternalFailure
from model_check.plan.adapter.accepted import (
    has_new_breach,
    shortest_run_to_consequence,
    with_accepted_breaches,
)
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.adapter.results import confirmed_search_finding, search_finding
from model_check.plan.adapter.searches import AdapterSearches
from model_check.plan.adapter.setups import setup_like
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import ExhaustiveSearch, PlannedSearch
from model_check.plan.subject import NONDETERMINISM, ObservedRun
from model_check.simulator.against.comparison import BaseComparison
from model_check.simulator.consequences.guides import ClusterShape
from model_check.simulator.guided.variants import VariantRun
from model_check.simulator.run import Run
from model_check.stepped.confirming.determinism import NotDeterministic, diagnosed
from model_check.stepped.confirming.fallbacks import first_breach, is_cleared
from model_check.stepped.confirming.finding import (
    ReplayedViolation,
    first_rule_violation,
    monitored_steps,
)
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.reuse import end_idle_processes, start_reusable
from model_check.stepped.protocol.speed import SPEED
from model_check.stepped.self_test.checks import self_test
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.against import compare_finding
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, OutOfTime, enforced
from raft_ref.support.text import printable
from spec.monitor.checker import RuleChecker
from spec.monitor.fallbacks import open_question
from spec.monitor.profiles import REPLACING, Profile


class KnownBugs(Protocol):
    """The documented bugs of an implementation; see `model_check.plan.known`."""

    def includes(
        self, finding: SearchFinding[ReplayedViolation], subject: AdapterSubject, deadline: Deadline
    ) -> bool:
        """Return whether a shortened ``finding`` is confirmed as known."""

    def stored_finding(
        self, run: Run[AdapterMessage], subject: AdapterSubject, deadline: Deadline
    ) -> SearchFinding[ReplayedViolation] | None:
        """Return the finding of a stored run that stands in for ``run``, if there is such a run."""


@dataclass
class AdapterSubject(DeclaredSubject):
    """An implementation behind an adapter; `adapter_subject` creates it."""

    failure: AdapterFailed | None
    """The first error of the adapter itself. After it, runs go on, but explorations are skipped.
    Nondeterminism replaces an earlier error, and ends the check."""
    seed: int = 0
    known_bugs: KnownBugs | None = None
    """The documented bugs, if the check gives them less time."""
    on_sight: Callable[[AdapterSetup, SearchFinding[ReplayedViolation]], None] | None = None
    """Gets the first violation of the random runs at once, also on a worker."""
    _has_old_crash_in_self_test = False
    """Whether a server crashed in the self-test, and a search has met that crash in the base too.
    """

    def shortfalls(self) -> Iterator[str]:
        """Yield the reasons to distrust a pass that the adapter's self-test has found, those
        that the adapter gives itself, and the question that a fallback may raise."""
        yield from map(printable, self.init.unconfirmed)
        if question := open_question(self.given.profile, self.profile):
            yield question
        if not self._has_old_crash_in_self_test:
            yield from (f"in the self-test, {shortfall}" for shortfall in self.tested.shortfalls)

    def learn_from(self, other: Self) -> None:
        """Merge what a worker's copy has learnt, including an error of the adapter."""
        super().learn_from(other)
        # If the copy has shown its first violation, this subject shows no further one.
        self.on_sight = other.on_sight and self.on_sight
        if self.is_deterministic and not other.is_deterministic:
            self.failure = other.failure
            self.is_deterministic = False
        self.failure = self.failure or other.failure
        self._has_old_crash_in_self_test |= other._has_old_crash_in_self_test

    def stop_if_nondeterministic(self, failed: ExternalFailure, deadline: Deadline) -> None:
        """End the check if ``failed`` is due to nondeterminism, and keep the step that differs as
        `failure`."""
        if not (self.is_deterministic and isinstance(failed, AdapterFailed)):
            return
        cause = diagnosed(failed)
        if isinstance(cause, NotDeterministic):
            self.failure = cause
            self.is_deterministic = False
            deadline.interrupted(OutOfTime(NONDETERMINISM))
        elif self.failure is failed:
            self.failure = cause  # so that it is not diagnosed again

    def obeys(self, counterexample: ReplayedViolation, profile: Profile) -> bool:
        """Whether ``profile`` allows the run of ``counterexample``. It does not if the adapter
        hides a field that a side condition of the profile reads."""
        return is_cleared(counterexample, self.given, self.tested.hidden, profile)

    def uncleared(
        self, finding: SearchFinding[ReplayedViolation]
    ) -> SearchFinding[ReplayedViolation] | None:
        """Allow the harmless deviations in the run of ``finding``, and return what remains, or
        None.

        A run may violate a property long after such a deviation. The finding then stays, and names
        the first broken rule that is not allowed.
        """
        counterexample = finding.counterexample
        # Each pass allows the deviation behind the first breach that is still reported.
        while (first := first_breach(counterexample)) and self.clears(search_finding(first)):
            checker = self._checker_of(counterexample)
            if counterexample.violation.property in self.profile.weakened:
                return None
            counterexample = ReplayedViolation(
                counterexample.run, first_rule_violation(counterexample.run, checker)
            )
        # A property that only restates a rule may be allowed although another rule is broken.
        if finding.names[0] in REPLACING and self.clears(finding):
            return None
        if counterexample is finding.counterexample:
            return finding
        return replace(
            finding, names=search_finding(counterexample).names, counterexample=counterexample
        )

    def search(
        self,
        search: PlannedSearch,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool = False,
    ) -> SearchResult[ReplayedViolation]:
        """Take the random or prepared runs of ``search``, or explore within its bounds."""
        if self.failure is not None and isinstance(search, ExhaustiveSearch):
            return SearchResult.skipped(search, "the adapter has failed")
        searches = self.searches
        try:
            if self.is_deterministic:
                result = searches.search(search, ignored, deadline, goes_on=goes_on)
                return self._with_old_marked(result)
        except KeyboardInterrupt as interrupt:  # as while a slow process is closed
            why = f"stopped by {deadline.interrupted(interrupt)}"
            return SearchResult(
                search=search, findings=(*searches.confirmed.values(),), incomplete=why
            )
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            self.stop_if_nondeterministic(failed, deadline)
        if not self.is_deterministic:
            findings = tuple(searches.confirmed.values())
            return SearchResult(
                search=search, findings=findings, incomplete=f"stopped by {NONDETERMINISM}"
            )
        # The adapter has failed, but a search that ends at its first finding may stop before that.
        if goes_on and not isinstance(search, ExhaustiveSearch):
            first = self.search(search, ignored, deadline)
            if first.findings:
                return first
        return SearchResult(search=search, incomplete="the adapter has failed")

    def complete(
        self,
        search: PlannedSearch,
        known: frozenset[str],
        deadline: Deadline,
        *,
        stop_at_first: bool,
    ) -> SearchResult[ReplayedViolation]:
        """Run ``search``, and return its new findings, with counts of the old violations."""
        if self.base is None:
            return super().complete(search, known, deadline, stop_at_first=stop_at_first)
        with closing(self.base):
            self.base.begin(deadline)
            result = super().complete(search, known, deadline, stop_at_first=stop_at_first)
            result = replace(result, old=self.base.old)
            # An exploration ignores a violation after its first run, so others are not compared.
            if isinstance(search, ExhaustiveSearch) and result.old:
                remarks = result.remark, "only one run to each old violation was compared"
                result = replace(result, remark="; ".join(filter(None, remarks)))
            # A crash (TOTALITY) in the self-test casts no doubt on a pass if the crash is old.
            if label := self.tested.failed_step:
                crash = Signature(TOTALITY, failure_key(label.partition(": ")[2]))
                self._has_old_crash_in_self_test |= crash in self.base.first_old
            # Forget the violations that this search has compared.
            self.base.begin(deadline)
        return result

    @property
    def searches(self) -> AdapterSearches:
        """The runner of this subject's searches, with the deviations that are allowed now."""
        return AdapterSearches(self, self.setup, self.init, self.tested)

    def _with_old_marked(
        self, result: SearchResult[ReplayedViolation]
    ) -> SearchResult[ReplayedViolation]:
        """Compare the findings of an exploration with the base. Runs are compared as they go."""
        if self.base is None or not isinstance(result.search, ExhaustiveSearch):
            return result
        marked = (
            replace(finding, is_old=self.is_shown_by(self.base, finding))
            for finding in result.findings
        )
        return replace(result, findings=tuple(marked))

    def observed(self, counterexample: ReplayedViolation) -> ObservedRun:
        """Return the run and steps of ``counterexample``, and a checker of the observable rules."""
        steps = [*monitored_steps(counterexample.run)]
        return ObservedRun(counterexample.run, steps, self._checker_of(counterexample))

    def _checker_of(self, finding: ReplayedViolation) -> RuleChecker:
        return self.setup.checker_of(finding.run, self.tested.hidden)

    def shortest(
        self, finding: SearchFinding[ReplayedViolation], deadline: Deadline
    ) -> SearchFinding[ReplayedViolation]:
        """Return ``finding`` with the simplest library settings, if its run has drawn none."""
        found = finding.counterexample
        settings = found.run.initial[0].settings
        if settings is None or settings.chosen or self.accepts(finding):
            return finding
        # The run is posed as a variant, so that `finding_of` replays and shortens it. Shortening
        # also simplifies the settings.
        name = found.violation.property
        actions = [moment.action for moment in found.run.moments]
        variant = VariantRun(
            Signature(violates=name),
            frozenset(),
            found.run.initial,
            cast("list[Any]", actions),
            None,
        )
        simpler = self.finding_of(variant, (), deadline)
        return simpler if simpler and simpler.labels == finding.labels else finding

    @property
    def start_seconds(self) -> float:
        """The mean time that the adapter has taken to start."""
        return SPEED.mean_start

    def shortened_finding(
        self,
        run: Run[Any],
        deadline: Deadline,
        confirmed: Callable[[Run[Any]], SearchFinding[ReplayedViolation]],
        *,
        is_hasty: bool = False,
    ) -> SearchFinding[ReplayedViolation]:
        """Return the shortened finding of ``run``. For a known bug, return the finding of its
        stored run, or else shorten with fewer attempts."""
        if known := self.known_bugs:
            with deadline.interruptible():  # the finding must not be lost
                deadline.check()
                if stored := known.stored_finding(run, self, deadline):
                    return stored
                found = super().shortened_finding(run, deadline, confirmed, is_hasty=True)
                if deadline.ended or self.is_known(self.with_signatures(found), deadline):
                    return found
        return super().shortened_finding(run, deadline, confirmed, is_hasty=is_hasty)

    def show_early(self, confirm: Callable[[], SearchFinding[ReplayedViolation]]) -> None:
        """Give the first violation to `on_sight`. Each further one would cost a new process."""
        on_sight = self.on_sight
        self.on_sight = None
        if on_sight:
            on_sight(self.setup, confirm())

    def is_known(self, finding: SearchFinding[ReplayedViolation], deadline: Deadline) -> bool:
        """Whether ``finding`` is confirmed as one of the `known_bugs`."""
        return self.known_bugs is not None and self.known_bugs.includes(finding, self, deadline)

    def with_signatures(
        self, finding: SearchFinding[ReplayedViolation]
    ) -> SearchFinding[ReplayedViolation]:
        """Return ``finding`` with its signatures, and with its accepted breaches marked."""
        return with_accepted_breaches(finding, self.setup, self._checker_of(finding.counterexample))

    def is_shown_by(
        self,
        other: BaseComparison,
        finding: SearchFinding[ReplayedViolation],
        *,
        with_breaches: bool = False,
    ) -> bool:
        """Whether an ``other`` build shows ``finding``, in its run or a variation of it. If
        ``with_breaches`` is set, that build must also show every breach in the run."""
        found = finding.counterexample
        setup = replace(setup_like(self.setup, found.run.initial), base=other)
        is_old, old_breaches = compare_finding(
            setup, found, self._checker_of(found), is_thorough=True
        )
        lacks_breach = len(old_breaches) < len(finding.signatures.breaches)
        return is_old and not (with_breaches and lacks_breach)

    def finding_of(
        self, variant: VariantRun, known: Sequence[Signature], deadline: Deadline
    ) -> SearchFinding[ReplayedViolation] | None:
        """Replay, shorten and confirm ``variant``, another run to a reported violation. Return its
        finding, or None if it does not recur, is ``known``, or is an allowed deviation."""
        setup = setup_like(self.setup, variant.initial)
        setup = replace(setup, baseline=(*self.baseline, *known))
        try:
            with closing(AdapterServers(setup)) as servers:
                if (run := variant.taken_on(servers)) is None:
                    return None
                confirmed = partial(confirmed_search_finding, setup)
                finding = self.shortened_finding(run, deadline, confirmed)
            finding = self.with_signatures(finding)
        except AdapterFailed as failed:
            self.failure = self.failure or failed
            self.stop_if_nondeterministic(failed, deadline)
            return None
        is_known = all(
            covering(setup.baseline, signature) for signature in finding.signatures.of_finding
        )
        return None if is_known or finding.is_old or self.clears(finding) else finding

    def servers_like(
        self, counterexample: ReplayedViolation, shape: ClusterShape
    ) -> AdapterServers | None:
        """Start a cluster of the size ``shape`` at the initial term and index of
        ``counterexample``. Return None if the adapter does not support that size."""
        if self.fixed_servers not in (None, shape.servers):
            return None
        try:
            return AdapterServers(setup_like(self.setup, counterexample.run.initial, shape))
        except AdapterFailed:
            if shape.servers == len(counterexample.run.initial):
                raise
            return None

    def confirmed(self, run: Run[AdapterMessage]) -> SearchFinding[ReplayedViolation]:
        """Return the finding of ``run``, after repeating it on a new process."""
        return confirmed_search_finding(setup_like(self.setup, run.servers.initial), run)

    def is_accepted_consequence(
        self, finding: SearchFinding[ReplayedViolation], deadline: Deadline
    ) -> bool:
        """Whether the run of ``finding`` can be shortened to an accepted finding that has the same
        consequence, and none of the new breaches."""
        if deadline.ended or not ((self.base or self.baseline) and has_new_breach(finding)):
            return False
        if (shortest := shortest_run_to_consequence(finding, self.setup, deadline)) is None:
            return False
        with deadline.finishing():
            part = self.confirmed(shortest)
        part = self.with_signatures(part)
        return self.accepts(part) and not has_new_breach(part)


@contextmanager
def adapter_subject(
    setup: AdapterSetup, deadline: Deadline, seed: int = 0
) -> Iterator[AdapterSubject]:
    """Self-test the adapter of ``setup``, and yield its implementation as a subject.

    Raises:
        AdapterFailed: if the self-test shows that no run can be played on it.
        OutOfTime: at the deadline.
    """
    with enforced(deadline), deadline.phase("testing the adapter"):
        tested = self_test(setup.adapter, deadline, start=start_reusable)
    if tested.failure or tested.failed_step or tested.custom_failure:
        end_idle_processes()  # they may be damaged
    if tested.failure is not None and not tested.can_be_played:
        raise tested.failure
    assert tested.init is not None
    setup = setup.declaring(tested.init.features)
    if setup.base:
        setup.base.begin(deadline)
    yield AdapterSubject(setup, tested.init, tested, tested.failure, seed)
