"""The `Answer` of ``raft-ref liveness`` and ``raft-ref conform liveness``.

Their result is a table. A row is a *topology*, a set of dead links, and a column is a set of
features. Each *cell*, or case, is one search for a *lasso*: a run into a cycle that repeats for
ever without progress. The answer has one cause for each kind of failure, such as a livelock.
"""

import shlex
from collections import Counter
from collections.abc import Iterator

from model_check.explain.advice import advice_after_stop
from model_check.explain.story import joined
from model_check.liveness.lasso import Lasso
from model_check.liveness.marks import FAILURES
from model_check.liveness.search import LivenessFailure
from model_check.liveness.table import LivenessCell, LivenessTable, missing_for_dead_links
from model_check.liveness.wording import (
    LEGEND,
    assumption_rows,
    cell_text,
    cycle_row,
    describe_environment,
    describe_links,
    describe_server,
    describe_size,
    describe_step,
    replayed_row,
)
from model_check.output.answer import Answer, Cause, Finding, Replay, Row, RunStep, Section, Table
from model_check.output.rows import count
from model_check.raft.own_core import mutant_named
from raft_ref import Follower, role_name
from raft_ref.support.text import shortened

_HARDER = "--servers, --flaky and --max-losses try harder environments"
_REMEDY = "with dead links, Raft needs pre-vote, leader stickiness and check-quorum together"
_VARIED = "{} more cases with losses, transfers, reads, snapshots, pipelining and changing members"
_ON_APPLY = (
    "changes of members on apply can get stuck for ever: "
    "raft-ref liveness known --id leader-leaves-on-apply"
)


def liveness_answer(table: LivenessTable) -> Answer:
    """The verdict with its assumptions, and one example of each kind of failure."""
    examples = _failure_examples(table)
    advice = _HARDER
    if table.verdict == "inconclusive":
        last_stop = next(reversed(_unfinished(table)), None)
        advice = advice_after_stop(last_stop, "read each case in the details")
        advice += "; --dead LINKS checks fewer cases"
    elif examples:
        advice = _advice(table, examples[0][0])
    cases = count(len(table.cells), "case")
    stopped = _unfinished(table).total()
    if stopped:
        cases = f"{len(table.cells) - stopped} of {cases}"
    variations = _VARIED.format(len(table.variations)) if table.variations else ""
    return Answer(
        verdict=table.verdict,
        headline=_headline(table),
        causes=[_cause(table, cell, failure) for cell, failure in examples],
        checked=f"{cases} of {table.subject}",
        caveats=[*_live_cases(table), *_limit_rows(table)],
        advice=advice,
        sections=[
            Section(rows=[("variations", variations), ("explored", describe_size(table.cells))]),
            *_result_sections(table),
            *(lasso_section(cell, failure) for cell, failure in examples),
        ],
    )


def _headline(table: LivenessTable) -> str:
    """The reason for the verdict."""
    if table.verdict == "live":
        return "under these assumptions, every run ends with a leader that stays and commits"
    if table.verdict == "violated" and len(table.cells) == 1:
        return cell_text(table.cells[0].result)
    cases = sum(cell.result.verdict == table.verdict for cell in table.cells)
    what = "could not be decided"
    if table.verdict == "violated":
        what = "can fail to get a leader that stays and commits"
    return f"{cases} of {len(table.cells)} cases {what}"


def _failure_examples(table: LivenessTable) -> list[tuple[LivenessCell, LivenessFailure]]:
    """A case for each kind of failure. A mutant's own come first, then those without an escape.

    Without a comparison, a mutant is the likely cause where no feature is missing.
    """
    # `of_mutant` has the cells that fail only with the mutant; None if there was no comparison.
    own = {id(cell) for cell in table.of_mutant or ()}
    if table.mutant is not None and table.of_mutant is None:
        own = {id(cell) for cell in table.cells if not missing_for_dead_links(cell.column)}
    found = [(cell, each) for cell in table.cells for each in cell.result.failures]
    found.sort(key=lambda it: (id(it[0]) not in own, not it[1].is_permanent))
    first: dict[str, tuple[LivenessCell, LivenessFailure]] = {}
    for cell, failure in found:
        first.setdefault(failure.kind, (cell, failure))
    return [*first.values()]


