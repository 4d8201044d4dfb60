"""Lets the checker run in the process of a project that has its own package ``spec``.

The name ``spec`` stays the project's. Our package is loaded under another name, and only the import
statements of our own modules are redirected to it.
"""

import builtins
import os
import sys
from collections.abc import Sequence
from importlib.machinery import ModuleSpec, PathFinder, SourceFileLoader
from importlib.util import find_spec, spec_from_file_location
from types import ModuleType
from typing import Any

from raft_ref.entry import HOME

_PRIVATE_NAME = "_raft_ref_spec"
_OUR_FILE = os.path.join(HOME, "spec", "__init__.py")


def avoid_foreign_spec() -> None:
    """If ``spec`` is another package, let the modules of `model_check` import ours all the same."""
    if sys.argv[:1] == ["-m"] and any(word.startswith("model_check") for word in sys.orig_argv):
        return  # a process of ours, which changes its import path instead
    if "spec" in sys.modules:
        file = getattr(sys.modules["spec"], "__file__", None)
    else:
        file = getattr(find_spec("spec"), "origin", None)
    if os.path.exists(_OUR_FILE) and os.path.realpath(file or "") != os.path.realpath(_OUR_FILE):
        sys.meta_path.insert(0, _Finder)


def importable_name(module: str) -> str:
    """Return the name under which this process has one of our modules."""
    is_renamed = module.partition(".")[0] == "spec" and _Finder in sys.meta_path
    return _PRIVATE_NAME + module.removeprefix("spec") if is_renamed else module


def _import(name: str, *arguments: Any, **keywords: Any) -> ModuleType:
    return builtins.__import__(importable_name(name), *arguments, **keywords)


class _Loader(SourceFileLoader):
    def exec_module(self, module: ModuleType) -> None:
        vars(module)["__builtins__"] = vars(builtins) | {"__import__": _import}
        super().exec_module(module)


class _Finder:
    @staticmethod
    def find_spec(
        name: str, path: Sequence[str] | None = None, target: object = None
    ) -> ModuleSpec | None:
        if name == _PRIVATE_NAME:
            return spec_from_file_location(name, _OUR_FILE, loader=_Loader(name, _OUR_FILE))
        is_ours = name.startswith(("model_check.", f"{_PRIVATE_NAME}."))
        found = PathFinder.find_spec(name, path) if is_ours else None
        if found and found.origin:
            found.loader = _Loader(name, found.origin)
        return found
