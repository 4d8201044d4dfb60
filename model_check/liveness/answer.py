"""The default answer of ``raft-ref liveness`` and ``raft-ref conform liveness``."""

from __future__ import annotations

import re
import shlex
from collections import Counter
from collections.abc import Iterator

from model_check.explain.advice import advice_after_stop
from model_check.explain.story import joined
from model_check.liveness.lasso import Lasso
from model_check.liveness.marks import FAILURES
from model_check.liveness.search import LivenessFailure
from model_check.liveness.table import LivenessCell, LivenessTable, missing_for_dead_links
from model_check.liveness.text import ON_APPLY, describe_step, headline, summary_rows
from model_check.output.rows import count
from model_check.present.text.answer import AnswerCause, Caveat, KeyStep, ShortAnswer, rows_without
from model_check.raft.own_core import mutant_named
from raft_ref import Follower, role_name

_HARDER = "--servers, --flaky and --max-losses try harder environments"
_REMEDY = "with dead links, Raft needs pre-vote, leader stickiness and check-quorum together"
_TIMERS = {
    "weak": "a timer that stays expired fires in the end",
    "strong": "a timer that expires again and again fires in the end",
}
_CYCLES = {
    "weak": "as long as some server is always slower than another",
    "strong": "although every election timer gets its turn",
}
"""By the fairness of a cycle."""


def liveness_answer(table: LivenessTable) -> ShortAnswer:
    """The verdict with its assumptions, and one example of each kind of failure."""
    examples, is_pass = failure_examples(table), table.verdict == "live"
    advice = _HARDER if is_pass else _advice(table, examples[0][0]) if examples else ""
    if table.verdict == "inconclusive":
        last_stop = next(reversed(_unfinished(table)), None)
        advice = advice_after_stop(last_stop, "read each case in the details")
        advice += "; --dead LINKS checks fewer cases"
    cases, stopped = count(len(table.cells), "case"), _unfinished(table).total()
    cases = f"{len(table.cells) - stopped} of {cases}" if stopped else cases
    return ShortAnswer(
        headline=headline(table),
        is_pass=is_pass,
        causes=[_cause(table, *each) for each in examples],
        checked=f"{cases} of {table.subject}",
        caveats=[*_caveats(table)],
        advice=advice,
        replay=shlex.split(examples[0][0].command) if examples else (),
    )


def failure_examples(table: LivenessTable) -> list[tuple[LivenessCell, LivenessFailure]]:
    """A case for each kind of failure. A mutant's own come first, then those without an escape.

    Without a comparison, a mutant is the likely cause where no feature is missing.
    """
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
    assumed, is_of_mutant = cell.result.assumptions, _is_of_mutant(table, cell)
    if is_of_mutant is None:
        return "run the replay command: it also checks whether the unchanged core fails alike"
    if is_of_mutant:
        return "run the replay command without --mutant, to see the unchanged core in this case"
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


def _links(dead: str) -> str:
    """Links in the notation of ``--dead``, in words.

    >>> _links("1-2,3>1")
    'between S1 and S2, from S3 to S1'
    """
    words = re.sub(r"(\d+)>(\d+)", r"from S\1 to S\2", dead.replace(",", ", "))
    words = re.sub(r"(\d+)-(\d+)", r"between S\1 and S\2", words)
    return re.sub(r"\b(\d+)\b", r"all of S\1", words)


def _caveats(table: LivenessTable) -> Iterator[Caveat]:
    if table.verdict != "live" and table.cells[1:]:
        for at, column in enumerate(zip(*table.rows, strict=True)):
            live = sum(cell.result.verdict == "live" for cell in column)
            rows = len(column) if at else count(len(column), "topology", "topologies")
            yield "live in", f"{live} of {rows} with {_setup(column[0])}"
    fairness = table.cells[0].result.assumptions.fairness
    timing = f"messages outrun timers; election timers fire one at a time, {fairness}ly fair"
    yield "assumed", f"{timing}: {_TIMERS[fairness]}", timing
    for why, number in _unfinished(table).items():
        yield "stopped by", f"{why}, with {count(number, 'case')} unfinished"
    details = "checked", "timing", "fairness", "explored", "variations", "topologies", "stopped by"
    dead = " or ".join(_links(row[0].result.assumptions.dead) for row in table.rows)
    failing = (cell.column.replace("_", "-") for cell in table.cells if cell.result.failures)
    # The known dead end limits a pass, but does not explain a failure without that feature.
    is_unrelated = table.verdict == "violated" and not any("on-apply" in it for it in failing)
    full, brief = (
        rows_without(summary_rows(table, links, _links), details)
        for links in (table.topologies or dead, count(len(table.rows), "topology", "topologies"))
    )
    for (label, text), (_, briefer) in zip(full, brief, strict=True):
        if not (text == ON_APPLY and is_unrelated):
            yield "the mutant" if label == "mutant" else label, text, briefer


def _cause(table: LivenessTable, cell: LivenessCell, failure: LivenessFailure) -> AnswerCause:
    title, lasso = f"{failure.kind}: {FAILURES[failure.kind].meaning}", failure.lasso
    case = f"dead links: {_links(cell.result.assumptions.dead)}; with {_setup(cell)}"
    if table.mutant and _is_of_mutant(table, cell) is False:
        case += "; also without the mutant"
    elif table.mutant and table.of_mutant is None and missing_for_dead_links(cell.column):
        case += "; perhaps also without the mutant"
    first, last = len(lasso.stem) + 1, len(lasso.stem) + len(lasso.cycle)
    cycle = f"steps {first} to {last} repeat" if first < last else f"step {last} repeats"
    cycle += f", {_CYCLES[failure.fairness]}"
    cycle += "; no other order of timeouts leads to a stable leader" * failure.is_permanent
    return AnswerCause(
        severity="PROGRESS BUG",
        title=title,
        summary=f"{title} ({case})",
        briefer=[f"{failure.kind} ({case})"],
        rows=[
            ("mutant", mutant_named(table.mutant).title if table.mutant else ""),
            ("case", case * bool(table.cells[1:])),
            ("cycle", cycle),
        ],
        steps=[*_steps(lasso, cell.result.assumptions.dead)],
    )


def _steps(lasso: Lasso, dead: str) -> Iterator[KeyStep]:
    before, steps = lasso.run.initial, (*lasso.stem, *lasso.cycle)
    cycle = f"the run repeats from step {len(lasso.stem) + 1}, for ever"
    cycle += f": a cycle of {count(len(lasso.cycle), 'step')}"
    change = f"the dead links are now: {_links(dead)}"
    for number, step in enumerate(steps, start=1):
        effects = [
            f"S{server} is {role_name(new.role).replace('_', '-')} in term {new.current_term}"
            for server, (old, new) in enumerate(zip(before, step.states, strict=True), start=1)
            if (role_name(old.role), old.current_term) != (role_name(new.role), new.current_term)
            and not (isinstance(old.role, Follower) and isinstance(new.role, Follower))
        ]
        text = "; ".join([describe_step(step, tick="time passes", change=change), *effects])
        mark = cycle * (number == len(steps))
        weight = 2 * bool(effects) + (number > len(lasso.stem)) + 4 * (step.stimulus[0] == "change")
        yield KeyStep(str(number), text, mark, weight)
        before = step.states
