"""The check that a new program gets the same core as this process has.

`raft_ref` imports its exports when they are first used. So the code might depend on what else is
imported, or in which order. This file also runs as that new program, and therefore imports nothing
of the project at its top.
"""

from __future__ import annotations

import json
import subprocess
import sys
from collections.abc import Iterable
from dataclasses import is_dataclass
from importlib import import_module
from pathlib import Path
from types import FunctionType
from typing import Any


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
        and ".compat" not in name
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
        code, cells = value.__code__, (each.cell_contents for each in value.__closure__ or ())
        given = inner(value.__defaults__, value.__kwdefaults__, *cells)
        return [code.co_qualname, code.co_firstlineno, Path(code.co_filename).name, given]
    if isinstance(value, property | classmethod | staticmethod):
        return inner(value.fget if isinstance(value, property) else value.__func__)
    if isinstance(value, type):
        members = vars(value).items() if value.__module__.startswith("raft_ref") else ()
        own = {name: it for name, it in members if callable(it) or not name.startswith("__")}
        return [value.__qualname__, *inner(own)]
    if isinstance(value, dict):
        return sorted(inner(*value.items()), key=repr)
    if isinstance(value, list | tuple):
        return inner(*value)
    if isinstance(value, set | frozenset):
        return sorted(map(repr, value))
    is_plain = value is None or isinstance(value, int | str) or is_dataclass(value)
    return repr(value) if is_plain else getattr(value, "__name__", type(value).__name__)


if __name__ == "__main__":
    sys.path.insert(0, sys.argv[1])
    sys.stdout.write(json.dumps(_new_program()))
