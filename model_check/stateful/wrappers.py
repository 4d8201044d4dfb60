"""Finds the `Variant` of a step function that may be decorated.

A decorator of another module hides the module that declares the variant. Without the variant, a
test would leave out the user's own properties, and still pass.
"""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import partial
from inspect import isfunction, ismethod
from typing import Any

from model_check.raft.variants import variant_in
from raft_ref.support.signatures import signature_of
from spec import Variant


def variant_behind(step: object) -> Variant:
    """The variant of the module of ``step``, or else of the nearest function that it wraps. It is
    empty if there is none. A function that is only called by a global name, or kept in a
    collection, does not count as wrapped.

    Raises:
        ValueError: if equally near functions have different variants, or one is misnamed.
    """
    layer, seen = [step], {id(step)}
    while layer:
        declared = _variants_by_module(layer)
        if len({id(each) for each in declared.values()}) > 1:
            modules = " and ".join(sorted(declared))
            raise ValueError(f"step wraps the variants of {modules}: choose one with variant=")
        if declared:
            return next(iter(declared.values()))
        layer = [inner for each in layer for inner in _wrapped_by(each) if id(inner) not in seen]
        seen.update(map(id, layer))
    return Variant()


def _variants_by_module(callables: Iterable[object]) -> dict[str, Variant]:
    declared = {}
    for function in filter(isfunction, callables):
        module = function.__globals__.get("__name__", "step")  # wraps overwrites __module__
        if (variant := variant_in(function.__globals__, module)) != Variant():
            declared[module] = variant
    return declared


def _wrapped_by(wrapper: Any) -> Iterator[object]:
    """The callables to which ``wrapper`` may pass on a step."""
    if isinstance(wrapper, partial):
        yield wrapper.func
    elif ismethod(wrapper):
        yield wrapper.__func__
    elif isfunction(call := type(wrapper).__call__):
        yield call
    yield from filter(_takes_a_step, _held_by(wrapper))


def _held_by(wrapper: Any) -> Iterator[object]:
    """The attributes, bound arguments and enclosed variables of a callable."""
    owner = wrapper.__self__ if ismethod(wrapper) else wrapper
    yield from getattr(owner, "__dict__", {}).values()
    yield from (getattr(owner, name, None) for name in getattr(owner, "__slots__", ()))
    if isinstance(wrapper, partial):
        yield from (*wrapper.args, *wrapper.keywords.values())
    elif isfunction(wrapper):
        yield from (*(wrapper.__defaults__ or ()), *(wrapper.__kwdefaults__ or {}).values())
        for cell in wrapper.__closure__ or ():
            with suppress(ValueError):  # the variable is not bound yet
                yield cell.cell_contents


def _takes_a_step(value: Any) -> bool:
    try:
        signature_of(value).bind("config", "state", "event")
    except TypeError, ValueError:
        return False
    return True
