"""The way in: a machine that can call the functions and classes of a program.

>>> from model_check.symbolic.terms import SymFunction
>>> from model_check.symbolic.values import lifted
>>> x = SymFunction("x")()
>>> new_machine().call(lifted(max), x, x + 1) is x + 1
True
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from functools import cache, partial
from inspect import Signature, signature
from types import FunctionType

from model_check.symbolic.expressions import YIELDED, called
from model_check.symbolic.library import LIBRARY, with_arguments
from model_check.symbolic.machine import SymbolicMachine
from model_check.symbolic.objects import construct
from model_check.symbolic.scopes import NameScope, bind
from model_check.symbolic.sequences import fixed
from model_check.symbolic.source import definition_of, facts_of
from model_check.symbolic.statements import run_body
from model_check.symbolic.terms import ZERO, Sym
from model_check.symbolic.values import (
    OutsideSubset,
    SymArguments,
    SymOpaque,
    SymSequence,
    SymValue,
    lifted,
)

DEEPEST_CALLS = 20_000
"""A call of the program takes some dozens of the interpreter's, and terms are nested deeply."""


def new_machine(expected: tuple[type, ...] = (), horizon: Sym = ZERO) -> SymbolicMachine:
    """A machine at the start of an interpretation; see `SymbolicMachine`."""
    sys.setrecursionlimit(max(sys.getrecursionlimit(), DEEPEST_CALLS))
    return SymbolicMachine(_call_constant, expected, horizon)


def _call_constant(machine: SymbolicMachine, thing: object, arguments: SymArguments) -> SymValue:
    if callable(thing) and type(thing).__hash__ is not None and thing in LIBRARY:
        return _call_library(machine, thing, arguments)
    if isinstance(thing, type) and issubclass(thing, BaseException):
        return _exception(thing, arguments)
    if isinstance(thing, type):
        return construct(machine, thing, arguments)
    if type(thing) is partial:
        named = {name: lifted(each) for name, each in thing.keywords.items()}
        function = with_arguments(machine, lifted(thing.func), *map(lifted, thing.args), **named)
        return machine.apply(function, arguments)
    home = str(getattr(thing, "__module__", "")).partition(".")[0]
    if not isinstance(thing, FunctionType) or home in sys.stdlib_module_names:
        raise OutsideSubset(f"a call of {getattr(thing, '__qualname__', type(thing).__name__)}")
    return _call_function(machine, thing, arguments)


def _call_function(
    machine: SymbolicMachine, function: FunctionType, arguments: SymArguments
) -> SymValue:
    machine.called.add(function)
    node = definition_of(function.__code__)
    defaults = [lifted(each) for each in function.__defaults__ or ()]
    named = {name: lifted(each) for name, each in (function.__kwdefaults__ or {}).items()}
    values = bind(node.args, defaults, named, arguments)
    scope = NameScope(machine, function).open({*facts_of(node).names, YIELDED}, values)
    return called(scope, node, partial(run_body, node))


@cache
def _signature(function: Callable[..., object]) -> Signature:
    return signature(function)


def _accepts(
    function: Callable[..., object], given: list[SymValue], arguments: SymArguments
) -> bool:
    try:
        _signature(function).bind(None, *given, **arguments.keywords)
    except TypeError:
        return False
    return True


def _call_library(machine: SymbolicMachine, thing: object, arguments: SymArguments) -> SymValue:
    given = fixed(arguments.positional)
    if given is None and thing in (min, max) and len(fixed(arguments.positional[:2]) or ()) == 2:
        given = [SymSequence(arguments.positional)]
    if given is None or not _accepts(LIBRARY[thing], given, arguments):
        raise OutsideSubset(f"{getattr(thing, '__name__', thing)} with these arguments")
    return LIBRARY[thing](machine, *given, **arguments.keywords)


def _exception(kind: type[BaseException], arguments: SymArguments) -> SymValue:
    """The constructor of an exception is not interpreted: only its class matters."""
    given, init = fixed(arguments.positional), kind.__init__
    if given is None or not (
        _accepts(init, given, arguments)
        if isinstance(init, FunctionType)
        else not arguments.keywords
    ):
        raise OutsideSubset(f"{kind.__name__} with these arguments")
    return SymOpaque("an exception", error=kind)
