"""Takes the random or played runs of one search, and turns their violations into findings.

`GuidedSearchRunner.result` picks the search of `model_check.simulator` that takes the runs;
`result_of` runs a given search. For each *label*, or kind of violation, the search keeps its
simplest run as the *witness*. Each witness is then shortened, and confirmed by an independent
replay, which gives a `SearchFinding`.

There are two exceptions. If a witness shows a harmless deviation, the *subject*, the Raft under
test, allows it and the search ends at once, to be repeated under the new rules. If an earlier
search on another worker has *claimed* a label, that search reports it, and this one only lists it
as deferred.
"""

from collections.abc import Callable, Iterable, Iterator
from dataclasses import replace
from functools import partial

from model_check.findings.signature import Signature
from model_check.plan.aged import OldClusterSearch
from model_check.plan.results import SearchFinding, SearchResult
from model_check.plan.search import (
    DiskRuns,
    OldClusterRuns,
    PlannedSearch,
    RandomRuns,
    SceneRuns,
    strata_of,
)
from model_check.plan.subject import Subject
from model_check.simulator.failures import TOO_MANY, is_known
from model_check.simulator.guided.continuing import ContinuingSearch
from model_check.simulator.guided.disks import DiskSearch
from model_check.simulator.guided.scenes import SceneSearch
from model_check.simulator.guided.search import GuidedSearch, SearchCoverage
from model_check.simulator.run import Run
from model_check.simulator.servers import RoutedMessage, Servers
from model_check.support.deadline import Deadline, OutOfTime
from model_check.support.garbage import without_garbage_collection
from spec.rules import RULES_BY_ID

RESERVED_SECONDS = 5.0
RESERVED_SHARE = 0.1
"""The time at the end of the budget that is reserved for shortening a late finding: this many
seconds, but at most this share of the budget."""
SHORTEN_AT_ONCE_SHARE = 0.6
"""The last share of the time budget, in which a witness is shortened as soon as it is found. Before
that, it waits for the end of the search, since a simpler witness may turn up."""


