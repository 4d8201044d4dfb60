"""Runs a whole plan: its searches on the chosen workers, then the searches for consequences.

The *plan* is the fixed list of searches of ``check`` and ``conform``, and `check_by_plan` is the
entry point of both. The *subject* is the Raft under test. The searches mostly find broken rules.
Their findings are then grouped by presumed bug, and a further search for each bug looks for its
worst *consequence*, such as a lost commit.
"""

import gc
from collections.abc import Callable
from contextlib import AbstractContextManager, ExitStack
from dataclasses import dataclass
from functools import partial
from typing import Any, NamedTuple

from model_check.findings.consequence import FailOn
from model_check.kernel.distributed.pool import actor_pool
from model_check.plan.consequences import with_consequences
from model_check.plan.execution import Workers, run_plan
from model_check.plan.plan import likeliest_first
from model_check.plan.search import Depth
from model_check.plan.subject import Subject
from model_check.plan.variants import with_further_causes
from model_check.plan.verdict import PlanResult
from model_check.plan.worse import with_worse_bugs
from model_check.support.deadline import Deadline, enforced
from model_check.support.garbage import collect_garbage_rarely
from model_check.support.machine import cores
from model_check.support.worker_processes import workers
from raft_ref.support.systems import require
from spec.monitor.fallbacks import fallbacks_for, with_conditional
from spec.monitor.profiles import Profile

MOST_WORKERS = 16
"""The most workers that start by default. Each takes memory and a second to start, and the depth
``standard`` has few searches."""
LAST_SHARE = 0.2
LAST_SECONDS = 30.0
"""The share of the remaining budget, and the most seconds, that the search for consequences leaves
for confirming and locating its findings."""


@dataclass(frozen=True, kw_only=True)
class PlanSettings:
    """How far a plan goes, and where its searches run."""

    depth: Depth = "standard"
    stop_at_first: bool = False
    fail_on: FailOn = "any"
    workers: int | None = None
    """The number of workers; by default, one for each processor."""
    uses_ray: bool = False
    address: str | None = None
    """The address of the Ray cluster."""

    @property
    def local_workers(self) -> int:
        """The number of workers on this machine."""
        return self.workers or min(cores(), MOST_WORKERS)


class PlanProgress(NamedTuple):
    """The functions that a running plan calls."""

    on_search: Callable[[PlanResult[Any]], None] = lambda _: None
    """Gets the result so far after each search."""
    on_phase: Callable[[str], None] = lambda _: None
    """Gets the description of each phase that follows the searches."""


def check_by_plan[CounterexampleT](
    subject: Subject[CounterexampleT],
    settings: PlanSettings,
    deadline: Deadline,
    progress: AbstractContextManager[PlanProgress],
    *,
    limit: Profile | None,
    locate: Callable[[PlanResult[CounterexampleT], Callable[[str], None]], str] = lambda *_: "",
) -> PlanResult[CounterexampleT]:
    """Return the result of the plan with its causes. ``progress`` is entered once the workers have
    started. ``limit`` decides which deviations the check may allow by itself. ``locate`` is called
    between the searches and their consequences, with the function that shows a phase. It may return
    the name of a finding with its place in the source."""
    subject.fallbacks = fallbacks_for(limit)
    if subject.kind == "adapter":
        subject.fallbacks = with_conditional(subject.fallbacks)
    stop_at_first = settings.stop_at_first
    searches = subject.plan(settings.depth)
    with ExitStack() as stack:
        stack.callback(gc.set_threshold, *gc.get_threshold())
        collect_garbage_rarely()
        try:
            pool = _workers(settings, stack, deadline)
        except KeyboardInterrupt as interrupt:  # the plan then ends at once, with a report
            deadline.interrupted(interrupt)
            pool = None
        on_search, on_phase = stack.enter_context(progress)
        result = run_plan(
            subject,
            likeliest_first(searches) if stop_at_first else searches,
            deadline,
            depth=settings.depth,
            stop_at_first=stop_at_first,
            workers=pool,
            on_search=on_search,
        )
        if not result.search_findings:
            return result
        located = locate(result, on_phase)
        lead = f"found {located}; " if located else ""
        stack.enter_context(deadline.sparing(min(LAST_SECONDS, LAST_SHARE * (deadline.left or 0))))
        analysed = partial(
            with_consequences,
            deadline=deadline,
            fail_on=settings.fail_on,
            on_search=lambda names: on_phase(f"{lead}looking for consequences of {names}"),
            stop_at_first=stop_at_first,
        )
        if not stop_at_first:
            result = analysed(with_further_causes(result, deadline, pool), workers=pool)
        else:  # the workers may still be busy with searches
            on_worse = partial(on_phase, f"{lead}looking for a worse bug")
            result = with_worse_bugs(result, analysed, deadline, on_worse)
        return result.without_safe_deviations()


def _workers(settings: PlanSettings, stack: ExitStack, deadline: Deadline) -> Workers | None:
    """Start the workers. Return None if there is only one, which is this process."""
    if settings.uses_ray:
        require("ray")
        with enforced(deadline):
            actors = stack.enter_context(
                actor_pool(settings.address, settings.workers, collect_garbage_rarely, deadline)
            )
        return Workers(actors, actors.count, are_local=False)
    if (number := settings.local_workers) == 1:
        return None
    return Workers(stack.enter_context(workers(number, collect_garbage_rarely)), number)
