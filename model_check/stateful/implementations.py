"""Gives the stateful test its servers from a step function.

`OfStep` and `of_adapter.OfAdapter` differ in how they start servers (`_servers`), and how they
confirm a violation (`_repeated`). Their base class builds the hypothesis `machine`, and starts a
`CheckedCluster` for each example. Before the first example, it checks that the servers can commit
at all (`_try_out`). After the last, it asks what the commands ask before a pass (`_doubts`).
"""

from abc import ABC, abstractmethod
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any

from hypothesis import Phase, currently_in_test_context, settings
from hypothesis.control import current_build_context
from hypothesis.errors import FailedHealthCheck, StopTest, UnsatisfiedAssumption

from model_check.adequacy import Adequacy
from model_check.kernel.contracts import ContractError
from model_check.kernel.counterexample import replay
from model_check.kernel.node import ExternalFailure
from model_check.raft.bounds import Bounds
from model_check.raft.custom_events import EventDeclaration
from model_check.raft.setup import Setup, StepSetup
from model_check.raft.system import StepFunction
from model_check.raft.vacuity import ruled_out, search_adequacy
from model_check.simulator.core import CoreServers, Swarm
from model_check.simulator.run import Run
from model_check.simulator.servers import Servers
from model_check.stateful.cluster import CheckedCluster, Source
from model_check.stateful.database_key import DatabaseKey
from model_check.stateful.rules import RaftMachine
from model_check.stateful.tally import Tally
from model_check.support.caller import HAS_KEYWORDS
from model_check.support.deadline import Deadline
from raft_ref import ApplyTurn, Restart
from raft_ref.features import EXCLUSIVE
from spec.monitor.fallbacks import Fallbacks, fallbacks_for
from spec.monitor.profiles import profile_named
from spec.properties import RUN_PROPERTIES, properties_of
from spec.rules import RULES_BY_ID, rules_of

if TYPE_CHECKING:
    from model_check.stepped.describe import AnyReplay

__tracebackhide__ = True  # for pytest: a failure is about the servers, not about this code

_APPLY_TURNS = 8
"""Enough for a thread that applies to catch up in the run of `_complete`."""


class FinalFailure(AssertionError, FailedHealthCheck):
    """A failure that ends the test at once: hypothesis never shrinks a failed health check."""


def is_searching() -> bool:
    """Whether hypothesis runs an example that it will not show."""
    return currently_in_test_context() and not current_build_context().is_final


