"""Decides whether a ``__hash__`` of the user's keeps its result to itself.

The hash of a text differs between processes, so only a dict or a set may see it.
"""

import ast
from collections.abc import Iterator
from functools import cache
from types import CodeType

from model_check.proof.symbolic.own_equality import body_of

_INERT = ast.Name | ast.Attribute | ast.Tuple | ast.Constant | ast.Load


@cache
def only_hashes(code: CodeType) -> bool:
    """Whether some code is a ``__hash__`` that only returns the hash of some attributes."""
    if code.co_name != "__hash__":
        return False
    match body_of(code):
        case [ast.Return(ast.Call(ast.Name("hash"), [value], []))]:
            return all(isinstance(each, _INERT) for each in ast.walk(value))
        case _:
            return False


def lines_that_name_hash(tree: ast.AST) -> Iterator[int]:
    """The lines at which a ``__hash__`` may be called, or get another name."""
    for node in ast.iter_child_nodes(tree):
        match node:
            case ast.Assign([ast.Name("__hash__")], ast.Attribute(ast.Name())):
                pass
            case (
                ast.Name("__hash__", ast.Load())
                | ast.Attribute(attr="__hash__")
                | ast.Constant("__hash__")
            ):
                yield node.lineno
            case _:
                yield from lines_that_name_hash(node)
