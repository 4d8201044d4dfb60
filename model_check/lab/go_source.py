"""Searches and edits a Go file of a student's Raft, which ``raft-ref lab`` instruments in a copy.

Imports and loops come from its syntax `GoFile.tree`. Simple signs of the lab, such as a call of
``Make``, are patterns that are matched against `GoFile.code`, so that no comment matches them. No
edit moves a line, so Go's messages name the student's own lines.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from pathlib import Path
from typing import NamedTuple

from model_check.building.syntax_trees import SyntaxTree

_NO_CODE = """[(comment) (interpreted_string_literal_content) (raw_string_literal_content)
               (escape_sequence) (rune_literal)] @text"""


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


class GoLoop(NamedTuple):
    """A ``for`` loop, with the span between the braces of its body."""

    header: str
    """The code between ``for`` and the body."""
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
    def tree(self) -> SyntaxTree:
        """The file, parsed."""
        return SyntaxTree("go", self.text)

    @cached_property
    def code(self) -> str:
        """The text, with spaces for comments and for the contents of literals."""
        return self.tree.blanked(_NO_CODE)

    @cached_property
    def imports(self) -> list[GoImport]:
        """All imports, in order."""
        found = []
        for declaration in self.tree.find("(import_spec path: (_)) @import"):
            name = declaration.child_by_field_name("name")
            alias = None if name is None else self.tree.text_of(name)
            quoted_path = declaration.named_children[-1]
            start = quoted_path.start_byte + 1
            end = quoted_path.end_byte - 1
            found.append(GoImport(self.text[start:end], alias, start, end))
        return found

    @cached_property
    def loops(self) -> list[GoLoop]:
        """All ``for`` loops, in order."""
        found = []
        for body in self.tree.find("(for_statement body: (block) @body)"):
            assert body.parent is not None
            header = self.code[body.parent.start_byte + len("for") : body.start_byte]
            found.append(GoLoop(header, body.start_byte + 1, body.end_byte - 1))
        return found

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

    def edited(self, edits: list[GoEdit]) -> str:
        """Return the text after the ``edits``, which must not overlap."""
        parts: list[str] = []
        done = 0
        for start, end, text in sorted(edits, key=lambda edit: edit[:2]):
            parts += self.text[done:start], text
            done = end
        return "".join([*parts, self.text[done:]])
