"""Finds the functions and branches in Go, Rust and Java sources, by their braces, and the
functions in Python sources.

Only Python is parsed. For the others, this module blanks comments and literals, matches brackets,
and tells the kind of a block by its *header*: the text between the previous statement and the
opening brace.
"""

from __future__ import annotations

import ast
import re
import warnings
from bisect import bisect_left
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from functools import lru_cache
from typing import NamedTuple

_COMMENT = r"//[^\n]*|/\*.*?\*/"
_QUOTED = r""""(?:[^"\\]|\\.)*"|'(?:[^'\\\n]|\\.[^'\n]*)'"""
_LITERALS = {
    "go": rf"`[^`]*`|{_QUOTED}|\b(?:interface|struct)\{{\}}",
    "rs": rf'\bb?r(?P<hashes>#*)".*?"(?P=hashes)|{_QUOTED}',
    "java": rf'""".*?"""|{_QUOTED}',
    "py": r"""(?P<quote>"{3}|'{3}|"|')(?:[^\\]|\\.)*?(?P=quote)""",
}
_RUST_PATTERN = re.compile(r"\blet\b[^=]*$|^\s*for\b(?!.*\bin\b)", re.DOTALL)
"""Matches a header whose brace belongs to a pattern, as in ``if let Vote {``."""
RUST_VERBATIM = re.compile(r"\w!\s*$|\bmacro_rules!|(?<![*<])\b(?:const|(?<!')static)\s")
"""Matches the header of a macro or a constant, into which no call may be inserted."""
_BRANCHES = {
    "rs": r"(?:=>|\belse|\bloop|\b(?:if|while|for)\b(?:(?!=>|\bmatch\b).)*)\s*$",
    "java": r"(?:\belse|->|\b(?:if|while|for|catch)\s*\(\))\s*$",
}
_MUST_BE_FIRST = re.compile(r"\s*(?:#!\[|(?:this|super)\s*\()")
"""Matches code that no call may precede: Rust's inner attribute, or Java's ``super(...)``."""


class SourceFunction(NamedTuple):
    """A named function or method. Closures count as part of the function around them."""

    file: str
    name: str
    """The name with that of its type, such as ``raft.Step`` or ``RaftLog::append``."""
    line: int
    last_line: int


class SourceBlock(NamedTuple):
    """The body of a function or branch, at whose start a call can be inserted."""

    offset: int
    """The index of the character after its opening brace."""
    line: int
    last_line: int


@dataclass
class BracketPair:
    """A pair of brackets, with the pairs inside it."""

    header: str
    """The header, in which closed brackets are empty."""
    header_start: int
    start: int
    end: int = 0
    children: list[BracketPair] = field(default_factory=list)


def functions_in(file: str, text: str) -> list[SourceFunction]:
    """Return the functions in the ``text`` of a source file, each before those nested in it."""
    if file.endswith(".py"):
        return [function for function, _ in python_functions(file, text)]
    return [part for part in _outline(file, text) if isinstance(part, SourceFunction)]


def function_at(file: str, text: str, line: int) -> SourceFunction | None:
    """Return the innermost function that has this line, if any does."""
    return _functions_by_line(file, text).get(line)


def blocks_in(file: str, text: str) -> list[SourceBlock]:
    """Return the blocks of a Rust or Java file in order, except in macros and constants."""
    return [part for part in _outline(file, text) if isinstance(part, SourceBlock)]


def python_functions(
    file: str, text: str
) -> Iterator[tuple[SourceFunction, ast.FunctionDef | ast.AsyncFunctionDef]]:
    """Yield the functions and methods of a Python file with their syntax trees; nothing if this
    version of Python cannot parse the file."""
    try:
        with warnings.catch_warnings(action="ignore"):
            pending: list[tuple[ast.AST, str]] = [(ast.parse(text.removeprefix("\ufeff")), "")]
    except (SyntaxError, ValueError, RecursionError):
        return
    while pending:
        node, owner = pending.pop()
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            yield SourceFunction(file, owner + node.name, node.lineno, node.end_lineno or 0), node
        elif not isinstance(node, ast.expr):
            owner = f"{node.name}." if isinstance(node, ast.ClassDef) else owner
            pending += reversed([(child, owner) for child in ast.iter_child_nodes(node)])


def brackets_in(file: str, text: str) -> tuple[str, BracketPair]:
    """Return a Rust or Java file with blanks for comments and zeros for literals, and the tree of
    its brackets."""
    code = _tokens(file).sub(
        lambda found: _blank(found).replace(" ", " " if found["comment"] else "0"), text
    )
    return code, _brackets(code, file.rpartition(".")[2])


@lru_cache(maxsize=1024)
def code_lines(file: str, text: str) -> Sequence[str]:
    """Return each line of a source file without comments and white space. In Python, docstrings
    count as comments, and a statement keeps its indentation, which has a meaning."""
    code = _tokens(file).sub(lambda found: _blank(found) if found["comment"] else found[0], text)
    lines = ["".join(line.split()) for line in code.split("\n")]
    for _, function in python_functions(file, text) if file.endswith(".py") else ():
        for node in ast.walk(function):
            if isinstance(node, ast.stmt) and (line := node.lineno - 1) < len(lines):
                lines[line] = " " * node.col_offset + lines[line]
        if ast.get_docstring(function) is not None:
            span = slice(function.body[0].lineno - 1, function.body[0].end_lineno)
            lines[span] = [""] * len(lines[span])
    return lines


