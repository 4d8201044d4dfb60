"""A coverage-guided random search that continues after a violation, to find all bugs in one pass.

`GuidedSearch` makes the runs, and keeps those with rare steps to extend them later. This subclass
records each violation and lets the run go on. So a run with a second vote and then two leaders
shows both VOTE-ONCE and ElectionSafety.

`ContinuingSearch.discoveries` is the entry point. A `ContinuingChecker` lists what each step newly
violates, except what the baseline accepts or the base shows too. The search records these names,
and clears ``run.violated`` so that the run can take further moves.

A bug shows in many runs. For each label, the search keeps as *witness* the run that is easiest to
explain and to shorten. It also keeps runs with other signatures (`variants`), since a second bug
may break the same rule.

A run is *corrupted* once it violates one of the `CASCADING_VIOLATIONS`, as by two leaders in a
term. Even correct servers then break rules, so the run's later signatures are not collected.
"""

import gc
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import starmap
from typing import cast

from model_check.findings.consequence import CASCADING_VIOLATIONS, CLIENT_ANSWERS
from model_check.findings.promises import LibraryPromise, is_promise
from model_check.findings.signature import Signature
from model_check.raft.situations import Detailed
from model_check.simulator.choosers.environment import Environment
from model_check.simulator.failures import MOST_WASTE, is_known
from model_check.simulator.guided.large import Stratum
from model_check.simulator.guided.search import GuidedSearch
from model_check.simulator.run import Run
from model_check.simulator.run_checker import RunChecker
from model_check.simulator.servers import RoutedMessage, Servers
from raft_ref import NodeState
from spec.monitor.run import MonitoredStep, RunMonitor
from spec.properties import PROPERTY_NAMES
from spec.rules import RULES_BY_ID

KEPT_AFTER_ACCEPTED = 0.2
"""The probability that a run is still kept for extension after it has met an accepted finding that
other runs avoid. It is not zero, since a new bug may need the same conditions."""
MOVES_PER_COLLECTION = 50_000
"""The total length of the runs between two garbage collections. Callers turn automatic collection
off for speed, but scripted runs leave reference cycles."""


class ContinuingChecker(RunChecker):
    """Checks the steps of one run, and reports each property and rule once.

    It also checks the rules that the setup of ``servers`` ignores, since they may explain another
    violation. It adds to ``signatures`` each breach of a rule that the baseline does not accept.
    """

    def __init__[MessageT: RoutedMessage](
        self, servers: Servers[MessageT], signatures: set[Signature], monitor: type[RunMonitor]
    ) -> None:
        checks = servers.checks
        checker = replace(checks.checker, ignored=checks.checker.ignored - servers.setup.ignored)
        super().__init__(replace(checks, checker=checker, monitor=monitor), servers.initial)
        if self.baseline_monitor.base:
            self.baseline_monitor.base.is_thorough = True
        self.broken = frozenset[str]()
        """The rules that the run has broken."""
        self.earlier = frozenset[str]()
        """The rules that it had broken before its latest violating step."""
        self.names: Sequence[str] = ()
        """The properties and rules that the latest violating step was the first to violate."""
        self.breaches: dict[str, Signature] = {}
        """The signatures of the rules in `names`; empty if the run was already corrupted."""
        self.is_corrupted = False
        """Whether a `CASCADING_VIOLATIONS` property is violated."""
        self.is_corrupted_by_accepted = False
        """Whether the latest violating step has corrupted the run, and the baseline accepts it."""
        self._signatures = signatures

    def violated(self, step: MonitoredStep, states: Sequence[NodeState]) -> str | None:
        """Check ``step``. Return the first property or rule that it newly violates, or else a
        `CASCADING_VIOLATIONS` property whose violation is accepted, or None."""
        violated = self.violated_properties(step, states)
        broken = self.rules.observe(step)
        promises = self.newly_broken_promises(step)
        if not (violated or broken or promises):
            return None
        # The baseline is the user's list of accepted findings, which are not reported.
        baseline_monitor = self.baseline_monitor
        new = [
            signature
            for signature in starmap(baseline_monitor.of_breach, broken)
            if not baseline_monitor.accepts(signature)
        ]
        rules = {
            signature.violates: signature
            for signature in new
            if signature.violates not in self.broken
        }
        properties = [name for name in violated if not baseline_monitor.accepts_property(name)]
        self.breaches = {} if self.is_corrupted else rules
        self._signatures.update(() if self.is_corrupted else new)
        corruption = [name for name in violated if name in CASCADING_VIOLATIONS]
        self.is_corrupted |= bool(corruption)
        self.is_corrupted_by_accepted = not {*properties}.issuperset(corruption)
        self.names = (*properties, *rules, *promises)
        self.earlier, self.broken = self.broken, self.broken.union(rules)
        return next(iter((*self.names, *corruption)), None)

    def newly_broken_promises(self, step: MonitoredStep) -> dict[str, LibraryPromise]:
        """Return the promises that ``step`` is the first of its run to break. In a corrupted run, a
        correct library breaks promises, too."""
        if self.is_corrupted or not (broken := super().newly_broken_promises(step)):
            return {}
        self._signatures.update(map(self.baseline_monitor.of_promise, broken.values()))
        return broken