def _setup(cell: LivenessCell) -> str:
    return {"none": "no features", "all": "all features"}.get(cell.column, cell.column)


def _is_of_mutant(table: LivenessTable, cell: LivenessCell) -> bool | None:
    """Whether the mutant causes a failure of ``cell``; None if that is not known."""
    if table.of_mutant is None:
        return None if table.mutant else False
    return any(each is cell for each in table.of_mutant)


def _advice(table: LivenessTable, cell: LivenessCell) -> str:
    """What to do about the failure of ``cell``."""
    assumed = cell.result.assumptions
    is_of_mutant = _is_of_mutant(table, cell)
    if is_of_mutant is None:
        return "run the replay command: it also checks whether the unchanged core fails alike"
    if is_of_mutant:
        return "run the replay command without --mutant, to see the unchanged core in this case"
    # The remedy applies only if dead links are to blame, and they leave a connected quorum.
    is_of_links = assumed.dead != "none" and assumed.has_connected_quorums
    if not is_of_links or assumed.configurations or assumed.is_target_cut_off:
        return ""
    if not cell.is_of_core:
        return f"check that the implementation has all three: {_REMEDY}"
    if missing := missing_for_dead_links(cell.column):
        lacking = "all three" if missing[2:] else joined(missing)
        return f"{_REMEDY}, and this case lacks {lacking}; try --features all"
    return ""


def _unfinished(table: LivenessTable) -> Counter[str]:
    return Counter(filter(None, (cell.result.stopped_by for cell in table.cells)))


def _live_cases(table: LivenessTable) -> Iterator[Row]:
    """Yield in how many topologies each column is live, unless the verdict says that already."""
    if table.verdict == "live" or len(table.cells) == 1:
        return
    for index, column in enumerate(zip(*table.rows, strict=True)):
        live = sum(cell.result.verdict == "live" for cell in column)
        rows = len(column) if index else count(len(column), "topology", "topologies")
        yield "live in", f"{live} of {rows} with {_setup(column[0])}"


def _limit_rows(table: LivenessTable) -> Iterator[Row]:
    """Yield the assumptions that cover all rows of the table, and what else limits its verdict."""
    cells = table.cells
    results = [cell.result for row in table.rows for cell in row]
    yield "the mutant", _comparison(table)
    # A result without the term quotient holds only for a bounded number of terms.
    weakest = min(results, key=lambda result: result.has_term_quotient)
    dead = " or ".join(describe_links(row[0].result.assumptions.dead) for row in table.rows)
    yield from assumption_rows(weakest, table.topologies or dead)
    for reason, number in _unfinished(table).items():
        yield "stopped by", f"{reason}, with {count(number, 'case')} unfinished"
    asked = len(weakest.assumptions.configurations[1:])
    done = min(result.changes for result in results)
    if done < asked:
        where = "in some cases, " if len(cells) > 1 else ""
        yield "note", f"{where}no explored run commits change {done + 1} of {asked}"
    if not all(cell.result.assumptions.has_connected_quorums for cell in cells):
        yield "note", "without a mutually connected quorum, Raft guarantees no progress"
    # The known dead end limits a pass, but does not explain a failure without that feature.
    concerned = [it for it in cells if it.result.failures or table.verdict != "violated"]
    if any("on-apply" in cell.column.replace("_", "-") for cell in concerned):
        yield "note", _ON_APPLY
    if any(result.assumptions.is_target_cut_off for result in results):
        yield "note", "Raft guarantees no transfer to a server with dead or flaky links"


def _comparison(table: LivenessTable) -> str:
    failing = sum(bool(cell.result.failures) for cell in table.cells)
    if table.of_mutant is None or not failing:
        return ""
    if not table.of_mutant:
        return "has no failure of its own: the unchanged core fails alike in these cases"
    where = f" in {len(table.of_mutant)} of these cases" * (len(table.cells) > 1)
    return f"has a failure that the unchanged core lacks{where}"


