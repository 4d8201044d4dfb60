"""Decides whether a ``__hash__`` of the user's keeps its result to itself.

The hash of a text differs between processes, so only a dict or a set may see it.
"""

import ast
from collections.abc import Iterator
from functools import cache
from pathlib import Path
from types import CodeType

_INERT = ast.Name | ast.Attribute | ast.Tuple | ast.Constant | ast.Load


@cache
def only_hashes(code: CodeType) -> bool:
    """Whether some code is a ``__hash__`` that only returns the hash of some attributes."""
    if code.co_name != "__hash__":
        return False
    for node in ast.walk(ast.parse(Path(code.co_filename).read_bytes())):
        if isinstance(node, ast.FunctionDef) and node.lineno == code.co_firstlineno:
            match node.body[ast.get_docstring(node) is not None :]:
                case [ast.Return(ast.Call(ast.Name("hash"), [value], []))]:
                    return all(isinstance(each, _INERT) for each in ast.walk(value))
                case _:
                    return False
    return False  # the code of a decorated function begins at its decorator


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
