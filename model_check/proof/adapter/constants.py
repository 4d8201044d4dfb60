"""Takes a digest of each constant that an adapter's servers can read, to compare two processes.

The proof reads the constants of its own process. It says nothing of another process in which they
differ, as the order of a set of strings does. A *constant* is a global or a class attribute that
can be reached by name from the function that makes the servers.

`raft_ref.adapter.serve` also runs this file, in the user's Python, and calls `extended`. So it
imports only the standard library.
"""

import hashlib
import json
import os
import sys
from collections import deque
from collections.abc import Iterator, Mapping
from functools import cached_property, partial
from types import CodeType, FunctionType, MappingProxyType, MethodType, ModuleType
from typing import Any

CONSTANTS_FILE = "RAFT_REF_CONSTANTS"
"""The variable that names the file which `extended` writes."""

_ATOMS = int, float, complex, str, bytes, bytearray, range, type(None)
_WITH_PLAIN_TEXT = ("datetime", "decimal", "fractions", "pathlib", "re", "uuid")
"""The modules of the standard library whose objects have their whole value in their ``repr``."""
_BY_COMPUTED_NAME = frozenset({"getattr", "globals", "vars"})


def extended(host: Any) -> Any:
    """Write the `constants_of` the adapter that ``host`` serves, and return it unchanged."""
    with open(os.environ.pop(CONSTANTS_FILE), "w", encoding="ascii") as file:
        json.dump(constants_of(host._start, host._declared), file)
    return host


def constants_of(start: object, settings: object) -> dict[str, str]:
    """The digest of each constant by its qualified name, for these arguments of ``serve``."""
    walk = _Walk()
    walk.add("the arguments of serve", (start, settings))
    return walk.finished()


def differing(own: Mapping[str, str], other: Mapping[str, str]) -> list[str]:
    """The names of the constants that differ. One that only one process reaches is reached through
    another that differs."""
    return [name for name, digest in own.items() if other.get(name, digest) != digest]


def _is_standard(module: object) -> bool:
    """Whether the module of this name is Python's own, and no file of the user's with its name."""
    if str(module).partition(".")[0] not in sys.stdlib_module_names - {"__main__"}:
        return False
    file = getattr(sys.modules.get(str(module)), "__file__", None)
    return file is None or file.startswith((sys.base_prefix, sys.base_exec_prefix))


def _is_foreign(module: object) -> bool:
    """Whether the module of this name is Python's or the prover's."""
    return _is_standard(module) or str(module).startswith("model_check.proof.symbolic")


def _is_users(module: object) -> bool:
    """Whether a module is neither Python's, nor raft-ref's, nor of an installed package."""
    names = vars(module) if type(module) is ModuleType else {}
    name, file = str(names.get("__name__")), names.get("__file__")
    is_ours = name.partition(".")[0] in ("raft_ref", "model_check", "spec")
    return type(file) is str and "-packages" not in file and not (is_ours or _is_standard(name))


def _names_in(code: CodeType) -> Iterator[str]:
    yield from code.co_names
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from _names_in(constant)


