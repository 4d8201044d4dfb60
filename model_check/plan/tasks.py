"""Runs independent tasks on the subject, in parallel where possible.

The *subject* is the object that stands for the Raft under test, and a task is work such as
shortening a run. A worker runs its task on a copy of the subject. The result counts only if the
copy has learnt nothing that would affect other tasks, such as a newly allowed deviation from the
rules. Otherwise this process repeats the task, as it does after any error. So no result depends on
the workers.
"""

import pickle
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from concurrent.futures import BrokenExecutor, Future, wait
from contextlib import closing, suppress
from functools import partial
from typing import Any

from model_check.plan.execution import POLL, Workers
from model_check.plan.subject import Subject
from model_check.support.deadline import Deadline
from model_check.support.worker_processes import leaving_interrupts_to_the_parent

type SubjectTask[ResultT] = Callable[[Subject[Any], Deadline], Iterable[ResultT]]


def results_in_order[ResultT](
    tasks: Sequence[SubjectTask[ResultT]],
    subject: Subject[Any],
    deadline: Deadline,
    workers: Workers | None,
) -> Iterator[ResultT]:
    """Yield the results of the first task, then those of the second, and so on.

    Raises:
        KeyboardInterrupt: on an interrupt, or at the deadline.
    """
    deadline.check()
    profile = subject.profile
    futures = [
        submitted(partial(_run_on_copy, task, subject), deadline, workers) if workers else None
        for task in tasks
    ]
    for task, future in zip(tasks, futures, strict=True):
        if future and subject.profile == profile and (pickled := awaited(future, deadline.check)):
            results, subject_copy = pickle.loads(pickled)  # noqa: S301 - from our worker
            if subject_copy.profile == profile:
                subject.learn_from(subject_copy)
                yield from results
                continue
        yield from _run(task, subject, deadline)


def _run[ResultT](
    task: SubjectTask[ResultT], subject: Subject[Any], deadline: Deadline
) -> Iterator[ResultT]:
    if subject.base is None:
        yield from task(subject, deadline)
        return
    # The comparison with the build of --against remembers its answers, which a worker's copy lacks.
    with closing(subject.base):
        subject.base.begin(deadline)
        yield from task(subject, deadline)
        # Forget this task's answers, as a worker's copy would.
        subject.base.begin(deadline)


def _run_on_copy(task: SubjectTask[Any], subject: Subject[Any], deadline: Deadline) -> bytes:
    return pickle.dumps(([*_run(task, subject, deadline)], subject))


def submitted[ResultT](
    work: Callable[[Deadline], ResultT], deadline: Deadline, workers: Workers
) -> Future[ResultT | None] | None:
    """Give a copy of ``work`` to a worker, and return its future. Return None if a worker has died,
    or the classes of a user's file cannot be pickled."""
    end = None if deadline.left is None else time.time() + deadline.left
    with suppress(BrokenExecutor, pickle.PicklingError, AttributeError, TypeError):
        pickled = pickle.dumps(work)
        with leaving_interrupts_to_the_parent():
            return workers.pool.submit(_run_on_worker, pickled, end)
    return None


def awaited[ResultT](
    future: Future[ResultT | None], while_waiting: Callable[[], None]
) -> ResultT | None:
    """Wait for the result of `submitted` work. Return None if the work has failed or was stopped;
    the caller then repeats it, and so reports the error."""
    while not future.done():
        while_waiting()
        wait([future], POLL)
    return None if future.cancelled() or future.exception() else future.result()


def _run_on_worker(pickled: bytes, end: float | None) -> Any:
    """Return the result of pickled work; None if it was stopped, by nondeterminism or at the
    wall-clock time ``end``."""
    deadline = Deadline(None if end is None else max(0, end - time.time()))
    with suppress(KeyboardInterrupt):
        result = pickle.loads(pickled)(deadline)  # noqa: S301 - from our parent
        return None if deadline.ended else result
    return None
