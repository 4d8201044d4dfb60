"""Describes the searches for the consequences of bugs, and runs them early on idle workers.

After a check has found broken rules, one search for each bug tries to turn them into a violated
safety property. The main process runs these searches in order, since a finding changes the later
searches. But a search that finds nothing takes longest, and changes nothing. So workers run later
searches speculatively, and report only if they were fruitless. The main process skips those and
runs all others itself, so no result depends on the workers.
"""

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import ExitStack, closing, contextmanager
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from model_check.findings.signature import Baseline
from model_check.plan.execution import Workers
from model_check.plan.subject import Subject
from model_check.plan.tasks import awaited, submitted
from model_check.simulator.consequences.guides import ClusterShape, Guide, known_guides
from model_check.simulator.consequences.search import ConsequenceSearch
from model_check.simulator.servers import Servers
from model_check.support.deadline import Deadline, enforced


@dataclass(frozen=True)
class ConsequenceSearchKey[CounterexampleT]:
    """All parameters of a `ConsequenceSearch`. Equal parameters give the same runs on one subject,
    so they are the key of a worker's result."""

    bug_rules: frozenset[str]
    """The rules that the bug breaks."""
    forbidden: frozenset[str]
    """The rules of other bugs, which the runs must not break."""
    unwanted: frozenset[str]
    """The violations that are no worse than the bug's known consequences."""
    must_convince: frozenset[str]
    """The violations that count only with their full consequence, since their runs so far show
    nothing that a user would notice."""
    takes_any_damage: bool
    """Whether damage to data is reported even if its run breaks no `bug_rules` rule."""
    avoided: Baseline
    """The signatures of other bugs, at which a run ends."""
    steps: int
    withheld: frozenset[str]
    """The mutants whose recorded runs must not guide the search."""
    guides: tuple[Guide, ...]
    """The runs of the bug's findings, which the search follows first."""
    shape: ClusterShape
    counterexample: CounterexampleT = field(hash=False)
    """The counterexample whose settings the servers get."""

    @contextmanager
    def started(
        self, subject: Subject[CounterexampleT], before_each: Callable[[], None]
    ) -> Iterator[ConsequenceSearch[Any]]:
        """Give the search, with servers that start on demand and are closed afterwards.
        ``before_each`` is called before each move."""
        started: dict[ClusterShape, Servers[Any] | None] = {}
        with ExitStack() as stack:

            def servers_of(shape: ClusterShape) -> Servers[Any] | None:
                if shape not in started:
                    servers = subject.servers_like(self.counterexample, shape)
                    started[shape] = servers and stack.enter_context(closing(servers))
                return started[shape]

            first = servers_of(self.shape)
            features = frozenset[str]() if first is None else first.checks.checker.features
            search: ConsequenceSearch[Any] = ConsequenceSearch(
                servers_of,
                self.guides,
                known_guides(self.bug_rules, features, self.withheld),
                bug_rules=self.bug_rules,
                forbidden=self.forbidden,
                seed=f"{subject.seed} {' '.join(sorted(self.bug_rules))}",
                before_each=before_each,
            )
            search.takes_any_damage = self.takes_any_damage
            search.unwanted = {*self.unwanted}
            search.avoided = self.avoided
            search.must_convince = {*self.must_convince}
            yield search


class SpeculativeSearches[CounterexampleT]:
    """Runs upcoming searches on the ``workers``, if there are any."""

    def __init__(
        self, subject: Subject[CounterexampleT], workers: Workers | None, deadline: Deadline
    ) -> None:
        self._subject = subject
        self._workers = workers
        self._deadline = deadline
        self._waiting: list[ConsequenceSearchKey[CounterexampleT]] = []
        self._begun: dict[ConsequenceSearchKey[CounterexampleT], Future[int | None]] = {}

    def expect(self, searches: Sequence[ConsequenceSearchKey[CounterexampleT]]) -> None:
        """Set the upcoming searches. Workers begin at the last, and this process at the first."""
        self._waiting = [search for search in searches if search not in self._begun]

    def keep_busy(self, reserved: int = 1) -> None:
        """Give a search to each idle worker, but leave ``reserved`` processors for this process."""
        while self._waiting and (workers := self._workers):
            if (
                sum(not future.done() for future in self._begun.values())
                >= workers.count - reserved
            ):
                return
            search = self._waiting.pop()
            work = partial(_steps_if_fruitless, self._subject, search)
            future = submitted(work, self._deadline, workers)
            if future:
                self._begun[search] = future
            else:
                self._workers = None

    def steps_if_fruitless(self, search: ConsequenceSearchKey[CounterexampleT]) -> int | None:
        """Wait for the worker that runs ``search``, and return its steps if it found nothing. None
        means that this process must run the search."""
        future = self._begun.get(search)
        return None if future is None else awaited(future, self._while_waiting)

    def _while_waiting(self) -> None:
        self._deadline.check()
        self.keep_busy(reserved=0)


def _steps_if_fruitless[CounterexampleT](
    subject: Subject[CounterexampleT],
    planned: ConsequenceSearchKey[CounterexampleT],
    deadline: Deadline,
) -> int | None:
    """Run a search. Return its steps if it ends without a finding, and otherwise None."""
    with enforced(deadline), planned.started(subject, deadline.check) as search:
        is_fruitless = next(search.violating_runs(planned.steps), None) is None
        return search.steps if is_fruitless else None