class ContinuingSearch[MessageT: RoutedMessage](GuidedSearch[MessageT]):
    """Collects a witness of each violation that ``servers`` do not ignore. Until the first
    violation, it takes the same runs as a `GuidedSearch` with fault-free phases."""

    monitor: type[RunMonitor] = RunMonitor
    """The class that checks the rules. It has no cache, since few steps of random runs recur."""

    def __init__(
        self, servers: Servers[MessageT], seed: str, before_each: Callable[[], None]
    ) -> None:
        super().__init__(servers, seed, before_each, heals=True)
        self.witnesses: dict[str, Run[MessageT]] = {}
        """The simplest run for each label, in the order in which the labels were found."""
        self._complexities: dict[str, tuple[int, bool, int]] = {}
        """For each label, the sort key of its witness, which a simpler run must undercut."""
        self._is_large = False
        self.ends_runs_at_witness = False
        """Whether a run ends at the first witness that shows a consequence or breaks only a
        promise. Each later violation would need its own shortening."""
        self.is_given_up = False
        """Whether the search ended early, since crashed or hung servers wasted too much time."""
        self.on_violation: Callable[[Run[MessageT]], None] = lambda _: None
        """Called with a run at each violation that neither the baseline nor the base accepts."""

    def discoveries(self, steps: int, strata: Sequence[Stratum] = ()) -> Iterator[list[str]]:
        """Search for ``steps`` steps, and yield the newly found labels after each run. With
        ``strata``, the runs are these scripted workloads, which grow a log or a queue to a large
        size."""
        count = 0
        moves = 0
        self._is_large = bool(strata)
        for run in self._runs(steps, strata):
            self._record_ending(run)
            if self._healer is not None and self._healer.finding is not None:
                self._record_ending(self._healer.finding)
                self._healer.finding = None
            yield [*self.witnesses][count:]
            count = len(self.witnesses)
            if (moves := moves + len(run.moves)) >= MOVES_PER_COLLECTION:
                gc.collect()
                moves = 0
            if self._servers.waste >= MOST_WASTE:
                self.is_given_up = True
                return

    @property
    def _unwanted(self) -> frozenset[str]:
        """No label is skipped, so the variants do not depend on other searches' findings."""
        return frozenset()

    def _keep(self, discovery: Detailed, environment: Environment[MessageT]) -> None:
        """Keep a run for extension, but seldom if it has met an accepted finding that other runs
        can avoid, because its baseline entry ``needs`` a condition such as a restart."""
        baseline_monitor = environment.run.checker.baseline_monitor
        # `seen_in_raft` has the indexes of the baseline's entries that this run has met.
        is_avoidable = any(
            baseline_monitor.baseline[entry].needs for entry in baseline_monitor.seen_in_raft
        )
        if not is_avoidable or self._chance.random() < KEPT_AFTER_ACCEPTED:
            super()._keep(discovery, environment)

    def _begin(self, servers: Servers[MessageT]) -> Run[MessageT]:
        run = Run(servers)
        run.checker = ContinuingChecker(servers, self.coverage.variants.signatures, self.monitor)
        return run

    def _goes_on_after(self, run: Run[MessageT]) -> bool:
        """Record the violations of the last step, and return whether the run continues. It ends at
        a crash, and when an accepted finding has corrupted the cluster."""
        if run.failure is not None:
            return False
        checker = cast(ContinuingChecker, run.checker)
        for name in checker.names:
            run.violated = name
            self._offer_witness(run, checker.earlier)
        for signature in checker.breaches.values():
            self.coverage.variants.add(run, signature, checker.earlier)
        if checker.is_corrupted_by_accepted or (
            self.ends_runs_at_witness and self._has_shown_enough()
        ):
            return False
        run.violated = None
        return True

    def _has_shown_enough(self) -> bool:
        """Return whether a run may end: there is a witness, and either a property is violated or no
        rule is broken. A broken rule alone may still lead to a consequence."""
        labels = self.witnesses.keys()
        awaits_consequence = labels.isdisjoint(PROPERTY_NAMES) and not labels.isdisjoint(
            RULES_BY_ID
        )
        return bool(labels) and not awaits_consequence

    def _record_ending(self, run: Run[MessageT]) -> None:
        """Record how a finished run ended: in a crash, a stall, or a wrong answer to a client
        or a broken promise during its fault-free phase (in which ``run.is_checked`` is false)."""
        checker = cast(ContinuingChecker, run.checker)
        if (ending := run.ending) is not None and not run.is_accepted():
            self._offer_witness(run, checker.broken)
            if not checker.is_corrupted:
                self.coverage.variants.add(run, ending, checker.broken)
        is_late_wrong_answer = run.violated == CLIENT_ANSWERS and not run.is_checked
        if is_late_wrong_answer and not checker.baseline_monitor.accepts_property(CLIENT_ANSWERS):
            self._offer_witness(run, checker.broken)
        if is_promise(run.violated) and not run.is_checked:
            self._offer_witness(run, checker.broken)
        self.coverage.accepted |= checker.baseline_monitor.seen

    def _offer_witness(self, run: Run[MessageT], earlier: frozenset[str]) -> None:
        """Make ``run`` the witness of its label, if it is the simplest so far.

        The fewest rules broken ``earlier`` count first, then a start from an empty cluster, and
        then length. So 90 moves that break only this rule beat 20 moves that break another first.
        """
        self.on_violation(run)
        label = run.label
        # A fault-free phase checks no rule, so `earlier` may be incomplete. Leave it out if the
        # phase may have delivered a large backlog, or sent the message that crashed a server.
        if run.is_checked or not (self._is_large or run.failure):
            self.coverage.earlier_violations.add(label, earlier)
        # Skip ignored labels, and new kinds of crashes beyond the limit on their number.
        if is_known(label, self._servers.setup.ignored.union(self.witnesses.keys() - {label})):
            return
        # An old cluster starts at a high term or index, which makes a run harder to read.
        is_old = run.servers.setup.age is not None
        complexity = len(earlier), is_old, len(run.moves) if run.stall is None else run.stall.begins
        if label not in self._complexities or complexity < self._complexities[label]:
            self._complexities[label] = complexity
            self.witnesses[label] = run.copy()