class _Walk:
    """Visits constants. Functions and classes are values by their names, and lead to others."""

    def __init__(self) -> None:
        self._digests: dict[str, str] = {}
        self._waiting: dict[str, object] = {}
        self._known: dict[int, tuple[object, str]] = {}
        """By id: each value that was met, which keeps that id in use, and its digest."""
        self._own_modules = [vars(it) for it in [*sys.modules.values()] if _is_users(it)]
        """Their globals. A function may import one itself, or find it in an attribute."""

    def add(self, name: str, value: object) -> None:
        """Note a constant that is to be visited."""
        if name not in self._digests:
            self._waiting[name] = value

    def finished(self) -> dict[str, str]:
        """Visit all constants, and return their digests."""
        while self._waiting:
            name, value = self._waiting.popitem()
            self._digests[name] = ""
            self._digests[name] = self._digest(value)
        return self._digests

    def _digest(self, value: object) -> str:
        if id(value) not in self._known:
            self._known[id(value)] = value, "a cycle"
            text = ascii([*self._parts(value)])
            self._known[id(value)] = value, hashlib.sha256(text.encode()).hexdigest()
        return self._known[id(value)][1]

    def _parts(self, value: Any) -> Iterator[object]:
        kind = type(value)
        if kind is FunctionType and not _is_foreign(value.__globals__.get("__name__")):
            self._add_globals(value)
            yield value.__qualname__, self._digest((value.__defaults__, value.__kwdefaults__))
            yield from self._cells(value)
        elif issubclass(kind, type):
            self._add_attributes(value)
            yield value.__qualname__
        elif kind is ModuleType:
            yield value.__name__
        elif kind is MethodType:
            yield self._digest((value.__func__, value.__self__))
        elif kind is partial:
            yield self._digest((value.func, value.args, value.keywords))
        elif kind is property:
            yield self._digest((value.fget, value.fset))
        elif kind is cached_property:
            yield self._digest(value.func)
        elif _is_foreign(kind.__module__) and (callable(value) or kind is classmethod):
            # The prover wraps some functions in C, so only their names count.
            wrapped = getattr(value, "__wrapped__", None)
            yield (
                getattr(value, "__name__", ""),
                type(wrapped) is FunctionType and self._digest(wrapped),
            )
        else:
            yield self._digest(kind)
            yield from self._contents(value)

    def _contents(self, value: Any) -> Iterator[object]:
        kind = type(value)
        if base := next((each for each in _ATOMS if issubclass(kind, each)), None):
            yield hex(value) if base is int else vars(base)["__repr__"](value)
        elif issubclass(kind, set | frozenset):
            yield sorted(map(self._digest, value))  # the proof covers every order
        elif issubclass(kind, dict | MappingProxyType):
            yield [*map(self._digest, value.items())]
        elif issubclass(kind, list | tuple | deque):
            yield [*map(self._digest, value)]
        if not _is_standard(kind.__module__) or kind.__name__.endswith("Namespace"):
            yield self._digest(object.__getstate__(value))
        elif kind.__module__.partition(".")[0] in _WITH_PLAIN_TEXT:
            yield repr(value)

    def _cells(self, function: FunctionType) -> Iterator[object]:
        cells = zip(function.__code__.co_freevars, function.__closure__ or (), strict=True)
        for name, cell in sorted(cells, key=lambda each: each[0]):
            try:
                yield name, self._digest(cell.cell_contents)
            except ValueError:  # it has no value yet
                yield name

    def _add_globals(self, function: FunctionType) -> None:
        names = {*_names_in(function.__code__)}
        scopes = [function.__globals__, *self._own_modules]
        for scope in scopes:
            is_all = not names.isdisjoint(_BY_COMPUTED_NAME)
            for name, value in [*scope.items()]:
                is_read = name in names or (is_all and name.isupper())
                if not is_read or name.startswith("__"):
                    continue
                self.add(f"{scope.get('__name__')}.{name}", value)
                is_module = type(value) is ModuleType and not _is_standard(value.__name__)
                if is_module and not any(vars(value) is each for each in scopes):
                    scopes.append(vars(value))

    def _add_attributes(self, kind: type) -> None:
        for name, field in vars(kind).get("__dataclass_fields__", {}).items():
            defaults = field.default, field.default_factory
            self.add(f"the default of {kind.__module__}.{kind.__qualname__}.{name}", defaults)
        for base in kind.__mro__:
            for name, value in () if _is_foreign(base.__module__) else [*vars(base).items()]:
                # The prover replaces the special methods that Python has generated.
                is_written = type(value) is FunctionType and value.__code__.co_filename[0] != "<"
                if not name.startswith("__annotate" if is_written else "__"):
                    self.add(f"{base.__module__}.{base.__qualname__}.{name}", value)
