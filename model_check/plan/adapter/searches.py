"""Runs one search of any kind on an implementation behind an adapter.

An *adapter* is the program through which ``raft-ref conform`` steps a user's Raft. It reports a
*fingerprint*, a digest of a server's state, after each step. A brief *self-test* of the adapter
precedes the searches.

`AdapterSearches.search` adjusts the cluster and the bounds to what the adapter supports, and
dispatches on the kind: lasting faults, random runs, played schedules or an exploration. If the
adapter cannot start the search's cluster, random runs fall back to the cluster of the self-test,
and schedules and explorations are skipped.

To return a server to an earlier state, the checker must reset it and repeat events. *Shortcuts*
save some of that work: random runs repeat a shorter path to the same fingerprint, and played
schedules cache their steps. `with_shortcuts` repeats a search without them if the adapter fails.
"""

from collections.abc import Callable, Iterator, Sequence
from contextlib import closing, contextmanager
from dataclasses import dataclass, field, replace
from functools import partial
from math import ceil

from model_check.encoding.messages import AdapterMessage
from model_check.kernel.explore import Budget
from model_check.kernel.means import Means
from model_check.plan.adapter.lasting import lasting_fault_result
from model_check.plan.adapter.played import PlayedSearch
from model_check.plan.adapter.results import confirmed_search_finding, search_finding, search_result
from model_check.plan.adapter.setups import setup_for
from model_check.plan.adapter.shortcuts import repeats_whole_runs, with_shortcuts
from model_check.plan.guided import GuidedSearchRunner
from model_check.plan.large import smaller
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import (
    DiskRuns,
    ExhaustiveSearch,
    LargeRuns,
    LastingFaultRuns,
    PlannedSearch,
    PlayedSchedules,
    RandomRuns,
    SceneRuns,
    SimulatedRuns,
    strata_of,
)
from model_check.plan.subject import Subject
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.simulator.controls import control_results
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.disks import DiskSearch
from model_check.simulator.guided.large import Stratum
from model_check.stepped.confirming.finding import ReplayedViolation
from model_check.stepped.confirming.reader import StepReader
from model_check.stepped.exploring.exploration import NEEDED, conform
from model_check.stepped.play.campaign import player_for
from model_check.stepped.play.selection import RunSelection
from model_check.stepped.play.shortening import confirmed_finding
from model_check.stepped.protocol.declarations import (
    PARTIAL_FINGERPRINTS,
    SOLE_VOTER_WAITS,
    WIDE_LIMITS,
)
from model_check.stepped.protocol.process import AdapterFailed
from model_check.stepped.protocol.replies import InitOk
from model_check.stepped.protocol.reuse import start_or_reuse
from model_check.stepped.self_test.checks import SelfTest
from model_check.stepped.self_test.recording import RecordedStep
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.servers.caching import CachingServers
from model_check.stepped.setup import AdapterSetup, unjudged
from model_check.stepped.simulation.search import SimulationSearch, can_simulate
from model_check.support.deadline import Deadline
from model_check.support.stop_reason import limit_of
from raft_ref import ClientRequest, Leader
from raft_ref.features import MEMBERSHIP