@dataclass
class ClusterSource(ABC):
    """Starts the clusters of a stateful test, and reports their failures."""

    setup: Setup
    """The network, and what to check."""
    sizes: tuple[int, ...]
    is_tolerant: bool
    """Whether the user has named no profile; see `fallbacks_for`."""
    allow_untested: frozenset[str] = field(default=frozenset(), kw_only=True)
    """The main properties without whose test the user accepts a pass."""
    shrinks = True

    def __post_init__(self) -> None:
        self._is_tried = False
        self._tally = Tally()

    @abstractmethod
    def _servers(self, setup: Setup, features: frozenset[str]) -> Servers[Any]:
        """New servers in the shape of ``setup``, with these of the optional features."""

    @abstractmethod
    def _repeated(self, run: Run[Any]) -> AnyReplay:
        """``run`` with its violation, as an independent replay confirms it."""

    def _failure(self, run: Run[Any]) -> AssertionError:
        """Return the exception for ``run``. Shortening is costly, so only an example that
        hypothesis will show gets the full message. `FinalFailure` keeps hypothesis from shrinking.
        """
        # Imported here, since the text of a run needs the adapter protocol.
        from model_check.stateful.failure import failure_of

        if not is_searching():
            return AssertionError(failure_of(run, self._repeated, self._advice))
        # The run of `_complete` is no example. And a user's own settings usually ask for shrinking.
        is_over = self._tally.is_over
        if is_over or (not self.shrinks and Phase.shrink in settings().phases):
            return FinalFailure(failure_of(run, self._repeated, self._advice))
        return AssertionError(f"violated: {run.violated}")

    def _advice(self, run: Run[Any], replay: Any) -> Iterable[str]:
        """The last lines of the message for a shortened ``run``."""
        return ()

    def _explain(self, failed: ExternalFailure) -> None:  # noqa: B027 - only an adapter can fail
        """Add notes to a failure that is not one of Raft."""

    @property
    def timers(self) -> Sequence[EventDeclaration]:
        """The timers of a variant."""
        return [*self.setup.additions.events.values()]

    def machine(self) -> type[RaftMachine]:
        """The hypothesis state machine that tests this implementation."""
        # hypothesis adds this attribute to the digest by which it knows a test.
        attributes = {"implementation": self, "_hypothesis_internal_add_digest": DatabaseKey()}
        return type(RaftMachine.__name__, (RaftMachine,), attributes)

    def start(
        self, servers: int, spare: int, batch: int, features: Collection[str]
    ) -> CheckedCluster:
        """Start a new cluster. The first call refuses a test that could find nothing."""
        voters = max(servers - spare, min(servers, 2))  # one voter alone may commit in memory
        shape = Bounds(servers=servers, voters=voters, max_entries=batch)
        test = current_build_context().wrapped_test if currently_in_test_context() else None
        if test is not self._tally.test:
            self._begin(test)
        try:
            if not self._is_tried:
                self._try_out()
                self._is_tried = True
            return self._cluster(shape, features)
        except ExternalFailure as failed:
            self._explain(failed)
            raise

    def _begin(self, test: object) -> None:
        """Forget the examples of an earlier test of the same machine."""
        self._tally = Tally(test)

    def end(self, cluster: CheckedCluster, error: BaseException | None) -> None:
        """See `model_check.stateful.rules.Implementation.end`."""
        tally = self._tally
        if error is not None:
            is_discarded = isinstance(error, StopTest | UnsatisfiedAssumption)
            tally.has_failed |= not is_discarded
            return
        tally.add(cluster)
        tally.passed += 1
        tally.is_over = not tally.has_failed and tally.passed == settings().max_examples
        if not tally.is_over:
            return
        if any(each.untested for each in self._lacks()):
            self._complete()
        with HAS_KEYWORDS.set(True):
            reasons = "; ".join(filter(None, self._doubts()))
        if reasons:
            raise FinalFailure(f"inconclusive: {reasons}")

    def _doubts(self) -> Iterator[str]:
        """Yield each reason why the examples, which violate nothing, do not amount to a pass."""
        yield from (each.reason for each in self._lacks())
        if question := self._tally.open_question:
            yield f'{question} (in this test: profile="applied-reads")'

    def _lacks(self) -> Iterator[Adequacy]:
        """Yield what the runs have left untested."""
        reached = self._tally.reached
        yield search_adequacy(
            self.setup,
            reached | {"commit"} if "follower_commit" in reached else reached,
            "raise max_examples or stateful_step_count",
            allowed=self.allow_untested,
            bounded=ruled_out(Bounds(servers=self.sizes[-1], max_term=2)),
            unjudged=self._unjudged(),
        )

    def _unjudged(self) -> Mapping[str, Iterable[str]]:
        """The properties that cannot be checked, each with the hidden fields that it reads."""
        return {}

    def _complete(self) -> None:
        """Add a run with a contested election and with changes of the leader. Otherwise a test with
        few examples would be inconclusive by chance."""
        shape = Bounds(servers=self.sizes[-1])
        with closing(self._cluster(shape, ())) as cluster:
            cluster.compete(cluster.servers[0], cluster.servers[-1])
            for server in (*cluster.servers, *cluster.servers):
                for leader in cluster.leaders():  # it may refuse to vote while it leads
                    cluster.occur(leader, Restart())
                cluster.lead(server)
                for _ in range(_APPLY_TURNS if ApplyTurn in cluster.events else 0):
                    cluster.occur(server, ApplyTurn())
            self._tally.add(cluster)

    def _fallbacks(self) -> Fallbacks:
        return fallbacks_for(None if self.is_tolerant else profile_named(self.setup.profile))

    def _cluster(self, shape: Bounds, features: Collection[str]) -> CheckedCluster:
        def servers(profile: str) -> Servers[Any]:
            setup = replace(self.setup, bounds=shape, profile=profile)
            return self._servers(setup, frozenset(features))

        return CheckedCluster(
            Source(servers, self._failure, self.setup.profile, self._fallbacks(), self._explain)
        )

    def _try_out(self) -> None:
        """Check that the servers commit without faults, since idle servers violate nothing."""
        with closing(self._cluster(Bounds(servers=self.sizes[0]), ())) as cluster:
            self._check_observed(cluster)
            if "commit_index" in cluster.unobserved:
                return
            first = max(each.commit_index for each in cluster.states)
            for server in (*cluster.servers, *cluster.servers):
                cluster.lead(server)
                if any(each.commit_index > first for each in cluster.states):
                    return
            lack = "no entry was committed" if cluster.leaders() else "no leader was elected"
            raise AssertionError(
                f"inconclusive: {lack}, although each server timed out and got a request, and all "
                "messages arrived. Such servers violate nothing, so the test would prove nothing"
            )

    @abstractmethod
    def _check_observed(self, cluster: CheckedCluster) -> None:
        """Tell the user about properties and rules that cannot be checked."""


