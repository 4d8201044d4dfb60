"""Compares the interpreter's result for a call with Python's own, to test the interpreter.

No proof depends on this module.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, TypeAlias

from model_check.proof.core.shapes import BEFORE_ENTRIES
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.sequences import as_dict
from model_check.proof.interpreter.terms import SERVERS, TRUE, Sym, SymFunction, conjuncts
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    Stretch,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    number_of,
    options_of,
    text_of,
)

_Put: TypeAlias = Callable[[Sym, tuple[int, ...], object], None]


@dataclass(frozen=True, slots=True)
class InterpretedCall:
    """The code of a case, on arbitrary inputs."""

    inputs: tuple[SymValue, ...]
    lengths: Sequence[Sym]
    """The lengths of the outermost tuples among the inputs."""
    ids: Sequence[Sym]
    """The inputs that name a server."""
    machine: SymbolicMachine
    result: SymValue
    real: Callable[..., object]
    """The same code, on concrete arguments in place of ``inputs``."""
    returns: Sym = TRUE

    def agrees(self, arguments: Sequence[object]) -> bool:
        """Whether the interpreter's result for these ``arguments`` equals Python's result."""
        valuation = valuation_of(self.inputs, arguments)
        return bool(valuation.value(self.returns)) and (
            ConcreteValues(valuation).of(self.result) == self.real(*arguments)
        )


def valuation_of(inputs: Sequence[SymValue], arguments: Sequence[object]) -> Valuation:
    """Return the value of each unknown of ``inputs`` in concrete ``arguments``; other unknowns are
    0."""
    tables: dict[SymFunction, dict[tuple[int, ...], int]] = defaultdict(dict)
    servers = set()

    def put(unknown: Sym, keys: tuple[int, ...], value: Any) -> None:
        tables[unknown.data][keys] = number_of(value) if isinstance(value, str) else value
        if unknown.data.domains[-1:] == (SERVERS,):
            servers.add(keys[-1])

    def read(function: SymFunction, keys: tuple[int, ...]) -> int:
        if function is TEXT_LENGTH:
            return len(text_of(keys[0]) or "")
        return tables[function].get(keys, 0)

    for value, thing in zip(inputs, arguments, strict=True):
        _assign_field(value, thing, put, (), 0)
    return Valuation(read, sorted(servers))


def _assign(value: SymValue, thing: Any, put: _Put, *keys: int) -> None:
    """Call ``put`` for each unknown in ``value``, with the unknown's arguments and its value in the
    concrete ``thing``."""
    match value:
        case Sym(op="apply") | SymText(Sym(op="apply")):
            put(value if isinstance(value, Sym) else value.number, keys, thing)
        case SymSet(member=Sym(op="apply")):
            for each in thing:
                put(value.member, (*keys, each), True)
        case SymObject():
            for name, field in value.fields.items():
                before = getattr(thing, BEFORE_ENTRIES.get(value.kind, ""), -1)
                _assign_field(field, getattr(thing, name), put, keys, before + 1)
        case _ if len(options := options_of(value)) > 1:
            kind = type(thing) if hasattr(thing, "__dataclass_fields__") else None
            when, option = next(
                (when, it)
                for when, it in options
                if (it is None) == (thing is None) and getattr(it, "kind", None) is kind
            )
            for each in conjuncts(when):
                put(~each if each.op == "not" else each, keys, each.op != "not")
            _assign(option, thing, put, *keys)
        case _:
            pass


def _assign_field(
    field: SymValue,
    thing: Any,
    put: _Put,
    keys: tuple[int, ...],
    low: int,
) -> None:
    if not isinstance(field, SymSequence):
        _assign(field, thing, put, *keys)
        return
    for part in field.parts:
        assert isinstance(part, Stretch)
        if part.span is not None:
            size = subterms([part.span[1] - part.span[0]], lambda _: True)
            put(next(each for each in size if each.op == "apply"), keys, len(thing))
            for key, each in enumerate(thing, start=low):
                _assign(part.value, each, put, *keys, key)
            continue
        for key, number in thing:
            put(part.when, (*keys, key), True)
            _assign(as_dict(field).value, number, put, *keys, key)
