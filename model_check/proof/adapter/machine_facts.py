"""Finds the lines that may read a fact about the machine without a call, as `time.timezone` does.

Any data of a standard module counts as such a fact, unless it is listed here.
"""

import ast
import sys
from collections.abc import Collection, Iterator
from types import ModuleType

_WITHOUT_FACTS = ("__future__", "errno", "http")
_ONLY_FACTS = ("importlib", "locale", "platform", "site", "sysconfig")
"""The modules whose functions may return such data, without a call in C."""
_SAME_EVERYWHERE = frozenset(
    str.split(
        "logging.CRITICAL logging.DEBUG logging.ERROR logging.INFO logging.NOTSET logging.WARNING "
        "os.environ sys.path.append sys.path.insert sys.stderr sys.stderr.flush sys.stderr.write "
        "sys.stdin sys.stdout sys.stdout.flush sys.stdout.write"
    )
)
"""A read of `os.environ` is noted when it happens."""
_FLAGS = ("os.O_", "signal.SIG", "socket.AF_", "socket.IPPROTO_", "socket.SO", "socket.TCP_")
"""The arguments of system calls, which a program names, but no step can pass to such a call."""


def lines_with_facts(tree: ast.Module, pure_modules: Collection[str]) -> Iterator[int]:
    """The lines that name such data, or use its module in a way that hides what they read."""
    origins: dict[str, set[str]] = {}
    for node in ast.walk(tree):
        if isinstance(node, ast.Import):
            for each in node.names:
                first = each.name.partition(".")[0]
                origins.setdefault(each.asname or first, set()).add(
                    each.name if each.asname else first
                )
        elif isinstance(node, ast.ImportFrom) and not node.level:
            for each in node.names:
                name = f"{node.module}.{each.name}"
                origins.setdefault(each.asname or each.name, set()).add(name)
                if each.name == "*" and _is_fact(str(node.module), pure_modules):
                    yield node.lineno
    origins["__import__"] = {"importlib"}
    for line, first, rest in _dotted_names(tree):
        if any(_is_fact(each + rest, pure_modules) for each in origins.get(first, ())):
            yield line


def _dotted_names(tree: ast.AST) -> Iterator[tuple[int, str, str]]:
    """The line, the variable and the attributes of each longest dotted name that is read."""
    for node in ast.iter_child_nodes(tree):
        inner, rest = node, ""
        while isinstance(inner, ast.Attribute):
            rest = f".{inner.attr}{rest}"
            inner = inner.value
        if not isinstance(inner, ast.Name):
            yield from _dotted_names(node)
        elif isinstance(getattr(node, "ctx", None), ast.Load):
            yield inner.lineno, inner.id, rest


def _is_fact(dotted: str, pure_modules: Collection[str]) -> bool:
    value: object = sys.modules.get(first := dotted.partition(".")[0])
    if first not in sys.stdlib_module_names or value is None:
        return False
    if dotted in _SAME_EVERYWHERE or dotted.startswith(("os.environ.", *_FLAGS)):
        return False
    for name in dotted.split(".")[1:]:
        if not isinstance(value, ModuleType) or name not in vars(value):
            break
        value = vars(value)[name]
        if isinstance(value, ModuleType):
            first = value.__name__.partition(".")[0].lstrip("_")
    may_hold_facts = first not in pure_modules and first not in _WITHOUT_FACTS
    return may_hold_facts and (first in _ONLY_FACTS or not callable(value))