def _tokens(file: str) -> re.Pattern[str]:
    suffix = file.rpartition(".")[2]
    comment = r"#[^\n]*" if suffix == "py" else _COMMENT
    return re.compile(f"(?P<comment>{comment})|{_LITERALS[suffix]}", re.DOTALL)


def _blank(found: re.Match[str]) -> str:
    return "\n".join(" " * len(line) for line in found[0].split("\n"))


@lru_cache(maxsize=1024)
def _functions_by_line(file: str, text: str) -> dict[int, SourceFunction]:
    return {
        line: function
        for function in functions_in(file, text)
        for line in range(function.line, function.last_line + 1)
    }


def _outline(file: str, text: str) -> Iterator[SourceFunction | SourceBlock]:
    """Return the functions and blocks of a source file, in order."""
    suffix, code = file.rpartition(".")[2], _tokens(file).sub(_blank, text)
    newlines = [found.start() for found in re.finditer("\n", code)]

    def line_of(offset: int) -> int:
        return bisect_left(newlines, offset) + 1

    def walk(
        parent: BracketPair, owner: str, *, runs: bool, is_verbatim: bool
    ) -> Iterator[SourceFunction | SourceBlock]:
        """Yield the parts inside ``parent``, which belongs to the type ``owner``. ``runs`` is true
        within a function's body, and ``is_verbatim`` within a macro or a constant."""
        for pair in parent.children:
            header = pair.header
            verbatim = is_verbatim or bool(suffix == "rs" and RUST_VERBATIM.search(header))
            if code[pair.start] != "{" or (suffix == "rs" and _is_const_argument(header)):
                yield from walk(pair, owner, runs=runs, is_verbatim=verbatim)
                continue
            whole = code[pair.header_start : pair.start]
            name = _function_name(suffix, whole if suffix == "go" else header, owner)
            if name:
                short = re.split(r"\W", name)[-1]
                offsets = [found.start() for found in re.finditer(rf"\b{short}\s*[(<\[]", whole)]
                first = line_of(pair.header_start + offsets[-1] if offsets else pair.start)
                yield SourceFunction(file, name, first, line_of(pair.end))
            if suffix == "go":
                continue
            if not name and (declared := _type_name(suffix, header)):
                yield from walk(pair, declared, runs=False, is_verbatim=verbatim)
                continue
            is_block = name or (runs and re.search(_BRANCHES[suffix], header, re.DOTALL))
            is_pattern = suffix == "rs" and _RUST_PATTERN.search(header)
            if is_block and not (
                verbatim or is_pattern or _MUST_BE_FIRST.match(code, pair.start + 1)
            ):
                yield SourceBlock(pair.start + 1, line_of(pair.start), line_of(pair.end))
            yield from walk(pair, owner, runs=runs or bool(name), is_verbatim=verbatim)

    return walk(_brackets(code, suffix), "", runs=False, is_verbatim=False)


def _brackets(code: str, suffix: str) -> BracketPair:
    """Return the tree of the brackets in ``code``, which has no comments or literals."""
    stack, header, header_start, position = [BracketPair("", 0, 0)], "", 0, 0
    for found in re.finditer(r"[][(){};]", code):
        header, position = header + code[position : found.start()], found.end()
        if found[0] in "([{":
            pair = BracketPair(header, header_start, found.start(), len(code))
            stack[-1].children.append(pair)
            stack.append(pair)
        elif found[0] != ";" and len(stack) > 1:
            pair = stack.pop()
            pair.end = found.start()
            is_inline = _RUST_PATTERN.search(pair.header) or _is_const_argument(pair.header)
            if found[0] != "}" or (suffix == "rs" and is_inline):
                header, header_start = pair.header + code[pair.start] + found[0], pair.header_start
                continue
        header, header_start = "", position
    return stack[0]


def _is_const_argument(header: str) -> bool:
    """Return whether a brace is in a generic type of Rust, as in ``Array<u8, { N }>``."""
    is_open = header.count("<") > header.replace("->", "").count(">")
    return is_open and header.rstrip().endswith(("<", ","))


def _function_name(suffix: str, header: str, owner: str) -> str:
    """Return the name of the function that ``header`` declares in the type ``owner``, or ``""``."""
    if suffix == "go":
        found = re.search(r"(?m)^func\s*(?:\((?:\w+\s+)?\*?(\w+)[^)]*\))?\s*(\w+)", header)
        return ".".join(filter(None, found.groups())) if found else ""
    if suffix == "rs":
        found = re.search(r"\bfn\s+(\w+)", header)
        return "::".join(filter(None, (owner, found[1]))) if found else ""
    found = re.search(r"(?:(\w+|[]>])\s+)?\b(\w+)\s*\(\)\s*(?:throws\b[\w\s,.]*)?$", header)
    if found is None or found[1] in ("new", "else", "record", "return") or "->" in header:
        return ""
    return f"{owner}.{found[2]}" if found[1] or found[2] == owner else ""


def _type_name(suffix: str, header: str) -> str:
    """Return the name of the type whose methods follow ``header``, or ``""``."""
    if suffix == "java":
        found = re.search(r"(?<![.\w])(?:class|interface|enum|record)\s+(\w+)", header)
        return found[1] if found else ""
    header, removed = header.replace("->", ""), 1
    while removed:
        header, removed = re.subn(r"<[^<>]*>", "", header)
    found = re.search(r"\b(?:impl|trait)\s+(?:\S+\s+for\s+)?[^\w\s]*(?:\w+::)*(\w+)", header)
    return found[1] if found else ""
