"""The one renderer of default answers.

An answer that is too long loses minor steps first, and then the ends of its longest paragraphs.
Every cut is visible: a list counts the items that it leaves out.
"""

from __future__ import annotations

import re
import textwrap
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple
from unicodedata import east_asian_width

from model_check.present.text.answer import AnswerCause, AnswerRow, KeyStep, ShortAnswer
from model_check.present.text.rows import as_line

WIDTH, PASS_LINES, FAILURE_LINES = 100, 10, 40
INDENT = 14
"""The column at which the text of a row begins."""
MOST_CAUSES, MOST_STEPS, ENOUGH_STEPS = 7, 14, 9
MOST_ITEMS = 200
"""No more items of a list can fit."""


class FittedAnswer(NamedTuple):
    """The lines to print."""

    lines: list[str]
    is_cut: bool
    """Whether the end of some paragraph is missing."""


def fitted_answer(
    answer: ShortAnswer, replay: Sequence[str] = (), details: Sequence[str] = ()
) -> FittedAnswer:
    """``answer`` within its limits. The lines of ``replay`` and ``details`` are never broken."""
    room = (PASS_LINES if answer.is_pass else FAILURE_LINES) - len(details)
    top, steps = [_Paragraph("", [answer.headline], 6, indent=2)], list[KeyStep]()
    middle = [*_verbatim("replay", replay)]
    if answer.causes:
        worst = answer.causes[0]
        top += [_blank(), _titled(1, worst, worst.title, 4), *_rows(worst.rows, 4)]
        steps = key_steps(worst.steps, MOST_STEPS)
        middle += [*_further(answer.causes[1:]), _blank()]
    checked, advice = _rows([("checked", answer.checked)], 3), _rows([("next", answer.advice)], 3)
    taken = len([*top, *middle, *checked, *advice]) + _height(_steps(key_steps(steps, 3)))
    rest = [*middle, *checked, *_caveats(answer.caveats, room - taken), *advice]
    told = {each: [*_steps([each])] for each in steps}
    while _height(parts := [*top, *(it for each in steps for it in told[each]), *rest]) > room:
        longest = max(*top, *rest, key=lambda each: each.height)
        height = longest.height
        if len(steps) > (ENOUGH_STEPS if height > 2 else 3):
            steps = key_steps(steps, len(steps) - 1)
        elif height > 1:
            longest.most = height - 1
        else:
            break
    lines = [line for each in (*parts, *_verbatim("details", details)) for line in each.lines()]
    return FittedAnswer(lines, any(each.is_cut for each in parts))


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


@dataclass
class _Paragraph:
    """A list of items after a prefix, with ``most`` as the limit on its lines."""

    prefix: str
    items: Sequence[str]
    most: int
    indent: int = INDENT

    @cached_property
    def _whole(self) -> list[str]:
        return self._wrapped(self._listed(MOST_ITEMS))

    @property
    def is_cut(self) -> bool:
        return len(self._whole) > self.most

    @property
    def height(self) -> int:
        return min(len(self._whole), self.most)

    def lines(self) -> list[str]:
        if not self.is_cut:
            return self._whole
        shown = 0
        while len(self._wrapped(self._listed(shown + 1))) <= self.most:
            shown += 1
        if shown:
            return self._wrapped(self._listed(shown))
        end = " ..." + self._more(1)
        return self._wrapped(as_line(self.items[0]) + self._more(1), self.most, end)

    def _listed(self, shown: int) -> str:
        items = self.items[:shown]
        separator = "; " if any(" " in each for each in self.items) else ", "
        return as_line(separator.join(items)) + self._more(shown)

    def _more(self, shown: int) -> str:
        return f" (and {len(self.items) - shown:,} more)" if len(self.items) > shown else ""

    def _wrapped(self, text: str, most: int | None = None, end: str = "") -> list[str]:
        wide = 0 if text.isascii() else sum(east_asian_width(each) in "WF" for each in text)
        return textwrap.wrap(
            text,
            WIDTH - min(wide, WIDTH // 2),
            initial_indent=self.prefix,
            subsequent_indent=" " * self.indent,
            break_on_hyphens=False,
            max_lines=most,
            placeholder=end,
        ) or [self.prefix]


def _height(parts: Iterable[_Paragraph]) -> int:
    return sum(each.height for each in parts)


def _blank() -> _Paragraph:
    return _Paragraph("", (), 1)


def _label(label: str) -> str:
    return f"  {label} ".ljust(INDENT)


def _verbatim(label: str, lines: Sequence[str]) -> Iterator[_Paragraph]:
    return (_Paragraph(_label("" if at else label) + line, (), 1) for at, line in enumerate(lines))


def _rows(rows: Iterable[AnswerRow], most: int) -> list[_Paragraph]:
    by_label: dict[str, list[str]] = {}
    for label, text in dict.fromkeys(rows):
        if text:
            by_label.setdefault(label, []).append(text)
    return [_Paragraph(_label(label), items, most) for label, items in by_label.items()]


def _caveats(rows: Sequence[AnswerRow], room: int) -> list[_Paragraph]:
    """A paragraph for each label; the last labels share one if ``room`` is too small."""
    labels = [*dict.fromkeys(label for label, text in rows if text)]
    shared = labels[max(room - 1, 0) :] if len(labels) > room else ()
    merged = (("also", ": ".join(row)) if row[0] in shared else row for row in rows if row[1])
    return _rows(merged, 12)


def _titled(number: int, cause: AnswerCause, text: str, most: int) -> _Paragraph:
    return _Paragraph(f"[{number}] {cause.severity}: ", [text], most, indent=4)


def _further(causes: Sequence[AnswerCause]) -> Iterator[_Paragraph]:
    if causes:
        yield _blank()
    for number, cause in enumerate(causes[: MOST_CAUSES - 1], start=2):
        yield _titled(number, cause, cause.summary or cause.title, 2)
    if left := Counter(each.severity for each in causes[MOST_CAUSES - 1 :]):
        counts = [f"{name} ({number:,})" for name, number in left.items()]
        yield _Paragraph(f"and {left.total():,} more: ", counts, 1)


def _steps(steps: Sequence[KeyStep]) -> Iterator[_Paragraph]:
    for step in steps:
        place = f"{'>' * bool(step.mark)} {step.place}  ".rjust(INDENT) if step.place else "  "
        yield _Paragraph(place, [step.text], 2)
        if step.mark:
            yield _Paragraph(" " * INDENT + "^ ", [step.mark], 3, indent=INDENT + 2)
