"""An `Answer` as text for the terminal.

`answer_text` has two forms of the same value. The *capped* form is the default output, and
typically fits one screen: it is wrapped, shows only the worst finding in full, and applies the
``MOST_`` constants below. Wherever a cap applies, the text says how much more the *details* have.
They are the uncapped form, which ``--verbose`` prints. Its lines are not wrapped, so that they can
be searched.
"""

from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

import click

from model_check.output.answer import Answer, Cause, Finding, Replay, Row, RunStep, Section, Table
from model_check.output.rows import INDENT, as_line, as_rows, by_label, count, joined, label_column
from model_check.output.shell import command_lines, shell_words
from model_check.output.tables import table_lines
from raft_ref.support.text import printable, printable_lines

WIDTH = 100
MOST_CAUSES = 5
"""The causes that get a title or a summary. The others are counted."""
MOST_STEPS = 12
MOST_PRINTED = 4
"""The lines of the servers' output before a step. Only the uncapped form has them."""
MOST_ROW_LINES = 4
"""The lines for a title, a step, or the rows of a finding that have one label."""
MOST_CAVEAT_LINES = 8
"""The lines for the caveats that have one label, and for any other row on the whole check."""

_COLOURS = {
    "SAFETY BUG": "red",
    "CRASH": "red",
    "EXCEPTION": "red",
    "PROGRESS BUG": "magenta",
    "minor": "green",
}


class AnswerText(NamedTuple):
    """The lines of an answer."""

    lines: list[str]
    is_cut: bool
    """Whether a cap has applied, so that the lines refer to the details."""


def answer_text(
    answer: Answer, *, is_capped: bool, directory: Path | None = None, is_coloured: bool = False
) -> AnswerText:
    """Return the text of ``answer``. ``directory`` holds the files of its replays, if saved."""
    writer = _Writer(is_capped=is_capped, directory=directory, is_coloured=is_coloured)
    writer.add_answer(answer)
    return AnswerText(writer.lines, writer.is_cut)


def cause_text(number: int, cause: Cause, directory: Path | None = None) -> list[str]:
    """Return one cause as the default output shows the worst one, for JUnit and annotations."""
    writer = _Writer(is_capped=True, directory=directory, width=None)
    writer.add_cause(number, cause)
    return writer.lines


def key_steps(steps: Sequence[RunStep], most: int) -> list[RunStep]:
    """Return the ``most`` important steps, in order: marked, else heavier, else later ones."""

    def importance(index: int) -> tuple[bool, float, int]:
        return bool(steps[index].mark), steps[index].weight, index

    candidates = [index for index, step in enumerate(steps) if step.mark or not step.is_routine]
    chosen = sorted(candidates, key=importance)[-most:]
    return [steps[index] for index in sorted(chosen)]


def steps_table(steps: Sequence[RunStep]) -> Table:
    """Return a table with all that is known of each step."""
    rows = []
    for step in steps:
        happens = step.text, step.event, step.mark and f"^ {step.mark}"
        changes = *step.changes, *(f"note: {line}" for line in step.printed)
        cells = ("\n".join(filter(None, lines)) for lines in (happens, changes, step.outputs))
        rows.append((step.place, *cells))
    return Table(("", "what happens", "what changes", "what the server puts out"), rows)


