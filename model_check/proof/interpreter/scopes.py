"""Resolves names for the symbolic interpreter, as Python does: locals, closures, globals,
built-ins.

Each interpreted call gets a `NameScope`. It maps a local name to a *cell*, whose value is kept by
the machine (`machine`), so that the two sides of a branch can assign to it and be merged
afterwards. `bind` matches the arguments of a call to the parameters.
"""

import ast
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field
from types import FunctionType

from model_check.proof.interpreter import mixins
from model_check.proof.interpreter.machine import SourceLine, SymbolicMachine
from model_check.proof.interpreter.sequences import fixed
from model_check.proof.interpreter.values import (
    UNSET,
    OutsideSubset,
    StoreCell,
    SymArguments,
    SymKeywords,
    SymSequence,
    SymValue,
    lifted,
    lifted_global,
)


@dataclass(eq=False, slots=True)
class NameScope:
    """The variables of one call of a function, or of one element of a comprehension."""

    machine: SymbolicMachine
    function: FunctionType
    """The function whose source contains this scope, and which supplies globals and closure
    cells."""
    parent: NameScope | None = None
    cells: dict[str, StoreCell] = field(default_factory=dict)
    is_captured: bool = False
    """Whether a closure or a generator may read it after the call has returned."""

    def open(self, names: Iterable[str], values: Mapping[str, SymValue]) -> NameScope:
        """Make its variables. Those without a value are unset."""
        self.cells = {name: StoreCell() for name in sorted(names)}
        own = {cell: values.get(name, UNSET) for name, cell in self.cells.items()}
        self.machine.store = {**self.machine.store, **own}
        return self

    def close(self) -> None:
        """Drop its variables, unless they may still be read."""
        if not self.is_captured:
            store = dict(self.machine.store)
            for cell in self.cells.values():
                del store[cell]
            self.machine.store = store

    def inner(self, names: Iterable[str], values: Mapping[str, SymValue]) -> NameScope:
        """A scope within this one."""
        return NameScope(self.machine, self.function, self).open(names, values)

    def at(self, node: ast.stmt | ast.expr | ast.pattern) -> None:
        """Set the machine's current line to that of ``node``. Within `mixins`, the caller's line is
        kept."""
        if self.function.__module__ != mixins.__name__:
            self.machine.line = SourceLine(self.function.__code__.co_filename, node.lineno)

    def assign(self, name: str, value: SymValue) -> None:
        """Change a local variable."""
        if name not in self.cells:
            raise OutsideSubset(f"this assignment to {name}")
        self.machine.put(self.cells[name], value)

    def lookup(self, name: str) -> SymValue:
        """The value of a name."""
        if name in self.cells:
            return self.machine.get(self.cells[name])
        if self.parent is not None:
            return self.parent.lookup(name)
        function = self.function
        if name in function.__code__.co_freevars and function.__closure__:
            cell = function.__closure__[function.__code__.co_freevars.index(name)]
            try:
                return lifted(cell.cell_contents)
            except ValueError:
                raise OutsideSubset(f"the name {name}, which is unset") from None
        for names in (function.__globals__, function.__builtins__):
            if name in names:
                return lifted_global(names[name])
        raise OutsideSubset(f"the name {name}, which is not defined")


def bind(
    declared: ast.arguments,
    defaults: Sequence[SymValue],
    keyword_defaults: Mapping[str, SymValue],
    arguments: SymArguments,
) -> dict[str, SymValue]:
    """The value of each parameter in a call."""
    names = [each.arg for each in (*declared.posonlyargs, *declared.args)]
    given = fixed(arguments.positional[: len(names)])
    rest = arguments.positional[len(names) :]
    if given is None or (rest and declared.vararg is None):
        raise OutsideSubset("a call with too many arguments, or an unknown number of them")
    bound = dict(zip(names, given, strict=False))
    others = dict(arguments.keywords)
    optional = {**dict(zip(reversed(names), reversed(defaults), strict=False)), **keyword_defaults}
    for name in (each.arg for each in (*declared.args, *declared.kwonlyargs)):
        if name in others and name in bound:
            raise OutsideSubset(f"a call with two values for {name}")
        if name in others:
            bound[name] = others.pop(name)
    bound = optional | bound
    if len(bound) != len(names) + len(declared.kwonlyargs) or (others and not declared.kwarg):
        raise OutsideSubset("a call whose arguments are not those of the function")
    if declared.vararg:
        bound[declared.vararg.arg] = SymSequence(rest)
    if declared.kwarg:
        bound[declared.kwarg.arg] = SymKeywords(others)
    return bound
