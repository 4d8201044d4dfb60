"""The check that the core's globals are the same in every process, and at every step.

The interpreter reads a global as it is now. That says nothing of a setting that a module takes from
its environment when it is imported, or that a function changes later.
"""

from __future__ import annotations

import ast
import inspect
from collections.abc import Iterator
from importlib import import_module
from importlib.util import find_spec, resolve_name
from types import ModuleType

_ROOTS = ("raft_ref", "raft_ref.node", "raft_ref.figure_2", "raft_ref.disk")
_PURE = frozenset(
    {"__future__", "abc", "bisect", "collections", "contextlib", "copy", "dataclasses", "enum"}
    | {"functools", "heapq", "itertools", "math", "operator", "statistics", "types", "typing"}
)
"""The libraries whose results depend on their arguments alone."""
_FOR_IMPORTS = frozenset({"importlib", "inspect", "opcode", "sys", "warnings"})
"""With these, `raft_ref` imports the core, and `_MACHINERY` does its work."""
_MACHINERY = frozenset(
    f"raft_ref.compat.{name}" for name in ("changes", "deprecation", "imports", "moves")
)
"""The modules that find old import paths, build decorators, and warn."""
_IMPURE = frozenset({"__debug__", "__import__", "eval", "exec", "input", "open"})
_READING = frozenset({"copy", "count", "get", "index", "items", "keys", "values"})
"""The methods that leave a list or a dict as it is."""


def varying_global() -> str | None:
    """A place in the modules of the core that may make a global vary; None if there is none."""
    names = [*_ROOTS]
    for name in names:
        module = import_module(name)
        tree = ast.parse(inspect.getsource(module))
        imported = [*_imports(module, tree)]
        names += [it for it in dict.fromkeys(it for _, it in imported) if _is_new(it, names)]
        for node, what in _doubts(module, tree, imported):
            place = f"{name.replace('.', '/')}{'/__init__' * hasattr(module, '__path__')}.py"
            return f"the proof takes globals for constants, and {place}:{node.lineno} {what}"
    return None


def _is_new(name: str, known: list[str]) -> bool:
    return name.startswith("raft_ref.") and name not in known


def _imports(module: ModuleType, tree: ast.Module) -> Iterator[tuple[ast.stmt, str]]:
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            yield from ((node, each.name) for each in node.names)
        elif isinstance(node, ast.ImportFrom):
            home = resolve_name("." * node.level + (node.module or ""), module.__package__)
            yield node, home
            if home.partition(".")[0] == "raft_ref" and hasattr(import_module(home), "__path__"):
                inner = (f"{home}.{each.name}" for each in node.names)
                yield from ((node, each) for each in inner if find_spec(each))


def _doubts(
    module: ModuleType, tree: ast.Module, imported: list[tuple[ast.stmt, str]]
) -> Iterator[tuple[ast.stmt | ast.expr, str]]:
    is_machinery = module.__name__ in _MACHINERY
    allowed = _PURE | _FOR_IMPORTS if is_machinery or module.__name__ == "raft_ref" else _PURE
    for statement, name in imported:
        if name.partition(".")[0] not in (*allowed, "raft_ref"):
            yield statement, f"imports {name}"
    for node in ast.walk(tree):
        if isinstance(node, ast.Name) and node.id in _IMPURE:
            yield node, f"uses {node.id}"
        # The machinery's functions run at import, and the interpreter reads their results.
        elif isinstance(node, ast.FunctionDef | ast.Lambda) and not is_machinery:
            yield from ((it, "may change one") for it in _changes(vars(module), node))


def _changes(
    names: dict[str, object], function: ast.FunctionDef | ast.Lambda
) -> Iterator[ast.stmt | ast.expr]:
    nodes = list(ast.walk(function))
    own = {it.id for it in nodes if isinstance(it, ast.Name) and isinstance(it.ctx, ast.Store)}
    own |= {it.arg for it in nodes if isinstance(it, ast.arg)}
    for node in nodes:
        match node:
            case ast.Global() | ast.Name("setattr" | "delattr"):
                yield node
            case ast.Attribute(owner, ctx=ast.Store() | ast.Del()) if ast.unparse(owner) != "self":
                yield node
            case ast.Subscript(owner, ctx=ast.Store() | ast.Del()) if ast.unparse(owner) not in own:
                yield node
            case ast.Attribute(ast.Name(name), method) if name not in own:
                if isinstance(names.get(name), list | dict | set) and method not in _READING:
                    yield node
            case _:
                pass
