"""Searches for a run of a real cluster that shows a bug in a Raft that is to be proved.

`RunFinder.before_proof` tries small runs briefly, which shows most bugs sooner than a proof fails.
`RunFinder.for_failed_goals` also tries the sizes that the source and a failed proof suggest.

A finding is a run of the unchanged adapter that the usual monitor rejects, and that a new process
repeats. If a run only shows a known, harmless deviation from the paper, that deviation is allowed
and the search begins again.
"""

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import dataclass, replace
from functools import cached_property

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import target_of
from model_check.conform.after_proof.aims import BRIEF_AIM, aim_of
from model_check.conform.after_proof.constants import constants_of
from model_check.conform.after_proof.leaping import LeapingServers
from model_check.conform.after_proof.lines import combined_location
from model_check.conform.locations import LEAST_SECONDS, with_locations
from model_check.conform.observer import CheckObserver
from model_check.conform.stepped import SteppedOutcome, outcome_of_failure, outcome_of_search
from model_check.encoding.messages import AdapterMessage
from model_check.findings.location import CauseLocation
from model_check.locating.locator import Locator
from model_check.locating.stepped_evidence import SteppedRecorder
from model_check.plan.adapter.setups import setup_for
from model_check.proof.adapter.goals import RULES
from model_check.proof.adapter.result import SizeProof
from model_check.simulator.aimed.aim import Aim
from model_check.simulator.aimed.leaps import unfolded_run
from model_check.simulator.aimed.search import AimedCluster, AimedSearch, checked_work
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.stepped.confirming.determinism import NotDeterministic, NotRepeated
from model_check.stepped.confirming.fallbacks import clear
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.garbage import without_garbage_collection
from model_check.support.stop_reason import limit_of
from spec.monitor.fallbacks import FallbackChoice, fallbacks_for, with_conditional
from spec.monitor.profiles import Profile
from spec.properties import FIGURE_3, PROPERTY_NAMES
from spec.rules import RULES_BY_ID

SEARCH_WORK = 100_000
"""The work, in steps on a short log, after which the search for failed goals gives up. A limit on
time would let the verdict depend on the speed of the machine."""
BRIEF_WORK = 3_000
"""The same before the proof, for the smallest cluster."""
SHORTENING_SECONDS = 6.0
"""The time limit on shortening a run, once with its leaps and once without."""
MOST_SHORTENED_WORK = 3_000
"""The `checked_work` above which the leaps of a run are not shortened: few attempts would end."""
LARGER_CLUSTER_SHARE = 0.4
"""The work for each further cluster, relative to the smallest. Its runs are harder to read."""
LARGER_AIMED_SHARE = 0.15
"""The same after a failed proof. Few bugs need both a large size and a large cluster."""
_OUTSIDE_THE_PROOF = frozenset({*RULES_BY_ID, *PROPERTY_NAMES} - {*RULES, *FIGURE_3})


class UnrepeatedViolation(Exception):
    """A run has violated the rule or property that is the argument, but does not do so again."""


@dataclass(frozen=True, kw_only=True)
class RunFinder:
    """The searches on the adapter of ``setup``. Each returns the outcome of a run that violates a
    rule or a property, with its location; None if it finds none within its limits."""

    setup: AdapterSetup
    session: BuildSession
    observer: CheckObserver
    deadline: Deadline
    seed: int = 0
    limit: Profile | None = None
    """The profile that decides which deviations a search may allow by itself."""

    def before_proof(self, size: int, *, is_smallest: bool = True) -> SteppedOutcome | None:
        """Search a cluster of this ``size`` briefly, only for what a proof would exclude.

        Raises:
            UnrepeatedViolation: if a run has a violation that a new process does not show.
            AdapterFailed: if the adapter is at fault.
        """
        work = BRIEF_WORK * (1 if is_smallest else LARGER_CLUSTER_SHARE)
        search = _RunSearch(self, {size: BRIEF_AIM}, _OUTSIDE_THE_PROOF, work)
        try:
            return self._outcome(search, [SizeProof("", size)])
        except NotRepeated, NotDeterministic:
            if search.violated:
                raise UnrepeatedViolation(search.violated) from None
            raise

    def for_failed_goals(self, proofs: Sequence[SizeProof]) -> SteppedOutcome | None:
        """Search the cluster of each of these failed ``proofs``. A fault of the adapter is an
        outcome, too."""
        goals = {goal.rule for proof in proofs for goal in proof.failed}
        # The breach of a rule that safety does not need would not explain the failed proof.
        ignored = {rule.id for rule in RULES_BY_ID.values() if rule.serves_liveness} - goals
        search = _RunSearch(self, self._aims(proofs), frozenset(ignored), SEARCH_WORK)
        try:
            return self._outcome(search, proofs)
        except AdapterFailed as fault:
            return outcome_of_failure(self.setup, fault)

    @cached_property
    def _sources(self) -> list[str]:
        """The files of the Raft and its adapter, as far as they are known."""
        adapter = self.setup.adapter
        try:
            build = target_of(adapter).probed_for_locating(adapter, self.session)
        except TargetError, AdapterFailed, OSError:  # the search or the locating says why
            return []
        return [str((build.root / name).resolve()) for name in build.table.sources]

    def _aims(self, proofs: Sequence[SizeProof]) -> dict[int, Aim]:
        smallest = min(proof.servers for proof in proofs)
        return {
            proof.servers: aim_of(
                proof,
                constants_of(proof, self._sources),
                1 if proof.servers == smallest else LARGER_AIMED_SHARE,
            )
            for proof in proofs
        }

    def _outcome(self, search: _RunSearch, proofs: Sequence[SizeProof]) -> SteppedOutcome | None:
        deadline = self.deadline
        limit = self.limit or target_of(self.setup.adapter).limiting_profile
        choice = FallbackChoice(self.setup.profile, with_conditional(fallbacks_for(limit)))
        try:
            with self.observer.status("searching for a run to a bug"):
                result = search.result(self.setup, choice)
        except KeyboardInterrupt as interrupt:
            if not isinstance(interrupt, OutOfTime) or deadline.left == 0:
                deadline.interrupted(interrupt)
            return None
        outcome = outcome_of_search(result)
        if not outcome.target.has_sources:
            return outcome
        (proof,) = (proof for proof in proofs if proof.servers == len(result.run.initial))
        with self.observer.status("locating the finding in the source"):
            locations = _locations(result, proof, self.session, deadline)
            return with_locations(outcome, locations, deadline)


