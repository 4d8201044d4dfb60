"""Recognises an ``__eq__`` of the user's that only compares attributes, as a generated one does."""

import ast
from functools import cache
from pathlib import Path
from types import CodeType


@cache
def compared_attributes(code: CodeType) -> tuple[str, ...] | None:
    """The attributes that an ``__eq__`` compares, after a test for its own class. The result is
    None if it may do anything else."""
    if code.co_name != "__eq__" or code.co_argcount != 2:
        return None
    own, other = code.co_varnames[:2]
    kinds = code.co_qualname.split(".")[-2:-1], [f"type({own})", f"{own}.__class__"]
    is_alike = {f"isinstance({other}, {each})" for names in kinds for each in names}
    guards = {
        f"if not {test}:\n    return {it}" for test in is_alike for it in (False, NotImplemented)
    }
    match [each for each in body_of(code) if ast.unparse(each) not in guards]:
        case [ast.Return(ast.BoolOp(ast.And(), parts))]:
            pass
        case [ast.Return(ast.Compare() as part)]:
            parts = [part]
        case _:
            return None
    found = [_compared(each, own, other) for each in parts if ast.unparse(each) not in is_alike]
    return tuple(name for names in found for name in names) if all(found) else None


def body_of(code: CodeType) -> list[ast.stmt]:
    """The statements of a function without its docstring; none if it has a decorator."""
    for node in ast.walk(ast.parse(Path(code.co_filename).read_bytes())):
        if isinstance(node, ast.FunctionDef) and node.lineno == code.co_firstlineno:
            return node.body[ast.get_docstring(node) is not None :]
    return []


def _compared(node: ast.expr, own: str, other: str) -> list[str]:
    """The attributes in ``own.a == other.a``, or in such an equation of two tuples."""
    match node:
        case ast.Compare(left, [ast.Eq()], [right]):
            names = _attributes(left, own)
            return names if names == _attributes(right, other) else []
        case _:
            return []


def _attributes(node: ast.expr, owner: str) -> list[str]:
    parts = node.elts if isinstance(node, ast.Tuple) else [node]
    names = [it.attr for it in parts if isinstance(it, ast.Attribute)]
    return names if [*map(ast.unparse, parts)] == [f"{owner}.{it}" for it in names] else []
