"""Results on liveness as text. No verdict is shown without its links, timing and fairness."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import assert_never

from rich.table import Table

from model_check.explain.bounds import describe_bounds
from model_check.kernel.actions import Lose
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.dead_ends import DeadEnds
from model_check.liveness.known import KnownCase
from model_check.liveness.lasso import Lasso, LassoStep
from model_check.liveness.marks import FAILURES
from model_check.liveness.mutants import LivenessBugRun
from model_check.liveness.search import LivenessFailure, LivenessResult
from model_check.liveness.step_bugs import StepBugRun
from model_check.liveness.table import LivenessCell, LivenessTable
from model_check.output.rows import as_rows, count
from model_check.raft.check import Setup
from model_check.stepped.describe import describe_action
from raft_ref import NodeState, role_name
from raft_ref.files.text import shortened

TIMING = "messages on working links arrive before any timer fires; one election timeout at a time"
FAIRNESS = {
    "weak": "weak: time passes, and an election timer that stays expired fires",
    "strong": "strong: time passes, and an election timer that expires again and again fires",
}
LEGEND = (
    "1-2: dead in both directions. 1>2: dead from S1 to S2. Steps are those of the cycle. "
    "(weak): only a weakly fair cycle was found."
)
_VARIED = "{} more cases with losses, transfers, reads, snapshots, pipelining and changing members"
ON_APPLY = (
    "changes of members on apply can get stuck for ever: "
    "raft-ref liveness known --id leader-leaves-on-apply"
)
COMMON_ROWS = (("timing", TIMING), ("fairness", FAIRNESS["weak"]))
"""The assumptions that all known cases and mutants share."""


def assumption_rows(
    result: LivenessResult, dead: str | None = None, describe_links: Callable[[str], str] = str
) -> list[tuple[str, str]]:
    """The assumptions of a result. ``dead`` describes the dead links of several results, and
    ``describe_links`` words links that are given in the notation of ``--dead``."""
    assumed = result.assumptions
    before = assumed.dead_before
    links = "all work" if before == "none" else f"dead: {describe_links(before)}"
    links += f"; then, from any quiet moment on, dead: {dead or describe_links(assumed.dead)}"
    links += "" if assumed.flaky == "none" else f"; flaky: {describe_links(assumed.flaky)}"
    terms = "any terms"
    if not result.has_term_quotient:
        terms = f"at most {assumed.terms_before} new terms before the links change"
    order = "any order" if assumed.order == "any" else "the order sent"
    bounds = count(assumed.servers, "server"), terms, *_limits(assumed), "no restarts"
    return [
        ("links", links),
        ("timing", TIMING),
        ("fairness", FAIRNESS[assumed.fairness]),
        ("bounds", f"{', '.join(bounds)}, messages in {order}"),
    ]


def _limits(assumed: Assumptions) -> Iterator[str]:
    yield f"logs to {assumed.max_log}"
    if assumed.configurations:
        yield f"members {assumed.members.replace(',', ' then ')}"
    if assumed.max_losses:
        yield f"at most {assumed.max_losses} lost before the change"
    if assumed.max_transfers:
        yield f"at most {assumed.max_transfers} transfer{'s' * (assumed.max_transfers > 1)}"
    if assumed.transfer_to:
        yield f"S{assumed.transfer_to} is asked to take over"


def describe_environment(assumed: Assumptions) -> str:
    """The links and the bounds in a few words."""
    links = ("dead before", assumed.dead_before), ("flaky", assumed.flaky)
    parts = [count(assumed.servers, "server"), f"dead {assumed.dead}"]
    parts += [f"{name} {text}" for name, text in links if text != "none"]
    return "; ".join([*parts, *_limits(assumed), *["any order"] * (assumed.order == "any")])


def describe_size(cells: Sequence[LivenessCell]) -> str:
    """The figures of all searches together."""
    results = [cell.result for cell in cells]
    return (
        f"{sum(each.states for each in results):,} states, "
        f"{sum(each.transitions for each in results):,} transitions, "
        f"in {sum(each.seconds for each in results):.1f} s"
    )


def failure_name(failure: LivenessFailure) -> str:
    """Such as ``livelock in 6 steps``."""
    steps = f" in {len(failure.lasso.cycle)} steps" * (failure.kind == "livelock")
    return f"{failure.kind}{steps}{' (weak)' * (failure.fairness == 'weak')}"


def cell_text(result: LivenessResult) -> str:
    """The failures, or the verdict."""
    return ", ".join(map(failure_name, result.failures)) or result.verdict


def headline(table: LivenessTable) -> str:
    """The verdict in one line."""
    counts = Counter(cell.result.verdict for cell in table.cells)
    if table.verdict == "live":
        return "live: under these assumptions, every run ends with a leader that stays and commits"
    if counts.total() == 1 and table.verdict == "violated":
        return f"violated: {cell_text(table.cells[0].result)}"
    what = "can fail to get a leader that stays and commits"
    what = what if table.verdict == "violated" else "could not be decided"
    return f"{table.verdict}: {counts[table.verdict]} of {counts.total()} cases {what}"


def summary_rows(
    table: LivenessTable, dead: str = "as in each row", describe_links: Callable[[str], str] = str
) -> list[tuple[str, str]]:
    """The subject, the assumptions and the figures of a table. For the parameters, see
    `assumption_rows`."""
    cells, in_rows = table.cells, [cell.result for row in table.rows for cell in row]
    weakest = min(in_rows, key=lambda each: each.has_term_quotient)
    reasons = Counter(filter(None, (cell.result.stopped_by for cell in cells)))
    unconnected = any(not cell.result.assumptions.has_connected_quorums for cell in cells)
    cut_off = any(each.assumptions.is_target_cut_off for each in in_rows)
    asked = len(weakest.assumptions.configurations[1:])
    done = min(each.changes for each in in_rows)
    where = "in some cases, " * (len(cells) > 1)
    rows = [
        ("checked", table.subject),
        ("mutant", _comparison(table)),
        ("topologies", table.topologies),
        *assumption_rows(weakest, dead if len(table.rows) > 1 else None, describe_links),
        ("variations", _VARIED.format(len(table.variations)) if table.variations else ""),
        ("explored", describe_size(cells)),
        *(("stopped by", f"{why} ({count} of {len(cells)})") for why, count in reasons.items()),
        ("note", f"{where}no explored run commits change {done + 1} of {asked}" * (done < asked)),
        ("note", "without a mutually connected quorum, Raft guarantees no progress" * unconnected),
        ("note", ON_APPLY * any("on-apply" in cell.column.replace("_", "-") for cell in cells)),
        ("note", "Raft guarantees no transfer to a server with dead or flaky links" * cut_off),
    ]
    return [row for row in rows if row[1]]


def _comparison(table: LivenessTable) -> str:
    failing = sum(bool(cell.result.failures) for cell in table.cells)
    if table.of_mutant is None or not failing:
        return ""
    if not table.of_mutant:
        return "has no failure of its own: the unchanged core fails alike in these cases"
    where = f" in {len(table.of_mutant)} of these cases" * (len(table.cells) > 1)
    return f"has a failure that the unchanged core lacks{where}"


def grid(table: LivenessTable) -> Table:
    """A row for each topology."""
    shown = Table("dead links", *(shortened(cell.column) for cell in table.rows[0]))
    for row in table.rows:
        shown.add_row(row[0].result.assumptions.dead, *(cell_text(cell.result) for cell in row))
    shown.add_section()
    columns = zip(*table.rows, strict=True)
    live = (sum(cell.result.verdict == "live" for cell in column) for column in columns)
    shown.add_row("live in", *(f"{count} of {len(table.rows)}" for count in live))
    return shown


def variations_table(cells: Iterable[LivenessCell]) -> Table:
    """A row for each variation."""
    table = Table("features", "environment", "result")
    for cell in cells:
        table.add_row(
            cell.column, describe_environment(cell.result.assumptions), cell_text(cell.result)
        )
    return table


# --- lassos --------------------------------------------------------------------------------------


def describe_step(step: LassoStep, *, tick: str = "tick", change: str = "the links change") -> str:
    """The cause of a step, and the number of messages that it loses on links that are not dead.

    ``tick`` and ``change`` are the words for the passing of time and for the change of the links.
    """
    kind, server, target = step.stimulus
    lost = sum(isinstance(each.action, Lose) for each in step.moments)
    match kind:
        case "tick":
            text = tick
        case "change":
            text = change
        case "timeout":
            text = f"S{server} times out"
        case "request":
            text = f"request to S{server}"
        case "read":
            text = f"read at S{server}"
        case "compact":
            text = f"S{server} takes a snapshot"
        case "transfer":
            text = f"transfer S{server} to S{target}"
        case "reconfigure":
            text = f"S{server} is asked for change {target}"
        case _:
            assert_never(kind)
    return f"{text}, {lost} lost" if lost else text


def describe_server(state: NodeState) -> str:
    """The role and the term, and the terms of the entries; ``c`` marks a configuration."""
    entries = " ".join(f"{each.term}{'c' * bool(each.members)}" for each in state.log.entries[-3:])
    is_cut = len(state.log.entries) > 3 or state.log.snapshot_index > 0
    log = f" [{('… ' * is_cut + entries).strip()}]" if entries or is_cut else ""
    return f"{role_name(state.role).replace('_', '-')} {state.current_term}{log}"


def failure_rows(failure: LivenessFailure) -> list[tuple[str, str]]:
    """The cycle, and the evidence for it."""
    lasso = failure.lasso
    highest = [max(each) for each in lasso.terms]
    first, last = len(lasso.stem) + 1, len(lasso.stem) + len(lasso.cycle)
    steps = f"steps {first} to {last}" if first < last else f"step {last}"
    permanence = "; no other order of timeouts leads to a stable leader" * failure.is_permanent
    terms = f"{highest[0]}, {highest[1]}, {highest[2]}, ... {highest[-1]}"
    return [
        ("cycle", f"{steps}, {failure.fairness}ly fair{permanence}"),
        ("replayed", f"{len(highest)} laps with true terms; the highest after each: {terms}"),
    ]


def describe_liveness_failure(failure: LivenessFailure) -> str:
    """The lines above a lasso."""
    title = f"{failure.kind}: {FAILURES[failure.kind].meaning}"
    return "\n".join([title, *as_rows(failure_rows(failure))])


def lasso_table(lasso: Lasso) -> Table:
    """A row for each step, with each server's role and term after it. A line marks the cycle."""
    names = (f"S{server}" for server in range(1, len(lasso.run.initial) + 1))
    table = Table("", "", "step", *names, "commits")
    loop = ["╭▶", *["│"] * (len(lasso.cycle) - 2), "╰─"] if len(lasso.cycle) > 1 else ["↻"]
    rows = zip([""] * len(lasso.stem) + loop, (*lasso.stem, *lasso.cycle), strict=True)
    for number, (mark, step) in enumerate(rows, start=1):
        commits = "" if step.committing is None else f"S{step.committing}"
        cells = mark, str(number), describe_step(step), *map(describe_server, step.states), commits
        table.add_row(*cells, end_section=number == len(lasso.stem))
    return table