class _RunSearch:
    """One search of ``finder`` with these ``aims``, which are given by their number of servers.
    It does not check the ``ignored`` rules and properties, and gives up after this ``work``."""

    def __init__(
        self, finder: RunFinder, aims: Mapping[int, Aim], ignored: frozenset[str], work: float
    ) -> None:
        self._aims = aims
        self._ignored = ignored
        self._deadline = finder.deadline
        self._seed = finder.seed
        self._work = work
        """The work that each attempt may take."""
        self._may_leap = any(aim.sizes for aim in aims.values())
        self._is_guided = True
        self.violated = ""
        """The name of the violation that is being confirmed."""

    def result(self, setup: AdapterSetup, choice: FallbackChoice) -> ReplayResult:
        """Return the first finding that no deviation of ``choice`` allows.

        Raises:
            OutOfTime: if the search ends without one.
            AdapterFailed: if the adapter is at fault.
        """
        while True:
            setup = replace(setup, profile=choice.profile)
            try:
                own, reader, finding = self._finding(setup)
            except AdapterFailed as failed:
                is_varying = isinstance(failed, NotRepeated | NotDeterministic)
                if self._may_leap:
                    self._may_leap = False  # a leap or a checkpoint may be at fault
                elif is_varying and self._is_guided and not self.violated:
                    self._is_guided = False  # a Raft that reads a clock cannot resume a run
                else:
                    raise
                continue
            clear(choice, finding, own, reader.hidden)
            if choice.profile == setup.profile:
                return ReplayResult.of(own, reader, finding.run, finding.breach)

    def _finding(self, setup: AdapterSetup) -> tuple[AdapterSetup, StepReader, ReplayedViolation]:
        """Return a shortened and confirmed finding, after the setup and reader of its cluster."""
        self.violated = ""
        with ExitStack() as stack:
            run = self._violating_run(setup, stack)
            self.violated = run.label
            plain = stack.enter_context(closing(AdapterServers(self._setup(setup, len(run.nodes)))))
            run = self._short_run_on(plain, run)
        own = plain.given.declaring(plain.reader.init.features)
        with self._deadline.finishing():
            return own, plain.reader, confirmed(own, run)

    def _setup(self, setup: AdapterSetup, servers: int) -> AdapterSetup:
        return setup_for(setup, replace(setup.space.bounds, servers=servers), self._ignored)

    @without_garbage_collection()
    def _violating_run(self, setup: AdapterSetup, stack: ExitStack) -> Run[AdapterMessage]:
        """Start the clusters, which last as long as ``stack``, and search them."""
        kind = LeapingServers if self._may_leap else AdapterServers
        clusters = [
            AimedCluster(stack.enter_context(closing(kind(self._setup(setup, size)))), aim)
            for size, aim in self._aims.items()
        ]
        check = self._deadline.check
        search = AimedSearch(clusters, str(self._seed), check, is_guided=self._is_guided)
        if run := search.violating_run(self._work):
            return run
        raise OutOfTime("the search is over")

    def _short_run_on(self, plain: AdapterServers, run: Run[AdapterMessage]) -> Run[AdapterMessage]:
        """Return ``run`` shortened, and without leaps."""
        if len(unfolded_run(run).moves) > len(run.moves):
            run = unfolded_run(self._shortened(run))
            if checked_work(run) > MOST_SHORTENED_WORK:
                return run
        again = Run.of(plain, [move.action for move in run.moves], run.violated)
        return self._shortened(again) if again.violated else run

    def _shortened(self, run: Run[AdapterMessage]) -> Run[AdapterMessage]:
        left = self._deadline.left
        end = Deadline(SHORTENING_SECONDS if left is None else min(SHORTENING_SECONDS, left))
        shortest = shortened_within(run, end).run
        if limit_of(end.ended) == "interrupt":
            self._deadline.interrupted(KeyboardInterrupt())
        return shortest


def _locations(
    result: ReplayResult, proof: SizeProof, session: BuildSession, deadline: Deadline
) -> Iterator[CauseLocation]:
    """Yield the location of the only cause of ``result``."""
    adapter = result.setup.adapter
    locator = Locator(target_of(adapter).probed_for_locating(adapter, session))
    recorder = SteppedRecorder(locator, result.setup, comparison_seconds=LEAST_SECONDS)
    for evidence in recorder.evidence({1: (result.run, result.breach)}):
        yield combined_location(locator, evidence, result, proof.suspects, deadline)
