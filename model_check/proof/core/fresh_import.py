"""The check that a new program gets the same core as this process has.

`raft_ref` imports its exports when they are first used. So the code might depend on what else is
imported, or in which order. A user's constants might also depend on the hashes of texts, on
addresses, or on ``python -O``. This file also runs as that new program, and therefore imports
nothing of the project at its top.
"""

import json
import os
import runpy
import subprocess
import sys
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import fields, is_dataclass
from enum import Enum
from functools import partial
from importlib import import_module
from pathlib import Path
from types import FunctionType, ModuleType
from typing import Any

_HASH_SEEDS = range(1, 5)


def other_than_loaded(own: Sequence[tuple[str, Mapping[str, Any]]]) -> str | None:
    """A global that has another value in a new program, among those of the user's ``own`` modules
    or files; None if there is none."""
    ours = [_globals(namespace) for _, namespace in own]
    for seed in _HASH_SEEDS if own else ():
        request = json.dumps([sys.path, [place for place, _ in own]])
        # One of the programs also runs without asserts and docstrings.
        command = [sys.executable, "-P", *["-OO"] * (seed == 1), __file__, "--own", request]
        environment = {**os.environ, "PYTHONHASHSEED": str(seed)}
        ended = subprocess.run(  # noqa: S603
            command, capture_output=True, text=True, check=False, env=environment
        )
        if ended.returncode:
            return f"a new program cannot load it: {ended.stderr.strip().splitlines()[-1:]}"
        theirs = json.loads(ended.stdout.splitlines()[-1])
        for (place, _), one, other in zip(own, ours, theirs, strict=True):
            if name := next((it for it in one | other if one.get(it) != other.get(it)), None):
                return f"in a new program, {name} of {place} has another value: write it out"
    return None


def _globals(namespace: Mapping[str, Any]) -> dict[str, Any]:
    """Submodules are left out, since a package has those that anybody has imported."""
    own = ((name, it) for name, it in namespace.items() if not isinstance(it, ModuleType))
    return {name: _described(it) for name, it in own if not name.startswith("__")}


def other_than_imported() -> str | None:
    """A name of the core that stands for something else in a new program; None if there is none."""
    root = Path(str(import_module("raft_ref").__file__)).parents[1]
    command = [sys.executable, "-P", __file__, str(root)]
    ended = subprocess.run(command, capture_output=True, text=True, check=False)  # noqa: S603
    if ended.returncode:
        return f"a new program cannot import the core: {ended.stderr.strip().splitlines()[-1:]}"
    theirs = json.loads(ended.stdout)
    places = (each.rpartition(".") for each in theirs)
    ours = _each_described(getattr(import_module(it), name, None) for it, _, name in places)
    for (place, described), own in zip(theirs.items(), ours, strict=True):
        if own != described:
            return f"in a new program, {place} is not what the proof has read"
    return None


def _new_program() -> dict[str, Any]:
    """By full name: the exports, and the globals of the modules that are loaded for them."""
    package = import_module("raft_ref")
    names = dict.fromkeys(("step", *package.__all__))
    found = {f"raft_ref.{name}": _described(getattr(package, name)) for name in names}
    found |= _loaded()
    import_module("raft_ref.disk")
    return _loaded() | found


def _loaded() -> dict[str, Any]:
    values = {
        f"{name}.{own}": value
        for name, module in [*sys.modules.items()]
        if name.startswith("raft_ref.")
        and not name.startswith("raft_ref.entry.")  # it starts the checker, and is not the core
        and not hasattr(module, "__path__")
        for own, value in vars(module).items()
        if not own.startswith("__")
    }
    return dict(zip(values, _each_described(values.values()), strict=True))


def _each_described(values: Iterable[object]) -> list[Any]:
    """Many modules import the same class, which is described once."""
    listed = [*values]
    described = {key: _described(it) for key, it in {id(it): it for it in listed}.items()}
    return [described[id(each)] for each in listed]


def _described(value: Any, outer: tuple[int, ...] = ()) -> Any:
    """JSON that is the same for the same code or constant in another process."""

    def inner(*values: object) -> list[Any]:
        return [_described(each, (*outer, id(value))) for each in values]

    if id(value) in outer:
        return None
    if isinstance(value, FunctionType):
        code = value.__code__
        cells = (each.cell_contents for each in value.__closure__ or ())
        given = inner(value.__defaults__, value.__kwdefaults__, *cells)
        return [code.co_qualname, code.co_firstlineno, Path(code.co_filename).name, given]
    if isinstance(value, property | classmethod | staticmethod):
        return inner(value.fget if isinstance(value, property) else value.__func__)
    if isinstance(value, type):
        is_standard = value.__module__.partition(".")[0] in sys.stdlib_module_names
        members = () if is_standard else vars(value).items()
        own = {name: it for name, it in members if callable(it) or not name.startswith("__")}
        own.pop("__annotate_func__", None)  # its closure has the class's members, with caches
        return [value.__qualname__, *inner(own)]
    if isinstance(value, set | frozenset):
        return sorted(inner(*value), key=repr)
    if (parts := _parts(value)) is not None:
        return inner(*parts)
    if type(value) is int:
        return hex(value)  # which, unlike `repr`, takes any number of digits
    is_plain = value is None or isinstance(value, int | str)
    return repr(value) if is_plain else getattr(value, "__name__", type(value).__name__)


def _parts(value: Any) -> Iterable[object] | None:
    """The values within a value; None if it has none."""
    if isinstance(value, partial):
        return value.func, value.args, value.keywords
    if isinstance(value, Enum):
        return value.name, value.value
    if is_dataclass(value):
        return type(value).__qualname__, *(getattr(value, it.name, None) for it in fields(value))
    if isinstance(value, dict):
        return value.items()
    return value if isinstance(value, list | tuple) else None


def _own_program(path: list[str], places: list[str]) -> list[dict[str, Any]]:
    sys.path[:] = path
    loaded = (
        runpy.run_path(it) if it.endswith(".py") else vars(import_module(it)) for it in places
    )
    return [*map(_globals, [*loaded])]


if __name__ == "__main__" and sys.argv[1] == "--own":
    sys.stdout.write("\n" + json.dumps(_own_program(*json.loads(sys.argv[2]))))
elif __name__ == "__main__":
    sys.path.insert(0, sys.argv[1])
    sys.stdout.write(json.dumps(_new_program()))
