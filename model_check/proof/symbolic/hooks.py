"""The functions that rewritten code calls. It finds this module as the built-in name `NAME`."""

import builtins
import sys
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from inspect import unwrap
from types import FunctionType, SimpleNamespace
from typing import Any

from model_check.proof.symbolic.branches import Signal
from model_check.proof.symbolic.built_ins import attribute_by_name
from model_check.proof.symbolic.calls import (
    call_with_all,
    call_with_items,
    callee,
    class_of,
    require_followed,
)
from model_check.proof.symbolic.class_patterns import require_plain_patterns
from model_check.proof.symbolic.classes import defined, guard_again, is_rewritten, prepare_class
from model_check.proof.symbolic.descriptions import ATOMS
from model_check.proof.symbolic.execution import MOST_STATEMENTS, RUN
from model_check.proof.symbolic.handlers import (
    Handling,
    caught,
    context,
    handling_by,
    raised,
    require_context_manager,
)
from model_check.proof.symbolic.identities import identical
from model_check.proof.symbolic.import_orders import in_order
from model_check.proof.symbolic.intermediates import noted
from model_check.proof.symbolic.iteration import (
    Body,
    Generated,
    Producer,
    as_generated,
    checked,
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
    item,
    losing_attribute,
    losing_item,
    new_set,
    spliced,
    uncalled,
    union,
    with_writable_attribute,
    writable,
)
from model_check.proof.symbolic.orders import container_of, require_order, require_plain_mapping
from model_check.proof.symbolic.paths import Place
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
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.texts import formatted, modulo

__all__ = [
    "Counted",
    "Followed",
    "Handling",
    "IsFalse",
    "IsNone",
    "IsTrue",
    "Open",
    "Producer",
    "attribute",
    "attributes",
    "call_with_all",
    "call_with_items",
    "callee",
    "caught",
    "class_of",
    "context",
    "defined",
    "each",
    "formatted",
    "handling_by",
    "identical",
    "in_order",
    "in_place",
    "is_in",
    "item",
    "losing_attribute",
    "losing_item",
    "modulo",
    "new_set",
    "noted",
    "opened",
    "ordered_within",
    "raised",
    "repeat",
    "require_context_manager",
    "require_followed",
    "require_plain_mapping",
    "require_plain_patterns",
    "sequence",
    "spliced",
    "uncalled",
    "union",
    "unpacked",
    "with_ordered_parts",
    "with_writable_attribute",
    "writable",
]

_BUILT_INS = dict(vars(builtins))
_SHOWING = ("__format__", "__repr__", "__str__")
NAME = "__symbolic__"
BREAK = Signal.BREAK
run = RUN
new_slice = slice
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


def built_in(function: Any, name: str) -> Any:
    """The built-in function that the rewriting has taken a name for."""
    if function is not _BUILT_INS[name]:
        RUN.refuse("a function of your own with the name of a built-in one", "Give it another.")
    return function


def getter_of_callee(function: Any) -> Any:
    """The replacement for the first call in ``getattr(thing, name)(...)``."""
    return attribute_by_name if function is _BUILT_INS["getattr"] else callee(function)


def shown_now(field: tuple[Any, str, Any]) -> tuple[Any, str, Any]:
    """A field of an f-string, as a text unless it makes no difference when it is shown."""
    value, _, specification = field
    if type(value) is Choice:
        kinds = {type(option.value) for _, option in value.one_of.options}
        is_plain = not any(is_rewritten(getattr(kind, it)) for kind in kinds for it in _SHOWING)
    else:
        is_plain = type(value) is Number or type(value) in ATOMS
    can_wait = is_plain and type(specification) is str and not specification
    return field if can_wait else (formatted(field), "", "")


def native(iterable: Any) -> Any:
    """The iterable of a loop that Python runs itself."""
    require_restorable(iterable)
    is_hashed = issubclass(type(container_of(require_order(iterable))), dict | set)
    return checked(iterable) if is_hashed else as_generated(iterable)


def change_variable(closure: FunctionType) -> None:
    """Note that the variable in the closure of a function is about to be assigned."""
    for cell in closure.__closure__ or ():
        RUN.require_writable(cell)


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
    guard_again(names)
    for value in [*names.values()]:
        is_own = isinstance(value, type) and value.__module__ == names.get("__name__")
        # The answer is not cached yet, since a later module may still change the class.
        if is_own and RUN.models and unwrap(is_transparent)(value):
            prepare_class(value)
    for listener in LOADED:
        listener(names)
