"""Looks briefly for a worse bug, if a check has stopped at a first finding that is not grave.

A finding is *grave* if it damages data, lets servers disagree, crashes a server or stops progress.
A harmless bug mostly shows in the first steps of every run, and so ends a check with
``--stop-at-first`` before a rarer, harmful bug can show. The searches here go on past each finding.
"""

from collections.abc import Callable
from dataclasses import replace

from model_check.findings.consequence import CASCADING_VIOLATIONS, DATA_DAMAGE, Consequence
from model_check.findings.stall import PROGRESS
from model_check.kernel.monitor import TOTALITY
from model_check.plan.search import DiskRuns, PlannedSearch, PlayedSchedules, RandomRuns, SceneRuns
from model_check.plan.verdict import PlanResult
from model_check.support.deadline import Deadline

RANDOM_STEPS = 2_000
"""The steps of the random search."""
AMPLE_TIME = 5
"""The remaining budget, as a multiple of the time to the first finding, that is enough to look for
its consequences and then for a worse bug. With less, the worse bug comes first."""
_GRAVE = frozenset({*DATA_DAMAGE, *CASCADING_VIOLATIONS})


def with_worse_bugs[CounterexampleT](
    result: PlanResult[CounterexampleT],
    analysed: Callable[[PlanResult[CounterexampleT]], PlanResult[CounterexampleT]],
    deadline: Deadline,
    on_search: Callable[[], None],
) -> PlanResult[CounterexampleT]:
    """Return ``result`` with the consequences that ``analysed`` adds. If none is grave, search
    briefly for more findings, and keep them if they add a cause or a grave consequence."""
    if _is_short_of_time(deadline) and not _has_grave_finding(result):
        on_search()  # the consequences of a harmless bug would use up the budget
        return analysed(_with_further_findings(result, deadline))
    first = analysed(result)
    if not first.consequences or any(map(_is_grave, first.consequences)):
        return first
    on_search()
    if (further := _with_further_findings(result, deadline)) is result:
        return first
    further = analysed(further)
    is_worse = len(further.consequences) > len(first.consequences) or any(
        map(_is_grave, further.consequences)
    )
    return further if is_worse else first


def _is_short_of_time(deadline: Deadline) -> bool:
    if deadline.seconds is None or deadline.left is None:
        return False
    return deadline.left < AMPLE_TIME * (deadline.seconds - deadline.left)


def _has_grave_finding[CounterexampleT](result: PlanResult[CounterexampleT]) -> bool:
    names = (finding.names[0] for finding in result.search_findings)
    return any(name in _GRAVE or name in (TOTALITY, PROGRESS) for name in names)


def _is_grave(consequence: Consequence) -> bool:
    """Whether a cause damages data, lets servers disagree, crashes a server or stops progress."""
    return not _GRAVE.isdisjoint(consequence.violated) or consequence.kind in (
        "failure",
        "progress",
    )


def _with_further_findings[CounterexampleT](
    result: PlanResult[CounterexampleT], deadline: Deadline
) -> PlanResult[CounterexampleT]:
    """Return ``result`` with the new findings of `_short_searches`, up to the first with a
    consequence. They count for its last search, so the plan remains as unfinished as it was."""
    known = frozenset(label for finding in result.search_findings for label in finding.labels)
    for search in _short_searches(result):
        if deadline.ended or not result.subject.is_deterministic:
            break
        found = result.subject.complete(search, known, deadline, stop_at_first=False).findings
        if found:
            *earlier, last = result.results
            last = replace(last, findings=(*last.findings, *found))
            result = replace(result, results=(*earlier, last))
            known = known.union(*(finding.labels for finding in found))
            if any(finding.names[0] in _GRAVE for finding in found):
                break
    return result


def _short_searches[CounterexampleT](result: PlanResult[CounterexampleT]) -> list[PlannedSearch]:
    """Return the unfinished searches of ``quick`` that follow scripts, and its first random one."""
    finished = [done.search for done in result.results if done.is_done]
    prepared = [
        search
        for search in result.planned
        if search.depth == "quick" and isinstance(search, PlayedSchedules | SceneRuns | DiskRuns)
        if not (isinstance(search, SceneRuns) and search.choice.backlog)
    ]
    random = [search for search in result.planned if search.name == "random-1"]
    return [
        replace(search, steps=min(search.steps, RANDOM_STEPS))
        if isinstance(search, RandomRuns)
        else search
        for search in (*prepared, *random)
        if search not in finished
    ]
