"""All that rewritten code calls. It finds this module as the built-in name `NAME`."""

import sys
import threading
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from types import BuiltinFunctionType, FunctionType, SimpleNamespace
from typing import Any

from model_check.proof.symbolic.branches import Signal
from model_check.proof.symbolic.calls import call_with_items, callee
from model_check.proof.symbolic.class_patterns import require_plain_patterns
from model_check.proof.symbolic.classes import prepare_class
from model_check.proof.symbolic.errors import accepted, real_call
from model_check.proof.symbolic.execution import MOST_STATEMENTS, RUN, Place
from model_check.proof.symbolic.identities import identical
from model_check.proof.symbolic.intermediates import noted
from model_check.proof.symbolic.iteration import (
    Body,
    Generated,
    Producer,
    as_generated,
    each,
    opened,
    repeat,
    require_restorable,
)
from model_check.proof.symbolic.lists import sequence
from model_check.proof.symbolic.objects import is_transparent
from model_check.proof.symbolic.operations import (
    attribute,
    attributes,
    in_place,
    is_in,
    is_stand_in,
    item,
    new_set,
    spliced,
    with_writable_attribute,
    writable,
)
from model_check.proof.symbolic.orders import require_order
from model_check.proof.symbolic.patterns import (
    Counted,
    Followed,
    IsFalse,
    IsNone,
    IsTrue,
    Open,
    ordered_within,
    unpacked,
    with_ordered_parts,
)
from model_check.proof.symbolic.primitives import is_caught, refuse_waiting
from model_check.proof.symbolic.scalars import decided
from model_check.proof.symbolic.texts import formatted, modulo

__all__ = [
    "Counted",
    "Followed",
    "IsFalse",
    "IsNone",
    "IsTrue",
    "Open",
    "Producer",
    "attribute",
    "attributes",
    "call_with_items",
    "callee",
    "each",
    "formatted",
    "identical",
    "in_place",
    "is_in",
    "item",
    "modulo",
    "new_set",
    "noted",
    "opened",
    "ordered_within",
    "repeat",
    "require_order",
    "require_plain_patterns",
    "sequence",
    "spliced",
    "unpacked",
    "with_ordered_parts",
    "with_writable_attribute",
    "writable",
]

_LOCKS = (threading.Lock, type(threading.RLock()))
_COLLECTIONS = (dict, frozenset, list, set, tuple)
NAME = "__symbolic__"
BREAK = Signal.BREAK
run = RUN
new_slice = slice
class_of = type
anything = object
module_names = globals
LOADED: list[Callable[[dict[str, Any]], None]] = []
"""Each gets the globals of every module that is rewritten, once that has run."""


def at(place: Place) -> None:
    """Note that a statement begins."""
    if place[0] not in RUN.own_files:
        RUN.path.places[place] = None
    RUN.statements += 1
    if RUN.statements > MOST_STATEMENTS:
        RUN.refuse("a loop that does not seem to end", "Look at its condition.")


def boxed(value: object) -> SimpleNamespace:
    """An object with this ``value``. A pattern may name a value only as an attribute."""
    return SimpleNamespace(value=value)


def new_tuple(items: list[Any]) -> Any:
    """A tuple with these `ListStore.items`."""
    return sequence(items, tuple)


def generated(source: Any, producer: Callable[[Any, Body], Any]) -> Generated:
    """A generator expression. ``producer`` passes its elements for an iterable to a body."""
    return Generated(lambda body: producer(source, body))


def collected(kind: str, elements: Generated) -> Any:
    """A comprehension of a ``list``, a ``set`` or a ``dict``."""
    return getattr(RUN.models, f"to_{kind}")(elements)


def built_in(function: Any) -> Any:
    """A function such as `sum`, of which `variables` expects that it keeps no generator."""
    if type(function) is not BuiltinFunctionType and function not in _COLLECTIONS:
        RUN.refuse("a function of your own with the name of a built-in one", "Give it another.")
    return function


def native(iterable: Any) -> Any:
    """The iterable of a loop that Python runs itself."""
    require_restorable(iterable)
    return as_generated(require_order(iterable))


def change_variable(closure: FunctionType) -> None:
    """Note that the variable in the closure of a function is about to be assigned."""
    for cell in closure.__closure__ or ():
        RUN.require_writable(cell)


def caught(kinds: Any = BaseException) -> Any:
    """The classes for an ``except`` clause, which must not take an interruption."""
    error = sys.exc_info()[1]
    return BaseException if error is not None and is_caught(error, kinds) else ()


@contextmanager
def handling() -> Iterator[None]:
    """Within this, an exception may be caught."""
    RUN.handlers += 1
    try:
        yield
    finally:
        RUN.handlers -= 1


def raised(error: Any) -> Any:
    """The exception of a ``raise`` statement."""
    error = decided(error) if is_stand_in(error) else error
    if isinstance(error, type) and issubclass(error, BaseException):
        error = real_call(callee(error))
    return accepted(error, sys._getframe(1).f_code) if isinstance(error, BaseException) else error


def context(manager: Any) -> Any:
    """The context manager of a ``with`` statement."""
    kind = type(manager)
    if issubclass(kind, RUN.models.Lock):  # it catches no exception
        return manager
    if kind in _LOCKS:
        return _holding(manager)
    if not is_transparent(kind):
        RUN.refuse(f"`with` on a {kind.__qualname__}", "Let the adapter put a plain object there.")
    require_restorable(vars(manager).get("gen") if kind.__module__ == "contextlib" else None)
    return _handled_by(manager)


@contextmanager
def _holding(lock: Any) -> Iterator[bool]:
    """Hold a real lock, which all servers share."""
    if not lock.acquire(blocking=False):
        refuse_waiting()
    try:
        yield True
    finally:
        lock.release()


@contextmanager
def _handled_by(manager: Any) -> Iterator[Any]:
    with manager as value, handling():
        yield value


def refuse_import(name: str) -> None:
    """Refuse a module whose code would run in some step, or in none."""
    RUN.refuse(f"the first import of `{name}` by a server", "Import it at the top of a file.")


class _NoNewModules:
    """A finder for `sys.meta_path`. Python asks it only for a module that it has yet to load."""

    @staticmethod
    def find_spec(name: str, *_: object) -> None:
        refuse_import(name)


@contextmanager
def importing() -> Iterator[None]:
    """Within this, only the modules that are loaded may be imported."""
    finder: Any = _NoNewModules()
    sys.meta_path.insert(0, finder)
    try:
        yield
    finally:
        sys.meta_path.remove(finder)


def unsupported(what: str, remedy: str) -> None:
    """Refuse a construct of Python."""
    RUN.refuse(what, remedy)


def loaded(names: dict[str, Any]) -> None:
    """Prepare the classes of a module that has run."""
    for value in [*names.values()]:
        is_own = isinstance(value, type) and value.__module__ == names.get("__name__")
        if is_own and RUN.models and is_transparent(value):
            prepare_class(value)
    for listener in LOADED:
        listener(names)
