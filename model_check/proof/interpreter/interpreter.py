"""The entry point: `new_machine` creates an interpreter that calls Python functions and classes
with symbolic arguments.

>>> from model_check.proof.interpreter.terms import SymFunction
>>> from model_check.proof.interpreter.values import lifted
>>> x = SymFunction("x")()
>>> new_machine().call(lifted(max), x, x + 1) is x + 1
True
"""

import ast
import sys
from collections.abc import Callable
from functools import cache, partial
from inspect import Signature
from types import BuiltinFunctionType, FunctionType

from model_check.proof.interpreter.classes import is_standard, is_unique
from model_check.proof.interpreter.expressions import YIELDED, called
from model_check.proof.interpreter.library import LIBRARY, with_arguments
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.objects import construct, require_readable
from model_check.proof.interpreter.scopes import NameScope, bind
from model_check.proof.interpreter.sequences import fixed
from model_check.proof.interpreter.source import definition_of, facts_of
from model_check.proof.interpreter.statements import run_body
from model_check.proof.interpreter.terms import ZERO, Sym
from model_check.proof.interpreter.values import (
    OutsideSubset,
    SymArguments,
    SymOpaque,
    SymSequence,
    SymValue,
    lifted,
)
from raft_ref.support.signatures import signature_of

DEEPEST_CALLS = 20_000
"""The recursion limit that the interpreter needs. One interpreted call takes dozens of Python
frames, and terms are nested deeply."""


def new_machine(expected: tuple[type, ...] = (), horizon: Sym = ZERO) -> SymbolicMachine:
    """A machine at the start of an interpretation; see `SymbolicMachine`."""
    sys.setrecursionlimit(max(sys.getrecursionlimit(), DEEPEST_CALLS))
    return SymbolicMachine(_call_constant, expected, horizon)


def _call_constant(machine: SymbolicMachine, thing: object, arguments: SymArguments) -> SymValue:
    if (is_unique(thing) or type(thing) is BuiltinFunctionType) and thing in LIBRARY:
        return _call_library(machine, thing, arguments)
    if isinstance(thing, type) and issubclass(thing, BaseException):
        return _exception(thing, arguments)
    if isinstance(thing, type) and not is_standard(thing):
        return construct(machine, thing, arguments)
    if type(thing) is partial:
        named = {name: lifted(each) for name, each in thing.keywords.items()}
        function = with_arguments(machine, lifted(thing.func), *map(lifted, thing.args), **named)
        return machine.apply(function, arguments)
    if not isinstance(thing, FunctionType) or is_standard(thing):
        name = getattr(thing, "__qualname__", type(thing).__name__)
        raise OutsideSubset(f"a call of {name}: write it out with loops and comparisons")
    return _call_function(machine, thing, arguments)


def _call_function(
    machine: SymbolicMachine, function: FunctionType, arguments: SymArguments
) -> SymValue:
    node = definition_of(function.__code__)
    defaults = [lifted(each) for each in function.__defaults__ or ()]
    named = {name: lifted(each) for name, each in (function.__kwdefaults__ or {}).items()}
    if (summary := machine.summaries.get(function)) is None:
        machine.called.add(function)  # also if the arguments do not fit
    values = bind(node.args, defaults, named, arguments)
    # A summary, which is proved separately, may stand in for the body.
    if summary is not None:
        given = [values[each.arg] for each in (*node.args.posonlyargs, *node.args.args)]
        if len(given) == len(values) and (run := summary(given)) is not None:
            return run()
    machine.called.add(function)
    scope = NameScope(machine, function).open({*facts_of(node).names, YIELDED}, values)
    return called(scope, node, partial(run_body, node))


@cache
def _signature(function: Callable[..., object]) -> Signature:
    return signature_of(function)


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
    has_two = len(fixed(arguments.positional[:2]) or ()) == 2
    # ``max(a, b, *rest)`` has an unknown number of arguments, so it is read as ``max`` of a tuple.
    if given is None and thing in (min, max) and has_two and "default" not in arguments.keywords:
        given = [SymSequence(arguments.positional)]
    if given is None or not _accepts(LIBRARY[thing], given, arguments):
        keywords = f", such as {min(arguments.keywords)}" if arguments.keywords else ""
        raise OutsideSubset(f"{getattr(thing, '__name__', thing)} with these arguments{keywords}")
    return LIBRARY[thing](machine, *given, **arguments.keywords)


def _exception(kind: type[BaseException], arguments: SymArguments) -> SymValue:
    """The constructor of an exception is not interpreted: only its class matters."""
    require_readable(kind)
    if not _only_stores_arguments(kind):
        raise OutsideSubset(
            f"{kind.__name__}, whose constructor does more than store its arguments: remove it"
        )
    given = fixed(arguments.positional)
    init = kind.__init__
    if given is None or not (
        _accepts(init, given, arguments)
        if isinstance(init, FunctionType)
        else not arguments.keywords
    ):
        raise OutsideSubset(f"{kind.__name__} with these arguments")
    return SymOpaque("an exception", error=kind)


def _only_stores_arguments(kind: type) -> bool:
    own = [vars(each) for each in kind.__mro__ if each.__module__ != "builtins"]
    inits = [each["__init__"] for each in own if "__init__" in each]
    return len(inits) <= 1 and all(_is_plain_init(kind, each) for each in inits)


def _is_plain_init(kind: type, init: FunctionType) -> bool:
    node = definition_of(init.__code__)
    code = init.__code__
    if not code.co_argcount or "super" in (*init.__globals__, *code.co_varnames, *code.co_freevars):
        return False
    own = code.co_varnames[0]

    def is_given(value: ast.expr) -> bool:
        return isinstance(value, ast.Constant) or getattr(value, "id", "") in facts_of(node).names

    def is_plain(statement: ast.stmt) -> bool:
        match statement:
            case ast.Assign([ast.Attribute(ast.Name(owner), name)], value):
                return owner == own and not hasattr(kind, name) and is_given(value)
            case ast.Expr(ast.Call(function, given, [])):
                return ast.unparse(function) == "super().__init__" and all(map(is_given, given))
            case _:
                return isinstance(statement, ast.Expr) and is_given(statement.value)

    return isinstance(node, ast.FunctionDef) and all(map(is_plain, node.body))