@dataclass(frozen=True)
class AdapterSearches:
    """Runs searches on ``subject``. ``init`` has its adapter's declarations, and ``tested`` the
    result of the adapter's self-test."""

    subject: Subject[ReplayedViolation]
    setup: AdapterSetup
    init: InitOk
    tested: SelfTest
    confirmed: dict[str, SearchFinding[ReplayedViolation]] = field(default_factory=dict)
    """The confirmed findings so far, by label. They still count if the adapter fails later."""

    def search(
        self, search: PlannedSearch, ignored: frozenset[str], deadline: Deadline, *, goes_on: bool
    ) -> SearchResult[ReplayedViolation]:
        """Run ``search`` once, and return its findings except those with ``ignored`` labels. With
        ``goes_on``, random and played runs continue after a finding.

        Raises:
            AdapterFailed: if the adapter is at fault.
        """
        match search:
            case LastingFaultRuns():
                return self._search_for_stalls(search, ignored, deadline)
            case SceneRuns() if search.choice.is_thorough:
                result = self._take_random_runs(
                    search, ignored, deadline, goes_on=goes_on, shortcuts=False
                )
                # Control runs stage damage to show that the check can fail. They follow a whole
                # search.
                return self._with_controls(result, deadline) if result.has_gone_on else result
            case RandomRuns():
                take = partial(self._take_random_runs, search, ignored, deadline, goes_on=goes_on)
                return take(shortcuts=False) if self._is_exact(search) else with_shortcuts(take)
            case PlayedSchedules():
                setup = setup_for(self.setup, search.bounds, ignored)
                play = partial(self._play, search, setup, deadline, goes_on=goes_on)
                # Caching relies on fingerprints, so it needs an adapter that has passed its
                # self-test.
                may_cache = search.kinds == ("mutants",) and self.tested.failure is None
                return self._skipped(search, setup) or (
                    with_shortcuts(play) if may_cache else play(shortcuts=False)
                )
            case ExhaustiveSearch():
                setup = setup_for(self.setup, self._adapted_bounds(search), ignored)
                return self._skipped(search, setup) or self._explore(search, setup, deadline)

    def _skipped(
        self, search: PlannedSearch, setup: AdapterSetup
    ) -> SearchResult[ReplayedViolation] | None:
        """Return ``search`` as skipped if the adapter does not start the cluster of ``setup``."""
        try:
            if setup.adapter != self.setup.adapter:
                start_or_reuse(setup.adapter).close()
        except AdapterFailed:
            why = f"the adapter does not start with {setup.adapter.servers} servers"
            why += f", {voters} of them voters" if (voters := setup.adapter.voters) else ""
            return SearchResult.skipped(search, why)
        return None

    def _with_controls(
        self, result: SearchResult[ReplayedViolation], deadline: Deadline
    ) -> SearchResult[ReplayedViolation]:
        """Return ``result`` with the control runs, whose damage no baseline or base may accept."""
        setup = replace(setup_for(self.setup, self.setup.space.bounds), baseline=(), base=None)
        chosen = [item.name for item in setup.space.run_properties]
        try:
            with closing(AdapterServers(setup)) as servers:
                return replace(result, controls=control_results(servers, chosen, deadline.check))
        except KeyboardInterrupt as interrupt:  # the findings must not be lost
            return replace(result, incomplete=f"stopped by {deadline.interrupted(interrupt)}")

    def _search_for_stalls(
        self, search: LastingFaultRuns, ignored: frozenset[str], deadline: Deadline
    ) -> SearchResult[ReplayedViolation]:
        servers, _, remark = self._servers_for(search, ignored, shortcuts=False)
        with closing(servers):
            result = lasting_fault_result(self.subject, search, servers, deadline)
        return replace(result, remark="; ".join(filter(None, (remark, result.remark))) or None)

    @contextmanager
    def random_search(
        self, planned: RandomRuns, before_each: Callable[[], None]
    ) -> Iterator[tuple[ContinuingSearch[AdapterMessage], int, Sequence[Stratum]]]:
        """Provide the unstarted search for ``planned``, with its steps and strata. With these, a
        benchmark can take the runs of `search` without shortening findings."""
        servers, _, _ = self._servers_for(
            planned, frozenset(), shortcuts=not self._is_exact(planned)
        )
        with closing(servers):
            if self.subject.base:
                self.subject.base.begin(Deadline())
            given = servers, planned.seed_from(self.subject.seed), before_each
            simulated = _simulated_steps(planned, servers)
            sized = self._sized(planned)
            kind = DiskSearch if isinstance(planned, DiskRuns) else ContinuingSearch
            search = SimulationSearch(*given, simulated) if simulated else kind(*given)
            yield search, sized.steps, strata_of(sized)

    def _is_exact(self, search: RandomRuns) -> bool:
        """Whether states must be restored by repeating whole runs, not by a shorter path to the
        same fingerprint."""
        is_partial = PARTIAL_FINGERPRINTS in self.init.provided
        return is_partial or self.tested.failure is not None or repeats_whole_runs(search)

    def _sized(self, search: RandomRuns) -> RandomRuns:
        """Return ``search``, scaled down unless the adapter can widen the library's limits."""
        if isinstance(search, LargeRuns) and WIDE_LIMITS not in self.init.provided:
            return smaller(search)
        return search

    def _servers_for(
        self, search: RandomRuns, ignored: frozenset[str], *, shortcuts: bool
    ) -> tuple[AdapterServers, AdapterSetup, str | None]:
        """Return the servers for a random ``search``, their setup, and perhaps a remark. If the
        adapter cannot start the search's cluster, the self-test's cluster is used, and the remark
        says so."""
        voters = search.bounds.voters if self.subject.features & MEMBERSHIP else None
        setup = setup_for(self.setup, replace(search.bounds, voters=voters), ignored)
        usual = setup_for(self.setup, self.setup.space.bounds, ignored)
        remark = None
        # Large runs ask the adapter to raise the library's limits on batches, if it can.
        has_backlog = isinstance(search, SceneRuns) and search.choice.backlog > 0
        is_wide = (
            has_backlog or isinstance(search, LargeRuns)
        ) and WIDE_LIMITS in self.init.provided
        setup = setup.widened(is_wide)
        usual = usual.widened(is_wide)
        needs_two = (
            ASYNC_DISK in self.subject.features and SOLE_VOTER_WAITS not in self.init.provided
        )
        if needs_two and len(setup.adapter.initial_voters) == 1:
            # With an asynchronous disk, a sole voter may commit entries that a crash then loses.
            setup = usual
        try:
            servers = AdapterServers(setup, shortcuts=shortcuts)
        except AdapterFailed:
            remark = f"{usual.adapter.servers} servers, since the adapter does not start otherwise"
            setup = usual
            servers = AdapterServers(setup, shortcuts=shortcuts)
        return servers, setup, remark

    def _take_random_runs(
        self,
        planned: RandomRuns,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool,
        shortcuts: bool,
    ) -> SearchResult[ReplayedViolation]:
        """Take the runs of ``planned``. With ``shortcuts``, states are restored by the
        shortest known path."""
        servers, setup, remark = self._servers_for(planned, ignored, shortcuts=shortcuts)
        finding_of = partial(confirmed_search_finding, setup)
        with closing(servers):
            runs = GuidedSearchRunner(
                self.subject, self._sized(planned), servers, finding_of, deadline, self.confirmed
            )
            if simulated := _simulated_steps(planned, servers):
                search = SimulationSearch(servers, runs.seed, runs.before_each, simulated)
                result = runs.result_of(search, goes_on=goes_on)
                # The adapter has flagged more runs than the checker could replay, so a pass is not
                # safe.
                if search.unreplayed_suspects and result.has_gone_on and not result.incomplete:
                    why = "too many suspect runs to replay"
                    remark = "; ".join(filter(None, (remark, why)))
                    result = replace(result, inconclusive_reason=why)
            else:
                result = runs.result(goes_on=goes_on)
        result = replace(
            result,
            search=planned,
            provided=frozenset(servers.process.provided),
            sent=frozenset(servers.process.sent),
            inconclusive_reason=result.inconclusive_reason or servers.process.failed_start,
        )
        unobserved = unjudged(setup.space, self.tested.hidden)
        return replace(result, remark=remark, unjudged={**result.unjudged, **unobserved})

    def _play(
        self,
        planned: PlayedSchedules,
        setup: AdapterSetup,
        deadline: Deadline,
        *,
        goes_on: bool,
        shortcuts: bool,
    ) -> SearchResult[ReplayedViolation]:
        """Play the schedules of ``planned``: up to the first finding, or all if it ``goes_on``.
        With ``shortcuts``, steps are cached."""
        seed = planned.seed + self.subject.seed
        selection = RunSelection(
            kinds=planned.kinds, walks=planned.walks, vectors=planned.vectors, workers=1, seed=seed
        )
        finding_of = partial(confirmed_search_finding, setup)
        with closing(player_for(setup, CachingServers if shortcuts else AdapterServers)) as player:
            # The search checks only steps, so it would miss a violation in the initial state.
            if player.initial_violation and (initial := player.take(()).finding):
                finding = search_finding(confirmed_finding(player, initial, deadline))
                return SearchResult(search=planned, findings=(finding,))
            runs = GuidedSearchRunner(
                self.subject, planned, player.servers, finding_of, deadline, self.confirmed
            )
            first_only = not (goes_on or self.subject.base)
            search = PlayedSearch(
                player, selection, deadline, runs.before_each, first_only=first_only
            )
            found = runs.result_of(search, goes_on=goes_on)
        played = search.campaign()
        result = search_result(planned, played, None)
        # Violations or an early stop explain low coverage, so the search does not count as skipped.
        if search.witnesses or found.incomplete:
            result = replace(result, incomplete=found.incomplete, is_skipped=False)
        return replace(
            result,
            findings=found.findings,
            deferred=found.deferred,
            accepted=found.accepted,
            has_gone_on=found.has_gone_on,
            size=played.progress.steps,
            reached=played.progress.reached,
            source=played,
        )

    def _explore(
        self, search: ExhaustiveSearch, setup: AdapterSetup, deadline: Deadline
    ) -> SearchResult[ReplayedViolation]:
        """Explore the states within the bounds of ``search``. Reaching the search's own limit on
        states or steps counts as completing it, with a remark."""
        if hidden := sorted(self.tested.hidden.intersection(NEEDED)):
            return SearchResult.skipped(search, f"the adapter does not give {', '.join(hidden)}")
        if PARTIAL_FINGERPRINTS in self.init.provided:
            return SearchResult.skipped(search, "the adapter's fingerprints are partial")
        means = Means(workers=1, eager=setup.space.network == "replayable")
        budget = Budget(max_states=search.max_states, deadline=deadline)
        # No table of steps is shared: the result would depend on the worker's earlier searches.
        explored = conform(setup, budget, means, max_steps=search.max_adapter_steps)
        if explored.nondeterminism:
            self.confirmed.update(
                (finding.label, search_finding(finding)) for finding in explored.findings
            )
            raise explored.nondeterminism
        found = explored.exploration
        cut = _describe_cut(search, found.stopped_by)
        result = search_result(search, explored, deadline.ended if cut else found.stopped_by)
        result = replace(result, remark=cut)
        # A step of one server breaks these rules, but no run of the cluster to it was found. That
        # is only a remark if the search's own limits have ended the search for such a run.
        open_rules = [unresolved.potential_violation.rule.id for unresolved in explored.unresolved]
        if names := ", ".join((*open_rules, *explored.suspected)):
            why = f"{names} may be broken, and the search for such a run was not completed"
            is_planned = deadline.ended is None and not explored.suspected
            result = (
                replace(result, remark="; ".join(filter(None, (cut, why))))
                if is_planned
                else replace(result, inconclusive_reason=why)
            )
        return replace(result, size=found.states, reached=found.reached)

    def _adapted_bounds(self, search: ExhaustiveSearch) -> Bounds:
        """The search's bounds, counted from the term and the log with which the servers start."""
        bounds = search.bounds
        # Compactions, reads and changes multiply the states, and have explorations of their own.
        if not bounds.snapshots and "snapshots" in self.subject.features:
            bounds = replace(bounds, max_compactions=0)
        if bounds.reads == "none" and "read" in self.init.provided:
            bounds = replace(bounds, max_reads=0)
        if bounds.membership == "none" and "change" in self.init.provided:
            bounds = replace(bounds, max_changes=0)
        initial = StepReader(self.init).initial[0]
        # A script would get stuck at a request if the entries of new leaders had filled the log.
        no_ops = bounds.max_term if bounds.script and any(map(_has_no_op, self.tested.steps)) else 0
        return replace(
            bounds,
            max_term=bounds.max_term + initial.current_term,
            max_log=bounds.max_log + initial.log.last_index + no_ops,
        )


def _describe_cut(search: ExhaustiveSearch, stopped_by: str | None) -> str | None:
    """Return a remark on the limit of ``search`` that has cut its exploration short, if one has."""
    if limit_of(stopped_by) == "states":
        return f"only the first {search.max_states:,} states"
    if limit_of(stopped_by) == "steps":
        return f"not exhaustive, cut at {search.max_adapter_steps:,} steps of the adapter"
    return None


def _simulated_steps(search: RandomRuns, servers: AdapterServers) -> int:
    """Return the number of steps that the adapter should simulate by itself in ``search``. Its
    declared speed may depend on the number of servers."""
    init = servers.reader.init
    if isinstance(search, SimulatedRuns) and can_simulate(init, servers.setup):
        return ceil(search.simulation_seconds * init.simulation_speed)
    return 0


def _has_no_op(step: RecordedStep) -> bool:
    """Whether a leader has an entry of its term that no client has asked for."""
    state = step.result.state
    was_asked = any(isinstance(event, ClientRequest) for event in step.history)
    has_entry = isinstance(state.role, Leader) and state.log.last_term == state.current_term
    return has_entry and not was_asked
