"""A labelled paragraph of a default answer, which can be said in fewer lines."""

from __future__ import annotations

import textwrap
from collections import Counter
from collections.abc import Iterable, Sequence
from unicodedata import east_asian_width

from model_check.present.text.rows import as_line

WIDTH = 100
INDENT = 14
"""The column at which the text of a row begins."""


class Paragraph:
    """A list after a prefix. Each item has its wordings, the fullest first."""

    def __init__(
        self, prefix: str, items: Iterable[Sequence[str]] = (), indent: int = INDENT
    ) -> None:
        self.prefix, self._indent, self.items = prefix, indent, [*items]
        levels = range(max(map(len, self.items), default=1))
        self._wordings = [self._wrapped(self._text(level)) for level in levels]
        self.lines, self.briefest = self._wordings[0], self._text(levels[-1])

    @property
    def is_abridged(self) -> bool:
        """Whether it has less than its fullest wording."""
        return self.lines != self._wordings[0]

    @property
    def briefer(self) -> list[str]:
        """The fullest wording that takes fewer lines; empty if there is none."""
        return next((each for each in self._wordings if len(each) < len(self.lines)), [])

    @property
    def loss(self) -> float:
        """The characters that `briefer` loses for each line that it saves."""
        now, then = (sum(len(it.strip()) for it in each) for each in (self.lines, self.briefer))
        return (now - then) / (len(self.lines) - len(self.briefer))

    def reworded(self, most: int) -> Paragraph:
        """Itself, in ``most`` lines if some wording is that brief."""
        while len(self.lines) > most and self.briefer:
            self.lines = self.briefer
        return self

    def widen(self, most: int) -> None:
        """Take the fullest wording that fits in ``most`` lines, if there is one."""
        self.lines = next((each for each in self._wordings if len(each) <= most), self.lines)

    def cut(self, most: int) -> Paragraph:
        """Itself in ``most`` lines, without its middle if no wording is that brief."""
        self.reworded(most)
        text, half = self.briefest, most * (WIDTH - self._indent) // 2
        total = f" ({len(self.items):,} in all: see details)" * bool(self.items[1:])
        while len(self.lines) > most and (half := half - 2 * most) > 0:
            start, end = text[:half].rsplit(" ", 1)[0], text[-half:].split(" ", 1)[-1]
            self.lines = self._wrapped(f"{start} ... {end}{total}")
        return self

    def _text(self, level: int) -> str:
        """Items whose wordings coincide are counted."""
        times = Counter(each[min(level, len(each) - 1)] for each in self.items)
        separator = "; " if any(" " in each for each in times) else ", "
        return as_line(separator.join(it + f" ({n:,} times)" * (n > 1) for it, n in times.items()))

    def _wrapped(self, text: str) -> list[str]:
        wide = 0 if text.isascii() else sum(east_asian_width(each) in "WF" for each in text)
        return textwrap.wrap(
            text,
            WIDTH - min(wide, WIDTH // 2),
            initial_indent=self.prefix,
            subsequent_indent=" " * self._indent,
            break_on_hyphens=False,
        ) or [self.prefix]
