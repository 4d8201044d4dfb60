"""The searches for consequences, and workers that try the later ones ahead of their turn.

A search that finds nothing takes longest, and changes nothing for the next. So a worker only tells
whether a search is fruitless. Any other is made in its turn, and no result depends on the workers.
"""

from __future__ import annotations

import pickle
import time
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Future, wait
from contextlib import ExitStack, closing, contextmanager, suppress
from dataclasses import dataclass, field
from typing import Any, Generic

from model_check.drive.consequences.guides import ClusterShape, Guide, known_guides
from model_check.drive.consequences.search import ConsequenceSearch
from model_check.drive.servers import Servers
from model_check.findings.signature import Baseline
from model_check.kernel.deadline import Deadline, enforced
from model_check.kernel.worker_processes import leaving_interrupts_to_the_parent
from model_check.ladder.execution import POLL, Workers
from model_check.ladder.subject import F, Subject


@dataclass(frozen=True)
class PlannedSearch(Generic[F]):
    """All that a `ConsequenceSearch` on one subject depends on. It runs on servers like those of
    the ``finding``, and the known runs of the ``withheld`` bugs do not guide it."""

    own: frozenset[str]
    forbidden: frozenset[str]
    unwanted: frozenset[str]
    takes_any_damage: bool
    avoided: Baseline
    steps: int
    withheld: frozenset[str]
    guides: tuple[Guide, ...]
    shape: ClusterShape
    finding: F = field(hash=False)

    @contextmanager
    def started(
        self, subject: Subject[F], before_each: Callable[[], None]
    ) -> Iterator[ConsequenceSearch[Any]]:
        """The search, on new servers. ``before_each`` is called before each move."""
        started: dict[ClusterShape, Servers[Any] | None] = {}
        with ExitStack() as stack:

            def servers_of(shape: ClusterShape) -> Servers[Any] | None:
                if shape not in started:
                    servers = subject.servers_like(self.finding, shape)
                    started[shape] = servers and stack.enter_context(closing(servers))
                return started[shape]

            first = servers_of(self.shape)
            features = frozenset[str]() if first is None else first.checks.checker.features
            search: ConsequenceSearch[Any] = ConsequenceSearch(
                servers_of,
                self.guides,
                known_guides(self.own, features, self.withheld),
                own=self.own,
                forbidden=self.forbidden,
                seed=f"{subject.seed} {' '.join(sorted(self.own))}",
                before_each=before_each,
            )
            search.takes_any_damage, search.unwanted = self.takes_any_damage, {*self.unwanted}
            search.avoided = self.avoided
            yield search


class Scouts(Generic[F]):
    """The ``workers``, if any, while this process searches for consequences."""

    def __init__(self, subject: Subject[F], workers: Workers | None, deadline: Deadline) -> None:
        self._subject, self._workers, self._deadline = subject, workers, deadline
        self._waiting: list[PlannedSearch[F]] = []
        self._begun: dict[PlannedSearch[F], Future[int | None]] = {}

    def expect(self, searches: Sequence[PlannedSearch[F]]) -> None:
        """Try these next. The last is begun first, since this process comes from the other end."""
        self._waiting = [each for each in searches if each not in self._begun]

    def keep_busy(self, reserved: int = 1) -> None:
        """Give a search to each idle worker, but for so many whose processors are ``reserved``."""
        while self._waiting and (workers := self._workers):
            if sum(not each.done() for each in self._begun.values()) >= workers.count - reserved:
                return
            search = self._waiting.pop()
            end = None if self._deadline.left is None else time.time() + self._deadline.left
            try:
                work = pickle.dumps((self._subject, search))
                with leaving_interrupts_to_the_parent():
                    self._begun[search] = workers.pool.submit(_steps_if_fruitless, work, end)
            except (BrokenExecutor, pickle.PicklingError, AttributeError, TypeError):
                self._workers = None  # lost, or the values have classes of a user's file

    def steps_if_fruitless(self, search: PlannedSearch[F]) -> int | None:
        """The steps in which a worker has found nothing. None if the search must be made here."""
        if (future := self._begun.get(search)) is None:
            return None
        while not future.done():
            self._deadline.check()
            self.keep_busy(reserved=0)
            wait([future], POLL)
        # Whatever has failed there fails here again, where it can be reported.
        return None if future.cancelled() or future.exception() else future.result()


def _steps_if_fruitless(work: bytes, end: float | None) -> int | None:
    """Make a search on a worker, until its first run or the time of day ``end``."""
    subject, planned = pickle.loads(work)  # noqa: S301 - from our parent
    deadline = Deadline(None if end is None else max(0, end - time.time()))
    with (
        suppress(KeyboardInterrupt),
        enforced(deadline),
        planned.started(subject, deadline.check) as search,
    ):
        if next(search.violating_runs(planned.steps), None) is None:
            return int(search.steps)
    return None
