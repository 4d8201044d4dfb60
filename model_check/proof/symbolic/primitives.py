"""The few operations of `python_models` that plain Python cannot express."""

from collections.abc import Iterable
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import maximum, minimum
from model_check.proof.symbolic.arithmetic import greater, lesser
from model_check.proof.symbolic.descriptions import ATOMS
from model_check.proof.symbolic.encodings import convert_text
from model_check.proof.symbolic.execution import RUN, Abandoned, ArbitraryError, Interruption
from model_check.proof.symbolic.iteration import ANY_ORDER, Generated, SymbolicRange
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.operations import is_stand_in
from model_check.proof.symbolic.scalars import Number, any_integer, index_term, number
from model_check.proof.symbolic.stand_ins import Store
from model_check.proof.symbolic.subsets import undecided

__all__ = ["any_integer", "convert_text"]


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
    if is_stand_in(value):
        return not issubclass(type(value), Store)
    return type(value) in ATOMS or isinstance(value, int | str)


def is_indexed(value: object) -> bool:
    """Whether an iterable's elements can be had by their positions."""
    return type(value) in (SymbolicList, SymbolicRange, range, list, tuple, RUN.models.Count)


def extreme(one: object, other: object, *, is_greatest: bool) -> Any:
    """The greater or the lesser of two integers, on one path."""
    return number((greater if is_greatest else lesser)(index_term(one), index_term(other)))


def require(holds: object) -> None:
    """Go on only if a condition holds."""
    if not holds:
        RUN.interrupt(Abandoned())


def refuse_changed_list() -> None:
    """Refuse a loop over `zip` that changes the length of one of its lists, and goes on."""
    RUN.refuse("a change of a list within a loop over it", "Loop over a copy.")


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
        members.append(each.decided() if type(each) is Number else each)
        if members[-1] is None and each is not None:
            return None
    return kind(members)


def assume_no_order() -> None:
    """Note that the code iterates over a set."""
    RUN.assumptions[ANY_ORDER] = None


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
    """Refuse to sort a list of unknown length that may be out of order."""
    RUN.refuse("sorting a list of unknown length", "Keep the list in its order.")


def refuse_further_use(values: object) -> None:
    """Note that a model has taken more elements of a generator than Python would have."""
    if type(values) is Generated:
        values.is_exhausted = False


def sorted_subset(values: object) -> Any:
    """The sorted list of a subset of the servers; None for any other value."""
    subset = undecided(values)
    return None if subset is None else subset.converted(list, is_sorted=True)


def in_order(elements: Iterable[Any], keys: Iterable[Any] | None, *, reverse: bool) -> SymbolicList:
    """The elements in the order of their keys. Integers without keys take no further path."""
    values = list(elements)
    if keys is not None or not are_integers(*values):
        ranks = values if keys is None else list(keys)
        places = sorted(range(len(values)), key=ranks.__getitem__, reverse=reverse)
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
    if isinstance(error, ArbitraryError):
        return RUN.guess()
    is_taken = isinstance(error, kinds)
    # Python names a variable without a value otherwise in the function for the body of a loop.
    if isinstance(error, NameError) and (is_taken or issubclass(UnboundLocalError, kinds)):
        RUN.refuse(f"a handler for a {type(error).__name__}", "Give the variable a value first.")
    return is_taken
