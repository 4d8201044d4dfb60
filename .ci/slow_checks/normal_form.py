"""Reduces a file to the content that can change the result of a check.

Python and TOML are parsed, which drops comments and formatting. Go, Rust and Java are split into
literals, comments and the rest, since this script runs before any package is installed. Other files
are compared byte by byte.

A docstring is dropped unless the product reads it. The docstrings of reports need no exception:
they are copied into ``spec/formats/schemas``, where a test requires the same change.
"""

from __future__ import annotations

import ast
import re
import tomllib
from contextlib import suppress
from itertools import groupby

_PRINTED_FILES = ("raft_ref/examples/toy.py", "model_check/adapters/skeletons/")
"""The paths of the files that the product prints whole, with their comments."""

_PLAIN_DECORATORS = frozenset(
    {
        *("abstractmethod", "classmethod", "property", "setter", "staticmethod"),
        *("cache", "cached_property", "contextmanager", "dataclass", "lru_cache", "wraps"),
        *("composite", "fixture", "given", "parametrize", "skipif", "usefixtures"),
        *("compiled", "compiled_and_inlined", "inlined", "njit"),
        *("deprecated", "derived", "monitor_record", "scenario", "without_garbage_collection"),
    }
)
"""The decorators that are known to make no use of a docstring. Any other is assumed to read it, as
those of rules, invariants, mutants and commands do."""

_LITERALS = {
    "go": r"`[^`]*`|//(?:go:|line |export | \+build)[^\n]*",  # these directives are code
    "rs": r'\b[bc]?r(?P<hashes>#*)".*?"(?P=hashes)',
    "java": r'"{3}(?:\\.|[^\\])*?"{3}',
}
"""By the suffix of a file, the language's own forms of text in which ``//`` begins no comment."""
_QUOTED = r'"(?:\\.|[^"\\])*"' + r"|'(?:\\.\w*|[^'\\])'"
_BLANK = r"(?P<blank>\s+|//[^\n]*|/\*.*?\*/)"


def normal_form(file: str, content: bytes) -> str | bytes:
    """A value that two versions of ``file`` share if they differ only in comments or layout."""
    if not file.startswith(_PRINTED_FILES):
        with suppress(SyntaxError, ValueError):  # a damaged file is compared byte by byte
            if file.endswith(".py"):
                shebang = content.partition(b"\n")[0] if content.startswith(b"#!") else b""
                return repr(shebang) + _syntax_tree(content)
            if file.endswith(".toml"):
                return repr(tomllib.loads(content.decode()))  # unlike ==, it keeps order and types
            literals = _LITERALS.get(file.rpartition(".")[2])
            if literals and b'import "C"' not in content:  # cgo compiles a comment
                return _without_comments(content.decode(), literals)
    return content


def _without_comments(source: str, literals: str) -> str:
    """The source with one blank for each stretch of comments and white space. A line break stays,
    since it ends a statement in Go."""
    tokens = re.finditer(f"{literals}|{_QUOTED}|{_BLANK}|\\w+|.", source, re.DOTALL)
    parts = []
    for is_blank, stretch in groupby(tokens, key=lambda token: bool(token["blank"])):
        text = "".join(token[0] for token in stretch)
        parts.append(("\n" if "\n" in text else " ") if is_blank else text)
    return "".join(parts).strip()


def _syntax_tree(source: bytes) -> str:
    """The syntax tree of a module as text, without the docstrings that no code reads."""
    tree = ast.parse(source)
    for node in ast.walk(tree):
        body = getattr(node, "body", None)
        if isinstance(body, list):
            start = 1 if _docstring_is_read(node) else 0
            body[start:] = [statement for statement in body[start:] if not _is_inert(statement)]
    return ast.dump(tree)


def _is_inert(statement: ast.stmt) -> bool:
    """Whether ``statement`` is a bare string, or the ``pass`` or ``...`` that one can replace."""
    is_constant = isinstance(statement, ast.Expr) and isinstance(statement.value, ast.Constant)
    return is_constant or isinstance(statement, ast.Pass)


def _docstring_is_read(node: ast.AST) -> bool:
    match node:
        case ast.Module():
            return any(isinstance(use, ast.Name) and use.id == "__doc__" for use in ast.walk(node))
        case ast.ClassDef() if any(_name(base).endswith("Property") for base in node.bases):
            return True  # it is the statement of the property
        case ast.ClassDef() | ast.FunctionDef() | ast.AsyncFunctionDef():
            return not _PLAIN_DECORATORS.issuperset(map(_name, node.decorator_list))
        case _:
            return False


def _name(expression: ast.expr) -> str:
    """The last name in a decorator or a base class: ``fixture`` for ``pytest.fixture(...)``."""
    match expression:
        case ast.Call(func=inner) | ast.Subscript(value=inner):
            return _name(inner)
        case ast.Name(id=name) | ast.Attribute(attr=name):
            return name
        case _:
            return ""
