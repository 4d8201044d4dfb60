"""A core as the subject of ``raft-ref check``: the reference, a mutant, or the user's own core.

A *core* is a Raft that is a pure Python step function, and the *subject* is the Raft under test.
The *reference* is raft-ref's own core, and a *mutant* is that core with a function replaced. The
*profile* is the set of deviations from the paper's rules that the check allows.

`CoreSubject.search` runs one search in this process. An exploration goes to the model checker.
Random runs go to a `GuidedSearchRunner`, and the model checker then replays each violating run
(`_confirmed`).

Much of the file decides which optional Raft features, such as snapshots, are on:

- The *intended* features are those that the user declares or the mutant needs.
- `_features_to_check` adds the others that this kind of core has, and removes those that the user
  or the profile excludes. It is called again when the profile may have changed.
- Each random run draws a subset of those (`_swarm`). An exploration has the features of its bounds.
"""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field, replace
from typing import Self, cast

from model_check.adequacy import Adequacy
from model_check.findings.stall import PROGRESS
from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.kernel.explore import Budget, Exploration
from model_check.kernel.means import Means
from model_check.kernel.monitor import TOTALITY
from model_check.plan.features import ALL_FEATURES, features_in
from model_check.plan.guided import GuidedSearchRunner
from model_check.plan.plan import plan_of, with_servers
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import Depth, ExhaustiveSearch, PlannedSearch, RandomRuns
from model_check.plan.subject import ObservedRun, Subject
from model_check.plan.watchdog import watchdog
from model_check.raft.additions import Additions, usual_size
from model_check.raft.bounds import ASYNC_DISK, Bounds
from model_check.raft.check import CheckResult, Setup, check
from model_check.raft.fallbacks import is_cleared
from model_check.raft.monitored import core_steps
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.named_core import NamedCore
from model_check.raft.own_core import CALLED, mutant_named, never_called
from model_check.raft.system import AnyDiskAction
from model_check.raft.vacuity import search_adequacy
from model_check.raft.variants import additions_of
from model_check.simulator.consequences.guides import ClusterShape
from model_check.simulator.core import CoreServers, Swarm, bounds_with, events_with
from model_check.simulator.run import Run
from model_check.support.deadline import Deadline
from model_check.support.stop_reason import limit_of
from raft_ref import Message, disk
from raft_ref.features import MEMBERSHIP, WAYS_TO_SEND, supported
from spec.milestones import RaftMilestone, reachable_milestones
from spec.monitor.profiles import ON_APPLY, PAPER, PROFILES, VARIANT_FEATURES, Profile
from spec.observation.extensions.disk import disk_of
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

SHORTEST_WITHIN = 500_000
"""The maximum number of states that the search for a shortest counterexample stores."""
_MOST_STATES = 50_000
"""The limit on an exploration with a network for which its bounds were not chosen."""