# --- known failures and mutants ------------------------------------------------------------------


def known_table(found: Iterable[tuple[KnownCase, LivenessCell]]) -> Table:
    """A row for each case."""
    table = Table("id", "environment", "features", "result", "states", "transitions", "seconds")
    for case, cell in found:
        result = cell.result
        table.add_row(
            case.id,
            describe_environment(case.assumptions),
            case.features + (f", with {case.mutant}" if case.mutant else ""),
            cell_text(result) + ("" if case.is_reproduced_by(cell) else " (not as known)"),
            *(f"{result.states:,}", f"{result.transitions:,}", f"{result.seconds:.1f}"),
        )
    return table


def bugs_table(runs: Iterable[LivenessBugRun]) -> Table:
    """A row for each mutant."""
    table = Table("id", "verdict", "mutant", "core", "rules broken", "features", "environment")
    for run in runs:
        table.add_row(run.bug.id, run.verdict, *compared_with_core(run))
    return table


def step_bugs_table(runs: Iterable[StepBugRun]) -> Table:
    """A row for each mutant that a single step shows."""
    table = Table("id", "verdict", "a step breaks", "core", "bounds")
    for run in runs:
        broken = f"{run.broken} after {run.found.depth} actions" if run.broken else ""
        bounds = describe_bounds(Setup(bounds=run.bug.bounds))
        table.add_row(run.bug.id, run.verdict, broken, run.of_core.verdict, bounds)
    return table


