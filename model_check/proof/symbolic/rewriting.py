"""Gives every function of a module a second body, which can run on stand-ins.

The function becomes ``if the run is symbolic: SECOND BODY else: BODY``. So the same objects and
classes serve the proof and the replay in plain Python. The second body differs in three ways:

- Each call, and each operator that a stand-in cannot answer itself, goes through `hooks`.
- The body of a loop is a function, so that it can run from other states (`iteration`).
- A generator is a function that passes its elements to such a body.

Nodes are never changed in place, since both bodies share those that stay the same.
"""

import ast
import copy
from typing import Any

from model_check.proof.symbolic.expressions import (
    ExpressionRewriter,
    hook,
    hook_value,
    is_on,
    mapped,
    with_noting,
)
from model_check.proof.symbolic.import_orders import mark_iterables, use_of
from model_check.proof.symbolic.statements import Function, FunctionRewriter
from model_check.proof.symbolic.variables import in_scope


def rewritten_module(tree: ast.Module, file: str) -> ast.Module:
    """A module in which each function has both bodies."""
    mark_iterables(tree)
    module = _Doubler(file).visit(tree)
    ending = ast.Expr(hook("loaded", ast.Call(hook_value("module_names"), [], [])))
    return ast.fix_missing_locations(ast.Module([*module.body, ending], []))


class _Doubler:
    """Leaves code as it is, but for the functions in it, and for noting `intermediates`."""

    def __init__(self, file: str) -> None:
        self.file = file

    def visit[N: ast.AST](self, node: N) -> N:
        """The node, with both bodies for each function in it."""
        result: Any = mapped(node, self.visit)
        if isinstance(node, ast.Lambda):
            symbolic = ExpressionRewriter(self.visit, node).visit(node.body)
            result = copy.copy(result)
            result.body = ast.IfExp(is_on(), symbolic, result.body)
        elif isinstance(node, ast.ClassDef):
            result = copy.copy(result)
            first: ast.AST = next(iter(node.decorator_list), node)
            guard = ast.copy_location(hook_value("defined"), first)
            result.decorator_list = [guard, *result.decorator_list]
        elif isinstance(node, Function):
            result = copy.copy(result)
            result.body = self._bodies(node, result.body)
        return _with_hooks(result, node)  # type: ignore[no-any-return]

    def _bodies(self, node: Function, plain: list[ast.stmt]) -> list[ast.stmt]:
        docstring = plain[:1] if ast.get_docstring(node, clean=False) is not None else []
        declarations = [
            it for it in in_scope(node.body) if isinstance(it, ast.Global | ast.Nonlocal)
        ]
        symbolic = FunctionRewriter(self.file, self.visit, node, declarations).body()
        choice = ast.If(is_on(), symbolic, [_without_declarations(each) for each in plain])
        return [*docstring, *declarations, ast.copy_location(choice, node.body[0])]


def _with_hooks(new: Any, source: Any) -> Any:
    """A new form of a node, with the calls by which a plain run reports its value."""
    noted = with_noting(new, source)
    if (use := use_of(source)) is None:
        return noted
    return ast.copy_location(hook("in_order", noted, ast.Constant(use)), source)


def _without_declarations[N: ast.AST](node: N) -> Any:
    """A statement without ``global`` and ``nonlocal``, which must precede both bodies."""
    if isinstance(node, ast.Global | ast.Nonlocal):
        return ast.copy_location(ast.Pass(), node)
    is_inner = isinstance(node, Function | ast.ClassDef | ast.expr)
    return node if is_inner else mapped(node, _without_declarations)
