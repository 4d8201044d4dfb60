"""Lists all that imitates Python's library or is let through, and records what a test uses of it.

Import this before `rewrite_imports` is called, since it runs within the symbolic run.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from types import CodeType, FunctionType
from typing import Any

from model_check.proof.symbolic import library, methods
from model_check.proof.symbolic.calls import callee
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.importing import rewrite_imports
from model_check.proof.symbolic.iteration import Generated
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.ranges import SymbolicRange
from model_check.proof.symbolic.subsets import SymbolicSubset
from model_check.proof.symbolic.unknown_containers import UnknownContainer, View
from model_check.proof.symbolic.unordered_lists import UnorderedList

_STAND_INS = (
    *(Generated, SymbolicList, SymbolicRange, SymbolicSubset),
    *(UnknownContainer, UnorderedList, View),
)
_TOOL = 0
_used: set[str] = set()


def _name(function: Any) -> str:
    owner = getattr(function, "__self__", None)
    module = getattr(function, "__module__", None) or getattr(owner, "name", "")
    return f"{module}.{function.__qualname__}".lstrip(".")


@cache
def _functions() -> dict[Any, str]:
    return {each: _name(each) for each in (*library.models(), *library.TRANSPARENT, *methods.IN_C)}


@cache
def _methods() -> dict[CodeType, str]:
    """The methods that code can call on a stand-in for a container, or on a model of an object."""
    modules = [
        sys.modules[f"{library.__package__}.python_{it}"] for it in ("containers", "objects")
    ]
    values = [each for module in modules for each in vars(module).values()]
    rewritten = [
        it for it in values if isinstance(it, type) and sys.modules[it.__module__] in modules
    ]
    return {
        method.__code__: f"{kind.__name__}.{name}"
        for kind in (*_STAND_INS, *rewritten)
        for name, method in vars(kind).items()
        if type(method) is FunctionType and _is_modelled(name, method)
    }


def _is_modelled(name: str, method: FunctionType) -> bool:
    is_public = name.endswith("__") or not name.startswith("_")
    only_refuses = "refuse" in method.__name__ or method.__qualname__ == "StandIn.__hash__"
    return is_public and not only_refuses and name not in ("description", "__annotate_func__")


def all_names() -> set[str]:
    """The names of all that must have a test."""
    return {*_functions().values(), *_methods().values()}


def _on_start(code: CodeType, _: int) -> None:
    if code in _methods():
        _used.add(_methods()[code])
        return
    frame = sys._getframe(1)
    function = frame.f_locals["function"]
    is_of_model = frame.f_back.f_code.co_filename in RUN.own_files and not _is_inherited(function)
    if not (is_of_model or is_stand_in(function)) and type(function).__hash__:
        _used.add(_functions().get(function, ""))


def _is_inherited(function: Any) -> bool:
    """Whether it is a method that only a loop's model calls, such as ``__iter__``."""
    return type(function) is FunctionType and function in methods.IN_PYTHON


def rewrite_and_record() -> None:
    """Call `rewrite_imports`, and let `recording` work."""
    rewrite_imports()
    monitoring = sys.monitoring
    monitoring.use_tool_id(_TOOL, __name__)
    monitoring.register_callback(_TOOL, monitoring.events.PY_START, _on_start)
    for code in (*_methods(), callee.__code__, methods.on_container.__code__):
        monitoring.set_local_events(_TOOL, code, monitoring.events.PY_START)


@contextmanager
def recording() -> Iterator[set[str]]:
    """The set that gets the names of all that is used within this."""
    _used.clear()
    found: set[str] = set()
    yield found
    found |= _used
