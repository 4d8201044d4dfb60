"""How long a plan waits for its workers. The workers and the clock are simulated."""

from concurrent.futures import Executor, Future
from contextlib import nullcontext

import pytest

from model_check.plan import execution
from model_check.plan.execution import Workers, run_plan
from model_check.plan.results import SearchFinding, SearchResult
from model_check.support.deadline import Deadline
from tests.support.plans import PLAIN, REACHED, Prepared

BUDGET = 600


class DelayedPool(Executor):
    """Answers each call at the next of these times. Each wait takes a second."""

    def __init__(self, times):
        self.now, self._times, self._calls = 0, iter(times), []

    def submit(self, function, /, *arguments):
        self._calls.append((next(self._times), future := Future(), function(*arguments)))
        return future

    def wait(self, *_):
        self.now += 1
        for time, future, result in self._calls:
            if time == self.now:
                future.set_result(result)


class NondeterministicIn(Prepared):
    def __init__(self, search):
        self._search = search

    def search(self, search, *_, goes_on=False):
        self.is_deterministic = search != self._search
        return SearchResult(search=search, reached=REACHED)


@pytest.fixture
def waited(monkeypatch):
    """Runs a search for each of some times of answers, and gives the result and when it came."""

    def run(subject, *times):
        pool = DelayedPool(times)
        monkeypatch.setattr(execution, "wait", pool.wait)
        deadline = Deadline(BUDGET, clock=lambda: pool.now)
        return run_plan(subject, PLAIN[: len(times)], deadline, workers=Workers(pool, 2)), pool.now

    monkeypatch.setattr(execution, "missed_situations", lambda *_: ())
    monkeypatch.setattr(execution, "enforced", nullcontext)
    return run


@pytest.mark.parametrize(("late", "completed"), [(3, 1), (4, 1), (5, 0)])
def test_a_worker_has_four_seconds_after_the_deadline_to_report(waited, late, completed):
    result, end = waited(Prepared(), BUDGET + late)
    assert (len(result.completed), end) == (completed, BUDGET + min(late, 4))


class Finds(Prepared):
    def search(self, search, *_, goes_on=False):
        self.claims.add(["VOTE-ONCE"])
        return SearchResult(search=search, findings=(SearchFinding(("VOTE-ONCE",), 4, ""),))


def test_a_worker_with_a_finding_is_waited_for(waited):
    result, end = waited(Finds(), BUDGET + 20)
    assert (result.outcome, end) == ("failed", BUDGET + 20)


class DefersAndFinds(Prepared):
    """A worker leaves one violation to another, and the repetition of its search has no time."""

    def search(self, search, _ignored, deadline, *, goes_on=False):
        if self.claims is None:
            deadline.check()
        finding = SearchFinding(("VOTE-ONCE",), 4, "")
        return SearchResult(search=search, findings=(finding,), deferred=frozenset({"REJOIN"}))


def test_a_search_that_is_repeated_too_late_keeps_its_findings(waited):
    result, _ = waited(DefersAndFinds(), BUDGET + 1)
    assert [finding.names for finding in result.search_findings] == [("VOTE-ONCE",)]


@pytest.mark.parametrize(("position", "times"), [(0, (2, 9, 9)), (1, (9, 2, 9)), (2, (9, 1, 2))])
def test_nondeterminism_on_any_worker_ends_the_plan_at_once(waited, position, times):
    result, end = waited(NondeterministicIn(PLAIN[position]), *times)
    assert (result.stopped_by, end) == ("nondeterminism", 2)


def test_no_worker_gets_a_subject_that_is_known_to_be_nondeterministic(waited):
    subject = Prepared()
    subject.is_deterministic = False
    result, end = waited(subject, 1, 1)
    assert (result.stopped_by, result.results, end) == ("nondeterminism", (), 0)