def _result_sections(table: LivenessTable) -> Iterator[Section]:
    """Yield the result of every cell, if there are several."""
    if len(table.cells) == 1:
        return
    header = ["dead links", *(shortened(cell.column) for cell in table.rows[0])]
    rows = [
        [row[0].result.assumptions.dead, *(cell_text(cell.result) for cell in row)]
        for row in table.rows
    ]
    columns = zip(*table.rows, strict=True)
    live = (sum(cell.result.verdict == "live" for cell in column) for column in columns)
    rows.append(["live in", *(f"{number} of {len(table.rows)}" for number in live)])
    yield Section(title="Each case", table=Table(header, rows), lines=[LEGEND])
    if table.variations:
        rows = [
            [cell.column, describe_environment(cell.result.assumptions), cell_text(cell.result)]
            for cell in table.variations
        ]
        yield Section(title="Variations", table=Table(["features", "environment", "result"], rows))


def lasso_section(cell: LivenessCell, failure: LivenessFailure) -> Section:
    """A failure as a table, with each server's state after each step. An arrow marks the cycle."""
    lasso = failure.lasso
    servers = (f"S{server}" for server in range(1, len(lasso.run.initial) + 1))
    arrow = ["╭▶", *["│"] * (len(lasso.cycle) - 2), "╰─"] if len(lasso.cycle) > 1 else ["↻"]
    marked = zip([""] * len(lasso.stem) + arrow, (*lasso.stem, *lasso.cycle), strict=True)
    rows = []
    for number, (mark, step) in enumerate(marked, start=1):
        commits = "" if step.committing is None else f"S{step.committing}"
        states = map(describe_server, step.states)
        rows.append([mark, str(number), describe_step(step), *states, commits])
    return Section(
        title=f"The {failure.kind} of {cell.command}",
        rows=[
            ("meaning", FAILURES[failure.kind].meaning),
            cycle_row(failure),
            replayed_row(failure),
        ],
        table=Table(["", "", "step", *servers, "commits"], rows),
    )


def _cause(table: LivenessTable, cell: LivenessCell, failure: LivenessFailure) -> Cause:
    title = f"{failure.kind}: {FAILURES[failure.kind].meaning}"
    dead = describe_links(cell.result.assumptions.dead)
    case = f"dead links: {dead}; with {_setup(cell)}"
    if table.mutant and _is_of_mutant(table, cell) is False:
        case += "; also without the mutant"
    elif table.mutant and table.of_mutant is None and missing_for_dead_links(cell.column):
        case += "; perhaps also without the mutant"
    finding = Finding(
        violates="",
        key=failure.kind,
        severity="PROGRESS BUG",
        title=title,
        summary=f"{title} ({case})",
        rows=[
            ("mutant", mutant_named(table.mutant).title if table.mutant else ""),
            ("case", case if len(table.cells) > 1 else ""),
            cycle_row(failure),
        ],
        steps=[*_steps(failure.lasso, dead)],
        replay=Replay(shlex.split(cell.command)),
    )
    return Cause(findings=[finding])


def _steps(lasso: Lasso, dead: str) -> Iterator[RunStep]:
    """Yield each step with the changes of roles and terms. ``dead`` names the links that die."""
    before = lasso.run.initial
    steps = *lasso.stem, *lasso.cycle
    cycle = f"the run repeats from step {len(lasso.stem) + 1}, for ever"
    cycle += f": a cycle of {count(len(lasso.cycle), 'step')}"
    for number, step in enumerate(steps, start=1):
        effects = [
            f"S{server} is {role_name(new.role).replace('_', '-')} in term {new.current_term}"
            for server, (old, new) in enumerate(zip(before, step.states, strict=True), start=1)
            if (role_name(old.role), old.current_term) != (role_name(new.role), new.current_term)
            and not (isinstance(old.role, Follower) and isinstance(new.role, Follower))
        ]
        is_change = step.stimulus[0] == "change"
        is_in_cycle = number > len(lasso.stem)
        event = f"the dead links are now: {dead}" if is_change else describe_step(step)
        yield RunStep(
            str(number),
            "; ".join([event, *effects]),
            mark=cycle if number == len(steps) else "",
            # If steps must be left out, the change of links is kept first, then changes of roles.
            weight=4 * is_change + 2 * bool(effects) + is_in_cycle,
        )
        before = step.states
