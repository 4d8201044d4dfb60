"""Tasks give the same results with and without workers."""

from concurrent.futures import BrokenExecutor, ThreadPoolExecutor
from dataclasses import dataclass
from threading import current_thread, main_thread
from unittest.mock import Mock

import pytest

from model_check.plan.execution import Workers
from model_check.plan.tasks import results_in_order
from model_check.support.deadline import Deadline, OutOfTime


@dataclass
class ToySubject:
    profile: str = "strict"
    failure: str | None = None
    base = None

    def learn_from(self, other):
        self.failure = self.failure or other.failure


def reports(subject, _deadline):
    yield subject.profile, "here" if current_thread() is main_thread() else "worker"


def relaxes(subject, deadline):
    subject.profile = "relaxed"
    return reports(subject, deadline)


def notes_failure(subject, _deadline):
    subject.failure = "exited"
    return ()


def stops(subject, deadline):
    deadline.interrupted(OutOfTime("nondeterminism"))
    return reports(subject, deadline)


def raises(_subject, _deadline):
    raise LookupError(current_thread().name)


def on_workers(tasks, subject=None, deadline=None):
    with ThreadPoolExecutor(2) as pool:
        given = subject or ToySubject(), deadline or Deadline(), Workers(pool, 2)
        return [*results_in_order(tasks, *given)]


def test_a_new_profile_holds_for_all_later_tasks():
    results = on_workers([reports, relaxes, reports])
    assert results == [("strict", "worker"), ("relaxed", "here"), ("relaxed", "here")]


def test_a_failure_of_the_adapter_reaches_the_subject():
    on_workers([notes_failure], subject := ToySubject())
    assert subject.failure == "exited"


def test_a_task_that_stops_or_raises_does_so_in_this_process():
    assert on_workers([stops], deadline=(deadline := Deadline())) == [("strict", "here")]
    assert deadline.ended == "nondeterminism"
    with pytest.raises(LookupError, match=main_thread().name):
        on_workers([raises])


def test_the_tasks_of_a_lost_worker_are_not_lost():
    lost = Workers(Mock(submit=Mock(side_effect=BrokenExecutor)), 2)
    assert [*results_in_order([reports], ToySubject(), Deadline(), lost)] == [("strict", "here")]
