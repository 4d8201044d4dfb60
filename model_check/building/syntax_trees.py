"""Parses Go, Rust and Java with tree-sitter, and searches the trees.

raft-ref uses that to find the functions in a Raft under test, and to instrument a copy of its
source.

A node's ``start_byte`` and ``end_byte`` are indexes into the parsed text, so ``text_of`` and edits
need no conversion. Parsing never fails. Code that the grammar does not know gives a node of the
type ``ERROR``, which may hide the function or branch around it. So the newest syntax of Go and Java
is first replaced by older syntax of the same length.
"""

import re
from collections.abc import Iterator
from functools import cache, lru_cache, reduce
from importlib import import_module
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tree_sitter import Language, Node, Query

_GRAMMARS = {"go": "tree_sitter_go", "rs": "tree_sitter_rust", "java": "tree_sitter_java"}
"""The modules of the grammars, by the suffix of a file."""
_NOT_ASCII = re.compile(r"[^\x00-\x7f]")
_IN_BRACKETS = r"""\[(?:[^\[\]"`]|%s)*+\]"""
_BRACKETS = reduce(lambda inner, _: _IN_BRACKETS % inner, range(8), "(?!)")
_NEW_SYNTAX = {
    "go": (
        # The type parameters of a method, and the end of the name of ``new`` with a value.
        rf"(?m)(?:^|;)[ \t]*func\s*\([^()]*\)\s*(?!map\b)\w+\s*({_BRACKETS})(?=\s*\()",
        r"\bne(w)(?=\((?!\s*(?:\[|\*|<-|(?:map|chan|func|struct|interface)\b)))",
    ),
    "java": (
        r"\bimport\s+(module)\s+\w",
        r"\b(?:case|instanceof)\s+(final)\b",
        # Further patterns of one case, and the package or outer class of a record pattern.
        r"\bcase\s+[\w.<>?]+\s+_((?:\s*,\s*[\w.<>?]+\s+_\b)+)",
        r"\b(?:case|instanceof)\s+((?:\w+\.)+)(?=\w+\()",
    ),
}
"""By the suffix of a file. Without its group, each match is syntax that the grammar has."""


class SyntaxTree:
    """The tree of a source file, whose language its ``suffix`` gives: ``go``, ``rs`` or ``java``.

    With ``inside``, only the code between the brackets of that node is parsed.

    >>> tree = SyntaxTree("go", "package p; func süß() {}")
    >>> [tree.text_of(name) for name in tree.find("(function_declaration name: (_) @name)")]
    ['süß']
    """

    def __init__(self, suffix: str, text: str, inside: Node | None = None) -> None:
        from tree_sitter import Parser, Range  # most commands parse nothing

        self.suffix = suffix
        self.text = text
        parser = Parser(_language(suffix))
        if inside is not None:
            first, *_, last = inside.children
            span = Range(first.end_point, last.start_point, first.end_byte, last.start_byte)
            parser.included_ranges = [span]
        # Other characters stand only in names, literals and comments, where a letter does as well.
        known = _NOT_ASCII.sub("Z", text.replace("\ufeff", " "))
        for pattern in _NEW_SYNTAX.get(suffix, ()):
            known = re.sub(pattern, _without_group, known)
        self.root = parser.parse(known.encode()).root_node

    def find(self, query: str) -> list[Node]:
        """Return the nodes that a query in tree-sitter's language captures, in the text's order."""
        from tree_sitter import QueryCursor

        captures = QueryCursor(_query(self.suffix, query)).captures(self.root)
        nodes = {node for group in captures.values() for node in group}
        return sorted(nodes, key=lambda node: (node.start_byte, -node.end_byte))

    def text_of(self, node: Node) -> str:
        """Return the source code of a node."""
        return self.text[node.start_byte : node.end_byte]

    def blanked(self, query: str) -> str:
        """Return the text with spaces for the nodes that a query captures. No line moves."""
        pieces = list[str]()
        copied = 0
        for node in self.find(query):
            if node.start_byte >= copied:
                pieces.append(self.text[copied : node.start_byte])
                pieces.append(re.sub(".", " ", self.text_of(node)))
                copied = node.end_byte
        return "".join([*pieces, self.text[copied:]])


def _without_group(found: re.Match[str]) -> str:
    """Return a match with spaces for its group. No line moves."""
    start, end = (offset - found.start() for offset in found.span(1))
    return found[0][:start] + re.sub(".", " ", found[1]) + found[0][end:]


@lru_cache(maxsize=8)
def tree_of(file: str, text: str) -> SyntaxTree:
    """Return the tree of the ``text`` of a file."""
    return SyntaxTree(file.rpartition(".")[2], text)


def ancestors(node: Node) -> Iterator[Node]:
    """Yield the nodes around a node, the innermost first."""
    parent = node.parent
    while parent is not None:
        yield parent
        parent = parent.parent


def first_line(node: Node) -> int:
    """Return the number of a node's first line, counting from 1."""
    return node.start_point[0] + 1


def last_line(node: Node) -> int:
    """Return the number of a node's last line, counting from 1."""
    return node.end_point[0] + 1


@cache
def _language(suffix: str) -> Language:
    from tree_sitter import Language

    return Language(import_module(_GRAMMARS[suffix]).language())


@cache
def _query(suffix: str, query: str) -> Query:
    from tree_sitter import Query

    return Query(_language(suffix), query)
