"""The helpers with which the kit monkey-patches the standard library and other packages.

Assigning to ``time.monotonic`` is not enough: a Raft may already have run
``from time import monotonic``, or hold the function as a default argument. So `wrap` remembers each
replacement, and `rebind` updates the earlier references. `when_imported` patches an optional
library only if the Raft imports it.
"""

import _thread
import ctypes
import gc
import importlib.util
import sys
from collections.abc import Callable, Iterable
from functools import partial, wraps
from importlib.machinery import ModuleSpec
from types import CellType, FunctionType, MethodType, ModuleType
from typing import Any

from raft_ref.aio.loop import current

_replaced: list[MethodType] = []
_audited: dict[str, Callable[[str, tuple[Any, ...]], object]] = {}
_KEEP_ORIGINALS = "posix", "_io", "_thread", "_sqlite3", "threading", "tokenize", "queue"
_IMMUTABLE = 1 << 8  # Py_TPFLAGS_IMMUTABLETYPE
_kit_thread = _thread.get_ident()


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


def in_server() -> bool:
    """Whether a server's code is the caller, and not a real thread that an import has started."""
    return current.loop is not None and _thread.get_ident() == _kit_thread


def replace_methods(owner: type, methods: dict[str, Callable[..., Any]]) -> None:
    """Replace those ``methods`` that a class has, whenever a server's code runs. Each replacement
    gets the real method as its first argument."""

    def chooser(real: Any, virtual: Callable[..., Any]) -> Callable[..., Any]:
        @wraps(real)
        def choose(*args: Any, **kwargs: Any) -> Any:
            if state.loop is None or real_threads.get_ident() != kit_thread:
                return real(*args, **kwargs)
            return virtual(real, *args, **kwargs)

        return choose

    # Locks are used even after Python has emptied this module.
    state = current
    real_threads = _thread
    kit_thread = _kit_thread
    names = filter(partial(hasattr, owner), methods)
    set_attributes(owner, {name: chooser(getattr(owner, name), methods[name]) for name in names})


def set_attributes(owner: type, attributes: dict[str, Any]) -> None:
    """Change a class, even a built-in one. A subclass in its place would break pickle, and miss
    earlier imports and instances."""
    if owner.__flags__ & _IMMUTABLE:
        # `vars` gives a read-only proxy, and the garbage collector finds the dict behind it.
        gc.get_referents(vars(owner))[0].update(attributes)
        ctypes.pythonapi.PyType_Modified(ctypes.py_object(owner))
    else:
        new = {getattr(owner, name, None): value for name, value in attributes.items()}
        for kind in owner, *owner.__subclasses__():  # as after ``Thread.isAlive = Thread.is_alive``
            for alias, old in [*vars(kind).items()]:
                if isinstance(old, FunctionType) and old in new:
                    setattr(kind, alias, new[old])
        for name, value in attributes.items():
            setattr(owner, name, value)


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
    # By the id of each real function, its replacement. `wrap` has bound the former as __self__.
    new: dict[int, MethodType] = {}
    for each in reversed(_replaced):  # a function may be wrapped twice
        new.setdefault(id(each.__self__), new.get(id(each), each))
    holders = gc.get_referrers(*(each.__self__ for each in _replaced))
    for holder in holders:
        _rebind_in(holder, new)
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


def _rebind_in(holder: object, new: dict[int, MethodType]) -> None:
    if isinstance(holder, CellType):
        holder.cell_contents = new[id(holder.cell_contents)]
    elif type(holder) is staticmethod:
        staticmethod.__init__(holder, new[id(holder.__func__)])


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
        self._name = name
        self._patch = patch
        self._is_finding = False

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
