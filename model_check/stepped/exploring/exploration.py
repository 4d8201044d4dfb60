"""Explores every state of a stepped Raft within bounds, and confirms the findings.

`conform` starts a `Learner`, which fills a table of steps as the engine needs them.
`_ConformanceCheck._search` then takes these stages, all on that table:

- It explores the cluster, up to a violated property.
- It checks the rules on the learnt steps of each server alone. For each potential violation, it
  searches for a *witness*: a run of the cluster that really breaks the rule. If no property is
  violated so far, it also searches for an *escalation*: a run in which that breach violates one.
- It explores again for a shortest run to each kind of crash and each broken promise in the table.

Each run is confirmed on a new process before it counts. If there is none, random runs are confirmed
instead, to test the table.

A *stepped* Raft runs behind an adapter, which causes one event at a time. A *promise* is a
guarantee in the library's documentation, which the adapter checks. The *baseline* lists the
findings that the user has accepted. A field is *hidden* if the adapter does not report it.
"""

import random
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path

from model_check.encoding.messages import understood
from model_check.findings.promises import LibraryPromise, is_promise
from model_check.kernel.counterexample import replay, replayed
from model_check.kernel.explore import UNLIMITED, Budget, Figures, ignore, verdict
from model_check.kernel.means import FASTEST, EngineName, Means
from model_check.raft.vacuity import exploration_adequacy
from model_check.simulator.failures import is_known
from model_check.stepped.confirming.determinism import NotRepeated, as_nondeterminism
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.confirming.fallbacks import needs_escalation
from model_check.stepped.confirming.finding import (
    ReplayedViolation,
    first_rule_violation,
    verdict_on,
)
from model_check.stepped.confirming.promises import PromiseKept, promise_finding
from model_check.stepped.confirming.result import AdapterResult
from model_check.stepped.confirming.servers import AdapterSystem, adapter_system
from model_check.stepped.coverage import Shortfall, exploration_shortfalls, open_questions, untested
from model_check.stepped.exploring.escalation import escalation
from model_check.stepped.exploring.growth import Growth
from model_check.stepped.exploring.learner import Learner
from model_check.stepped.exploring.learnt_node import LearntNode
from model_check.stepped.exploring.potential_violations import (
    PotentialViolation,
    RuleCheck,
    check_rules,
)
from model_check.stepped.exploring.reductions.search import AdapterExploration
from model_check.stepped.exploring.searches import TableSearches
from model_check.stepped.exploring.table import Table
from model_check.stepped.exploring.witness import WitnessResult, find_witness
from model_check.stepped.protocol.declarations import StateField
from model_check.stepped.protocol.observed import AdapterReplay, describe_undelivered
from model_check.stepped.setup import AdapterSetup, ConformanceVerdict, judgeable, judged_vacuously
from model_check.stepped.unreported import unreported
from model_check.support.deadline import REPLAY_GRACE
from model_check.support.garbage import without_garbage_collection
from spec.milestones import OLDER_TERM_ACKNOWLEDGED
from spec.rules.commit import commit_current_term

NEEDED: tuple[StateField, ...] = ("current_term", "role", "log")
"""The fields that the bounds of an exploration limit: they must be observable."""
STEPS = 50
"""The number of actions of each random run that is confirmed."""
MOST_FAILURES = 5
"""The maximum number of kinds of failed steps that get a run; the others are only counted."""
MOST_BREACHES = 5
"""The maximum number of potentially broken rules that get a search; the others are only named."""


