"""Lays out the default output of a checking command (a `ShortAnswer`) so that it fits one screen.

From the top: the headline; the worst cause with its steps and the command to replay it; a summary
of each further cause; what was checked; the caveats; advice; and the path of a file with all
details.

An answer that is too long is shortened step by step until it fits: it drops minor steps, takes
briefer wordings, and only counts its least severe causes. Then it leaves out whole rows, items and
sentences, and says how many.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from model_check.findings.settings import settings_phrase
from model_check.present.text.answer import AnswerCause, Caveat, KeyStep, ShortAnswer
from model_check.present.text.paragraph import IN_VERBOSE, INDENT, WIDTH, Paragraph

PASS_LINES, FAILURE_LINES, CAVEAT_LINES = 10, 40, 6
"""Maximum number of lines for a pass, for any other verdict, and (if possible) for one caveat."""
MOST_FURTHER, FEWEST_FURTHER = 6, 2
"""Number of causes after the worst that get their own summary: at first, and when room is short."""
MOST_STEPS, ENOUGH_STEPS, FEWEST_STEPS = 14, 8, 3
"""Number of steps shown: at first, before other parts are shortened, and at least."""
REASSURING = "repeats", "controls", "coverage"
"""The labels of the caveats that are left out first, since they do not weaken a verdict."""
NOT_RUN = "not run"
"""The label of the changed lines that no run has reached. They concern the user's own change, so
this caveat comes first, and is the last to be left out."""
LEFT_OUT = "left out"
"""The label of the faults that a pass says nothing about."""


class FittedAnswer(NamedTuple):
    """The lines to print, and whether fitting them lost any text."""

    lines: list[str]
    is_cut: bool
    """Whether a row is left out, or has less than its fullest wording."""


def fitted_answer(
    answer: ShortAnswer, replay: Sequence[str] = (), details: Sequence[str] = ()
) -> FittedAnswer:
    """Return ``answer`` laid out for one screen. The lines of ``replay`` and ``details`` are never
    wrapped, so that they can be copied."""
    room, page = PASS_LINES if answer.is_pass else FAILURE_LINES, _Page(answer, replay, details)
    for _ in page.shorten_stepwise():
        if page.height <= room:
            break
    page.fill(room)
    lines = [line for part in page.parts for line in part.lines]
    return FittedAnswer(lines, page.is_abridged)


def key_steps(steps: Sequence[KeyStep], most: int) -> list[KeyStep]:
    """Return the ``most`` important steps, in order: marked, else heavier, else later ones."""
    ranked = sorted(
        range(len(steps)), key=lambda index: (bool(steps[index].mark), steps[index].weight, index)
    )
    return [steps[index] for index in sorted(ranked[-most:])]


def command_lines(words: Sequence[str]) -> list[str]:
    """Return already quoted ``words`` as one shell command, wrapped with backslashes."""
    units: list[str] = []
    for word in words:  # an option stays with its value
        is_value = units and re.fullmatch(r"--[\w-]*", units[-1]) and not word.startswith("-")
        units.append(f"{units.pop()} {word}" if is_value else word)
    lines = units[:1]
    for word in units[1:]:
        if INDENT + len(f"{lines[-1]} {word} \\") <= WIDTH:
            lines[-1] += f" {word}"
        else:
            lines[-1:] = f"{lines[-1]} \\", word
    return lines


class _Page:
    """The paragraphs of an answer, while they are being shortened.

    The underscored fields are its sections. ``_title`` and ``_rows`` are those of the first cause,
    and ``_steps`` those of its steps that are still shown. ``_others`` has all remaining causes,
    and ``_further`` the summaries of those that still have one; the rest are only counted.
    """

    def __init__(self, answer: ShortAnswer, replay: Sequence[str], details: Sequence[str]) -> None:
        self._headline = Paragraph("", [[answer.headline]], indent=2)
        self._explanation = [Paragraph(_label(at), [[it]]) for at, it in answer.explanation if it]
        self._title, self._rows, self._extent = [], [], []
        self._steps, self._step_count, self._run_length = list[KeyStep](), 0, 0
        for worst in answer.causes[:1]:
            self._title = [Paragraph(""), _cause_title(1, worst, [worst.title]).shrunk(4)]
            rows = _row_paragraphs([("run", settings_phrase(worst.settings)), *worst.rows])
            self._rows = [row.shrunk(4) for row in rows]
            self._extent = _row_paragraphs([("story", worst.extent)])
            self._steps = key_steps(worst.steps, MOST_STEPS)
            self._step_count, self._run_length = len(worst.steps), worst.run_length
        self._step_paragraphs = {step: [*_paragraphs_of_step(step)] for step in self._steps}
        self._others = answer.causes[1:]
        self._further = [
            _cause_title(number, cause, [*_summaries(cause)]).shrunk(2)
            for number, cause in enumerate(self._others[:MOST_FURTHER], start=2)
        ]
        checked = "checked", answer.checked + answer.effort, answer.checked
        self._checked = [row.reworded(3) for row in _row_paragraphs([checked])]
        caveats = sorted(answer.caveats, key=lambda caveat: caveat[0] != NOT_RUN)
        self._caveats = [row.reworded(CAVEAT_LINES) for row in _row_paragraphs(caveats)]
        self._advice = _row_paragraphs([("next", answer.advice)])
        self._is_pass, self._omitted = answer.is_pass, list[str]()
        self._replay, self._details = _verbatim("replay", replay), _verbatim("details", details)

    @property
    def parts(self) -> list[Paragraph]:
        """All paragraphs, from top to bottom."""
        steps = (part for step in self._steps for part in self._step_paragraphs[step])
        parts = [self._headline, *self._explanation, *self._title, *self._rows]
        parts += *self._gaps, *self._extent, *steps, *self._replay
        if self._further:
            parts += [Paragraph(""), *self._further]
        if omitted := Counter(cause.severity for cause in self._others[len(self._further) :]):
            counts = [[f"{name} ({number:,})"] for name, number in omitted.items()]
            counts = [[*omitted]] if len(omitted) == 1 else counts
            parts.append(Paragraph(f"and {omitted.total():,} more: ", counts))
        parts += *self._title[:1], *self._checked, *self._caveats
        if labels := self._omitted:
            total = f"{IN_VERBOSE} {len(labels):,} more {'rows' if labels[1:] else 'row'}"
            wordings = f"{total}: {', '.join(labels)}", total
            parts.append(Paragraph(_label("omitted"), [wordings]).reworded(1))
        return [*parts, *self._advice, *self._details]

    @property
    def _gaps(self) -> list[Paragraph]:
        """The row above the steps that says how many are shown, unless all are."""
        spans = (step.place.split("-") for step in self._steps if self._run_length)
        numbers = {number for span in spans for number in range(int(span[0]), int(span[-1]) + 1)}
        shown, total = len(numbers or self._steps), self._run_length or self._step_count
        if shown >= total:
            return []
        text = f"{shown:,} of {total:,} are shown; the details have all"
        return [Paragraph(_label("steps") + text)]

    @property
    def height(self) -> int:
        return sum(len(part.lines) for part in self.parts)

    @property
    def is_abridged(self) -> bool:
        return bool(self._omitted) or any(part.is_abridged for part in self.parts)

    def fill(self, room: int) -> None:
        """Restore fuller wordings where lines are left, since shortening may have overshot."""
        for part in (*self._caveats, *self._checked):
            part.widen(min(len(part.lines) + room - self.height, CAVEAT_LINES))

    def shorten_stepwise(self) -> Iterator[None]:
        """Shorten the page a little after each yield, the least important text first.

        The caller stops iterating as soon as the page fits.
        """
        yield from self._drop_steps(ENOUGH_STEPS)
        while wordy := [
            part for part in (*self._checked, *self._further, *self._caveats) if part.briefer
        ]:
            yield
            cheapest = min(wordy, key=lambda part: (part not in self._checked, part.loss))
            cheapest.lines = cheapest.briefer
        while len(self._further) > FEWEST_FURTHER:
            yield
            self._further.pop()
        yield from self._drop_steps(FEWEST_STEPS)
        if self._is_pass:  # it matters more what the pass does not cover
            yield
            self._advice = []
        for label in REASSURING:
            yield from self._omit([it for it in self._caveats if it.prefix == _label(label)])
        rows = [*self._rows, *self._further, *self._caveats]
        for most in range(CAVEAT_LINES, 0, -1):
            for part in reversed(rows):
                yield
                part.shrunk(most)
        while self._further:
            yield
            self._further.pop()
        # A row that fills much of the screen would otherwise push out all those after it.
        rows = [*self._caveats[:1], *self._rows, *self._caveats[1:]][::-1]
        yield from self._omit(sorted(rows, key=lambda row: len(row.lines) <= CAVEAT_LINES))

    def _omit(self, rows: Iterable[Paragraph]) -> Iterator[None]:
        for row in rows:
            yield
            (self._rows if row in self._rows else self._caveats).remove(row)
            self._omitted.append(row.prefix.strip())

    def _drop_steps(self, least: int) -> Iterator[None]:
        while len(self._steps) > least:
            yield
            self._steps = key_steps(self._steps, len(self._steps) - 1)


def _label(label: str) -> str:
    return f"  {label} ".ljust(INDENT)


def _verbatim(label: str, lines: Sequence[str]) -> list[Paragraph]:
    """Return ``lines`` as paragraphs that are never wrapped, with ``label`` before the first."""
    return [Paragraph(_label("" if index else label) + line) for index, line in enumerate(lines)]


def _row_paragraphs(rows: Iterable[Caveat]) -> list[Paragraph]:
    """Return a paragraph for each label, which lists its distinct non-empty rows."""
    by_label: dict[str, list[list[str]]] = {}
    for label, *wordings in dict.fromkeys(rows):
        if wordings[0]:
            by_label.setdefault(label, []).append(wordings)
    return [Paragraph(_label(label), items) for label, items in by_label.items()]


def _summaries(cause: AnswerCause) -> Iterator[str]:
    """Yield the wordings of a further cause, the fullest first. The settings begin each of them,
    since they tell whom the cause affects."""
    wordings = [cause.summary or cause.title, *cause.briefer]
    if not cause.settings:
        yield from wordings
        return
    yield from (f"{settings_phrase(cause.settings, 3)}: {wording}" for wording in wordings)
    yield f"{settings_phrase(cause.settings, 1)}: {wordings[-1]}"


def _cause_title(number: int, cause: AnswerCause, wordings: Sequence[str]) -> Paragraph:
    return Paragraph(f"[{number}] {cause.severity}: ", [wordings], indent=4)


def _paragraphs_of_step(step: KeyStep) -> Iterator[Paragraph]:
    """Yield the sentence of a step, and below it any remark on why it is decisive."""
    place = f"{'>' if step.mark else ''} {step.place}  ".rjust(INDENT) if step.place else "  "
    yield Paragraph(place, [[step.text]]).shrunk(3)
    if step.mark:
        yield Paragraph(" " * INDENT + "^ ", [[step.mark]], INDENT + 2).shrunk(3)
