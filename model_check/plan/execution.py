"""Runs the searches of the plan, in this process or on workers.

The *plan* is the fixed list of searches of ``check`` and ``conform``, and the *subject* is the Raft
under test. A *label* names a kind of violation, such as the broken rule.

`run_plan` takes one result after another from a `_Queue`, which keeps the workers busy with later
searches. Each worker gets a copy of the subject, and returns it with what it has learnt, such as a
newly allowed deviation. Results are taken in the order of the plan, whichever worker finishes
first. So the verdict depends neither on the number of workers nor on their speed.

To avoid shortening one bug twice, a search *claims* the labels that it is about to report. A later
search skips these, and lists them as *deferred*.

The larger explorations need a compiled engine, which is built while the first searches run.
"""

import itertools
import pickle
import time
from collections import deque
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import FIRST_COMPLETED, BrokenExecutor, Executor, Future, wait
from contextlib import contextmanager, suppress
from copy import copy
from dataclasses import dataclass, replace
from math import inf
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Thread
from typing import Any, NamedTuple

from model_check.kernel.explore import COMPILING
from model_check.plan.claims import FindingClaims
from model_check.plan.reference import missed_situations
from model_check.plan.results import SearchResult
from model_check.plan.search import (
    Depth,
    PlannedSearch,
    RandomRuns,
    needs_compiled_engine,
    simulates_quorums,
)
from model_check.plan.subject import NONDETERMINISM, Subject
from model_check.plan.verdict import PlanResult
from model_check.simulator.failures import is_known
from model_check.support.deadline import REPLAY_GRACE, Deadline, OutOfTime, enforced
from model_check.support.stop_reason import StopReason
from model_check.support.worker_processes import LOSS, WorkerLost, leaving_interrupts_to_the_parent

POLL = 0.2
"""Seconds to wait for a worker before checking the deadline and the compiler again."""
SEARCHES_AFTER_HARMLESS = 3
"""With ``stop_at_first``, the number of random searches to complete, counted from a finding that
risks no data. A worse bug may first show in such a harmless way. A single search is enough if it
simulates three or more servers."""
CONSEQUENCE_SHARE = 0.3
"""The last share of the time budget, which is reserved for finding the consequences of findings if
the remaining searches would not fit."""


@dataclass(frozen=True)
class Workers:
    """Processes that run searches."""

    pool: Executor
    count: int
    are_local: bool = True
    """Whether they share this machine's compiled engine, and its processors with the compiler."""


def run_plan[CounterexampleT](
    subject: Subject[CounterexampleT],
    searches: Sequence[PlannedSearch],
    deadline: Deadline,
    *,
    depth: Depth = "standard",
    stop_at_first: bool = False,
    workers: Workers | None = None,
    on_search: Callable[[PlanResult[CounterexampleT]], None] = lambda _: None,
) -> PlanResult[CounterexampleT]:
    """Run ``searches`` until all are done, the deadline passes or an interrupt comes, and return
    the results so far. ``on_search`` is called after each search."""
    count = workers.count if workers else 1
    so_far = PlanResult(
        subject=subject, planned=searches, depth=depth, workers=count, budget=deadline.seconds
    )
    is_needed = any(map(needs_compiled_engine, searches))
    claims = TemporaryDirectory(prefix="raft-ref-", ignore_cleanup_errors=True)
    queue = _Queue(subject, deadline, workers, Path(claims.name), stop_at_first=stop_at_first)
    queue.begin(searches)
    try:
        with (
            claims,
            _compiling(is_needed=is_needed and (not workers or workers.are_local)) as compiler,
        ):
            queue.compiler = compiler
            while len(so_far.results) < len(searches):
                profile = subject.profile
                result = queue.next_result(_labels_found(so_far))
                if not subject.profile.extends(profile) and not so_far.search_findings:
                    # This search has added a deviation to the profile. Earlier searches have not
                    # checked its side conditions, so they run again.
                    others = [search for search in searches if search != result.search]
                    so_far = replace(so_far, planned=(result.search, *others), results=())
                    queue.begin(others)
                so_far = _with_result(so_far, result)
                on_search(so_far)
                if stop_at_first and _may_stop_early(so_far):
                    break
                if _must_leave_time(so_far, deadline):
                    budget = f"the budget of {deadline.seconds:g} seconds"
                    reason = StopReason("time", f"{budget}, less the time for consequences")
                    return replace(so_far, stopped_by=reason)
        if not so_far.search_findings and not so_far.unfinished_searches:
            # The list of untested kinds of steps is optional: the verdict does not depend on it.
            with enforced(deadline), suppress(OutOfTime):
                so_far = replace(so_far, missed_situations=missed_situations(so_far, deadline))
    except KeyboardInterrupt as interrupt:
        for result in queue.results_at_hand(f"stopped by {deadline.interrupted(interrupt)}"):
            so_far = _with_result(so_far, result)
    return replace(so_far, stopped_by=deadline.ended if so_far.unfinished_searches else None)


