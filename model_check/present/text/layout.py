"""Lays out the default output of a checking command (a `ShortAnswer`) so that it fits one screen.

From the top: the headline; the worst cause with its steps and the command to replay it; a summary
of each further cause; what was checked; the caveats; advice; and the path of a file with all
details.

An answer that is too long is shortened step by step until it fits: it drops minor steps, takes
briefer wordings, and only counts its least severe causes. Text is cut out only as a last resort.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from model_check.findings.settings import settings_phrase
from model_check.present.text.answer import AnswerCause, Caveat, KeyStep, ShortAnswer
from model_check.present.text.paragraph import INDENT, WIDTH, Paragraph
from raft_ref.files.text import shortened

PASS_LINES, FAILURE_LINES, CAVEAT_LINES = 10, 40, 6
"""Maximum number of lines for a pass, for any other verdict, and (if possible) for one caveat."""
MOST_FURTHER, FEWEST_FURTHER = 6, 2
"""Number of causes after the worst that get their own summary: at first, and when room is short."""
MOST_STEPS, ENOUGH_STEPS, FEWEST_STEPS = 14, 8, 3
"""Number of steps shown: at first, before other parts are shortened, and at least."""
MERGED_LINES, MERGED_WIDTH = 3, 38
"""Maximum number of lines that caveats share, and as a last resort, of characters for each."""
NOT_RUN = "not run"
"""The label of the changed lines that no run has reached. They concern the user's own change, so
this caveat comes first, and is the last to lose its own row."""
LEFT_OUT = "left out"
"""The label of the faults that a pass says nothing about."""


class FittedAnswer(NamedTuple):
    """The lines to print, and whether fitting them lost any text."""

    lines: list[str]
    is_cut: bool
    """Whether some paragraph has less than its fullest wording."""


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
    return FittedAnswer(lines, any(part.is_abridged for part in page.parts))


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

    The underscored fields are its sections. ``_worst`` has the title and rows of the first cause,
    and ``_steps`` those of its steps that are still shown. ``_others`` has all remaining causes,
    and ``_further`` the summaries of those that still have one; the rest are only counted.
    """

    def __init__(self, answer: ShortAnswer, replay: Sequence[str], details: Sequence[str]) -> None:
        self._headline = Paragraph("", [[answer.headline]], indent=2)
        self._explanation = [Paragraph(_label(at), [[it]]) for at, it in answer.explanation if it]
        self._worst, self._steps = list[Paragraph](), list[KeyStep]()
        for worst in answer.causes[:1]:
            settings = "run", settings_phrase(worst.settings)
            rows = (row.cut(4) for row in _row_paragraphs([settings, *worst.rows]))
            self._worst = [Paragraph(""), _cause_title(1, worst, [worst.title]).cut(4), *rows]
            self._steps = key_steps(worst.steps, MOST_STEPS)
        self._run_length = answer.causes[0].run_length if answer.causes else 0
        self._step_paragraphs = {step: [*_paragraphs_of_step(step)] for step in self._steps}
        self._others = answer.causes[1:]
        self._further = [
            _cause_title(number, cause, [*_summaries(cause)]).cut(2)
            for number, cause in enumerate(self._others[:MOST_FURTHER], start=2)
        ]
        checked = "checked", answer.checked + answer.effort, answer.checked
        self._checked = [row.cut(3) for row in _row_paragraphs([checked])]
        caveats = sorted(answer.caveats, key=lambda caveat: caveat[0] != NOT_RUN)
        self._caveats = [row.reworded(CAVEAT_LINES) for row in _row_paragraphs(caveats)]
        self._advice = _row_paragraphs([("next", answer.advice)])
        self._is_pass = answer.is_pass
        self._replay, self._details = _verbatim("replay", replay), _verbatim("details", details)

    @property
    def parts(self) -> list[Paragraph]:
        """All paragraphs, from top to bottom."""
        steps = (part for step in self._steps for part in self._step_paragraphs[step])
        parts = [self._headline, *self._explanation, *self._worst, *self._gaps, *steps]
        parts += self._replay
        if self._further:
            parts += [Paragraph(""), *self._further]
        if omitted := Counter(cause.severity for cause in self._others[len(self._further) :]):
            counts = [[f"{name} ({number:,})"] for name, number in omitted.items()]
            counts = [[*omitted]] if len(omitted) == 1 else counts
            parts.append(Paragraph(f"and {omitted.total():,} more: ", counts))
        if self._worst:
            parts.append(Paragraph(""))
        return [*parts, *self._checked, *self._caveats, *self._advice, *self._details]

    @property
    def _gaps(self) -> list[Paragraph]:
        """The row above the steps that explains the gaps in their numbers, if there are any."""
        spans = (step.place.split("-") for step in self._steps if self._run_length)
        shown = {number for span in spans for number in range(int(span[0]), int(span[-1]) + 1)}
        if len(shown) >= self._run_length:
            return []
        text = f"{len(shown):,} of {self._run_length:,} are shown; the details have all"
        return [Paragraph(_label("steps") + text)]

    @property
    def height(self) -> int:
        return sum(len(part.lines) for part in self.parts)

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
        for part in self._checked:
            yield
            part.drop_clauses(1)
        yield from _cut_tallest(self._checked)
        yield from self._merge_caveats()
        if self._is_pass:  # a cut would hide a part of what the pass does not cover
            yield
            self._advice = []
        steps = (part for step in self._steps for part in self._step_paragraphs[step])
        title, rows = self._worst[:2], self._worst[2:]
        yield from _cut_tallest([*rows, *steps, *self._further, *self._caveats, *self._advice])
        yield from _cut_tallest([*title, self._headline])
        yield from self._merge_caveats(MERGED_WIDTH)

    def _drop_steps(self, least: int) -> Iterator[None]:
        while len(self._steps) > least:
            yield
            self._steps = key_steps(self._steps, len(self._steps) - 1)

    def _merge_caveats(self, width: int | None = None) -> Iterator[None]:
        """Merge one more caveat into a shared last paragraph after each yield. The paragraph has
        at most `MERGED_LINES`, unless a ``width`` is given to which each caveat is shortened.

        If that is not enough, the merge is undone: cutting the shared paragraph could hide a whole
        kind of caveat.
        """
        separate = self._caveats
        whole = (f"{caveat.prefix.strip()}: {caveat.briefest}" for caveat in separate)
        texts = [[shortened(text, width) if width else text] for text in whole]
        for first_merged in reversed(range(0 if width else 1, len(separate))):
            prefix = _label("also") if first_merged else "  "
            shared = Paragraph(prefix, texts[first_merged:], len(prefix))
            if not width and len(shared.lines) > MERGED_LINES:
                break
            yield
            self._caveats = [*separate[:first_merged], shared]
        yield
        self._caveats = separate


