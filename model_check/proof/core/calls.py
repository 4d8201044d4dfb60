"""Tests that the formulas made from a piece of Python code say what that code really does.

The proof runs the Raft core symbolically, which gives its result as formulas over unknown inputs.
An `InterpretedCall` keeps these beside the real function. Given concrete arguments,
`InterpretedCall.agrees` evaluates the formulas, calls the function, and compares the results.
`cross_check` does that for every part of the proof, since a bug in the interpreter would make the
proof worthless.
"""

import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, fields, is_dataclass
from functools import partial
from itertools import islice, permutations
from random import Random
from typing import Any

from model_check.proof.core.shapes import BEFORE_ENTRIES
from model_check.proof.interpreter.binders import subterms
from model_check.proof.interpreter.concrete import ConcreteValues
from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.objects import ORDER
from model_check.proof.interpreter.sequences import as_dict
from model_check.proof.interpreter.terms import SERVERS, TRUE, Sym, SymFunction, conjuncts
from model_check.proof.interpreter.values import (
    TEXT_LENGTH,
    SequencePart,
    Stretch,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    children,
    number_of,
    options_of,
    text_of,
)
from raft_ref import MalformedEvent

# The outcome for arguments that reach a construct which the interpreter does not support.
_REFUSED = object()
# After a disagreement, sets are tried in this many orders of each of two kinds, with all numbers
# below `_SMALL` among their possible members.
_ORDERS = 120
_SMALL = 24

type _Put = Callable[[Sym, tuple[int, ...], object], None]
type _Order = Callable[[SymFunction, tuple[int, ...]], int]
"""Gives the rank of a set's member, which is the first key, in one iteration over that set."""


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

    def fitting(self, arguments: Sequence[object]) -> Valuation | None:
        """The values with which the ``inputs`` stand for these ``arguments``; None if there are
        none."""
        try:
            valuation = valuation_of(self.inputs, arguments)
            found = [*map(ConcreteValues(valuation).of, self.inputs)]
        except AttributeError, StopIteration, TypeError, ValueError:  # they have other types
            return None
        return valuation if is_same(found, [*arguments]) else None

    def agrees(self, arguments: Sequence[object], valuation: Valuation | None = None) -> bool:
        """Whether the formulas give what Python does with these ``arguments``, for some order of
        the sets. A caller that has their ``valuation`` may pass it."""
        valuation = valuation or valuation_of(self.inputs, arguments)
        try:
            real = self.real(*arguments)
        except MalformedEvent:
            real = MalformedEvent.__name__
        except Exception as error:
            real = type(error).__name__
        if is_same(self._outcome(valuation), real):
            return True
        # A set may have other numbers than those of servers, and formulas leave its order open.
        numbers = self._near_numbers(arguments)
        others = (
            valuation_of(self.inputs, arguments, numbers, each)
            for each in (None, *_orders(valuation.servers))
        )
        return any(is_same(self._outcome(each), real) for each in others)

    def _outcome(self, valuation: Valuation) -> object:
        """The result, the name of an exception, or `_REFUSED`."""
        for each in self.machine.mishaps:
            if valuation.value(each.when):
                return _REFUSED if each.is_refusal else each.what
        if not valuation.value(self.returns):
            return MalformedEvent.__name__
        try:
            return ConcreteValues(valuation).of(self.result)
        except ValueError as error:  # a constructor refuses what the formulas have made
            return str(error)

    def _near_numbers(self, arguments: Sequence[object]) -> set[int]:
        conditions = [each.condition for each in self.machine.branches]
        terms = subterms([*conditions, *_terms_in(self.result)], lambda _: True)
        constants = [each.data for each in terms if each.op == "number"]
        constants += (each.data[0] for each in terms if each.op == "sum")
        known = {*map(abs, constants), *map(int, re.findall(r"-?\d+", repr(arguments)))}
        return {*range(_SMALL), *(each + step for each in known for step in (-1, 0, 1))}


def is_same(one: Any, other: Any) -> bool:
    """Whether two values are equal, and all their parts have the same classes. For ``==``, True is
    1, a set is a frozenset, and a class may decide otherwise."""
    if type(one) is not type(other):
        return False
    if is_dataclass(one):
        return all(is_same(getattr(one, it.name), getattr(other, it.name)) for it in fields(one))
    if isinstance(one, set | frozenset):
        return bool(one == other) and is_same(sorted(one), sorted(other))
    if isinstance(one, tuple | list):
        return len(one) == len(other) and all(map(is_same, one, other, strict=True))
    return bool(one == other)


def _orders(members: Sequence[int]) -> Iterator[_Order]:
    """Yield orders for sets of these members: first those that all iterations share."""

    def shared(ranks: dict[int, int], _: SymFunction, keys: tuple[int, ...]) -> int:
        return ranks.get(keys[0], len(ranks))

    def separate(seed: int, function: SymFunction, keys: tuple[int, ...]) -> int:
        return Random(f"{seed} {function.name} {keys}").getrandbits(32)  # noqa: S311

    for each in (frozenset(members), *islice(permutations(members), _ORDERS)):
        yield partial(shared, {member: rank for rank, member in enumerate(each)})
    yield from (partial(separate, seed) for seed in range(_ORDERS))


def _terms_in(value: SymValue | SequencePart) -> Iterator[Sym]:
    if isinstance(value, Sym):
        yield value
    for each in children(value):
        yield from _terms_in(each)


def valuation_of(
    inputs: Sequence[SymValue],
    arguments: Sequence[object],
    members: Iterable[int] = (),
    order: _Order | None = None,
) -> Valuation:
    """Return the value of each unknown of ``inputs`` in concrete ``arguments``; other unknowns are
    0. Sets may have further ``members``. Their elements ascend, unless there is an ``order``."""
    tables: dict[SymFunction, dict[tuple[int, ...], int]] = defaultdict(dict)
    servers = set(members)

    def put(unknown: Sym, keys: tuple[int, ...], value: Any) -> None:
        tables[unknown.data][keys] = number_of(value) if isinstance(value, str) else value
        if unknown.data.domains[-1:] == (SERVERS,):
            servers.add(keys[-1])

    def read(function: SymFunction, keys: tuple[int, ...]) -> int:
        if function is TEXT_LENGTH:
            return len(text_of(keys[0]) or "")
        if order and function.name.endswith(f" {ORDER}"):
            return order(function, keys)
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
    """As `_assign`, for a value that may be a tuple, whose keys start at ``low``, or a map."""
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
