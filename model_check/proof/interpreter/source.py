"""Finds the syntax tree of a Python function, for the symbolic interpreter, and its local names.

A proof about the source is worthless if other code runs, as after an edit of the file or from a
stale ``.pyc``. So the file is compiled again, and the result is compared with the function's code.
"""

import ast
import tokenize
from collections.abc import Iterator
from functools import cache
from types import CodeType
from typing import NamedTuple, NoReturn

from model_check.proof.interpreter.values import OutsideSubset

FunctionNode = ast.FunctionDef | ast.Lambda

COMPREHENSIONS = (ast.ListComp, ast.SetComp, ast.DictComp, ast.GeneratorExp)
_STATEMENTS = (
    *(ast.Expr, ast.Assign, ast.AnnAssign, ast.AugAssign, ast.Return, ast.Assert, ast.Raise),
    *(ast.Pass, ast.Break, ast.Continue, ast.FunctionDef, ast.If, ast.Match, ast.For, ast.While),
    *(ast.Try, ast.With, ast.Delete),
)
"""The statements whose names are known. Some of them are still refused where they are reached."""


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
    nodes, _ = _compiled(code.co_filename)
    found = nodes.get((code.co_name, code.co_firstlineno), [])
    # pytest compiles the modules of its plugins itself, with longer messages for their asserts.
    is_of_pytest = any("@pytest_ar" in each.co_names for each in _codes_in(code))
    if len(found) != 1 or not (is_compiled_from_source(code) or is_of_pytest):
        raise OutsideSubset(
            f"the function {code.co_name}, whose source is not in {code.co_filename}: if a "
            "decorator has generated it, also for a base class, write it as a def"
        )
    return found[0]


def is_compiled_from_source(code: CodeType) -> bool:
    """Whether the file of a module or a function, as it is now, compiles to this ``code``."""
    return _without_lines(code) in _compiled(code.co_filename)[1]


@cache
def _compiled(file: str) -> tuple[dict[tuple[str, int], list[FunctionNode]], set[CodeType]]:
    try:
        with tokenize.open(file) as opened:
            tree = ast.parse(opened.read(), file)
    except OSError, SyntaxError:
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
        OutsideSubset: if anything in it, even in a branch that is never taken, may change what its
            names mean.
    """
    for node in ast.walk(function):
        _check(node, getattr(function, "name", "lambda"))
    own = list(own_nodes(function))
    yields = any(isinstance(each, ast.Yield | ast.YieldFrom) for each in own)
    if yields and isinstance(function, ast.Lambda):
        raise OutsideSubset("a lambda with a yield")
    return BodyFacts(local_names(function), yields)


def local_names(function: FunctionNode | ast.AsyncFunctionDef) -> frozenset[str]:
    """The parameters of a function, and the names that its own statements bind."""
    declared = (it.arg for it in ast.iter_child_nodes(function.args) if isinstance(it, ast.arg))
    return frozenset((*declared, *filter(None, map(bound_by, own_nodes(function)))))


def own_nodes(
    scope: FunctionNode | ast.AsyncFunctionDef | ast.Module,
) -> Iterator[ast.AST]:
    """The nodes of a body that are evaluated in its scope, and not in one within it."""
    waiting: list[ast.AST] = [*scope.body] if isinstance(scope.body, list) else [scope.body]
    while waiting:
        yield (node := waiting.pop())
        waiting += outer_parts(node)


def outer_parts(node: ast.AST) -> list[ast.AST]:
    """The children of a node that are evaluated in the same scope as it is."""
    if isinstance(node, COMPREHENSIONS):
        return [node.generators[0].iter]
    has_scope = isinstance(node, FunctionNode | ast.AsyncFunctionDef | ast.ClassDef)
    body = getattr(node, "body", []) if has_scope else []
    inner = body if isinstance(body, list) else [body]
    return [each for each in ast.iter_child_nodes(node) if each not in inner]


def _reads_type_parameter(node: ast.FunctionDef) -> bool:
    used = {it.id for each in node.body for it in ast.walk(each) if isinstance(it, ast.Name)}
    return any(getattr(each, "name", None) in used for each in node.type_params)


def _unpacks(node: ast.ListComp | ast.SetComp | ast.DictComp | ast.GeneratorExp) -> bool:
    """Whether a comprehension has the form ``[*x for ...]`` or ``{**x for ...}`` of Python 3.15."""
    if isinstance(node, ast.DictComp):
        return not isinstance(node.value, ast.expr)
    return isinstance(node.elt, ast.Starred)


def bound_by(node: ast.AST) -> str | None:
    """The name that a node binds, unless it is an import."""
    if isinstance(node, ast.Name):
        return None if isinstance(node.ctx, ast.Load) else node.id
    if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef | ast.ClassDef):
        return node.name
    if isinstance(node, ast.ExceptHandler | ast.MatchAs | ast.MatchStar):
        return node.name
    return node.rest if isinstance(node, ast.MatchMapping) else None


def _check(node: ast.AST, function: str) -> None:
    def refuse(what: str, advice: str) -> NoReturn:
        line = getattr(node, "lineno", 0)
        raise OutsideSubset(f"{function}, which has {what} in line {line} of its file: {advice}")

    if isinstance(node, ast.stmt) and not isinstance(node, _STATEMENTS):
        advice = "pass values as arguments, and import and define at the top of the module"
        refuse(f"the statement {ast.unparse(node).splitlines()[0]}", advice)
    if isinstance(node, ast.FunctionDef) and _reads_type_parameter(node):
        refuse("a type parameter in its body", "name it only in the signature")
    if isinstance(node, COMPREHENSIONS) and _unpacks(node):
        refuse("unpacking in a comprehension", "add a for clause")
    # Within a class, Python renames some of these names.
    name = bound_by(node) or getattr(node, "id", None) or getattr(node, "arg", None) or ""
    if name.startswith("__") and not (isinstance(node, ast.FunctionDef) and name.endswith("__")):
        refuse(f"the name {name}", "begin names with at most one underscore")
    inner = ast.walk(node) if isinstance(node, (*COMPREHENSIONS, ast.ExceptHandler)) else ()
    for each in (it for it in inner if it is not node):
        if not isinstance(node, ast.ExceptHandler):
            if isinstance(each, ast.NamedExpr):
                refuse(":= in a comprehension", "use a for loop")
        elif node.name and bound_by(each) == node.name:  # Python unsets it after the handler
            refuse(f"an assignment to the exception {node.name}", "use another name")
