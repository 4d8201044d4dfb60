"""The syntax tree of a function, from the file that it was loaded from.

The file is compiled again, and the result compared with the function's code. So the text that is
interpreted is the text that runs.
"""

from __future__ import annotations

import ast
import tokenize
from collections.abc import Iterator
from functools import cache
from types import CodeType
from typing import NamedTuple, TypeAlias

from model_check.proof.interpreter.values import OutsideSubset

FunctionNode: TypeAlias = ast.FunctionDef | ast.Lambda

_COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)


class BodyFacts(NamedTuple):
    """The properties of a function that do not depend on its arguments."""

    names: frozenset[str]
    """Its local variables."""
    yields: bool


def definition_of(code: CodeType) -> FunctionNode:
    """The definition from which ``code`` was compiled.

    Raises:
        OutsideSubset: if its file cannot be read, or has changed.
    """
    nodes, codes = _compiled(code.co_filename)
    found = nodes.get((code.co_name, code.co_firstlineno), [])
    # pytest compiles the modules of its plugins itself, with longer messages for their asserts.
    is_of_pytest = any("@pytest_ar" in each.co_names for each in _codes_in(code))
    if len(found) != 1 or not (_without_lines(code) in codes or is_of_pytest):
        raise OutsideSubset(f"{code.co_qualname}, whose source is not in {code.co_filename}")
    return found[0]


@cache
def _compiled(file: str) -> tuple[dict[tuple[str, int], list[FunctionNode]], set[CodeType]]:
    try:
        with tokenize.open(file) as opened:
            tree = ast.parse(opened.read(), file)
    except (OSError, SyntaxError):
        return {}, set()
    nodes: dict[tuple[str, int], list[FunctionNode]] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.FunctionDef):
            line = min([node.lineno, *(each.lineno for each in node.decorator_list)])
            nodes.setdefault((node.name, line), []).append(node)
        elif isinstance(node, ast.Lambda):
            nodes.setdefault(("<lambda>", node.lineno), []).append(node)
    return nodes, set(_codes_in(_without_lines(compile(tree, file, "exec", dont_inherit=True))))


@cache
def _without_lines(code: CodeType) -> CodeType:
    # The patch releases of a Python share their .pyc files, but differ in the tables of lines.
    constants = (_without_lines(it) if isinstance(it, CodeType) else it for it in code.co_consts)
    return code.replace(co_linetable=b"", co_consts=tuple(constants))


def _codes_in(code: CodeType) -> Iterator[CodeType]:
    yield code
    for each in code.co_consts:
        if isinstance(each, CodeType):
            yield from _codes_in(each)


@cache
def facts_of(function: FunctionNode) -> BodyFacts:
    """The local variables of a function, and whether it is a generator.

    Raises:
        OutsideSubset: if a statement anywhere in it changes what its names mean.
    """
    names = {each.arg for each in ast.walk(function.args) if isinstance(each, ast.arg)}
    waiting: list[ast.AST] = (
        [*function.body] if isinstance(function.body, list) else [function.body]
    )
    yields = False
    while waiting:
        node = waiting.pop()
        _check(node)
        yields |= isinstance(node, ast.Yield | ast.YieldFrom)
        if name := _bound_by(node):
            names.add(name)
        if not isinstance(node, (ast.FunctionDef, ast.Lambda, *_COMPREHENSIONS)):
            waiting += ast.iter_child_nodes(node)
    if yields and isinstance(function, ast.Lambda):
        raise OutsideSubset("a lambda with a yield")
    return BodyFacts(frozenset(names), yields)


def _bound_by(node: ast.AST) -> str | None:
    if isinstance(node, ast.Name):
        return None if isinstance(node.ctx, ast.Load) else node.id
    if isinstance(node, ast.FunctionDef | ast.ExceptHandler | ast.MatchAs | ast.MatchStar):
        return node.name
    return node.rest if isinstance(node, ast.MatchMapping) else None


def _check(node: ast.AST) -> None:
    if isinstance(node, ast.Global | ast.Nonlocal | ast.Import | ast.ImportFrom | ast.ClassDef):
        name = type(node).__name__.lower().removesuffix("from").removesuffix("def")
        raise OutsideSubset(f"a function with a {name} statement (in its line {node.lineno})")
    inner = ast.walk(node) if isinstance(node, _COMPREHENSIONS) else ()
    for each in inner:
        if isinstance(each, ast.NamedExpr):
            raise OutsideSubset(
                f"a function with := in a comprehension (in its line {each.lineno})"
            )