def _may_stop_early[CounterexampleT](so_far: PlanResult[CounterexampleT]) -> bool:
    """Whether a finding may risk data, or enough searches have followed a harmless finding."""
    if so_far.subject.is_unit_test:
        return not all(finding.only_refuses_reads for finding in so_far.search_findings)
    since = itertools.dropwhile(lambda result: not result.findings, so_far.results)
    searches = [result.search for result in since if isinstance(result.search, RandomRuns)]
    is_searched = len(searches) >= SEARCHES_AFTER_HARMLESS or any(map(simulates_quorums, searches))
    return is_searched or not all(finding.may_precede_worse for finding in so_far.search_findings)


def _must_leave_time[CounterexampleT](
    so_far: PlanResult[CounterexampleT], deadline: Deadline
) -> bool:
    """Whether the remaining searches would leave no time to search for consequences."""
    if (
        deadline.left is None
        or deadline.seconds is None
        or deadline.ended
        or not so_far.search_findings
    ):
        return False
    is_unfinished = len(so_far.results) < len(so_far.planned)
    return is_unfinished and deadline.left < min(
        CONSEQUENCE_SHARE * deadline.seconds, so_far.seconds_left
    )


def _labels_found[CounterexampleT](so_far: PlanResult[CounterexampleT]) -> frozenset[str]:
    return frozenset(name for finding in so_far.search_findings for name in finding.labels)


def _with_result[CounterexampleT](
    so_far: PlanResult[CounterexampleT], result: SearchResult[CounterexampleT]
) -> PlanResult[CounterexampleT]:
    """Return ``so_far`` with ``result`` appended, without the findings that are not new."""
    new = (finding for finding in result.findings if finding.is_new(_labels_found(so_far)))
    return replace(so_far, results=(*so_far.results, replace(result, findings=tuple(new))))


class _WorkerResult(NamedTuple):
    """A worker's answer for one search."""

    pickled: bytes | None = None
    """The search's result, the worker's copy of the subject, and why the time ended, if it did.
    None if these hold classes of a user's file that cannot be pickled."""
    is_deterministic: bool = True


def _result_so_far(future: Future[_WorkerResult]) -> _WorkerResult:
    """Return the result of ``future`` without waiting; an empty result if it has none."""
    has_ended = future.done() and not future.cancelled() and future.exception() is None
    return future.result() if has_ended else _WorkerResult()


