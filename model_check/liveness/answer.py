"""The default answer of ``raft-ref liveness`` and ``raft-ref conform liveness``."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator

from model_check.liveness.lasso import Lasso
from model_check.liveness.marks import FAILURES
from model_check.liveness.search import LivenessFailure
from model_check.liveness.table import LivenessCell, LivenessTable
from model_check.liveness.text import describe_step, failure_rows, headline, summary_rows
from model_check.present.text.advice import next_step
from model_check.present.text.answer import (
    AnswerCause,
    Caveat,
    KeyStep,
    ShortAnswer,
    rows_without,
)
from model_check.present.text.summary import count
from model_check.present.text.wording import plain
from raft_ref import Follower, role_name

_HARDER = "--servers, --flaky and --max-losses try harder environments"
_REMEDY = (
    "with dead links, Raft needs pre-vote, leader stickiness and check-quorum "
    "together; raft-ref liveness --features all shows that for the core"
)


def liveness_answer(table: LivenessTable) -> ShortAnswer:
    """The verdict with its assumptions, and one example of each kind of failure."""
    examples, is_pass = failure_examples(table), table.verdict == "live"
    advice = _HARDER if is_pass else _REMEDY * any(map(_has_dead_links, examples[:1]))
    if table.verdict == "inconclusive":
        stop = dict(summary_rows(table)).get("stopped by", "")
        advice = (
            f"{next_step(stop, 'read each case in the details')}; --dead LINKS checks fewer cases"
        )
    return ShortAnswer(
        headline=headline(table),
        is_pass=is_pass,
        causes=[_cause(table, *each) for each in examples],
        checked=f"{count(len(table.cells), 'case')} of {table.subject}",
        caveats=[*_caveats(table)],
        advice=advice,
        replay=shlex.split(examples[0][0].command) if examples else (),
    )


def failure_examples(table: LivenessTable) -> list[tuple[LivenessCell, LivenessFailure]]:
    """A case for each kind of failure. A mutant's own come first, then those without an escape."""
    own = {id(cell) for cell in table.of_mutant or ()}
    found = [(cell, each) for cell in table.cells for each in cell.result.failures]
    found.sort(key=lambda it: (id(it[0]) not in own, not it[1].is_permanent))
    first: dict[str, tuple[LivenessCell, LivenessFailure]] = {}
    for cell, failure in found:
        first.setdefault(failure.kind, (cell, failure))
    return [*first.values()]


def _setup(cell: LivenessCell) -> str:
    return {"none": "no features", "all": "all features"}.get(cell.column, cell.column)


def _has_dead_links(example: tuple[LivenessCell, LivenessFailure]) -> bool:
    return example[0].result.assumptions.dead != "none"


def _caveats(table: LivenessTable) -> Iterator[Caveat]:
    if table.verdict != "live" and table.cells[1:]:
        for column in zip(*table.rows, strict=True):
            live = sum(cell.result.verdict == "live" for cell in column)
            yield "live in", f"{live} of {len(column)} with {_setup(column[0])}"
    fairness = table.cells[0].result.assumptions.fairness
    yield (
        "assumed",
        f"messages outrun timers; election timers fire one at a time, {fairness}ly fair",
    )
    details = "checked", "timing", "fairness", "explored", "variations", "topologies"
    dead = table.topologies or " or ".join(row[0].result.assumptions.dead for row in table.rows)
    for label, text in rows_without(summary_rows(table), details):
        words = plain(text).replace("on-apply can", "changes of members on apply can")
        briefly = count(len(table.rows), "topology", "topologies")
        yield label, *(words.replace("as in each row", each) for each in (dead, briefly))


def _cause(table: LivenessTable, cell: LivenessCell, failure: LivenessFailure) -> AnswerCause:
    title = f"{failure.kind}: {FAILURES[failure.kind].meaning}"
    case = f"dead links: {cell.result.assumptions.dead}; with {_setup(cell)}"
    return AnswerCause(
        severity="PROGRESS BUG",
        title=title,
        summary=f"{title} ({case})",
        rows=[
            ("case", case * bool(table.cells[1:])),
            *rows_without(failure_rows(failure), ["replayed"]),
        ],
        steps=[*_steps(failure.lasso, cell.result.assumptions.dead)],
    )


def _steps(lasso: Lasso, dead: str) -> Iterator[KeyStep]:
    before, steps = lasso.run.initial, (*lasso.stem, *lasso.cycle)
    cycle = f"the run repeats from step {len(lasso.stem) + 1}, for ever"
    cycle += f": a cycle of {count(len(lasso.cycle), 'step')}"
    dead = re.sub(r"(\d)>(\d)", r"from S\1 to S\2", dead.replace(",", ", "))
    words = {"tick": "time passes", "the links change": f"the dead links are now: {dead}"}
    for number, step in enumerate(steps, start=1):
        effects = [
            f"S{server} is {role_name(new.role).replace('_', '-')} in term {new.current_term}"
            for server, (old, new) in enumerate(zip(before, step.states, strict=True), start=1)
            if (role_name(old.role), old.current_term) != (role_name(new.role), new.current_term)
            and not (isinstance(old.role, Follower) and isinstance(new.role, Follower))
        ]
        cause, comma, lost = describe_step(step).partition(",")
        text = "; ".join([words.get(cause, cause) + comma + lost, *effects])
        mark = cycle * (number == len(steps))
        weight = 2 * bool(effects) + (number > len(lasso.stem)) + 4 * (step.stimulus[0] == "change")
        yield KeyStep(str(number), text, mark, weight)
        before = step.states
