"""The one renderer of default answers.

An answer that is too long loses minor steps, takes briefer wordings, and counts its least causes.
A caveat or the headline is cut only if the caveats alone exceed the screen.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from model_check.present.text.answer import AnswerCause, Caveat, KeyStep, ShortAnswer
from model_check.present.text.paragraph import INDENT, WIDTH, Paragraph

PASS_LINES, FAILURE_LINES, CAVEAT_LINES = 10, 40, 6
MOST_FURTHER, FEWEST_FURTHER = 6, 2
"""The causes after the worst that get lines of their own."""
MOST_STEPS, ENOUGH_STEPS, FEWEST_STEPS = 14, 8, 3


class FittedAnswer(NamedTuple):
    """The lines to print."""

    lines: list[str]
    is_cut: bool
    """Whether some paragraph has less than its fullest wording."""


def fitted_answer(
    answer: ShortAnswer, replay: Sequence[str] = (), details: Sequence[str] = ()
) -> FittedAnswer:
    """``answer`` within its limits. The lines of ``replay`` and ``details`` are never broken."""
    room, page = PASS_LINES if answer.is_pass else FAILURE_LINES, _Page(answer, replay, details)
    for _ in page.ever_shorter():
        if page.height <= room:
            break
    page.fill(room)
    lines = [line for each in page.parts for line in each.lines]
    return FittedAnswer(lines, any(each.is_abridged for each in page.parts))


def key_steps(steps: Sequence[KeyStep], most: int) -> list[KeyStep]:
    """The marked steps and the heaviest others, in their order; of equal ones, the later."""
    ranked = sorted(range(len(steps)), key=lambda at: (bool(steps[at].mark), steps[at].weight, at))
    return [steps[at] for at in sorted(ranked[-most:])]


def command_lines(words: Sequence[str]) -> list[str]:
    """Quoted ``words`` as the lines of one shell command. No word is broken."""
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
    """The paragraphs of an answer."""

    def __init__(self, answer: ShortAnswer, replay: Sequence[str], details: Sequence[str]) -> None:
        self._headline = Paragraph("", [[answer.headline]], indent=2)
        self._worst, self._steps = list[Paragraph](), list[KeyStep]()
        for worst in answer.causes[:1]:
            rows = (each.cut(4) for each in _rows(worst.rows))
            self._worst = [Paragraph(""), _titled(1, worst, [worst.title]).cut(4), *rows]
            self._steps = key_steps(worst.steps, MOST_STEPS)
        self._told = {each: [*_step(each)] for each in self._steps}
        self._others = answer.causes[1:]
        self._further = [
            _titled(number, each, [each.summary or each.title, *each.briefer]).cut(2)
            for number, each in enumerate(self._others[:MOST_FURTHER], start=2)
        ]
        checked = "checked", answer.checked + answer.effort, answer.checked
        self._checked = [each.cut(3) for each in _rows([checked])]
        self._caveats = [each.reworded(CAVEAT_LINES) for each in _rows(answer.caveats)]
        self._advice = _rows([("next", answer.advice)])
        self._replay, self._details = _verbatim("replay", replay), _verbatim("details", details)

    @property
    def parts(self) -> list[Paragraph]:
        steps = (it for each in self._steps for it in self._told[each])
        parts = [self._headline, *self._worst, *steps, *self._replay]
        parts += [Paragraph(""), *self._further] * bool(self._further)
        if left := Counter(each.severity for each in self._others[len(self._further) :]):
            counts = [[f"{name} ({number:,})"] for name, number in left.items()]
            parts.append(Paragraph(f"and {left.total():,} more: ", counts))
        parts += [Paragraph("")] * bool(self._worst)
        return [*parts, *self._checked, *self._caveats, *self._advice, *self._details]

    @property
    def height(self) -> int:
        return sum(len(each.lines) for each in self.parts)

    def fill(self, room: int) -> None:
        """Give spare lines back: a briefer wording may have saved more than was needed."""
        for each in (*self._caveats, *self._checked):
            each.widen(min(len(each.lines) + room - self.height, CAVEAT_LINES))

    def ever_shorter(self) -> Iterator[None]:
        """Give up the least important line after each yield."""
        yield from self._fewer_steps(ENOUGH_STEPS)
        while wordy := [
            it for it in (*self._checked, *self._further, *self._caveats) if it.briefer
        ]:
            yield
            least = min(wordy, key=lambda each: (each not in self._checked, each.loss))
            least.lines = least.briefer
        while self._further[FEWEST_FURTHER:]:
            yield
            self._further.pop()
        yield from self._fewer_steps(FEWEST_STEPS)
        yield from _cuts(self._checked)
        yield from self._joined_caveats()
        steps = (it for each in self._steps for it in self._told[each])
        yield from _cuts([*self._worst, *steps, *self._further, *self._caveats, *self._advice])
        yield from _cuts([self._headline])

    def _fewer_steps(self, least: int) -> Iterator[None]:
        while self._steps[least:]:
            yield
            self._steps = key_steps(self._steps, len(self._steps) - 1)

    def _joined_caveats(self) -> Iterator[None]:
        """Let ever more caveats share a paragraph. Undone if that is not enough, since a cut in
        it could hide a whole kind."""
        apart = self._caveats
        texts = [[f"{it.prefix.strip()}: {it.briefest}"] for it in apart]
        for at in reversed(range(len(apart))):
            yield
            self._caveats = [
                *apart[:at],
                Paragraph(_label("also") if at else "  ", texts[at:], INDENT if at else 2),
            ]
        yield
        self._caveats = apart


def _cuts(parts: Sequence[Paragraph]) -> Iterator[None]:
    tallest = max((len(each.lines) for each in parts), default=0)
    for most in range(min(tallest - 1, FAILURE_LINES), 0, -1):
        for each in (it for it in parts if len(it.lines) > most):
            yield
            each.cut(most)


def _label(label: str) -> str:
    return f"  {label} ".ljust(INDENT)


def _verbatim(label: str, lines: Sequence[str]) -> list[Paragraph]:
    return [Paragraph(_label("" if at else label) + line) for at, line in enumerate(lines)]


def _rows(rows: Iterable[Caveat]) -> list[Paragraph]:
    by_label: dict[str, list[list[str]]] = {}
    for label, *wordings in dict.fromkeys(rows):
        if wordings[0]:
            by_label.setdefault(label, []).append(wordings)
    return [Paragraph(_label(label), items) for label, items in by_label.items()]


def _titled(number: int, cause: AnswerCause, wordings: Sequence[str]) -> Paragraph:
    return Paragraph(f"[{number}] {cause.severity}: ", [wordings], indent=4)


def _step(step: KeyStep) -> Iterator[Paragraph]:
    place = f"{'>' * bool(step.mark)} {step.place}  ".rjust(INDENT) if step.place else "  "
    yield Paragraph(place, [[step.text]]).cut(3)
    if step.mark:
        yield Paragraph(" " * INDENT + "^ ", [[step.mark]], INDENT + 2).cut(3)
