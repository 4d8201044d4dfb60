"""Searches and edits a Go source file with regular expressions, without a parser.

Patterns are matched against the text with its comments and literals blanked out, in which all
positions are unchanged. No edit moves a line, so Go's messages name the student's own lines.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

_COMMENT_OR_LITERAL = re.compile(
    r"""//[^\n]*|/\*.*?\*/|`[^`]*`|"(?:\\.|[^"\\\n])*"|'(?:\\.|[^'\\\n])*'""", re.S
)
_IMPORTS = re.compile(r'\bimport\b\s*(?:\([^)]*\)|[\w.]*\s*["`] *["`])')
"""Matches an import declaration in the blanked text."""
_IMPORT = re.compile(r'(?:(?!import\b)(\b\w+|\.)[ \t]*)?["`]( *)["`]')
"""Matches one import of a declaration. The groups are its alias and its blanked path."""


class GoEdit(NamedTuple):
    """A replacement of the characters from ``start`` to ``end`` by a text without line breaks."""

    start: int
    end: int
    text: str


class GoImport(NamedTuple):
    """An import, with the span of its path."""

    path: str
    alias: str | None
    start: int
    end: int


@dataclass(frozen=True)
class GoFile:
    """A source file.

    >>> GoFile(Path(), 'f("a{") // b').code
    'f("  ")     '
    """

    path: Path
    text: str

    @classmethod
    def read(cls, path: Path) -> GoFile:
        """Read the file at ``path``. Invalid UTF-8 is kept, for the compiler to refuse."""
        return cls(path, path.read_bytes().decode("utf-8-sig", "surrogateescape"))

    @cached_property
    def code(self) -> str:
        """The text, with spaces for comments and for the contents of literals."""

        def blank(found: re.Match[str]) -> str:
            spaces, first = re.sub(r"[^\n]", " ", found[0]), found[0][0]
            return spaces if first == "/" else f"{first}{spaces[2:]}{first}"

        return _COMMENT_OR_LITERAL.sub(blank, self.text)

    @cached_property
    def imports(self) -> list[GoImport]:
        """All imports, in order."""
        return [
            GoImport(self.text[found.start(2) : found.end(2)], found[1], *found.span(2))
            for group in _IMPORTS.finditer(self.code)
            for found in _IMPORT.finditer(self.code, *group.span())
        ]

    @property
    def package(self) -> str:
        """The name of the file's package; empty if it has none."""
        found = self.find(r"\bpackage\s+(\w+)")
        return found[1] if found else ""

    @property
    def is_test(self) -> bool:
        """Whether only ``go test`` compiles it."""
        return self.path.name.endswith("_test.go")

    def find(self, pattern: str) -> re.Match[str] | None:
        """Return the first match in the `code`."""
        return next(self.find_all(pattern), None)

    def find_all(self, pattern: str) -> Iterator[re.Match[str]]:
        """Return all matches in the `code`. ``^`` and ``$`` match in each line."""
        return re.finditer(pattern, self.code, re.MULTILINE)

    def line_at(self, position: int) -> int:
        """Return the number of the line with the character at ``position``, counting from 1."""
        return self.text.count("\n", 0, position) + 1

    def closing(self, position: int) -> int:
        """Return the position of the brace that closes the block around ``position``."""
        depth = 1
        for brace in re.compile(r"[{}]").finditer(self.code, position):
            depth += 1 if brace[0] == "{" else -1
            if not depth:
                return brace.start()
        return len(self.code)

    def edited(self, edits: list[GoEdit]) -> str:
        """Return the text after the ``edits``, which must not overlap."""
        parts: list[str] = []
        done = 0
        for start, end, text in sorted(edits, key=lambda edit: edit[:2]):
            parts += self.text[done:start], text
            done = end
        return "".join([*parts, self.text[done:]])