@dataclass
class CoreSubject(Subject[CheckResult]):
    """A core as the system under test. Without ``core`` and ``mutant``, it is the reference."""

    core: str | None = None
    mutant: str | None = None
    profile: Profile = PAPER
    declared: frozenset[str] = frozenset()
    """The features that the user names. Most guided runs have them."""
    excluded: frozenset[str] = frozenset()
    """The features that the user turns off."""
    seed: int = 0
    space: Setup = field(default_factory=lambda: Setup(bounds=Bounds()))
    """Has the network, and the properties and rules that the user leaves out (``ignored``)."""
    kind = "core"

    def __post_init__(self) -> None:
        self._was_called = False
        """Whether a step has called the function that the user has replaced."""
        self.network = self.space.network
        without = frozenset(self.additions.variant.without)
        self.excluded |= (without & ALL_FEATURES) - self.declared
        if PROGRESS in without:
            self.space = replace(self.space, ignored=self.space.ignored | {PROGRESS})
        stated = self.additions.stated
        self.sizes = stated.sizes
        """The only numbers of servers to check; empty for any."""
        if self.sizes:
            self.limit_to(self.sizes)
        if self.sizes or stated.rules:  # both presume that the members never change
            self.excluded |= frozenset(MEMBERSHIP) - self.declared
        self.features = self._features_to_check()

    def limit_to(self, sizes: tuple[int, ...]) -> None:
        """Check only clusters of these ``sizes``."""
        self.sizes = sizes
        self.fixed_servers = usual_size(sizes)

    def plan(self, depth: Depth) -> tuple[PlannedSearch, ...]:
        """Return the searches at ``depth``, for each of the `sizes`."""
        searches = plan_of(self.kind, depth, self.features)
        further = (
            replace(search, name=f"{search.name}-with-{size}-servers")
            for size in self.sizes
            if size != self.fixed_servers
            for search in with_servers(searches, size)
        )
        return (*super().plan(depth), *further)

    @property
    def additions(self) -> Additions:
        """What the core declares as its variant of Raft."""
        return additions_of(NamedCore(self.core, self.mutant))

    @property
    def is_reference(self) -> bool:
        """Whether this is the unchanged reference core."""
        return self.core is None and self.mutant is None

    @property
    def _intended_features(self) -> frozenset[str]:
        """The features that the user has declared or the mutant needs."""
        if self.mutant is None:
            return self.declared
        return self.declared | features_in(mutant_named(self.mutant).bounds)

    def _features_to_check(self) -> frozenset[str]:
        """Return the features with which the core is checked, less the excluded features.

        - The reference has all features.
        - A user's core or a catalogued mutant has the intended features and `WAYS_TO_SEND`:
          ``pipelining``, ``conflict_hints`` and ``max_size_per_append``.
        - A mutant from the user's file has all but ``async_disk``, since a correct function may
          rely on a synchronous disk, as by keeping the commit index in a restart.
        - Any mutant gets ``async_disk`` if that is declared, or if it replaces disk code.
        """
        on = self._intended_features | WAYS_TO_SEND
        if self.is_reference:
            on = ALL_FEATURES
        elif self.mutant is not None:
            changed = (
                patch.original.__module__ for patch in mutant_named(self.mutant).substitutions
            )
            if disk.__name__ in changed:
                on |= {ASYNC_DISK}
            if self.mutant not in ALL_MUTANTS:
                on |= ALL_FEATURES - {ASYNC_DISK}
        if self._membership_variant is not None:
            on -= VARIANT_FEATURES - self._membership_variant
        return supported(on - self.excluded)

    @property
    def _membership_variant(self) -> frozenset[str] | None:
        """The membership features to which the profile limits the core; None if it sets no limit.

        A profile's deviations may be known to be safe only for some *variants* of membership
        change, such as joint consensus. Each variant that the profile lists is tried alone, and the
        first that permits the intended features is returned.
        """
        profile = self.profile
        # The profile limits nothing if it names no variant, or permits all membership features.
        if profile.membership is None or all(map(profile.covers, (MEMBERSHIP, VARIANT_FEATURES))):
            return None
        variants = profile.membership, *profile.other_variants
        alone = (replace(profile, membership=variant, other_variants=()) for variant in variants)
        return next(
            (narrowed.membership for narrowed in alone if narrowed.covers(self._intended_features)),
            None,
        )

    @property
    def _swarm(self) -> Swarm:
        """The features that random runs draw from, with those that are mostly on (``stressed``) or
        always on (``required``). A core may rely on asynchronous disks, or on changes that take
        effect when they are applied (`ON_APPLY`), so these stay on if intended."""
        required = set() if self.is_reference else self._intended_features & {ON_APPLY, ASYNC_DISK}
        required |= (self._membership_variant or set()) & {ON_APPLY}
        stressed = self._intended_features - WAYS_TO_SEND
        features = self.features
        return Swarm(features=features, stressed=stressed, required=features & required)

    @property
    def milestones(self) -> Sequence[RaftMilestone]:
        """The notable events, such as a commit, that runs with the core's features can reach."""
        return reachable_milestones(self.features, has_disk=ASYNC_DISK in self.features)

    @property
    def events(self) -> frozenset[type]:
        """The event types that the core's features use."""
        return events_with(self.features)

    @property
    def features_to_exercise(self) -> frozenset[str]:
        """The features that must have an effect: all that are checked."""
        return self.features

    def adequacy(self, reached: Collection[str], remedy: str) -> Adequacy:
        """Return what the searches leave untested, of the properties that the user has chosen."""
        return search_adequacy(
            self.space, reached, remedy, allowed=self.allow_untested, bounded=self._ruled_out
        )

    def shortfalls(self) -> Iterator[str]:
        """Yield a reason to distrust a pass if no step has called the user's function."""
        if self.mutant is not None and self.mutant not in ALL_MUTANTS and not self._was_called:
            yield never_called(self.mutant)

    def learn_from(self, other: Self) -> None:
        """Merge what a worker's copy has learnt, including whether the user's function ran."""
        super().learn_from(other)
        self._was_called |= other._was_called
        self.features = self._features_to_check()

    def run(
        self,
        search: PlannedSearch,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool = False,
    ) -> SearchResult[CheckResult]:
        """Run ``search``, but withhold a finding that might prove harmless once it is shortened.

        Some deviations are allowed only without certain membership features. A random run may have
        drawn such a feature without using it. Shortening would turn the feature off, and the
        deviation would then be allowed. If time ran out before that, the finding is dropped and the
        search is incomplete.
        """
        result = super().run(search, ignored, deadline, goes_on=goes_on)
        if not isinstance(search, RandomRuns):
            return result
        for finding in result.findings:
            if not finding.is_shortened and self._may_be_allowed_with_fewer_features(finding):
                why = f"no time to find out whether a deviation from {finding.names[0]} is harmless"
                others = tuple(other for other in result.findings if other is not finding)
                result = replace(result, findings=others, incomplete=why)
        return result

    def _may_be_allowed_with_fewer_features(self, finding: SearchFinding[CheckResult]) -> bool:
        """Whether fallbacks would allow ``finding`` if its run had no membership features."""
        features = finding.counterexample.setup.bounds.features
        return any(
            profile.weakened.issuperset(finding.names)
            and {*profile.deviations} <= {*self.fallbacks}
            and not profile.covers(features)
            and is_cleared(finding.counterexample, replace(profile, membership=None))
            for profile in PROFILES.values()
        )

    @watchdog()
    def search(
        self,
        search: PlannedSearch,
        ignored: frozenset[str],
        deadline: Deadline,
        *,
        goes_on: bool = False,
    ) -> SearchResult[CheckResult]:
        """Take the guided runs of ``search``, or explore within its bounds."""
        self.features = self._features_to_check()  # the allowed deviations may have changed
        setup = self._setup_for(search.bounds, ignored)
        CALLED.discard(self.mutant or "")
        try:
            if isinstance(search, ExhaustiveSearch):
                return self._explore(search, setup, deadline)
            servers = CoreServers(setup, self._swarm)
            runner = GuidedSearchRunner(self, search, servers, _confirmed, deadline)
            return runner.result(goes_on=goes_on)
        finally:
            self._was_called |= self.mutant in CALLED

    def _setup_for(self, bounds: Bounds, ignored: frozenset[str]) -> Setup:
        return replace(
            self.space,
            bounds=bounds,
            properties=PROPERTY_NAMES,
            rules=True,
            ignored=ignored | self.space.ignored,
            profile=self.profile.name,
            core=self.core,
            mutant=self.mutant,
            has_fallbacks=True,
        )

    def _explore(
        self, search: ExhaustiveSearch, setup: Setup, deadline: Deadline
    ) -> SearchResult[CheckResult]:
        """Explore all states within the bounds of ``search``, unless its membership variant differs
        from the core's."""
        if not self.profile.covers(search.bounds.features):
            return SearchResult.skipped(search, "the profile is for another variant")
        is_on_append = search.bounds.membership != "none" and search.bounds.effective == "append"
        if is_on_append and ON_APPLY in self._swarm.required:
            return SearchResult.skipped(search, "this core changes members on apply")
        # The bounds were chosen for this network. On another, the number of states is limited.
        is_usual = self.network == "replayable"
        compiled = Means(workers=1, eager=is_usual)
        most = search.max_states or (None if is_usual else _MOST_STATES)
        budget = Budget(max_states=most, deadline=deadline)
        result = check(setup, budget, compiled if search.is_compiled else Means(engine="reference"))
        found = result.exploration
        violation = result.exploration.violation
        is_cut = limit_of(found.stopped_by) == "states"
        return SearchResult(
            search=search,
            findings=()
            if violation is None
            else (
                SearchFinding((violation.property,), found.depth, result, deadline.ended is None),
            ),
            incomplete=None if is_cut else found.stopped_by and f"stopped by {found.stopped_by}",
            remark=f"only the first {most:,} states" if is_cut else None,
            size=found.states,
            reached=found.reached,
            source=result,
        )

    def obeys(self, counterexample: CheckResult, profile: Profile) -> bool:
        """Whether ``profile`` applies to the core's features and allows the run of
        ``counterexample``."""
        return profile.covers(self._intended_features) and is_cleared(counterexample, profile)

    def observed(self, counterexample: CheckResult) -> ObservedRun:
        """Return the run and steps of ``counterexample``, and a checker of its rules."""
        run = counterexample.counterexample
        checker = counterexample.setup.checker
        assert run is not None
        return ObservedRun(run, [*core_steps(run.moments)], replace(checker, profile=self.profile))

    def servers_like(self, counterexample: CheckResult, shape: ClusterShape) -> CoreServers:
        """Return a cluster of the size ``shape`` with the settings of ``counterexample``: its
        features, initial term and index, and limits on messages."""
        original = counterexample.setup.bounds
        features = features_in(counterexample.setup.bounds)
        sizes = Bounds(
            max_entries=original.max_entries, window=original.window, max_size=original.max_size
        )
        bounds = bounds_with(sizes, features)
        has_spares = shape.voters < shape.servers and not features.isdisjoint(MEMBERSHIP)
        bounds = replace(bounds, servers=shape.servers, voters=shape.voters if has_spares else None)
        swarm = Swarm(features=features, required=features)
        return CoreServers(
            replace(self._setup_for(bounds, frozenset()), age=counterexample.setup.age), swarm
        )

    def confirmed(self, run: Run[Message]) -> SearchFinding[CheckResult]:
        """Return the finding of ``run``, after the model checker has replayed it."""
        return _confirmed(run)

    def shortest(
        self, finding: SearchFinding[CheckResult], deadline: Deadline
    ) -> SearchFinding[CheckResult]:
        """Search the same bounds breadth-first, without reductions, for this finding alone."""
        if finding.counterexample.exploration.is_shortest:
            return finding
        setup = finding.counterexample.setup
        names = frozenset(setup.property_names).union(
            rule.id for rule in setup.bounds.checker.rules
        )
        result = check(
            replace(setup, ignored=names.difference(finding.names)),
            Budget(max_states=SHORTEST_WITHIN, deadline=deadline),
            Means(workers=1),
        )
        found = result.exploration
        if found.violation is None or found.violation.property not in finding.names:
            return finding
        return SearchFinding(finding.names, found.depth, result)


