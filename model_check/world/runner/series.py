"""The common parts of making a series of seeded runs of a Raft cluster.

Runs are made in parallel, but their results are taken in the planned order. So the verdict does not
depend on the number of workers, or on which run ends first.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future
from dataclasses import dataclass
from itertools import islice

from model_check.support.deadline import Deadline
from model_check.wire.report import WireVerdict


def results_in_order[RequestT, RunT](
    start: Callable[[RequestT], Future[RunT]], requests: Iterable[RequestT], window: int
) -> Iterator[RunT]:
    """Call ``start`` for each request, and yield the results in the order of the requests.

    At most ``window`` runs are started but not yet yielded. Unlike with ``Executor.map``, their
    recordings cannot fill the disk, and a caller that stops early wastes little work.
    """
    remaining = iter(requests)
    pending = deque[Future[RunT]]()
    while True:
        pending.extend(map(start, islice(remaining, window - len(pending))))
        if not pending:
            return
        yield pending.popleft().result()


@dataclass
class RunProgress:
    """The numbers of planned and of finished runs."""

    planned: int
    done: int = 0

    def track[Run](
        self, runs: Iterable[Run], deadline: Deadline, on_progress: Callable[[str], None]
    ) -> Iterator[Run]:
        """Yield and count the ``runs``, and report the progress after each.

        Raises:
            KeyboardInterrupt: if the deadline has passed, and planned runs are left.
        """
        for run in runs:
            self.done += 1
            yield run
            on_progress(f"{self.done:,} of {self.planned:,} runs")
            if self.done < self.planned:
                deadline.check()


def event_counts(verdict: WireVerdict) -> dict[str, int]:
    """Return those counts of a checked run that add up over runs, such as its elected leaders."""
    return {name: count for name, count in verdict.reached.items() if name != "servers"}