def step_bug_lines(run: StepBugRun) -> Iterator[str]:
    """The actions that lead to the violation, and its explanation."""
    if run.counterexample is not None and run.found.violation is not None:
        yield f"\n{run.bug.id}: {run.found.violation.explanation}"
        for number, moment in enumerate(run.counterexample.moments, start=1):
            yield f"{number:4}  {describe_action(moment.action)}"


def compared_with_core(run: LivenessBugRun) -> tuple[str, ...]:
    """The cells that show a mutant beside the unchanged core."""
    results = cell_text(run.cell.result), cell_text(run.of_core.result), ", ".join(run.broken)
    return *results, run.bug.features, describe_environment(run.bug.assumptions)


def describe_dead_ends(found: DeadEnds) -> str:
    """The verdict, with its bounds."""
    why = {
        "holds": "from every state with room for a term and an entry, some run leads to a commit",
        "violated": f"from {found.dead_ends:,} states, no run within the bounds leads to a commit",
        "inconclusive": f"stopped by {found.stopped_by}",
    }
    size = f"{found.states:,} states, {found.edges:,} edges (limit {found.max_edges:,})"
    judged = f"{found.judged:,} states, whose terms and logs are all below the bounds"
    rows = (
        ("mutant", found.setup.mutant or ""),
        ("bounds", describe_bounds(found.setup)),
        ("explored", f"{size}, in {found.seconds:.1f} s"),
        ("judged", judged if found.judged else ""),
    )
    return "\n".join([f"{found.verdict}: {why[found.verdict]}", *as_rows(rows)])