@dataclass(frozen=True, kw_only=True)
class Conformance(AdapterResult):
    """The result of exploring an implementation. Each finding is a confirmed, shortest run."""

    engine: EngineName
    exploration: AdapterExploration
    steps_judged: int = 0
    """The number of steps checked by the rules. A step counts again with each different
    evidence."""
    unresolved: tuple[WitnessResult, ...] = ()
    """Potential rule violations for which the search for a witness was ended early."""
    suspected: tuple[str, ...] = ()
    """Further rules that are potentially broken, for which no witness was looked for."""
    other_failures: int = 0
    """The number of further kinds of failed steps."""
    growth: Growth | None = None
    """How the state of a server grows without bound, if it does."""
    tests_older_terms: bool = False
    """Whether the search has reached `OLDER_TERM_ACKNOWLEDGED`."""
    local_states: int
    adapter_calls: int
    """The number of steps learnt from the adapter, as opposed to loaded from the table file."""

    @property
    def verdict(self) -> ConformanceVerdict:
        """The verdict on the implementation."""
        is_complete = self.exploration.verdict == "holds" and not self.shortfalls
        is_open = self.unresolved or self.suspected
        return verdict_on(self.findings, conforms=is_complete and not is_open)

    @property
    def shortfalls(self) -> tuple[Shortfall, ...]:
        """The events that never happened within the bounds, so that a pass means little."""
        if self.findings or self.exploration.verdict != "holds":
            return ()
        setup = self.setup
        reached = self.exploration.reached
        tested = exploration_adequacy(
            setup.space,
            reached,
            allowed=setup.allow_untested,
            has_default_terms=setup.has_default_terms,
            unjudged=self.unjudged,
        )
        found = exploration_shortfalls(reached, self.hidden) or untested(tested)
        lacking = unreported(setup, reached, is_exhaustive=True)
        return *open_questions(setup.fallbacks), *(found or untested(lacking))

    @property
    def vacuous(self) -> dict[str, tuple[str, ...]]:
        """The properties and rules that could not have been violated, each with the milestones that
        were not reached."""
        if self.exploration.verdict == "violated":
            return {}
        vacuous = judged_vacuously(self.setup.space, self.hidden, self.exploration.reached)
        if self.tests_older_terms:
            vacuous.pop(commit_current_term.id, None)
        return vacuous


def conform(
    setup: AdapterSetup,
    budget: Budget = UNLIMITED,
    means: Means = FASTEST,
    table: Path | None = None,
    on_progress: Callable[[Figures], None] = ignore,
    *,
    max_steps: int | None = None,
) -> Conformance:
    """Explore the implementation behind an adapter, and confirm every finding on a new process.

    Learnt steps are read from the file ``table``, if it is given, and added to it. After
    ``max_steps`` steps of the adapter, only the steps learnt so far are combined further. If that
    omits any, the exploration is inconclusive.

    Raises:
        AdapterFailed: if the adapter is at fault.
        TableError: if ``table`` is not a table of this adapter.
    """
    budget, deadline = budget.begun()
    with ExitStack() as stack:
        with deadline.phase("starting the adapter"):
            learner = Learner(
                setup.adapter, means.workers, table, deadline=deadline, max_steps=max_steps
            )
        stack.enter_context(learner)
        if means.engine == "ray":
            from model_check.kernel.distributed.pool import actor_pool

            with deadline.interruptible():  # the search then ends at once, with a report
                pool = actor_pool(means.address, means.workers, deadline=deadline)
                remote = stack.enter_context(pool)
                learner.spread_over(remote, remote.count)
        setup = setup.declaring(learner.table.init.features)
        return _ConformanceCheck(setup, learner, budget, means, on_progress).result()


