"""Finds the functions and the lines of code in Go, Rust, Java and Python sources.

The checker needs them to name the function behind a bug in a Raft under test, and to tell which
functions a user has changed.

Python is parsed by `ast`, and the others by tree-sitter; see `syntax_trees`.
"""

import ast
import re
import warnings
from collections.abc import Iterator, Sequence
from functools import lru_cache
from typing import TYPE_CHECKING, NamedTuple

from model_check.building.syntax_trees import SyntaxTree, ancestors, first_line, last_line, tree_of

if TYPE_CHECKING:
    from tree_sitter import Node

_FUNCTIONS = {
    "go": "[(function_declaration body: (_)) (method_declaration body: (_))] @function",
    "rs": "(function_item) @function",
    "java": """[(method_declaration body: (_)) (constructor_declaration)
                (compact_constructor_declaration)] @function""",
}
_COMMENTS = {
    "go": "(comment) @comment",
    "rs": "[(line_comment) (block_comment)] @comment",
    "java": "[(line_comment) (block_comment)] @comment",
}
_RUST_MACROS_WITH_FUNCTIONS = '(token_tree "fn") @code'
_RUST_MACROS = {"macro_rule", "macro_invocation"}
_NAMED_TYPES = {
    *("impl_item", "trait_item"),
    *("class_declaration", "interface_declaration", "enum_declaration", "record_declaration"),
}
"""The declarations in Rust and Java that give their name to the functions in them."""
_PYTHON_STRING_OR_COMMENT = re.compile(
    r"""(?P<string>(?P<quote>"{3}|'{3}|"|')(?:[^\\]|\\.)*?(?P=quote))|#[^\n]*""", re.DOTALL
)


class SourceFunction(NamedTuple):
    """A named function or method. Closures count as part of the function around them."""

    file: str
    name: str
    """The name with that of its type, such as ``raft.Step`` or ``RaftLog::append``."""
    line: int
    last_line: int


def functions_in(file: str, text: str) -> list[SourceFunction]:
    """Return the functions in the ``text`` of a source file, each before those nested in it."""
    if file.endswith(".py"):
        return [function for function, _ in python_functions(file, text)]
    tree = tree_of(file, text)
    functions = _functions(file, tree)
    if tree.suffix == "rs":
        functions += _functions_in_macros(file, tree)
    return sorted(functions, key=lambda function: (function.line, -function.last_line))


def function_at(file: str, text: str, line: int) -> SourceFunction | None:
    """Return the innermost function that has this line, if any does."""
    return _functions_by_line(file, text).get(line)


def python_functions(
    file: str, text: str
) -> Iterator[tuple[SourceFunction, ast.FunctionDef | ast.AsyncFunctionDef]]:
    """Yield the functions and methods of a Python file with their syntax trees; nothing if this
    version of Python cannot parse the file."""
    try:
        with warnings.catch_warnings(action="ignore"):
            pending: list[tuple[ast.AST, str]] = [(ast.parse(text.removeprefix("\ufeff")), "")]
    except SyntaxError, ValueError, RecursionError:
        return
    while pending:
        node, owner = pending.pop()
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield SourceFunction(file, owner + node.name, node.lineno, node.end_lineno or 0), node
        elif not isinstance(node, ast.expr):
            owner = f"{node.name}." if isinstance(node, ast.ClassDef) else owner
            pending += reversed([(child, owner) for child in ast.iter_child_nodes(node)])


@lru_cache(maxsize=1024)
def code_lines(file: str, text: str) -> Sequence[str]:
    """Return each line of a source file without comments and white space. In Python, docstrings
    count as comments, and a statement keeps its indentation, which has a meaning."""
    if file.endswith(".py"):
        return _python_lines(file, text)
    tree = tree_of(file, text)
    return _without_spaces(tree.blanked(_COMMENTS[tree.suffix]))


def _without_spaces(code: str) -> list[str]:
    return ["".join(line.split()) for line in code.split("\n")]


def _python_lines(file: str, text: str) -> list[str]:
    lines = _without_spaces(_PYTHON_STRING_OR_COMMENT.sub(r"\g<string>", text))
    for _, function in python_functions(file, text):
        for node in ast.walk(function):
            if isinstance(node, ast.stmt) and node.lineno <= len(lines):
                lines[node.lineno - 1] = " " * node.col_offset + lines[node.lineno - 1]
        if ast.get_docstring(function) is not None:
            span = slice(function.body[0].lineno - 1, function.body[0].end_lineno)
            lines[span] = [""] * len(lines[span])
    return lines


@lru_cache(maxsize=1024)
def _functions_by_line(file: str, text: str) -> dict[int, SourceFunction]:
    return {
        line: function
        for function in functions_in(file, text)
        for line in range(function.line, function.last_line + 1)
    }


def _functions(file: str, tree: SyntaxTree) -> list[SourceFunction]:
    separator = "::" if tree.suffix == "rs" else "."
    functions = []
    for node in tree.find(_FUNCTIONS[tree.suffix]):
        name = node.child_by_field_name("name")
        if name is not None:
            parts = (tree.text_of(part) for part in (_owner(node), name) if part is not None)
            whole_name = separator.join(parts)
            functions.append(SourceFunction(file, whole_name, first_line(name), last_line(node)))
    return functions


def _functions_in_macros(file: str, tree: SyntaxTree) -> list[SourceFunction]:
    """Return the functions that Rust's macros define. The grammar sees only tokens in a macro, so
    these are parsed again, as code."""
    macros = {
        outermost
        for tokens in tree.find(_RUST_MACROS_WITH_FUNCTIONS)
        for outermost in (tokens, *ancestors(tokens))
        if outermost.type == "token_tree"
        and outermost.parent is not None
        and outermost.parent.type in _RUST_MACROS
    }
    trees = (SyntaxTree("rs", tree.text, inside=macro) for macro in macros)
    return [function for inner in trees for function in _functions(file, inner)]


def _owner(function: Node) -> Node | None:
    """Return the name of the type that a method belongs to. If that has no name, as a slice in
    Rust has none, return the name of the trait."""
    receiver = function.child_by_field_name("receiver")
    if receiver is not None:
        return _type_name(next(iter(receiver.named_children), None))
    for node in ancestors(function):
        if node.type in _NAMED_TYPES:
            return _type_name(node) or _type_name(node.child_by_field_name("trait"))
    return None


def _type_name(node: Node | None) -> Node | None:
    """Return the bare name in a type or its declaration, such as ``Log`` in ``&raft::Log<T>``."""
    if node is None or node.type in ("identifier", "type_identifier", "primitive_type"):
        return node
    if node.type == "pointer_type":
        return _type_name(node.named_children[-1])
    return _type_name(node.child_by_field_name("type") or node.child_by_field_name("name"))