class _Queue[CounterexampleT]:
    """The searches that are still to be run, and those that workers have begun."""

    def __init__(
        self,
        subject: Subject[CounterexampleT],
        deadline: Deadline,
        workers: Workers | None,
        claims: Path,
        *,
        stop_at_first: bool,
    ) -> None:
        self._subject = subject
        self._deadline = deadline
        self._workers = workers
        self._stop_at_first = stop_at_first
        self._claims = (FindingClaims(claims, position) for position in itertools.count())
        """Yields the claims for each submitted search, numbered in the order of submission."""
        self.compiler: Thread | None = None
        """The thread that is alive while the engine is being compiled."""
        self._claims_of: dict[Future[_WorkerResult], FindingClaims] = {}
        self._waiting: deque[PlannedSearch] = deque()
        """The searches that have not begun, in the order of the plan."""
        self._begun: deque[tuple[PlannedSearch, Future[_WorkerResult]]] = deque()
        """The searches given to workers, running or done, whose results have not been taken yet."""

    def begin(self, searches: Sequence[PlannedSearch]) -> None:
        """Replace the contents of the queue with ``searches``."""
        self._waiting = deque(searches)
        self._begun = deque()

    def next_result(self, known: frozenset[str]) -> SearchResult[CounterexampleT]:
        """Return the result of the next search, which need not find the ``known`` violations again.

        A worker's search is repeated in this process if its result cannot be pickled, or if it left
        a violation to an earlier search that then did not report it.

        Raises:
            KeyboardInterrupt: on an interrupt or nondeterminism, or if the deadline passes before
                the search begins.
        """
        if self._workers is None:
            self._wait_until_possible()
            return self._run_here(self._waiting.popleft(), known)
        while not (self._begun and self._begun[0][1].done()):
            self._require_determinism()
            if not self._begun:
                self._wait_until_possible()
            self._submit(self._workers, known)
            running = [future for _, future in self._begun if not future.done()]
            wait(running, POLL, FIRST_COMPLETED)
            # Workers stop by themselves at the deadline, and report what they have done. Confirming
            # a finding may take longer than that.
            is_confirming = any(self._claims_of[future].is_held for future in running)
            with self._deadline.finishing(inf if is_confirming else 4 * REPLAY_GRACE):
                self._deadline.check()
        self._require_determinism()
        search, future = self._begun[0]
        try:
            pickled = future.result().pickled
        except BrokenExecutor:  # killed, as for lack of memory
            raise WorkerLost(LOSS) from None
        result = None if pickled is None else self._received(pickled)
        if result is None or not all(is_known(label, known) for label in result.deferred):
            first = result
            result = self._run_here(search, known)
            if first and self._deadline.ended:  # the repetition may not have got as far
                labels = known.union(*(finding.labels for finding in result.findings))
                missed = (finding for finding in first.findings if finding.is_new(labels))
                result = replace(result, findings=(*result.findings, *missed))
        self._begun.popleft()
        return result

    def _require_determinism(self) -> None:
        """Stop if any search has met nondeterminism, without waiting for the searches before it."""
        results = (_result_so_far(future) for _, future in self._begun)
        if not (
            self._subject.is_deterministic and all(result.is_deterministic for result in results)
        ):
            raise OutOfTime(NONDETERMINISM)

    def results_at_hand(self, why: str) -> Iterator[SearchResult[CounterexampleT]]:
        """Yield the results of the searches that were begun, without waiting. Unfinished searches
        are marked as incomplete for the reason ``why``."""
        for search, future in self._begun:
            pickled = _result_so_far(future).pickled
            result: SearchResult[CounterexampleT] = (
                self._received(pickled) if pickled else SearchResult(search=search)
            )
            yield result if pickled and not result.deferred else replace(result, incomplete=why)

    def _received(self, pickled: bytes) -> SearchResult[CounterexampleT]:
        """Unpickle a worker's result, and merge what its copy of the subject has learnt."""
        result, subject_copy, ended = pickle.loads(pickled)  # noqa: S301 - from our worker
        if ended is not None:
            self._deadline.interrupted(OutOfTime(ended))
        return self._subject.adopted(result, subject_copy)

    def _run_here(
        self, search: PlannedSearch, known: frozenset[str]
    ) -> SearchResult[CounterexampleT]:
        stop = self._stop_at_first
        return self._subject.complete(search, known, self._deadline, stop_at_first=stop)

    def _is_compiling(self) -> bool:
        return self.compiler is not None and self.compiler.is_alive()

    def _wait_until_possible(self) -> None:
        """Wait for the compiler, if the next search needs the compiled engine."""
        self._deadline.check()
        if self.compiler and needs_compiled_engine(self._waiting[0]) and self._is_compiling():
            with self._deadline.phase(COMPILING):
                self.compiler.join(self._deadline.left)
                self._deadline.check()

    def _submit(self, workers: Workers, known: frozenset[str]) -> None:
        """Give each idle worker a search. The compiler counts as one worker."""
        deadline = self._deadline
        is_compiling = self._is_compiling()
        idle = max(1, workers.count - is_compiling) - sum(
            not future.done() for _, future in self._begun
        )
        for _ in range(min(idle, len(self._waiting))):
            if deadline.ended or (is_compiling and needs_compiled_engine(self._waiting[0])):
                return
            search = self._waiting.popleft()
            end = None if deadline.left is None else time.time() + deadline.left
            subject = copy(self._subject)
            subject.claims = next(self._claims)
            arguments = subject, search, known, deadline.seconds, end, self._stop_at_first
            try:
                with leaving_interrupts_to_the_parent():
                    future = workers.pool.submit(_run_on_worker, *arguments)
                    self._claims_of[future] = subject.claims
                    self._begun.append((search, future))
            except BrokenExecutor:
                raise WorkerLost(LOSS) from None


def _run_on_worker(
    subject: Subject[Any],
    search: PlannedSearch,
    known: frozenset[str],
    seconds: float | None,
    end: float | None,
    stop_at_first: bool,
) -> _WorkerResult:
    """Run a search with a budget of ``seconds`` that ends at the wall-clock time ``end``."""
    started = None if seconds is None or end is None else end - seconds
    deadline = Deadline(seconds, started=started, clock=time.time)
    result = subject.complete(search, known, deadline, stop_at_first=stop_at_first)
    try:
        pickled = pickle.dumps((result, subject, deadline.ended))
    except pickle.PicklingError, AttributeError, TypeError:
        return _WorkerResult()
    return _WorkerResult(pickled, subject.is_deterministic)


@contextmanager
def _compiling(*, is_needed: bool) -> Iterator[Thread | None]:
    """Compile the engine in the background. Yield its thread, or None if nothing is to be built."""
    if not is_needed:
        yield None
        return
    # Imported here, since it takes a second that other commands need not spend.
    from model_check.kernel.engine.prepared import is_prepared, prepare

    needed = Deadline()

    def compile_while_needed() -> None:
        with suppress(OutOfTime):
            prepare(needed)

    thread = Thread(target=compile_while_needed)
    thread.start()
    try:
        yield None if is_prepared() else thread
    finally:
        needed.interrupted(KeyboardInterrupt())  # stops the compiler
        thread.join()
