"""The few operations of `python_models` that plain Python cannot express."""

import bisect
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from functools import partial
from itertools import pairwise
from types import NoneType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import TRUE, maximum, minimum
from model_check.proof.symbolic import iteration
from model_check.proof.symbolic.arithmetic import greater, lesser
from model_check.proof.symbolic.branches import reading_only, with_merged_paths
from model_check.proof.symbolic.classes import is_rewritten
from model_check.proof.symbolic.descriptions import AnyOrder
from model_check.proof.symbolic.encodings import convert_text
from model_check.proof.symbolic.errors import real_call
from model_check.proof.symbolic.execution import RUN, note_traceback
from model_check.proof.symbolic.iteration import Body, Generated, opened
from model_check.proof.symbolic.keys import require_plain_elements, require_plain_keys
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.objects import is_value_kind
from model_check.proof.symbolic.operations import is_imitation, is_stand_in, item
from model_check.proof.symbolic.orders import refuse_order
from model_check.proof.symbolic.own_operators import require_plain_operators
from model_check.proof.symbolic.paths import Interruption
from model_check.proof.symbolic.ranges import SymbolicRange, range_of
from model_check.proof.symbolic.scalars import (
    Choice,
    Number,
    any_integer,
    index_term,
    machine_integer,
    number,
)
from model_check.proof.symbolic.stand_ins import Unknown
from model_check.proof.symbolic.subsets import real, undecided
from model_check.proof.symbolic.unknown_containers import UnknownContainer
from model_check.proof.symbolic.unordered_lists import UnorderedList, in_one_order, unordered_parts

__all__ = [
    "any_integer",
    "convert_text",
    "in_one_order",
    "item",
    "machine_integer",
    "opened",
    "require_plain_keys",
    "require_plain_operators",
]


def are_integers(*values: object) -> bool:
    """Whether all values are integers, and not truth values."""
    return all(type(each) in (int, Number) for each in values)


def is_known(*values: object) -> bool:
    """Whether none of the values is a stand-in."""
    return not any(map(is_stand_in, values))


def is_of_class(value: object, kind: type) -> bool:
    """Whether a value has a class, whatever class it stands for."""
    return type(value) is kind


def is_scalar(value: object) -> bool:
    """Whether JSON has a value as it is, and it has no parts."""
    if type(value) is Choice:
        return RUN.decide(value.satisfies(is_scalar, TRUE))
    if type(value) is UnknownContainer or (type(value) is Unknown and value.kind is None):
        value.refuse()
    return issubclass(value.__class__, int | float | str | NoneType)


def is_indexed(value: object) -> bool:
    """Whether an iterator would read an iterable by its positions, and notice no change of it."""
    is_sequence = type(value) in (SymbolicList, SymbolicRange, range, list, tuple)
    return is_sequence and value.__class__ is not deque


def are_indexed(values: Iterable[object]) -> bool:
    """Whether all values are lists or tuples."""
    return all(is_indexed(each) and each.__class__ is not range for each in values)


def is_same_object(one: object, other: object) -> bool:
    """Python's own ``is``. If it holds of stand-ins, it holds of their values."""
    return one is other


def has_own_equality(value: object) -> bool:
    """Whether the user's code defines ``==`` for a value."""
    return is_rewritten(type(value).__eq__)


def has_own_length(value: object) -> bool:
    """Whether `list` would run the user's code to guess the length of an iterable."""
    if is_imitation(value):
        return False
    if is_rewritten(getattr(type(value), "__length_hint__", None)):
        refuse_arguments("list")
    return is_rewritten(getattr(type(value), "__len__", None))


def is_plainly_ordered(*values: object) -> bool:
    """Whether values are integers or tuples of them, whose order is total and runs no code."""
    parts = (part for each in values for part in (each if type(each) is tuple else (each,)))
    return all(type(each) in (int, bool, Number) for each in parts)


def integer(value: object) -> Any:
    """`operator.index`, which leaves an unknown as it is."""
    return number(index_term(value))


def is_generator(value: object) -> bool:
    """Whether a value stands for a generator."""
    return type(value) is Generated


