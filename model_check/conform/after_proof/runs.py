"""`runs_for_failed_goals`: searches for a run of a real cluster that shows why a proof has failed.

The proof only aims the search. A finding is a run of the unchanged adapter that the usual monitor
rejects, and that a new process repeats. If a run only shows a known, harmless deviation from the
paper, that deviation is allowed and the search begins again.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, closing
from dataclasses import replace

from model_check.building.errors import TargetError
from model_check.building.session import BuildSession
from model_check.building.target import target_of
from model_check.conform.after_proof.aims import aim_of
from model_check.conform.after_proof.constants import CodeConstant, constants_of
from model_check.conform.after_proof.lines import combined_location
from model_check.conform.locations import LEAST_SECONDS, with_locations
from model_check.conform.observer import CheckObserver
from model_check.conform.stepped import SteppedOutcome, outcome_of_failure, outcome_of_search
from model_check.encoding.messages import AdapterMessage
from model_check.findings.location import CauseLocation
from model_check.locating.locator import Locator
from model_check.locating.stepped_evidence import SteppedRecorder
from model_check.plan.adapter.setups import setup_for
from model_check.proof.adapter.result import SizeProof
from model_check.simulator.aimed.search import AimedCluster, AimedSearch
from model_check.simulator.run import Run
from model_check.simulator.shorten import shortened_within
from model_check.stepped.confirming.fallbacks import clear
from model_check.stepped.confirming.result import ReplayResult
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.confirmation import confirmed
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.garbage import without_garbage_collection
from model_check.support.stop_reason import limit_of
from spec.monitor.fallbacks import FallbackChoice, fallbacks_for, with_conditional
from spec.monitor.profiles import Profile
from spec.rules import RULES_BY_ID

SEARCH_SECONDS = 30.0
"""The default time after which the search gives up."""
SHORTENING_SECONDS = 8.0
"""The time limit on shortening a run."""
LARGER_CLUSTER_SHARE = 0.4
"""The time for each further cluster, relative to the smallest. Its runs are harder to read."""


def runs_for_failed_goals(
    setup: AdapterSetup,
    proofs: Sequence[SizeProof],
    session: BuildSession,
    observer: CheckObserver,
    deadline: Deadline,
    *,
    seconds: float = SEARCH_SECONDS,
    seed: int = 0,
    limit: Profile | None = None,
) -> SteppedOutcome | None:
    """Return the outcome of a run that violates a rule or a property, with its location; None if
    none is found within ``seconds`` and before the ``deadline``.

    Each of the ``proofs`` that does not hold names a size of cluster to search. ``limit`` decides
    which deviations the search may allow by itself. A fault of the adapter is an outcome, too.
    """
    failed = {
        proof.servers: proof
        for proof in sorted(proofs, key=lambda proof: proof.servers)
        if proof.failed or proof.refusals
    }
    if not failed:
        return None
    sources = _source_files(setup.adapter, session)
    constants = {servers: constants_of(proof, sources) for servers, proof in failed.items()}
    search = _RunSearch(failed, constants, deadline, seconds, seed)
    choice = FallbackChoice(setup.profile, with_conditional(fallbacks_for(limit or _limit(setup))))
    try:
        with observer.status("searching for a run that shows the failure"):
            result = search.result(setup, choice)
    except AdapterFailed as fault:
        return outcome_of_failure(setup, fault)
    except KeyboardInterrupt as interrupt:
        if not isinstance(interrupt, OutOfTime) or deadline.left == 0:
            deadline.interrupted(interrupt)
        return None
    outcome = outcome_of_search(result)
    if not outcome.target.has_sources:
        return outcome
    servers = len(result.run.initial)
    with observer.status("locating the finding in the source"):
        locations = _locations(result, failed[servers], constants[servers], session)
        return with_locations(outcome, locations, deadline)


def _source_files(adapter: Adapter, session: BuildSession) -> list[str]:
    """Return the files of the Raft and its adapter, as far as they are known."""
    try:
        build = target_of(adapter).probed_for_locating(adapter, session)
    except (TargetError, AdapterFailed, OSError):  # the search or the locating says why
        return []
    return [str((build.root / name).resolve()) for name in build.table.sources]


def _limit(setup: AdapterSetup) -> Profile | None:
    return target_of(setup.adapter).limiting_profile


class _RunSearch:
    """The search on the clusters of some ``proofs``, which are given by their number of servers."""

    def __init__(
        self,
        proofs: Mapping[int, SizeProof],
        constants: Mapping[int, Sequence[CodeConstant]],
        deadline: Deadline,
        seconds: float,
        seed: int,
    ) -> None:
        self._aims = {
            servers: aim_of(
                proof, constants[servers], 1 if servers == min(proofs) else LARGER_CLUSTER_SHARE
            )
            for servers, proof in proofs.items()
        }
        goals = {goal.rule for proof in proofs.values() for goal in proof.failed}
        self._ignored = frozenset(
            rule.id
            for rule in RULES_BY_ID.values()
            if rule.serves_liveness and rule.id not in goals
        )
        """The rules that safety does not need. Their breach would not explain the failed proof."""
        self._deadline = deadline
        self._end_of_search = Deadline(seconds)
        self._seed = seed

    def result(self, setup: AdapterSetup, choice: FallbackChoice) -> ReplayResult:
        """Return the first finding that no deviation of ``choice`` allows.

        Raises:
            OutOfTime: if there is none in time.
            AdapterFailed: if the adapter is at fault.
        """
        while True:
            setup = replace(setup, profile=choice.profile)
            with ExitStack() as stack:
                run = self._shortened(self._violating_run(setup, stack))
            assert isinstance(run.servers, AdapterServers)
            reader = run.servers.reader
            own = run.servers.given.declaring(reader.init.features)
            with self._deadline.finishing():
                finding = confirmed(own, run)
            clear(choice, finding, own, reader.hidden)
            if choice.profile == setup.profile:
                return ReplayResult.of(own, reader, finding.run, finding.breach)

    @without_garbage_collection()
    def _violating_run(self, setup: AdapterSetup, stack: ExitStack) -> Run[AdapterMessage]:
        """Start the clusters, which last as long as ``stack``, and search them."""
        clusters = []
        for count, aim in self._aims.items():
            own = setup_for(setup, replace(setup.space.bounds, servers=count), self._ignored)
            servers = stack.enter_context(closing(AdapterServers(own)))
            clusters.append(AimedCluster(servers, aim))
        return AimedSearch(clusters, str(self._seed), self._check_time).violating_run()

    def _check_time(self) -> None:
        self._deadline.check()
        self._end_of_search.check()

    def _shortened(self, run: Run[AdapterMessage]) -> Run[AdapterMessage]:
        left = self._deadline.left
        end = Deadline(SHORTENING_SECONDS if left is None else min(SHORTENING_SECONDS, left))
        shortest = shortened_within(run, end).run
        if limit_of(end.ended) == "interrupt":
            self._deadline.interrupted(KeyboardInterrupt())
        return shortest


def _locations(
    result: ReplayResult, proof: SizeProof, constants: Sequence[CodeConstant], session: BuildSession
) -> Iterator[CauseLocation]:
    """Yield the location of the only cause of ``result``."""
    adapter = result.setup.adapter
    locator = Locator(target_of(adapter).probed_for_locating(adapter, session))
    recorder = SteppedRecorder(locator, result.setup, comparison_seconds=LEAST_SECONDS)
    for evidence in recorder.evidence({1: (result.run, result.breach)}):
        yield combined_location(locator, evidence, result.findings[0], proof.suspects, constants)
