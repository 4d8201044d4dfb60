"""A word-wrapped paragraph of terminal output that can shrink to fewer lines.

`layout` fits a command's default output on one screen by switching paragraphs to briefer wordings,
and as a last resort by cutting out their middle.
"""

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
    """A prefix, such as a label, followed by a list of items. `lines` is its present form.

    Each item is given as alternative wordings, the fullest first. All items change to their next
    wording together. If possible, `cut` leaves the text whole up to the end of the words ``kept``.

    >>> Paragraph("limits: ", [["very " * 30 + "long", "brief"], ["no proof"]]).reworded(1).lines
    ['limits: brief; no proof']
    """

    def __init__(
        self, prefix: str, items: Iterable[Sequence[str]] = (), indent: int = INDENT, kept: str = ""
    ) -> None:
        self.prefix, self._indent, self.items = prefix, indent, [*items]
        self._kept = kept
        levels = range(max(map(len, self.items), default=1))
        self._wordings = [self._wrapped(self._text(level)) for level in levels]
        self.lines, self.briefest = self._wordings[0], self._text(levels[-1])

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

    def cut(self, most: int) -> Paragraph:
        """Shrink to ``most`` lines, with "..." for the middle if no wording fits; return self."""
        self.reworded(most)
        text, half = self.briefest, most * (WIDTH - self._indent) // 2
        total = f" (cut from {len(self.items):,} items: see details)" if len(self.items) > 1 else ""
        # Keep `half` characters at each end, fewer in each round. If the start must be longer to
        # include the `kept` words, the end gives up as much.
        needed = text.find(self._kept) + len(self._kept) + 1
        while len(self.lines) > most and (half := half - 2 * most) > 0:
            head = needed if half < needed < 2 * half else half
            start, end = text[:head].rsplit(" ", 1)[0], text[head - 2 * half :].split(" ", 1)[-1]
            self.lines = self._wrapped(f"{start} ... {end}{total}")
        return self

    def drop_clauses(self, most: int) -> None:
        """Shrink to ``most`` lines with "..." for the last clauses, if that is enough.

        >>> row = Paragraph("", [["a toy, 3 servers, " + "very " * 30 + "late messages"]])
        >>> row.drop_clauses(1)
        >>> row.lines
        ['a toy, 3 servers, ...']
        """
        text = self.briefest
        while len(self.lines) > most and (text := text.rpartition(", ")[0]):
            if len(lines := self._wrapped(f"{text}, ...")) <= most:
                self.lines = lines

    def _text(self, level: int) -> str:
        """Return the items in their wording number ``level``. Equal texts are merged and
        counted."""
        counts = Counter(item[min(level, len(item) - 1)] for item in self.items)
        separator = "; " if any(" " in text for text in counts) else ", "
        texts = (
            f"{text} ({times:,} times)" if times > 1 else text for text, times in counts.items()
        )
        return as_line(separator.join(texts))

    def _wrapped(self, text: str) -> list[str]:
        """Return ``text`` wrapped after the prefix, with room for double-width characters."""
        wide = 0 if text.isascii() else sum(east_asian_width(char) in "WF" for char in text)
        return textwrap.wrap(
            text,
            WIDTH - min(wide, WIDTH // 2),
            initial_indent=self.prefix,
            subsequent_indent=" " * self._indent,
            break_on_hyphens=False,
        ) or [self.prefix]