def for_one_use(iterator: Any) -> Iterator[Any]:
    """A generator for an iterator that would take further elements if it were asked again."""
    iterator.stays_exhausted = False
    same: Iterator[Any] = iterator
    return same


def positions(count: object, *lists: Any) -> Iterator[Any]:
    """The numbers below ``count``, for a loop that is refused if it changes one of some lists."""
    own = tuple(it for it in lists if type(it) is SymbolicList)
    return Generated(partial(_each_position, count, own, tuple((*it.parts,) for it in own)))


def _each_position(count: object, lists: tuple[Any, ...], parts: Any, body: Body) -> Any:
    def guarded(position: object) -> Any:
        before = [it.parts for it in lists]
        signal = body(position)
        if signal is None and any(
            it.parts is not old for it, old in zip(lists, before, strict=True)
        ):
            _refuse_change()
        return signal

    if [[*map(id, it.parts)] for it in lists] != [[*map(id, it)] for it in parts]:
        _refuse_change()
    return iteration.each(range_of(count), guarded)


def _refuse_change() -> NoReturn:
    RUN.refuse("a change of a container within a loop over it", "Loop over a copy.")


def set_unchecked(thing: object, name: str, value: object) -> None:
    """Set an attribute, even of an object that must not change."""
    object.__setattr__(thing, name, value)


def bisected(is_after: Callable[[int], bool], low: int, high: int) -> int:
    """The position at which the real bisection ends."""
    return bisect.bisect_left(range(high), True, low, high, key=is_after)


def without_exception[T](function: Callable[[], T]) -> T:
    """Call a function for a model that cannot tell what an exception would leave behind."""
    try:
        return function()
    except Exception as error:
        what = f"a {type(error).__name__} while a container is sorted, searched or filled"
        RUN.refuse(what, "Let comparisons, `key`, `__hash__` and `__len__` raise nothing.")


def without_change_of[T](values: object, function: Callable[[], T]) -> T:
    """Call a function that must neither change a list nor raise an exception."""
    with reading_only([values]):
        return without_exception(function)


def purely[T](function: Callable[[], T]) -> T:
    """Call a function that runs the user's code more often than Python would, or in another order.
    So it must have no effect."""
    result: T = with_merged_paths(lambda: without_exception(function), is_pure=True)
    return result


def refuse_arguments(name: str) -> NoReturn:
    """Refuse a call that the model of a function does not cover."""
    RUN.refuse(f"`{name}` with these arguments", "Call it in its plainest form.")


def rounded_sum(before: Any, after: Any) -> Any:
    """A partial result of `sum`. Python keeps track of the rounding errors of floats, so that may
    differ from the result of ``+``."""
    if type(before) in (int, Number) or not isinstance(before, Unknown | float | complex):
        return after
    if type(after) is not Unknown:
        RUN.refuse("`sum` of floats", "Add them in a loop, or use `math.fsum`.")
    return Unknown.of(after.domain)


def refuse_view() -> NoReturn:
    """Refuse an operation that the views of `python_containers` lack."""
    RUN.refuse("this use of the keys, values or items of a dict", "Loop over them.")


def require_undecided(subset: Any) -> None:
    """Refuse to go on with a loop over a dict by server whose keys the body has decided. It may
    have deleted a key, and added one."""
    if undecided(subset) is None:
        RUN.refuse("this use of a dict's keys within a loop over it", "Loop over a copy.")


def extreme(one: object, other: object, *, is_greatest: bool) -> Any:
    """The greater or the lesser of two integers, on one path."""
    return number((greater if is_greatest else lesser)(index_term(one), index_term(other)))


def refuse_indexed_dict() -> NoReturn:
    """Refuse an operation that `IndexedDict` lacks."""
    RUN.refuse(
        "this use of a dict whose keys are the indexes of a log",
        "Add entries only at its end, and delete them up to its end; or keep the log in a list.",
    )


def has_known_length(values: Any) -> bool:
    """Whether the length of a list or a tuple is known."""
    return type(values) is not SymbolicList or values.is_known


def refuse_ragged_rows() -> NoReturn:
    """Refuse ``zip(*rows)`` for any number of rows that may differ in length."""
    RUN.refuse("`zip` of any number of different lists", "Use a comprehension for each column.")