class _Writer:
    """Collects the lines of an answer. Each ``add_`` method appends one part."""

    def __init__(
        self,
        *,
        is_capped: bool,
        directory: Path | None,
        is_coloured: bool = False,
        width: int | None = WIDTH,
    ) -> None:
        self.lines: list[str] = []
        self.is_cut = False
        self._is_capped = is_capped
        self._directory = directory
        self._is_coloured = is_coloured
        self._width = width if is_capped else None

    def add_answer(self, answer: Answer) -> None:
        self.lines += self._wrapped(as_line(answer.first_line), indent=2)
        for label, text in answer.explanation:
            if text:
                self.lines += self._wrapped(label_column(label) + as_line(text), INDENT)
        self._add_replay(answer.replay)
        self._add_causes(answer.causes)
        sections = [it for it in answer.sections if it.is_shown or not self._is_capped]
        self._add_rows([("checked", answer.checked)], MOST_CAVEAT_LINES)
        for section in sections:
            if not section.title:
                self._add_section(section)
        self._add_rows([*answer.caveats, ("next", answer.advice)], MOST_CAVEAT_LINES)
        for section in sections:
            if section.title:
                self.lines += "", as_line(section.title)
                self._add_section(section)

    def add_cause(self, number: int, cause: Cause) -> None:
        self._add_title(f"[{number}] {cause.worst.severity}:", cause.worst, cause.title)
        self._add_finding(cause.worst)
        if self._is_capped:
            return
        for place, finding in enumerate(cause.findings[1:], start=2):
            self.lines.append("")
            self._add_title(f"[{number}.{place}] {finding.severity}:", finding, finding.title)
            self._add_finding(finding)

    def _add_causes(self, causes: Sequence[Cause]) -> None:
        if not causes:
            return
        in_full = causes[:1] if self._is_capped else causes
        for number, cause in enumerate(in_full, start=1):
            self.lines.append("")
            self.add_cause(number, cause)
        if len(in_full) < len(causes):
            self.lines.append("")
            self._add_summaries(causes)
        self.lines.append("")

    def _add_summaries(self, causes: Sequence[Cause]) -> None:
        """Add a summary of each cause but the first, as far as the cap allows."""
        for number, cause in enumerate(causes[1:MOST_CAUSES], start=2):
            self._add_title(f"[{number}] {cause.worst.severity}:", cause.worst, cause.summary)
        severities = Counter(cause.worst.severity for cause in causes[MOST_CAUSES:])
        if severities:
            counts = ", ".join(f"{name} ({number:,})" for name, number in severities.items())
            self._add_text(f"{self._more(severities.total())}: ", counts, indent=4)

    def _add_title(self, label: str, finding: Finding, title: str) -> None:
        first = len(self.lines)
        self._add_text(f"{label} ", title, indent=4)
        if self._is_coloured:
            styled = click.style(label, fg=_COLOURS.get(finding.severity, "yellow"), bold=True)
            self.lines[first] = styled + self.lines[first].removeprefix(label)

    def _add_finding(self, finding: Finding) -> None:
        self._add_rows(finding.rows)
        if not self._is_capped:
            self._add_rows(finding.details)
        self._add_steps(finding.steps, finding.introduction)
        self._add_replay(finding.replay)

    def _add_section(self, section: Section) -> None:
        self._add_rows(section.rows, MOST_CAVEAT_LINES)
        if section.table is not None:
            self.lines += table_lines(section.table)
        self._add_steps(section.steps)
        self.lines += (printable_lines(line.expandtabs(4)) for line in section.lines)
        self._add_replay(section.replay)

    def _add_rows(self, rows: Iterable[Row], most_lines: int = MOST_ROW_LINES) -> None:
        """Add each row, or if capped a list for each label, of as many whole texts as fit."""
        if not self._is_capped:
            self.lines += as_rows(rows)
            return
        room = most_lines * (WIDTH - INDENT)
        for label, texts in by_label(rows).items():
            kept = 1
            while kept < len(texts) and len(joined(texts[: kept + 1])) <= room:
                kept += 1
            prefix = label_column(label)
            if kept == 1:
                self._add_text(prefix, texts[0], most_lines=most_lines)
            else:
                self.lines += self._wrapped(prefix + as_line(joined(texts[:kept])), INDENT)
            if kept < len(texts):
                self.lines.append(label_column("") + self._more(len(texts) - kept))

    def _add_steps(self, steps: Sequence[RunStep], introduction: str = "") -> None:
        if not self._is_capped and any(step.changes or step.outputs for step in steps):
            self.lines += table_lines(steps_table(steps))
            return
        shown = key_steps(steps, MOST_STEPS) if self._is_capped else steps
        if len(shown) < len(steps):
            self.is_cut = True
            text = f"{len(shown):,} of {len(steps):,} are shown; the details have all"
            self._add_text(label_column("steps"), text)
        self._add_rows([("story", introduction)])
        for step in shown:
            if not self._is_capped:
                self._add_printed(step.printed)
            place = f"{'>' if step.mark else ''} {as_line(step.place)}  ".rjust(INDENT)
            self._add_text(place if step.place else "  ", step.text)
            if step.event and not self._is_capped:
                self._add_text(label_column(""), step.event)
            if step.mark:
                self._add_text(f"{label_column('')}^ ", step.mark, indent=INDENT + 2)

    def _add_printed(self, printed: Sequence[str]) -> None:
        """Add the last that the servers have printed before a step. A real server prints so much
        that even the details would lose the steps in it."""
        earlier = len(printed) - MOST_PRINTED
        lines = [f"... {count(earlier, 'earlier line')}; see --html"] if earlier > 0 else []
        lines += (line for text in printed[-MOST_PRINTED:] for line in text.splitlines())
        self.lines += (f"{label_column('')}| {as_line(line.expandtabs(4))}" for line in lines)

    def _add_replay(self, replay: Replay | None) -> None:
        """Add the command. It is only continued between words, so that it can be copied."""
        words = shell_words(replay, self._directory) if replay else []
        if not words:
            return
        lines = command_lines(words, self._width - INDENT) if self._width else [" ".join(words)]
        for index, line in enumerate(lines):
            self.lines.append(label_column("" if index else "replay") + printable(line))

    def _add_text(
        self, prefix: str, text: str, indent: int = INDENT, most_lines: int = MOST_ROW_LINES
    ) -> None:
        lines = self._wrapped(prefix + as_line(text), indent)
        rest = len(lines) - most_lines
        if rest > 1:  # a single line takes no more room than the remark on it
            lines[most_lines:] = [f"{' ' * indent}... {self._more(rest, 'line')}"]
        self.lines += lines

    def _more(self, number: int, noun: str = "") -> str:
        """Return the remark on what a cap leaves out, and note that one has applied."""
        self.is_cut = True
        amount = count(number, f"more {noun}") if noun else f"{number:,} more"
        return f"and {amount} in the details"

    def _wrapped(self, line: str, indent: int) -> list[str]:
        """Return ``line`` wrapped so that the further lines begin at the column ``indent``."""
        if self._width is None or (line.isascii() and len(line) <= self._width):
            return [line]
        from rich.console import Console  # takes long to load
        from rich.text import Text

        wrapped = Text(line[indent:]).wrap(Console(), self._width - indent, overflow="fold")
        first, *others = (part.plain.rstrip() for part in wrapped)
        # A word that is too long for a line is split, which may lay bare a command to a CI runner.
        return [line[:indent] + first, *(" " * indent + printable(part) for part in others)]
