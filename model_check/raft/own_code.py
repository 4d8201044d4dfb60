"""Collects the user's modules and classes that belong to a step function.

These are all that the function can reach, by imports and by references. The result errs on the side
of more, since what is missed here is left out of a check.
"""

import ast
import gc
import linecache
import site
import sys
import sysconfig
import types
from collections import deque
from collections.abc import Iterable, Iterator, Mapping
from contextlib import suppress
from importlib.util import resolve_name
from types import CellType, MappingProxyType, ModuleType, SimpleNamespace
from typing import Any, NamedTuple

type Globals = Mapping[str, Any]

_OURS = ("raft_ref", "spec", "model_check", "_raft_ref_spec")
_LIBRARIES = (sysconfig.get_path("stdlib"), *site.getsitepackages(), site.getusersitepackages())
_CONTAINERS = (
    *(tuple, list, set, frozenset, dict, MappingProxyType, SimpleNamespace),
    *(CellType, property, classmethod),
)


class OwnCode(NamedTuple):
    """Code of the user's."""

    modules: tuple[Globals, ...]
    classes: tuple[type, ...]

    def has(self, module: Globals) -> bool:
        """Whether the module with these globals is among the `modules`."""
        return any(module is each for each in self.modules)


def own_code(roots: Iterable[object], packages: Iterable[str]) -> OwnCode:
    """The user's code that ``roots`` reach, which are functions or the globals of modules.

    Installed packages are not the user's, apart from those of the modules named in ``packages``.
    """
    kept = {name.partition(".")[0] for name in packages}
    modules: list[Globals] = []
    classes: list[type] = []
    seen: dict[int, object] = {}  # it keeps each value alive, so that no id is used again
    waiting = deque(roots)
    while waiting:
        value: Any = waiting.popleft()
        value = vars(value) if issubclass(type(value), ModuleType) else value
        if id(value) in seen:
            continue
        seen[id(value)] = value
        if type(value) is dict and ("__builtins__" in value or "__spec__" in value):
            if _is_own_module(value, kept):
                modules.append(value)
                waiting += (*_values_of(value), *_imported_by(value))
        elif issubclass(type(value), type):
            if _is_own_class(value, kept):
                classes.append(value)
                waiting += (*vars(value).values(), *value.__bases__)
        # A library's plain objects, such as loggers, lead to everything in the process.
        elif (
            callable(value)
            or issubclass(type(value), _CONTAINERS)
            or _is_own_class(type(value), kept)
        ):
            waiting += gc.get_referents(value)
    return OwnCode(tuple(modules), tuple(classes))


def _is_own_module(module: Globals, kept: set[str]) -> bool:
    package = str(module.get("__name__")).partition(".")[0]
    if not (file := module.get("__file__")):
        return package not in sys.stdlib_module_names
    return package not in _OURS and (package in kept or not file.startswith(_LIBRARIES))


def _is_own_class(kind: type, kept: set[str]) -> bool:
    name = str(getattr(kind, "__module__", "builtins"))
    return _is_own_module(getattr(sys.modules.get(name), "__dict__", {"__name__": name}), kept)


def _values_of(module: Globals) -> Iterator[object]:
    """Its globals, without the submodules that anyone's import has put into a package."""
    for name, value in [*module.items()]:
        is_submodule = value is sys.modules.get(f"{module.get('__name__')}.{name}")
        if not (is_submodule or name.startswith("__")):
            yield _resolved(value)


def _resolved(value: Any) -> object:
    """``value``, or what it stands for if it is a ``lazy import`` of Python 3.15."""
    if type(value) is getattr(types, "LazyImportType", None):
        with suppress(ImportError):  # then no step can use it either
            return value.resolve()
    return value


def _imported_by(module: Globals) -> Iterator[ModuleType]:
    """The loaded modules that its source imports anywhere, with their packages and its own."""
    package = module.get("__package__") or ""
    names = [package]
    # The file may have changed since it was loaded, or an import may be for another package.
    with suppress(SyntaxError, ImportError):
        for node in ast.walk(ast.parse("".join(linecache.getlines(module.get("__file__") or "")))):
            if isinstance(node, ast.Import):
                names += (each.name for each in node.names)
            elif isinstance(node, ast.ImportFrom):
                home = resolve_name("." * node.level + (node.module or ""), package)
                names += (f"{home}.{each.name}" for each in node.names)
    for name in names:
        while name:
            yield from filter(None, [sys.modules.get(name)])
            name = name.rpartition(".")[0]