class _ConformanceCheck:
    """An exploration and the searches that follow from it, as far as the budget allows."""

    def __init__(
        self,
        setup: AdapterSetup,
        learner: Learner,
        budget: Budget,
        means: Means,
        on_progress: Callable[[Figures], None],
    ) -> None:
        self._setup = setup
        self._space = setup.space
        self._learner = learner
        self._table = learner.table
        budget, self._deadline = budget.begun()
        self._means = means
        self._node = LearntNode(learner, setup.space.bounds)
        self._searches = TableSearches(self._node, learner, setup.space, budget, means, on_progress)
        self._checker = setup.checker(self._table.hidden)
        self._judged, self._unjudged = judgeable(setup.space.chosen_properties, self._table.hidden)
        self._found = AdapterExploration()
        """The result of the first exploration, which checks the properties."""
        self._tests_older_terms = False
        self._other_failures = 0
        self._rule_check = RuleCheck()
        self._potential: list[PotentialViolation] = []
        """Potential violations of rules that no run in `_runs` breaks first."""
        self._witnesses: list[WitnessResult] = []
        """The results of the searches for witnesses of the first potential violations."""
        self._runs: list[AdapterReplay] = []
        """Runs with a violated property or a failed step."""
        self._promise_runs: list[AdapterReplay] = []
        """Runs that break a promise of the library's documentation."""
        self._confirmed: list[AdapterReplay] = []
        """The runs of `_runs_in_order` that a new process has repeated."""

    def result(self) -> Conformance:
        """Run the exploration and its further searches, and return the result.

        Raises:
            AdapterFailed: if the adapter is at fault.
        """
        try:
            return self._searched()
        except NotRepeated as failed:
            # Nondeterminism ends the check, but the findings that are confirmed still count.
            if not self._confirmed:
                raise
            nondeterminism = as_nondeterminism(failed)
            return replace(self._conformance(), unconfirmed=None, nondeterminism=nondeterminism)

    def _searched(self) -> Conformance:
        hidden = [field for field in NEEDED if field in self._table.hidden]
        if hidden:
            self._found.stopped_by = (
                f"{', '.join(hidden)}, which bounds the exploration and is not observable"
            )
            return self._conformance()
        if not self._table.merges_states:
            self._found.stopped_by = "the adapter's partial fingerprints, which identify no state"
            return self._conformance()
        with self._deadline.interruptible():
            self._search()
        with self._deadline.interruptible(), self._deadline.finishing(REPLAY_GRACE):
            self._confirm()
        if (ended := self._deadline.ended) is not None:
            self._found.stopped_by = self._found.stopped_by or ended
            self._found.verdict = verdict(self._found)
        self._found.notes += [*self._table.notes, *_notes(self._table)]
        return self._conformance()

    def _confirm(self) -> None:
        """Confirm all findings that are not confirmed yet.

        Raises:
            AdapterFailed: if a server behaves differently now.
            KeyboardInterrupt: on an interrupt, or when the deadline passes.
        """
        for run in self._runs_in_order():
            if run not in self._confirmed:
                with self._deadline.phase("confirming what was found"):
                    self._learner.confirm(run, self._deadline.check)
                self._confirmed.append(run)

    def _search(self) -> None:
        """Look for violated properties, then for broken rules, then for failed steps.

        Raises:
            KeyboardInterrupt: on an interrupt, or when the deadline passes.
        """
        deadline = self._deadline
        space = self._space
        system = adapter_system(self._node, space, self._judged, [OLDER_TERM_ACKNOWLEDGED])
        found = self._found = self._searches.explore(system)
        self._tests_older_terms = found.reached.pop(OLDER_TERM_ACKNOWLEDGED.name, None) is not None
        if found.violation is not None:
            self._runs.append(replayed(system, found, deadline))
        # A finding is confirmed before the next search begins, which may use up the budget.
        self._confirm()
        if space.rules:
            with (
                deadline.phase("checking the rules on the learnt steps"),
                without_garbage_collection(),
            ):
                check_rules(self._node, self._table, self._checker, self._rule_check, deadline)
            self._follow_up()
            self._confirm()
        with deadline.phase("looking for runs with failed steps"):
            # A step that has only verified a reduction may have a failure to which no run leads.
            most_runs = len(self._runs) + MOST_FAILURES
            for kind in list(self._node.failures):
                if is_known(failure_label(kind), space.ignored):
                    continue
                if len(self._runs) < most_runs:
                    self._find_failure(kind)
                else:
                    self._other_failures += 1
        known = {entry.key for entry in self._setup.baseline if is_promise(entry.violates)}
        for label, promise in [*self._node.broken.items()] if space.rules else ():
            if label not in space.ignored and promise.name not in known:
                with deadline.phase(f"looking for a run that breaks {promise.name}"):
                    self._find_broken_promise(promise)
        if not self._runs_in_order():
            with deadline.phase("confirming what was learnt"):
                self._node.avoids_failures = True  # those that are known already
                unchecked = adapter_system(self._node, space, ())
                for run in _random_runs(unchecked, self._setup.confirmed_walks):
                    deadline.check()
                    self._learner.confirm(run)

    def _follow_up(self) -> None:
        """Look for witnesses of the potential rule violations, then for an escalation of each."""
        deadline = self._deadline
        # A rule that is already shown as the cause of a violated property needs no witness.
        diagnosed = {
            breach.rule
            for run in self._runs
            if (breach := first_rule_violation(run, self._checker))
        }
        self._potential = [
            each for each in self._rule_check.violations if each.rule not in diagnosed
        ]
        # A witness is a run to a step that is given by its fingerprint.
        explore = partial(self._searches.explore, merges_states=False)
        for potential in self._potential[:MOST_BREACHES]:
            with deadline.phase(f"looking for a run that breaks {potential.rule.id}"):
                self._witnesses.append(
                    find_witness(
                        potential, self._node, self._space, self._checker, explore, deadline
                    )
                )
        if self._runs or not self._setup.escalates:
            return
        self._confirm()
        for each in self._witnesses:
            rule = each.potential_violation.rule
            if (
                each.run
                and needs_escalation(self._finding(each.run), self._setup, self._table.hidden)
                and (consequence := escalation(rule, each.run, self._setup, deadline))
            ):
                self._runs.append(consequence.run)

    def _find_failure(self, kind: str) -> None:
        """Find a shortest run to a failed step of this kind.

        The steps are in the table by now, so this exploration costs little.
        """
        self._node.failing = kind
        run = self._run_to_violation(adapter_system(self._node, self._space, ()))
        if run is not None:
            self._runs.append(run)
        self._node.failing = None

    def _find_broken_promise(self, promise: LibraryPromise) -> None:
        """Find a shortest run that breaks ``promise``, among the steps in the table."""
        self._node.avoids_failures = True
        system = adapter_system(self._node, self._space, (PromiseKept(promise),))
        run = self._run_to_violation(system)
        if run and (finding := promise_finding(run, self._setup, promise.label)):
            self._promise_runs.append(finding.run)

    def _run_to_violation(self, system: AdapterSystem) -> AdapterReplay | None:
        """A run that violates a property of ``system``. A search that is stopped before it has one
        leaves the whole check incomplete."""
        found = self._searches.explore(system)
        if found.violation is not None:
            return replayed(system, found)
        if found.stopped_by is not None and self._found.verdict == "holds":
            self._found.stopped_by = found.stopped_by
            self._found.verdict = verdict(self._found)
        return None

    def _runs_in_order(self) -> list[AdapterReplay]:
        """The runs found: violated properties, broken rules, failed steps, broken promises."""
        with_broken_rule = [each.run for each in self._witnesses if each.run is not None]
        failed = [run for run in self._runs if ReplayedViolation(run, None).is_failure]
        violating = [run for run in self._runs if not ReplayedViolation(run, None).is_failure]
        return [*violating, *with_broken_rule, *failed, *self._promise_runs]

    def _findings(self, *, confirmed: bool) -> tuple[ReplayedViolation, ...]:
        """Return either the confirmed findings, or the unconfirmed findings."""
        runs = (run for run in self._runs_in_order() if (run in self._confirmed) == confirmed)
        return tuple(map(self._finding, runs))

    def _finding(self, run: AdapterReplay) -> ReplayedViolation:
        rules = self._space.rules and run not in self._promise_runs
        return ReplayedViolation(run, first_rule_violation(run, self._checker) if rules else None)

    def _conformance(self) -> Conformance:
        findings = self._findings(confirmed=True)
        unconfirmed = self._findings(confirmed=False)
        return Conformance(
            setup=self._setup,
            engine=self._means.engine_of(self._found),
            name=self._table.init.name,
            judged=tuple(each.name for each in self._judged),
            hidden=self._table.hidden,
            provided=self._table.init.provided,
            unjudged=self._unjudged | self._rule_check.undecided,
            exploration=self._found,
            sent=frozenset(message.kind for message in self._table.messages),
            steps_judged=self._rule_check.steps,
            findings=findings,
            unconfirmed=next(iter(unconfirmed), None),
            unresolved=tuple(each for each in self._witnesses if each.stopped_by is not None),
            suspected=tuple(each.rule.id for each in self._potential[len(self._witnesses) :]),
            other_failures=self._other_failures,
            growth=self._searches.growth,
            tests_older_terms=self._tests_older_terms,
            local_states=self._table.states,
            adapter_calls=self._learner.calls,
        )


def _random_runs(system: AdapterSystem, count: int) -> Iterator[AdapterReplay]:
    """Random runs of the cluster, from a fixed seed. Confirming them shows that the servers behave
    together as each did alone when its steps were learnt."""
    chance = random.Random(count)  # noqa: S311 - no secret
    for _ in range(count):
        state = system.initial()
        actions = []
        for _ in range(STEPS):
            successors = list(system.successors(state))
            if not successors:
                break
            action, state, _, _ = chance.choice(successors)
            actions.append(action)
        yield replay(system, actions)


def _notes(table: Table) -> Iterator[str]:
    unknown = sorted({message.kind for message in table.messages if understood(message) is None})
    if unknown:
        yield (
            f"messages of the kinds {', '.join(unknown)} are not among those of Figure 2, so their "
            f"contents were not checked"
        )
    outside = {each.destination for each in table.messages if each.destination > table.servers}
    if outside:
        yield describe_undelivered(outside)
