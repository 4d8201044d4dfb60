"""Finds code that a plain run evaluates, and that the symbolic run has never come to.

Equal results can hide a misreading. If the symbolic run takes ``a`` for false in ``a and b``, its
example has no reason to make ``b`` true, and so the plain run ends alike. But only that run has
evaluated ``b``.

A *part* is a statement, or an operand that Python evaluates only under a condition. Python reports
the first run of each instruction, and then no more, so this costs almost nothing.
"""

import ast
import sys
from collections import defaultdict
from collections.abc import Iterator
from dis import opname
from functools import cache
from types import CodeType
from typing import Any, NamedTuple

from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.paths import Place

_FUNCTIONS = (ast.FunctionDef, ast.Lambda)


class Part(NamedTuple):
    """A part of a function."""

    file: str
    start: tuple[int, int]
    end: tuple[int, int]
    """Each is a line and a column."""
    statement: int
    """The line of the statement whose run decides whether it is evaluated."""
    function: tuple[int, int]
    """The start of its function."""


class Coverage:
    """The parts that the two kinds of runs have come to."""

    def __init__(self) -> None:
        self._tool: int | None = None
        self._trees: dict[str, ast.Module] = {}
        self._by_line: dict[str, dict[int, list[Part]]] = {}
        self._new: dict[bool, list[tuple[CodeType, int]]] = {True: [], False: []}
        """By whether the run was symbolic, the instructions that have not been looked at."""
        self._followed: set[Part] = set()
        self._entered: set[tuple[str, tuple[int, int]]] = set()

    def watch(self, code: CodeType, tree: ast.Module) -> None:
        """Note from now on which instructions of a module's functions are run."""
        monitoring = sys.monitoring
        if self._tool is None:
            self._tool = max(each for each in range(5) if monitoring.get_tool(each) is None)
            monitoring.use_tool_id(self._tool, __name__)
            monitoring.register_callback(self._tool, monitoring.events.INSTRUCTION, self._note)
        self._trees[code.co_filename] = tree
        for each in _within(code):
            monitoring.set_local_events(self._tool, each, monitoring.events.INSTRUCTION)

    def _note(self, code: CodeType, offset: int) -> object:
        self._new[RUN.is_on].append((code, offset))
        return sys.monitoring.DISABLE

    def forget_plain_runs(self) -> None:
        """Let the plain runs so far not count."""
        if self._new[False]:
            self._new[False].clear()
            sys.monitoring.restart_events()

    def unfollowed(self) -> Place | None:
        """The first part that plain runs have come to since the last call, and no symbolic run.
        A model may have no need to call a function, such as a ``__hash__``: that does not count."""
        self._update()
        missed = (each for each in self._drained(is_symbolic=False) if self._is_missed(each))
        return next(((each.file, each.start[0]) for each in missed), None)

    def frontier(self) -> list[Place]:
        """The statements on which it depends that the symbolic run never comes to some part."""
        self._update()
        parts = (it for lines in self._by_line.values() for each in lines.values() for it in each)
        return [*dict.fromkeys((it.file, it.statement) for it in parts if self._is_missed(it))]

    def _is_missed(self, part: Part) -> bool:
        return part not in self._followed and (part.file, part.function) in self._entered

    def _update(self) -> None:
        for part in self._drained(is_symbolic=True):
            self._followed.add(part)
            self._entered.add((part.file, part.function))

    def _drained(self, *, is_symbolic: bool) -> list[Part]:
        """The parts that have the new instructions of one kind of run."""
        instructions, self._new[is_symbolic] = self._new[is_symbolic], []
        spans = dict.fromkeys(
            (code.co_filename, _positions(code)[offset // 2])
            for code, offset in instructions
            if code.co_filename not in RUN.own_files and (is_symbolic or _loads(code, offset))
        )
        return [
            part
            for file, (line, end_line, column, end_column) in spans
            if column is not None and end_column is not None
            for part in self._parts_of(file).get(line, ())
            if part.start <= (line, column) and (end_line, end_column) <= part.end
        ]

    def _parts_of(self, file: str) -> dict[int, list[Part]]:
        if file not in self._by_line:
            by_line = self._by_line[file] = defaultdict(list)
            for part in _parts(file, self._trees[file], 0, None):
                for line in range(part.start[0], part.end[0] + 1):
                    by_line[line].append(part)
        return self._by_line[file]


COVERAGE = Coverage()


def _within(code: CodeType) -> Iterator[CodeType]:
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield each
            yield from _within(each)


def _loads(code: CodeType, offset: int) -> bool:
    """Whether an instruction loads a value. A jump may have the position of the part it skips."""
    return opname[code.co_code[offset]].startswith("LOAD_")


@cache
def _positions(code: CodeType) -> list[Any]:
    return [*code.co_positions()]


def _parts(
    file: str, node: Any, statement: int, function: tuple[int, int] | None
) -> Iterator[Part]:
    statement = node.lineno if isinstance(node, ast.stmt) else statement
    function = (node.lineno, node.col_offset) if isinstance(node, _FUNCTIONS) else function
    for each in _conditional(node) if function else ():
        assert function
        start, end = (each.lineno, each.col_offset), (each.end_lineno, each.end_col_offset)
        yield Part(file, start, end, statement, function)
    for child in ast.iter_child_nodes(node):
        yield from _parts(file, child, statement, function)


def _conditional(node: ast.AST) -> list[Any]:
    """The children of a node that Python may or may not evaluate."""
    match node:
        case ast.BoolOp(values=[_, *rest]) | ast.Compare(comparators=[_, *rest]):
            return rest
        case ast.IfExp():
            return [node.body, node.orelse]
        case ast.ListComp() | ast.SetComp() | ast.GeneratorExp():
            return [node.elt]
        case ast.DictComp():
            return [node.key]
        case ast.comprehension():
            return node.ifs
        case ast.Lambda():
            return [node.body]
        case _:
            guards = [node.guard] if isinstance(node, ast.match_case) and node.guard else []
            return [*guards, *filter(_does_something, ast.iter_child_nodes(node))]


def _does_something(node: ast.AST) -> bool:
    is_docstring = isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)
    is_declaration = isinstance(node, ast.Global | ast.Nonlocal)
    return isinstance(node, ast.stmt) and not (is_docstring or is_declaration)
