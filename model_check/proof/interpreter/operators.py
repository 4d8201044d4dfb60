"""Python's operators on symbolic values: arithmetic, ``in``, subscripts, slices and attributes, and
the methods of lists, sets and dicts.

`expressions` evaluates the operands, and then calls these functions. Symbolic values never change,
so a list is a reference to a *cell* of the interpreter's state, the ``machine``. For example,
``xs.append(x)`` puts a longer sequence into that cell.
"""

import ast
from collections.abc import Callable
from functools import partial
from types import UnionType

from model_check.proof.interpreter.binders import exists
from model_check.proof.interpreter.comparison import as_tuple, equal, is_below
from model_check.proof.interpreter.hashes import require_hashable
from model_check.proof.interpreter.machine import SymbolicMachine
from model_check.proof.interpreter.objects import (
    constant_member,
    elements_of,
    in_any_order,
    member_of,
    special,
    table_of,
    truth,
)
from model_check.proof.interpreter.sequences import (
    as_key,
    as_number,
    as_set,
    at,
    backwards,
    described,
    fixed,
    for_some,
    head,
    length,
    sliced,
    updated,
    with_item,
)
from model_check.proof.interpreter.terms import FALSE, TRUE, ZERO, Sym, term_of
from model_check.proof.interpreter.values import (
    TEXT,
    OutsideSubset,
    PythonRaises,
    Single,
    SymArguments,
    SymCallable,
    SymConstant,
    SymDict,
    SymIterator,
    SymKeywords,
    SymObject,
    SymReference,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    is_plain,
    lifted,
    set_of,
    tuple_of,
)

_CONNECTIVES: dict[type, Callable[[Sym, Sym], Sym]] = {
    ast.BitOr: lambda one, other: one | other,
    ast.BitAnd: lambda one, other: one & other,
    ast.BitXor: lambda one, other: ~one.equals(other),
    ast.Sub: lambda one, other: one & ~other,
}
_SET_METHODS = {"union": ast.BitOr, "intersection": ast.BitAnd, "difference": ast.Sub}
_LARGEST_EXPONENT = 1_000


def held(machine: SymbolicMachine, value: SymValue) -> SymValue:
    """A reference to a new cell with ``value`` if that is a list, set or dict; otherwise
    ``value``."""
    is_mutable = isinstance(value, SymDict) or getattr(value, "kind", None) in (list, set)
    return machine.allocate(value) if is_mutable else value


def binary(machine: SymbolicMachine, operator: type, one: SymValue, other: SymValue) -> SymValue:
    """``one + other``, and the like."""
    return machine.contents([one, other], lambda *both: held(machine, _binary(operator, *both)))


def _binary(operator: type, one: SymValue, other: SymValue) -> SymValue:
    match one, other:
        case SymSequence(), SymSequence() if operator is ast.Add:
            if one.kind is not other.kind or one.kind is range:
                raise PythonRaises(TypeError)
            return SymSequence(one.parts + other.parts, one.kind)
        case SymSet(), SymSet() if operator in _CONNECTIVES:
            first, second = one, other
            return set_of(
                lambda it: _CONNECTIVES[operator](first.has(it), second.has(it)), one.kind
            )
        case SymDict(), SymDict() if operator is ast.BitOr:
            return updated(one, other)
        case SymConstant(type() | UnionType()), SymConstant(type() | UnionType()) if (
            operator is ast.BitOr
        ):
            return SymConstant(one.thing | other.thing)
        case Sym(is_bool=True), Sym(is_bool=True) if operator in _CONNECTIVES.keys() - {ast.Sub}:
            return _CONNECTIVES[operator](one, other)
        case (Sym() | None, Sym() | None):
            return _arithmetic(operator, as_number(one), as_number(other))
        case _:
            name = operator.__name__
            raise OutsideSubset(f"the operator {name} on {described(one)} and {described(other)}")


def _arithmetic(operator: type, one: Sym, other: Sym) -> Sym:
    if operator in (ast.Add, ast.Sub):
        return one + other if operator is ast.Add else one - other
    if operator in (ast.Mult, ast.BitAnd) and other.op != "number":
        one, other = other, one
    # -1 stands for an operand that is not constant, which the tests below refuse.
    constant = other.data if other.op == "number" else -1
    if operator is ast.Mult and other.op == "number":
        return one * constant
    # A mask of low bits is a remainder: ``x & 7`` is ``x % 8``.
    if operator is ast.BitAnd and constant >= 0 and constant & (constant + 1) == 0:
        operator = ast.Mod
        constant = constant + 1
    if operator in (ast.FloorDiv, ast.Mod) and constant > 0:
        return one // constant if operator is ast.FloorDiv else one - one // constant * constant
    if operator in (ast.LShift, ast.RShift) and 0 <= constant <= _LARGEST_EXPONENT:
        return one * (1 << constant) if operator is ast.LShift else one // (1 << constant)
    if operator is ast.Pow and one.op == "number" and 0 <= constant <= _LARGEST_EXPONENT:
        return term_of(one.data**constant)
    if operator is ast.Div:
        raise OutsideSubset("the operator /, whose result is a float: use //, or multiply instead")
    raise OutsideSubset(f"the operator {operator.__name__} on these numbers: it is not linear")


