"""Writes a whole run of a Raft cluster as exact steps, or as a Mermaid sequence diagram.

An exact step has its event, the changes of the server's state, and its outputs. ``--verbose`` shows
these, and ``--show mermaid`` the diagram. Both go *move* by move: a move is one action, or many
repetitions that `model_check.explain.folding` has merged.
"""

import re
from collections.abc import Collection, Iterator
from typing import Literal

from model_check.explain.folding import ShownMove, describe_move, shown_moves
from model_check.findings.crashes import without_traceback
from model_check.findings.stall import Stall
from model_check.kernel.actions import Deliver, Lose, Occur
from model_check.output.answer import RunStep
from model_check.stepped.describe import (
    AnyMessage,
    AnyReplay,
    describe_event,
    describe_message,
    describe_outputs,
)
from model_check.stepped.describe_violation import violation_clause
from model_check.stepped.state_changes import changes
from raft_ref.support.text import abridged

type Rendering = Literal["table", "mermaid", "pytest"]
"""The values of ``--show``: the ways to print a run."""

MOST_LINES = 20
"""Number of lines that are kept at each end of a crashed server's long stack trace."""

# --- exact steps -----------------------------------------------------------------------------


def run_steps(run: AnyReplay) -> list[RunStep]:
    """Return the steps of a run that no `model_check.explain.story` retells."""
    return [step for _, step in exact_steps(run)]


def exact_steps(
    run: AnyReplay, marked: Collection[int] = ()
) -> Iterator[tuple[ShownMove, RunStep]]:
    """Yield each move with its step: the event, the changes of the server's state, and its outputs.
    Actions whose numbers are ``marked`` are never folded.

    If the run stops making progress, "healing" labels the step from which no more faults occur, and
    "cycle" the step from which the actions repeat.
    """
    stall = run.violation if isinstance(run.violation, Stall) else None
    notes = {stall.cycle: "cycle: ", stall.begins: "healing: "} if stall else {}
    if stall and stall.cycle == stall.begins:
        notes[stall.begins] = "healing, cycle: "
    if stall and stall.fault:
        notes[stall.begins] = "lasting fault: "
    for move in shown_moves(run, marked):
        moment = move.moment
        changed = []
        outputs = []
        printed = []
        if moment.before is not None and moment.outcome is not None:
            changed = changes(moment.before, moment.outcome.state)
            printed = [*map(abridged, moment.outcome.notes)]
            outputs = list(describe_outputs(moment.outcome))
            outputs += _describe_failure(moment.outcome.failure)
        if move.summary and outputs:
            outputs.insert(0, "in the last of these steps:")
        note = notes.get(move.numbers[0] - 1, "")
        text = note + describe_move(move)
        yield move, RunStep(move.place, text, changes=changed, outputs=outputs, printed=printed)


def _describe_failure(failure: str | None) -> list[str]:
    """Return the output of a crashed server as one text, without its middle if long; or no text."""
    lines = f"fails: {failure}".expandtabs(4).splitlines() if failure else []
    if len(lines) > 2 * MOST_LINES:
        lines[MOST_LINES:-MOST_LINES] = ["..."]
    return ["\n".join(map(abridged, lines))] if lines else []


# --- a sequence diagram ----------------------------------------------------------------------


def as_mermaid(run: AnyReplay) -> str:
    """Return a Mermaid sequence diagram: arrows for messages, notes for events and changes."""
    lines = ["sequenceDiagram"]
    lines += [f"    participant S{node}" for node in range(1, len(run.initial) + 1)]
    for move in shown_moves(run):
        lines += [f"    {line}" for line in _diagram_lines(move)]
    if run.violation is not None:
        over = f"S1,S{len(run.initial)}" if len(run.initial) > 1 else "S1"
        explanation = without_traceback(run.violation.explanation)
        text = _escaped(f"{violation_clause(run.violation)}: {explanation}")
        lines.append(f"    Note over {over}: {text}")
    return "\n".join(lines) + "\n"


def _diagram_lines(move: ShownMove) -> Iterator[str]:
    moment = move.moment
    notes = list[str]()
    match moment.action:
        case Lose(message) if move.summary:
            yield f"{_arrow(message, '-x')}: {_escaped(describe_move(move))}"
        case _ if move.summary:
            notes = [describe_move(move)]
        case Deliver(message):
            yield f"{_arrow(message, '->>')}: {_escaped(describe_message(message))}"
        case Lose(message):
            yield f"{_arrow(message, '-x')}: {_escaped(describe_message(message))}"
        case Occur(node, event):
            notes = [describe_event(node, event)]
    if moment.before is not None and moment.outcome is not None:
        notes += changes(moment.before, moment.outcome.state)
    if notes:
        yield f"Note over S{moment.node}: {'<br/>'.join(map(_escaped, notes))}"


def _arrow(message: AnyMessage, arrow: str) -> str:
    return f"S{message.source}{arrow}S{message.destination}"


def _escaped(text: str) -> str:
    """Return ``text`` with escapes for what would end a Mermaid statement, or begin a directive,
    HTML or math."""
    return re.sub("[#;%<>&$`]", lambda match: f"#{ord(match[0])};", abridged(text, 2000))