def as_real_set(values: Any, kind: type) -> Any:
    """The set of a list's elements, with a path for each; None if there is no end to those."""
    if not values.is_known:
        return None
    members = []
    for each in values.items:
        if is_rewritten(type(each).__hash__) and not is_value_kind(type(each)):
            # Python hashes each element before it computes the next, which may change it.
            RUN.refuse("a set of mutable objects with their own `__hash__`", "Collect their ids.")
        members.append(each.decided() if type(each) is Number else each)
        if members[-1] is None and each is not None:
            return None
    return without_exception(partial(kind, members))


def in_any_order(values: Any) -> Any:
    """The elements of a list of known length, as those of a set."""
    return SymbolicList([AnyOrder(values.items)]) if len(values.items) > 1 else values


def extend_in_any_order(target: Any, values: object) -> bool:
    """Extend a list by values whose order is not known, and return whether they are such."""
    parts = unordered_parts(real(values))
    if parts is not None:
        RUN.require_writable(target).parts = [*target.parts, *parts]
    return parts is not None


def has_order(values: object) -> bool:
    """Whether the order of a list is known."""
    return type(values) is not UnorderedList


def require_no_ties(keys: Any, *, are_elements: bool) -> None:
    """Refuse sorted keys of which two could change their places, unless nothing would show it."""
    require_plain_elements(keys.items)
    kinds = {each.__class__ for each in keys.items}
    if not (are_elements and kinds in ({int}, {str}, {bytes})):
        for one, other in pairwise(keys.items):
            if not one < other:
                refuse_order()


def require_plain_members(members: Any) -> None:
    """`require_plain_keys` for the elements of a list."""
    require_plain_keys(*members.parts)


def refuse_listed_set() -> NoReturn:
    """Refuse an operation that `ListedSet` lacks."""
    RUN.refuse("this use of a set of terms, indexes or entries", "Collect them in a list.")


def keys_left(subset: Any) -> Any:
    """A new set of the keys of a dict by server; None if they are decided."""
    own = undecided(subset)
    return None if own is None else own.converted(set)


def most_keys(subset: Any) -> int:
    """The number of keys that a subset may have."""
    return len(subset.has)


def take_any(subset: Any) -> Any:
    """`SymbolicSubset.take_any`."""
    return subset.take_any()


def refuse_waiting() -> NoReturn:
    """Refuse a step that waits for another thread."""
    RUN.refuse("a wait for another thread", "Let the adapter call only handlers that return.")


def refuse_sorting() -> NoReturn:
    """Refuse to sort or bisect a list of unknown length that may be out of order."""
    RUN.refuse(
        "sorting or bisecting a list of unknown length that may be out of order",
        "Keep the list in its order, and search it with a loop.",
    )


def sorted_subset(values: object) -> Any:
    """The sorted list of a subset of the servers; None for any other value."""
    subset = undecided(values)
    return None if subset is None else subset.converted(list, is_sorted=True)


def in_order(elements: Iterable[Any], keys: Iterable[Any] | None, *, reverse: bool) -> SymbolicList:
    """The elements in the order of their keys. Integers without keys take no further path."""
    values = list(elements)
    if keys is not None or not are_integers(*values):
        ranks = values if keys is None else list(keys)
        places = real_call(sorted, range(len(values)), key=ranks.__getitem__, reverse=reverse)
        return SymbolicList([values[place] for place in places])
    terms = [index_term(each) for each in values]
    for end in range(len(terms) - 1, 0, -1):  # a sorting network
        for left in range(end):
            pair = terms[left : left + 2]
            terms[left : left + 2] = minimum(*pair), maximum(*pair)
    return SymbolicList([number(each) for each in (terms[::-1] if reverse else terms)])


def is_caught(error: BaseException, kinds: Any) -> bool:
    """Whether a handler for some classes of exceptions takes this one."""
    if isinstance(error, Interruption):
        return False
    is_taken = isinstance(error, kinds)
    # Python names a variable without a value otherwise in the function for the body of a loop.
    if isinstance(error, NameError) and (is_taken or issubclass(UnboundLocalError, kinds)):
        what = f"a {type(error).__name__} that is caught"
        RUN.refuse(what, "Give the variable a value first.", note_traceback(error)[-1])
    return is_taken