def in_place(
    machine: SymbolicMachine, operator: type, target: SymValue, other: SymValue
) -> SymValue:
    """``target += other``, and the like. A list, set or dict is changed."""

    def run(each: SymValue) -> SymValue:
        if not isinstance(each, SymReference):
            if getattr(each, "kind", None) in (list, set):
                raise OutsideSubset("a change of a list or set that outlives the call")
            return binary(machine, operator, each, other)
        if isinstance(machine.get(each.cell), SymSequence) and operator is ast.Add:
            _change(machine, each, "extend", other)
        else:
            machine.put(each.cell, machine.contents([each, other], partial(_binary, operator)))
        return each

    return machine.cases(target, run)


def contains(machine: SymbolicMachine, container: SymValue, element: SymValue) -> SymValue:
    """``element in container``. `SymbolicMachine.contents` must have resolved both operands."""
    match container := as_tuple(container):
        case SymSet() | SymDict():
            return FALSE if element is None else container.has(as_number(element))
        case SymKeywords() if isinstance(element, SymText):
            container = lifted(tuple(container.values))
        case SymConstant(thing) if type(thing) is dict:
            require_hashable(element)
            container = _keys_of(container)
        case SymObject():
            return truth(machine, special(machine, container, "__contains__", element))
        case SymIterator(methods={"__contains__": own}):
            return machine.call(own, element)
        # A view of a mapping, for which Python may hash the element.
        case SymIterator(is_used=None):
            require_hashable(element)
        case _:
            pass
    return for_some(elements_of(machine, container), lambda each: equal(each, element))


def item(machine: SymbolicMachine, owner: SymValue, index: SymValue) -> SymValue:
    """``owner[index]``. `SymbolicMachine.contents` must have resolved both operands."""
    if isinstance(owner := as_tuple(owner), SymDict):
        machine.throw_if(~owner.has(as_key(index)), KeyError)
        return owner.at(as_key(index))
    if isinstance(owner, SymConstant) and type(owner.thing) is dict:
        require_hashable(index)
        found = [(equal(lifted(key), index), value) for key, value in owner.thing.items()]
        machine.throw_if(~for_some(_keys_of(owner), partial(equal, index)), KeyError)
        return machine.fork((when, partial(lifted, value)) for when, value in found)
    if not isinstance(owner, SymSequence):
        return special(machine, owner, "__getitem__", index)
    position = as_number(index)
    if position is ZERO or position is term_of(-1):
        is_there, value = head(owner if position is ZERO else backwards(owner))
        machine.throw_if(~is_there, IndexError)
        return value
    size = length(owner)
    machine.throw_if((position < -size) | (position >= size), IndexError)
    return machine.fork(
        [
            (position >= 0, lambda: at(owner, position)),
            (position < 0, lambda: at(owner, position + size)),
        ]
    )


def _keys_of(table: SymConstant) -> SymSequence:
    """The keys of a ``dict`` of the program."""
    keys = tuple_of(map(lifted, table.thing))
    require_hashable(keys)
    return keys


def part_of_sequence(
    machine: SymbolicMachine, owner: SymValue, start: SymValue, stop: SymValue, step: SymValue
) -> SymValue:
    """``owner[start:stop:step]``. `SymbolicMachine.contents` must have resolved all operands."""
    if not isinstance(owner, SymSequence):
        raise OutsideSubset(f"a slice of {described(owner)}")
    if step is term_of(-1) and start is None and stop is None:
        return held(machine, backwards(owner))
    if step is not None:
        raise OutsideSubset("a slice with a step")
    first, last = (each if each is None else as_number(each) for each in (start, stop))
    return held(machine, owner if first is last is None else sliced(owner, first, last))


def set_item(machine: SymbolicMachine, owner: SymValue, index: SymValue, value: SymValue) -> None:
    """``owner[index] = value``."""
    table = machine.get(owner.cell) if isinstance(owner, SymReference) else None
    if not (isinstance(owner, SymReference) and isinstance(table, SymDict) and is_plain(value)):
        raise OutsideSubset("an assignment to an item, other than a plain value in a local dict")
    machine.put(owner.cell, machine.cases(index, lambda it: with_item(table, as_key(it), value)))


# --- attributes ----------------------------------------------------------------------------------


def attribute(machine: SymbolicMachine, value: SymValue, name: str) -> SymValue:
    """``value.name``."""

    def run(owner: SymValue) -> SymValue:
        is_class = isinstance(owner, SymConstant) and isinstance(owner.thing, type)
        if name.startswith("__") and not (is_class and name == "__name__"):
            raise OutsideSubset(f"the attribute {name}: begin names with at most one underscore")
        if isinstance(owner, SymObject):
            return member_of(machine, owner, name)
        if isinstance(owner, SymConstant):
            return constant_member(machine, owner.thing, name)
        if owner is None:
            raise PythonRaises(AttributeError)
        if isinstance(owner, SymText) and name == "join":
            return SymCallable(partial(_join, machine))
        contents = machine.get(owner.cell) if isinstance(owner, SymReference) else owner
        kind = dict if isinstance(contents, SymDict) else getattr(contents, "kind", None)
        if name not in _METHODS.get(kind, ()):
            raise OutsideSubset(f"the attribute {name} of {described(contents)}")
        return SymCallable(partial(_method, machine, owner, name))

    return machine.cases(value, run)


