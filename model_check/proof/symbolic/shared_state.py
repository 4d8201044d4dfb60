"""Notices a change of the user's globals, class attributes and default arguments after the fact.

Rewritten code refuses such a change where it is made. This is the second line of defence, for one
that a library makes on its behalf: the plain runs of a proof would really make it.
"""

import gc
import sys
from collections.abc import Hashable, Iterator
from enum import Enum
from types import FunctionType, MappingProxyType, ModuleType
from typing import Any

from model_check.proof.symbolic.descriptions import ATOMS
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.objects import contents
from model_check.proof.symbolic.paths import Refused

type _Parts = dict[Hashable, object]


class SharedState:
    """All that the user's modules hold now."""

    def __init__(self) -> None:
        self._objects: dict[int, tuple[str, object, _Parts]] = {}
        modules = [*sys.modules.items()]
        waiting: list[tuple[str, object]] = [
            (name, it) for name, it in modules if _is_users_file(_file_of(it))
        ]
        while waiting:
            name, thing = waiting.pop()
            if type(thing) not in ATOMS and id(thing) not in self._objects:
                parts = _parts(thing)
                self._objects[id(thing)] = name, thing, parts
                has_names = issubclass(type(thing), ModuleType | type)
                waiting += (
                    (f"{name}.{key}" if has_names else name, it) for key, it in parts.items()
                )

    def require_unchanged(self) -> None:
        """Compare that with what they hold now.

        Raises:
            Refused: if they differ.
        """
        for name, thing, old in self._objects.values():
            new = _parts(thing)
            if issubclass(type(thing), ModuleType):  # a lazy import gives a name its value later
                new = {key: it for key, it in new.items() if key in old}
            if _identities(new) != _identities(old):
                raise Refused(
                    f"a change of `{name}`, which all servers share",
                    "Keep all that changes in the server's own objects, such as `self`.",
                    None,
                )


def _file_of(module: object) -> object:
    return vars(module).get("__file__") if issubclass(type(module), ModuleType) else None


def _is_users_file(file: object) -> bool:
    return file in RUN.files and file not in RUN.own_files


def _parts(thing: Any) -> _Parts:
    if issubclass(type(thing), ModuleType | type):
        module = sys.modules.get(thing.__module__) if isinstance(thing, type) else thing
        is_enum = isinstance(thing, type) and issubclass(thing, Enum)  # it keeps each new flag
        return dict(_variables(thing)) if _is_users_file(_file_of(module)) and not is_enum else {}
    if type(thing) is MappingProxyType:
        return dict(enumerate(gc.get_referents(thing)))
    if type(thing) is FunctionType and not _is_users_file(thing.__code__.co_filename):
        return {}
    if (found := contents(thing)) is None:
        return {"bytes": bytes(thing)} if type(thing) is bytearray else {}
    parts: _Parts = dict(zip(found.keys or range(len(found.values)), found.values, strict=False))
    return parts if found.values else dict.fromkeys(found.keys)


def _variables(namespace: ModuleType | type) -> Iterator[tuple[str, object]]:
    """Those of a module or a class, but not what Python and an import add to them."""
    for name, value in vars(namespace).items():
        is_import = issubclass(type(value), ModuleType) or type(value).__name__ == "lazy_import"
        if not (name.startswith("__") and name.endswith("__")) and not is_import:
            yield name, value


def _identities(parts: _Parts) -> list[tuple[Hashable, object]]:
    return [(key, it if type(it) is bytes else id(it)) for key, it in parts.items()]