class GuidedSearchRunner[CounterexampleT, MessageT: RoutedMessage]:
    """Takes the runs of ``search`` on ``servers``. ``confirmed`` replays a violating run, and
    returns its finding. Each finding is also put into ``kept`` by its label, so that the caller
    still has it after an exception."""

    def __init__(
        self,
        subject: Subject[CounterexampleT],
        search: PlannedSearch,
        servers: Servers[MessageT],
        confirmed: Callable[[Run[MessageT]], SearchFinding[CounterexampleT]],
        deadline: Deadline,
        kept: dict[str, SearchFinding[CounterexampleT]] | None = None,
    ) -> None:
        self._kept = {} if kept is None else kept
        self._subject = subject
        self._search = search
        self._deadline = deadline
        self._servers: Servers[MessageT] = servers
        self._confirm: Callable[[Run[MessageT]], SearchFinding[CounterexampleT]] = confirmed
        self._last_confirmed: tuple[object, SearchFinding[CounterexampleT]] | None = None
        self._steps = search.steps if isinstance(search, RandomRuns) else 0
        self.seed = search.seed_from(subject.seed)
        reserve = min(RESERVED_SECONDS, RESERVED_SHARE * (deadline.seconds or 0))
        self.before_each = partial(deadline.check, reserve)
        self._findings: dict[str, SearchFinding[CounterexampleT]] = {}
        """The findings of the result, by label. `_kept` may also have findings that were only
        confirmed to test for a deviation."""
        self._deferred: set[str] = set()
        """The labels that are left to an earlier search, which runs in parallel and claims them."""
        self._offered: set[Signature] = set()
        """The signatures whose runs `_old_deviations` has already yielded."""
        if subject.base:
            subject.base.begin(deadline)

    def result(self, *, goes_on: bool) -> SearchResult[CounterexampleT]:
        """Run the search, and return all findings if it ``goes_on``, or else the first finding."""
        given = self._servers, self.seed, self.before_each
        if isinstance(self._search, OldClusterRuns):
            return self.result_of(OldClusterSearch(*given, self._subject.features), goes_on=goes_on)
        if isinstance(self._search, SceneRuns):
            return self.result_of(SceneSearch(*given, self._search.choice), goes_on=goes_on)
        if isinstance(self._search, DiskRuns):
            return self.result_of(DiskSearch(*given), goes_on=goes_on)
        # Accepted and old violations must not end the search.
        if goes_on or self._subject.baseline or self._subject.base:
            return self.result_of(ContinuingSearch(*given), goes_on=goes_on)
        return self._result_of_first_violation()

    def _result_of_first_violation(self) -> SearchResult[CounterexampleT]:
        search = GuidedSearch(self._servers, self.seed, self.before_each, heals=True)
        try:
            run = search.violating_run(self._steps, strata_of(self._search))
        except KeyboardInterrupt as interrupt:
            return self._result(
                search.coverage, f"stopped by {self._deadline.interrupted(interrupt)}"
            )
        if run is not None and is_known(run.label, self._servers.setup.ignored):
            return self._result(search.coverage, "a server failed on a step")
        self._add_findings([run] if run else [])
        return self._result(search.coverage, None)

    def result_of(
        self, search: ContinuingSearch[MessageT], *, goes_on: bool
    ) -> SearchResult[CounterexampleT]:
        """Run ``search`` and return its findings. The result is empty if the search enables an
        allowed deviation; the subject then repeats the search under the new rules."""
        try:
            has_new_profile = self._search_until_deviation(search, goes_on=goes_on)
            if has_new_profile:
                return SearchResult(search=self._search)
            why = TOO_MANY if search.is_given_up else None
        except KeyboardInterrupt as interrupt:
            why = self._deadline.interrupted(interrupt)
        self._add_witnesses(search)
        result = self._result(search.coverage, why and f"stopped by {why}")
        return replace(result, has_gone_on=goes_on or not result.findings)

    @without_garbage_collection()
    def _search_until_deviation(self, search: ContinuingSearch[MessageT], *, goes_on: bool) -> bool:
        """Take the runs of ``search``. Stop and return True if a violation proves to be a harmless
        deviation that the subject allows from now on, since that changes the rules for all runs."""
        subject = self._subject
        deadline = self._deadline
        search.ends_runs_at_witness = not goes_on
        for labels in search.discoveries(self._steps, strata_of(self._search)):
            # Only a violation that a harmless deviation may explain is confirmed at once.
            witnesses = (search.witnesses[label] for label in labels if subject.may_clear(label))
            for run in (*witnesses, *self._old_deviations()):
                # A deviation may be allowed only without some features. On a Python core,
                # shortening turns off the features that the run does not need.
                finding = self._finding_of(run, shortens=subject.kind == "core")
                has_new_profile = subject.takes_fallback(finding)
                if has_new_profile:
                    return True
                if search.witnesses.get(run.label) is run:
                    self._kept.setdefault(run.label, finding)
            if labels and not goes_on:
                break
            # Searches on other workers then leave these labels to this one.
            if subject.claims:
                subject.claims.add(labels)
            for run in (search.witnesses[label] for label in labels):
                subject.show_early(partial(self._finding_of, run, shortens=False))
            if deadline.seconds and (deadline.left or 0) < SHORTEN_AT_ONCE_SHARE * deadline.seconds:
                self._add_witnesses(search)
        return False

    def _old_deviations(self) -> Iterator[Run[MessageT]]:
        """Yield, once each, the old violations that may be allowed deviations. A deviation is safe
        only under side conditions, which are checked once it is allowed."""
        for kind, old in [*self._subject.base.first_old.items()] if self._subject.base else ():
            if kind not in self._offered and self._subject.may_clear(kind.violates):
                self._offered.add(kind)
                # The moves are only listed here. Confirming the run takes them on a new process.
                run = Run(old.servers)
                run.moves = [*old.moves]
                run.violated = kind.violates
                yield run

    def _add_witnesses(self, search: ContinuingSearch[MessageT]) -> None:
        """Add a finding for each witness. Broken rules come first, since the finding of a violated
        property also names a rule in its run, and would make that rule's finding a duplicate."""
        self._add_findings(
            sorted(search.witnesses.values(), key=lambda run: run.label not in RULES_BY_ID)
        )

    def _add_findings(self, runs: Iterable[Run[MessageT]]) -> None:
        """Add a finding for each run with a new label, unless an earlier search will report it."""
        claims = self._subject.claims
        for run in runs:
            if run.label in self._findings:
                continue
            if claims and claims.is_taken(run.label):
                self._deferred.add(run.label)
                continue
            if claims:
                claims.add([run.label])
            try:
                finding = self._finding_of(run)
            except OutOfTime as interrupt:  # the signal has come before the run was confirmed
                self._deadline.interrupted(interrupt)
                finding = self._finding_of(run, shortens=False)
            self._findings[run.label] = self._kept[run.label] = finding

    def _finding_of(
        self, run: Run[MessageT], *, shortens: bool = True
    ) -> SearchFinding[CounterexampleT]:
        """Return the shortened finding of ``run``, confirmed even after the deadline."""
        if not shortens:
            return self._finished(run, is_minimal=False)
        if (base := self._subject.base) and run.label in base.new_runs:
            return self._finished(*base.new_runs[run.label])  # the run that was shown to be new
        return self._subject.shortened_finding(run, self._deadline, self._confirmed)

    def _confirmed(self, run: Run[MessageT]) -> SearchFinding[CounterexampleT]:
        """Return the finding of ``run``. A run that was confirmed to test for a deviation, and that
        shortening has left as it was, needs no second new process."""
        actions = [move.action for move in run.moves]
        key = run.label, run.stall, run.servers.setup, run.servers.initial, actions
        if self._last_confirmed is None or self._last_confirmed[0] != key:
            self._last_confirmed = key, self._confirm(run)
        return self._last_confirmed[1]

    def _finished(
        self, shortest: Run[MessageT], is_minimal: bool
    ) -> SearchFinding[CounterexampleT]:
        with self._deadline.finishing():
            return replace(self._confirmed(shortest), is_shortened=is_minimal)

    def _result(
        self, coverage: SearchCoverage, incomplete: str | None
    ) -> SearchResult[CounterexampleT]:
        return SearchResult(
            search=self._search,
            findings=(*self._findings.values(),),
            incomplete=incomplete,
            size=coverage.steps,
            reached=coverage.milestones,
            coverage=coverage,
            accepted=frozenset(coverage.accepted),
            deferred=frozenset(self._deferred),
            unjudged=coverage.undecided,
        )
