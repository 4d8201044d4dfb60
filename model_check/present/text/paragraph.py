"""A word-wrapped paragraph of terminal output that can shrink to fewer lines.

`layout` fits a command's default output on one screen by switching paragraphs to briefer wordings,
and then by leaving out their last items or sentences. No sentence is ever cut.
"""

from __future__ import annotations

import re
import textwrap
from collections import Counter
from collections.abc import Iterable, Sequence
from itertools import accumulate
from unicodedata import east_asian_width

from model_check.output.rows import as_line

WIDTH = 100
INDENT = 14
"""The column at which the text of a row begins."""
IN_VERBOSE = "--verbose has"
_SENTENCE_END = re.compile(r"(?<=[.;]) (?![^(]*\))")
"""Matches the space after a full stop or a semicolon, outside of parentheses."""


class Paragraph:
    """A prefix, such as a label, followed by a list of items. `lines` is its present form.

    Each item is given as alternative wordings, the fullest first. All items change to their next
    wording together.

    >>> Paragraph("limits: ", [["very " * 30 + "long", "brief"], ["no proof"]]).reworded(1).lines
    ['limits: brief; no proof']
    """

    def __init__(
        self, prefix: str, items: Iterable[Sequence[str]] = (), indent: int = INDENT
    ) -> None:
        self.prefix, self._indent, items = prefix, indent, [*items]
        levels = [_listed(items, level) for level in range(max(map(len, items), default=1))]
        self._wordings = [self._wrapped(" ".join(parts)) for parts in levels]
        self.lines, self._briefest = self._wordings[0], levels[-1]

    @property
    def is_abridged(self) -> bool:
        """Whether `lines` says less than the fullest wording."""
        return self.lines != self._wordings[0]

    @property
    def briefer(self) -> list[str]:
        """The lines of the fullest wording that is shorter than `lines`; empty if there is none."""
        return next((wording for wording in self._wordings if len(wording) < len(self.lines)), [])

    @property
    def loss(self) -> float:
        """The number of characters that changing to `briefer` loses for each line that it saves."""
        now, then = (
            sum(len(line.strip()) for line in wording) for wording in (self.lines, self.briefer)
        )
        return (now - then) / (len(self.lines) - len(self.briefer))

    def reworded(self, most: int) -> Paragraph:
        """Switch to briefer wordings until ``most`` lines suffice or none is left; return self."""
        while len(self.lines) > most and self.briefer:
            self.lines = self.briefer
        return self

    def widen(self, most: int) -> None:
        """Take the fullest wording that fits in ``most`` lines, if there is one."""
        self.lines = next(
            (wording for wording in self._wordings if len(wording) <= most), self.lines
        )

    def shrunk(self, most: int) -> Paragraph:
        """Get as near to ``most`` lines as whole items or sentences allow; return self.

        >>> Paragraph("", [["It is short. It is " + "very " * 30 + "long."]]).shrunk(1).lines
        ['It is short (--verbose has 1 more)']
        """
        parts = self.reworded(most)._briefest
        parts = _SENTENCE_END.split(parts[0]) if len(parts) == 1 else parts
        fitting = sum(length <= most * WIDTH for length in accumulate(map(len, parts[:-1])))
        for kept in range(fitting or len(parts[1:2]), 0, -1):
            if len(self.lines) > most:
                text = " ".join(parts[:kept]).rstrip(".;,")
                lines = self._wrapped(f"{text} ({IN_VERBOSE} {len(parts) - kept:,} more)")
                self.lines = min(self.lines, lines, key=len)
        return self

    def _wrapped(self, text: str) -> list[str]:
        """Return ``text`` wrapped after the prefix, with room for double-width characters."""
        text = as_line(text)
        wide = 0 if text.isascii() else sum(east_asian_width(char) in "WF" for char in text)
        return textwrap.wrap(
            text,
            WIDTH - min(wide, WIDTH // 2),
            initial_indent=self.prefix,
            subsequent_indent=" " * self._indent,
            break_on_hyphens=False,
        ) or [self.prefix]


def _listed(items: Iterable[Sequence[str]], level: int) -> list[str]:
    """Return the items in their wording number ``level``, each with the separator that follows it.
    Equal texts are merged and counted."""
    counts = Counter(item[min(level, len(item) - 1)] for item in items)
    separator = ";" if any(" " in text for text in counts) else ","
    texts = [f"{text} ({times:,} times)" if times > 1 else text for text, times in counts.items()]
    return [text + separator for text in texts[:-1]] + texts[-1:]