def require_some(setup: Setup, features: frozenset[str], lacking: Collection[str] = ()) -> None:
    """Refuse a choice of properties and rules if none of them can be checked."""
    names = {each.name for each in properties_of(features)} | {it.id for it in rules_of(features)}
    names.update(each.name for each in (*RUN_PROPERTIES, *setup.additions.new_properties))
    if not names - setup.ignored - {*lacking}:
        raise ValueError(
            "nothing is left to assert: only and ignore leave no property or rule that applies "
            "with these features"
        )


@dataclass
class OfStep(ClusterSource):
    """A step function; if it is None, the core or mutant of ``setup``."""

    required: frozenset[str]
    optional: tuple[str, ...]
    step: StepFunction | None

    def __post_init__(self) -> None:
        super().__post_init__()
        every = self.required.union(self.optional)
        profile_named(self.setup.profile).require(every)
        require_some(self.setup, every)
        if self.step is not None:
            self.setup = StepSetup.like(self.setup, self.step, self.setup.additions)

    def _servers(self, setup: Setup, features: frozenset[str]) -> CoreServers:
        # Of two drawn features that exclude each other, the first stays.
        on = self.required | features.difference(b for a, b in EXCLUSIVE if a in features)
        return CoreServers(setup, Swarm(features=on, required=self.required), on)

    def _begin(self, test: object) -> None:
        super()._begin(test)
        if self.setup.named_core.is_own:
            from model_check.raft.own_core import CALLED  # a plain step function needs no mutants

            CALLED.discard(self.setup.mutant)

    def _doubts(self) -> Iterator[str]:
        yield from super()._doubts()
        if self.setup.named_core.is_own:
            from model_check.raft.own_core import CALLED, never_called  # as in `_begin`

            mutant = self.setup.mutant or ""
            yield "" if mutant in CALLED else never_called(mutant)
        stated = self.setup.additions.stated
        if stated.rules:
            from model_check.proof.own_rules import why_unproved  # few tests need the prover

            yield why_unproved(stated, Deadline())

    def _repeated(self, run: Run[Any]) -> AnyReplay:
        system = _only_for_violation(run).system()
        repeated = replay(system, [each.action for each in run.moves])
        if repeated.violation is None or repeated.violation.property != run.violated:
            raise ContractError(
                f"a run violated {run.violated}, but not when it was taken again: step must depend "
                "on its arguments alone, not on clocks, chance or hidden state"
            )
        return repeated

    def _advice(self, run: Run[Any], replay: Any) -> Iterable[str]:
        from model_check.stateful.failure import source_advice  # as in `_failure`

        return source_advice(_only_for_violation(run), replay)

    def _check_observed(self, cluster: CheckedCluster) -> None:
        """Do nothing: all of a step function's state is observable."""


def _only_for_violation(run: Run[Any]) -> Setup:
    """The setup that checks only what ``run`` violates. In a shortened run, something else may be
    violated first."""
    others = frozenset({*run.servers.setup.property_names, *RULES_BY_ID} - {run.violated})
    return replace(run.servers.setup, ignored=others)