def _join(machine: SymbolicMachine, arguments: SymArguments) -> SymValue:
    given = fixed(arguments.positional)
    if given is None or len(given) != 1 or arguments.keywords:
        raise OutsideSubset("the method join with these arguments")
    if not all(isinstance(each.value, SymText) for each in elements_of(machine, given[0]).parts):
        raise OutsideSubset("a join of anything but texts")
    return TEXT


_OF_SETS = (*_SET_METHODS, "issubset", "issuperset", "isdisjoint", "copy")
_CHANGING = ("append", "extend", "add", "discard", "update")
_METHODS: dict[object, tuple[str, ...]] = {
    frozenset: _OF_SETS,
    set: (*_OF_SETS, "add", "discard", "update"),
    list: ("append", "extend", "insert", "copy"),
    dict: ("get", "keys", "values", "items", "update", "copy"),
}


def _method(
    machine: SymbolicMachine, owner: SymValue, name: str, arguments: SymArguments
) -> SymValue:
    given = fixed(arguments.positional)
    # The allowed numbers of arguments. Every other method takes one.
    counts = {"get": (1, 2), "insert": (2,)}
    counts |= dict.fromkeys(("copy", "keys", "values", "items"), (0,))
    if given is None or arguments.keywords or len(given) not in counts.get(name, (1,)):
        raise OutsideSubset(f"the method {name} with these arguments")
    if name in _CHANGING:
        return _change(machine, owner, name, given[0])
    if name == "insert":
        return _insert(machine, owner, *given)
    if name in ("keys", "values", "items"):
        cell = owner.cell if isinstance(owner, SymReference) else None
        return SymIterator(lambda: _view(machine, table_of(machine, owner), name), None, cell)
    if name == "copy":
        return machine.contents([owner], partial(held, machine))
    if name == "get":
        return machine.contents([owner, given[0]], partial(_get, machine, [*given, None][1]))
    other = as_set(elements_of(machine, given[0]))
    return machine.contents([owner], lambda own: _of_sets(machine, name, own, other))


def _view(machine: SymbolicMachine, table: SymDict, name: str) -> SymSequence:
    values = {"keys": table.key, "values": table.value, "items": tuple_of([table.key, table.value])}
    return in_any_order(machine, table.key, table.member, values[name])


def _get(machine: SymbolicMachine, default: SymValue, table: SymDict, key: SymValue) -> SymValue:
    is_there = FALSE if key is None else table.has(as_key(key))
    return machine.fork([(is_there, lambda: table.at(as_key(key))), (~is_there, lambda: default)])


def _of_sets(machine: SymbolicMachine, name: str, own: SymSet, other: SymSet) -> SymValue:
    if name in _SET_METHODS:
        return binary(machine, _SET_METHODS[name], own, other)
    if name == "isdisjoint":
        return ~exists(other.key, other.member & own.has(other.key))
    smaller, larger = (own, other) if name == "issubset" else (other, own)
    return is_below(smaller, larger, or_equal=True)


def _change(machine: SymbolicMachine, owner: SymValue, name: str, given: SymValue) -> SymValue:
    if not isinstance(owner, SymReference):
        raise OutsideSubset("a change of a list or set that outlives the call")
    is_dict = isinstance(machine.get(owner.cell), SymDict)
    mark = len(machine.reads)
    several = given if name in ("extend", "update") else tuple_of([given])
    more = table_of(machine, given) if is_dict else elements_of(machine, several)
    # Python adds each element before it computes the next.
    if given is not owner and owner.cell in machine.reads[mark:]:
        raise OutsideSubset(f"{name} with a generator that reads what it changes")
    machine.put(owner.cell, machine.contents([owner], lambda own: _with(own, more, name)))
    return None


def _insert(
    machine: SymbolicMachine, owner: SymValue, index: SymValue, value: SymValue
) -> SymValue:
    if not isinstance(owner, SymReference):
        raise OutsideSubset("a change of a list or set that outlives the call")
    own = elements_of(machine, owner)
    position = as_number(machine.cases(index, as_number))
    for size in (position, -position - 1):
        machine.throw_if(machine.is_too_large(size), OverflowError)
    before = () if position is ZERO else sliced(own, None, position).parts
    parts = (*before, Single(TRUE, value), *sliced(own, position, None).parts)
    machine.put(owner.cell, SymSequence(parts, list))
    return None


def _with(own: SymValue, more: SymSequence | SymDict, name: str) -> SymValue:
    if isinstance(more, SymDict):
        return _binary(ast.BitOr, own, more)
    if isinstance(own, SymSequence):
        return SymSequence(own.parts + more.parts, list)
    return _binary(ast.Sub if name == "discard" else ast.BitOr, own, as_set(more))
