"""Describes the user's loaded code, so that two processes can tell whether theirs is the same."""

import os
import sys
from types import FunctionType, MethodType, ModuleType
from typing import NamedTuple

from raft_ref.entry import HOME, OURS
from raft_ref.entry.stand_ins import Placeholder
from raft_ref.support.packages import is_installed

_LIBRARIES = (
    os.path.dirname(os.__file__) + os.sep,
    *(os.path.join(HOME, package, "") for package in OURS),
)


class Definitions(NamedTuple):
    """The user's loaded files, and a text for some of the values in them, by qualified name."""

    files: list[str]
    code: dict[str, str]
    """Functions, classes, methods, and the attributes of the class under test."""
    constants: dict[str, str]
    """The other values with names in upper case."""


def is_library(path: str) -> bool:
    """Return whether a file or directory belongs to Python, raft-ref or an installed package."""
    folder = os.path.join(path, "")
    return folder.startswith(_LIBRARIES) or is_installed(path)


def definitions(server: type) -> Definitions:
    """Return the definitions of this process, in which ``server`` is the class under test."""
    found = Definitions([], {}, {})

    def add(prefix: str, owner: ModuleType | type) -> None:
        for name, value in [*vars(owner).items()]:
            if type(value) is Placeholder:
                continue
            if callable(value):
                found.code[f"{prefix}.{name}"] = _described(value)
            elif name.isupper():
                found.constants[f"{prefix}.{name}"] = _described(value)
            if issubclass(type(value), type) and value.__module__ == prefix:
                add(f"{prefix}.{name}", value)

    for name, module in [*sys.modules.items()]:
        file = vars(module).get("__file__") if type(module) is ModuleType else None
        if file and not is_library(file):
            found.files.append(file)
            add(name, module)
    # A test may also override what the class inherits.
    for name in (name for name in dir(server) if not name.startswith("__")):
        found.code[f"{server.__name__}.{name}"] = _described(getattr(server, name, None))
    return found


def _described(value: object) -> str:
    """Return a text for ``value`` that has no address, and runs none of its code."""
    if type(value) is MethodType and str(value.__func__.__module__).startswith("raft_ref.aio."):
        return _described(value.__self__)  # the function that the asyncio kit has replaced
    if type(value) is FunctionType:
        return value.__code__.co_qualname
    if issubclass(type(value), type):
        return str(getattr(value, "__qualname__", ""))
    is_plain = type(value) in (str, int, float, bool, type(None))
    return repr(value) if is_plain else type(value).__name__