def _cut_tallest(parts: Sequence[Paragraph]) -> Iterator[None]:
    """Cut one of the tallest ``parts`` after each yield, until all have a single line."""
    tallest = max((len(part.lines) for part in parts), default=0)
    for most in range(min(tallest - 1, FAILURE_LINES), 0, -1):
        for part in parts:
            if len(part.lines) > most:
                yield
                part.cut(most)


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
    """Yield the wordings of a further cause, the fullest first. The settings begin each of them, so
    that a cut never hides whom the cause affects."""
    wordings = [cause.summary or cause.title, *cause.briefer]
    if not cause.settings:
        yield from wordings
        return
    yield from (f"{settings_phrase(cause.settings, 3)}: {wording}" for wording in wordings)
    yield f"{settings_phrase(cause.settings, 1)}: {wordings[-1]}"


def _cause_title(number: int, cause: AnswerCause, wordings: Sequence[str]) -> Paragraph:
    return Paragraph(f"[{number}] {cause.severity}: ", [wordings], indent=4, kept=cause.mark)


def _paragraphs_of_step(step: KeyStep) -> Iterator[Paragraph]:
    """Yield the sentence of a step, and below it any remark on why it is decisive."""
    place = f"{'>' if step.mark else ''} {step.place}  ".rjust(INDENT) if step.place else "  "
    yield Paragraph(place, [[step.text]]).cut(3)
    if step.mark:
        yield Paragraph(" " * INDENT + "^ ", [[step.mark]], INDENT + 2).cut(3)
