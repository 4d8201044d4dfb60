"""The words on a plan that is still running.

The *plan* is the fixed list of searches that ``check`` and ``conform`` run. `describe_progress`
gives the status line, such as ``3 of 12 searches done, about 40 s left``, and
`describe_last_search` the line that ``--verbose`` prints after each search.
"""

from model_check.building.target import target_of
from model_check.output.rows import count
from model_check.plan.adapter.subject import AdapterSubject
from model_check.plan.results import SearchResult
from model_check.plan.search import ExhaustiveSearch, SimulatedRuns
from model_check.plan.verdict import PlanResult, duration_text
from model_check.stepped.describe_violation import plain_name
from model_check.stepped.self_test.simulation import MOST_SLOWDOWN
from model_check.stepped.simulation.search import REQUEST_STEPS

OVERDUE_SECONDS = 3
"""The delay of a search after which the status line drops its estimate."""
SLOW_SIMULATION = "slow simulation: see raft-ref adapter test"


def describe_progress[CounterexampleT](
    so_far: PlanResult[CounterexampleT], waited: float = 0
) -> str:
    """Return the status line: the searches that are done, their findings, and the time left.
    ``waited`` is the number of seconds since the last search ended."""
    found = f", {count(len(so_far.search_findings), 'finding')}" if so_far.search_findings else ""
    left = ""
    seconds = so_far.seconds_to_go
    if seconds and waited > min(seconds, 2 * so_far.seconds_to_next) + OVERDUE_SECONDS:
        left = f", the next is slower than estimated ({duration_text(waited)} so far)"
    elif seconds:
        left = f", about {duration_text(seconds - waited)} left"
    slow = f"; {SLOW_SIMULATION}" if simulates_slowly(so_far) else ""
    return f"{len(so_far.results)} of {len(so_far.planned)} searches done{found}{left}{slow}"


def describe_last_search[CounterexampleT](so_far: PlanResult[CounterexampleT]) -> str:
    """Return the verbose progress line for the latest search, with the estimated time left."""
    last = so_far.results[-1]
    line = (
        f"[{len(so_far.results)}/{len(so_far.planned)}] {last.search.name}: {describe_search(last)}"
    )
    if so_far.subject.tolerated:
        line += f"; with the profile {so_far.subject.profile.name}"
    if last.is_done and len(so_far.results) < len(so_far.planned):
        line += f"; about {duration_text(so_far.seconds_to_go)} left"
    if isinstance(last.search, SimulatedRuns) and simulates_slowly(so_far):
        line += f"; {SLOW_SIMULATION}"
    return line


def describe_search[CounterexampleT](result: SearchResult[CounterexampleT]) -> str:
    """Return a line on one search: its findings, its size, and why it was not completed."""
    names = ", ".join(dict.fromkeys(map(plain_name, result.violated)))
    unit = "states" if isinstance(result.search, ExhaustiveSearch) else "steps"
    if result.coverage and result.coverage.simulated_steps:
        unit = f"checked steps, {result.coverage.simulated_steps:,} simulated"
    size = f"{result.size:,} {unit}, in {result.seconds:.1f} s" if result.size else ""
    return "; ".join(
        filter(None, (names and f"found {names}", size, result.remark, result.incomplete))
    )


def simulates_slowly[CounterexampleT](result: PlanResult[CounterexampleT]) -> bool:
    """Return whether the user's own adapter has simulated far below the speed that it declares.
    With findings this is unknown, since the times include shortening."""
    subject = result.subject
    if (
        not isinstance(subject, AdapterSubject)
        or not target_of(subject.setup.adapter).has_own_adapter
    ):
        return False
    seconds = sum(
        search.seconds for search in result.results if isinstance(search.search, SimulatedRuns)
    )
    # The steps of one more request are added, since a stopped request has counted none.
    expected = (result.simulated_steps + REQUEST_STEPS) / max(subject.init.simulation_speed, 1)
    return not result.search_findings and seconds > MOST_SLOWDOWN * max(expected, 1)