def _confirmed(run: Run[Message]) -> SearchFinding[CheckResult]:
    """Replay ``run`` in the model checker, and return its finding with the smallest bounds that
    fit.

    Raises:
        ContractError: if the violation does not recur.
    """
    name = run.violated or ""
    setup = run.servers.setup
    actions = cast("list[AnyDiskAction]", [move.action for move in run.moves])
    others = frozenset({*setup.property_names, *RULES_BY_ID} - {name})
    setups = (replace(setup, ignored=ignored) for ignored in (setup.ignored - {TOTALITY}, others))
    # The first replay has the search's checks, and reports crashes (TOTALITY). A shortened run may
    # violate something else first, so the second replay checks only `name`.
    for setup in setups:
        replayed = replay(setup.system(), actions)
        # The model checker cannot see a stall (a lack of progress), so the run need only replay.
        if run.stall and replayed.violation is None and replayed.not_enabled is None:
            replayed = replace(replayed, violation=run.stall)
        if replayed.violation is not None and replayed.violation.property == name:
            break
    else:
        raise ContractError(
            f"a run violated {name}, but not when it was taken again: the core must be a pure "
            "function, without global variables, clocks or randomness"
        )
    states = [moment.outcome.state for moment in replayed.moments if moment.outcome is not None]
    bounds = replace(
        setup.bounds,
        max_term=max(0, *(state.current_term for state in states)),
        max_log=max(0, *(state.log.last_index for state in states)),
        max_rounds=max(1, *(run.servers.reads(state).round for state in states)),
        max_writes=max(
            1, *(len(storage.writes) if (storage := disk_of(state)) else 0 for state in states)
        ),
    )
    found = Exploration(
        verdict="violated",
        violation=replayed.violation,
        actions=[moment.action for moment in replayed.moments],
        depth=len(replayed.moments),
        is_shortest=False,
        notes=["a guided random run found this"],
    )
    result = CheckResult(replace(setup, bounds=bounds), "reference", found, replayed)
    return SearchFinding((name,), found.depth, result, failure=run.label if run.stall else None)
