"""Replaces functions of other modules, also where they were imported by name."""

from __future__ import annotations

import gc
import importlib.util
import sys
from collections.abc import Callable, Iterable
from importlib.machinery import ModuleSpec
from types import CellType, FunctionType, MethodType, ModuleType
from typing import Any

from raft_ref.aio.loop import current

_replaced: list[MethodType] = []
_audited: dict[str, Callable[[str, tuple[Any, ...]], object]] = {}
_KEEP_ORIGINALS = "posix", "_io", "_thread", "_sqlite3", "threading", "tokenize", "queue"


def wrap(module: object, name: str, wrapper: Callable[..., Any]) -> None:
    """Replace a function, if it exists, by ``wrapper``, which gets it as its first argument."""
    if (real := getattr(module, name, None)) is not None:
        # Like a built-in function, a bound method gets no `self` as the attribute of a class.
        _replaced.append(MethodType(wrapper, real))
        setattr(module, name, _replaced[-1])


def replace_in_servers(module: object, name: str, virtual: Callable[..., Any]) -> None:
    """Replace a function by ``virtual`` whenever a server's code runs."""

    def choose(real: Callable[..., Any], /, *args: Any, **kwargs: Any) -> Any:
        return (virtual if current.loop else real)(*args, **kwargs)

    wrap(module, name, choose)


def on_audit(events: Iterable[str], handler: Callable[[str, tuple[Any, ...]], object]) -> None:
    """Call ``handler`` with each of these audit events, and its arguments."""
    if not _audited:  # Python calls every hook for every event, so the handlers share a hook
        sys.addaudithook(_audit)
    _audited.update(dict.fromkeys(events, handler))


def _audit(event: str, arguments: tuple[Any, ...]) -> None:
    if event in _audited:  # once Python has emptied this module, a last destructor fails here
        _audited[event](event, arguments)


def rebind() -> None:
    """Update earlier references to replaced functions: ``from time import monotonic``, default
    arguments, attributes of classes and default factories."""
    new = {id(each.__self__): each for each in _replaced}
    holders = gc.get_referrers(*(each.__self__ for each in _replaced))
    for holder in holders:
        if isinstance(holder, CellType):
            holder.cell_contents = new[id(holder.cell_contents)]
    for owner in gc.get_referrers(*(each for each in holders if type(each) in (dict, tuple))):
        if isinstance(owner, FunctionType):
            if owner.__defaults__:
                owner.__defaults__ = tuple(new.get(id(each), each) for each in owner.__defaults__)
            for names in filter(None, [owner.__kwdefaults__, _generated_globals(owner)]):
                names.update({name: new[id(old)] for name, old in names.items() if id(old) in new})
        elif isinstance(owner, ModuleType | type) and owner.__name__ not in _KEEP_ORIGINALS:
            for name, old in [*vars(owner).items()]:
                if id(old) in new:
                    setattr(owner, name, new[id(old)])


def _generated_globals(function: FunctionType) -> dict[str, Any] | None:
    """The globals of a function that attrs has generated, which hold its default factories."""
    return function.__globals__ if function.__code__.co_filename.startswith("<attrs") else None


def when_imported(name: str, patch: Callable[[Any], None]) -> None:
    """Call ``patch`` with a module: now if it is imported, or else as soon as it is."""
    if name in sys.modules:
        patch(sys.modules[name])
    else:
        sys.meta_path.insert(0, _PatchingFinder(name, patch))


class _PatchingFinder:
    def __init__(self, name: str, patch: Callable[[Any], None]) -> None:
        self._name, self._patch, self._is_finding = name, patch, False

    def find_spec(self, name: str, path: object, target: object = None) -> ModuleSpec | None:
        if name != self._name or self._is_finding:
            return None
        self._is_finding = True
        try:
            spec = importlib.util.find_spec(name)
        finally:
            self._is_finding = False
        if spec and spec.loader:
            execute = spec.loader.exec_module

            def execute_and_patch(module: ModuleType) -> None:
                execute(module)
                if module.__name__ == name:
                    self._patch(module)

            spec.loader.exec_module = execute_and_patch  # type: ignore[method-assign]
        return spec
