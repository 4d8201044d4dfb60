"""Functions within the interpreter's subset, and outside it. Each takes a number, a tuple of
numbers and a set of numbers."""

# ruff: noqa: B006, B007, E712, PERF401, RUF005

from abc import ABC, abstractmethod
from bisect import bisect_left, bisect_right
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from enum import Enum, IntEnum
from functools import cache, partial, reduce
from itertools import accumulate, chain, pairwise
from typing import NamedTuple

SEEN = []
NAMES = {1: "one", 2: "two"}
WITHIN, OUTSIDE = [], []


def within(function):
    WITHIN.append(function)
    return function


def outside(what):
    """The function is refused in the line that is marked ``here``, with this in the reason."""
    return lambda function: OUTSIDE.append((function, what)) or function


@dataclass(frozen=True)
class Pair:
    left: int
    right: int | None = None
    note: tuple = field(default_factory=tuple, compare=False)

    def __post_init__(self):
        if self.left == 3:
            raise ValueError(f"{self.left} is refused")

    @property
    def total(self):
        return self.left + (self.right or 0)

    @classmethod
    def twice(cls, value):
        return cls(value, value)


@dataclass
class Box:
    value: int


class Colour(Enum):
    RED = 1
    GREEN = 2


class Level(IntEnum):
    LOW = 1


class Position(NamedTuple):
    term: int
    place: int = 2

    def later(self):
        return Position(self.term + 1)


@dataclass(frozen=True, order=True)
class Ordered:
    first: int
    ignored: int = field(compare=False)
    second: int


@dataclass(frozen=True)
class Odd:
    """Its operators contradict each other."""

    value: int

    def __bool__(self):
        return self.value == 2

    def __eq__(self, other):
        return self.value % 2 == other.value % 2

    def __lt__(self, other):
        return self.value > other.value

    def __len__(self):
        return self.value

    def __iter__(self):
        return (self.value,)

    __hash__ = None


@dataclass(frozen=True)
class Contradictory(Mapping):
    """Its size, its keys and its items contradict each other."""

    size: int

    def __len__(self):
        return self.size

    def __iter__(self):
        yield 1

    def __getitem__(self, key):
        return key * 2

    def __contains__(self, key):
        return key == self.size


@dataclass(frozen=True)
class Unequal:
    value: int

    def __ne__(self, other):
        return self.value > other.value


@dataclass(frozen=True, eq=False)
class Heir(Ordered):
    third: int = 0


@dataclass(frozen=True)
class Shadowed:
    limit = 0

    def __post_init__(self):
        object.__setattr__(self, "limit", 1)


class Chained:
    limit = classmethod(property(lambda cls: 0))


class Computing(type):
    limit = property(lambda cls: 1)


class Computed(metaclass=Computing):
    limit = 0


class Noting(Exception):
    def __init__(self, value):
        SEEN.append(value)

    def __str__(self):
        SEEN.append(0)


@dataclass(frozen=True)
class Unfinished(ABC):
    @abstractmethod
    def size(self): ...


SHADOWED, NOTING, ORIGIN = Shadowed(), Noting(0), Position(0, 0)


# --- numbers and truth ---------------------------------------------------------------------------


@within
def division_rounds_down(n, xs, ids):
    return n // 2, n % 3, -n // 4, n >> 1, n << 2, n & 3, ~n, abs(n), 2**5 * n


@within
def truth_values_are_numbers(n, xs, ids):
    return (n > 0) + (n > 1), max(n > 0, 0), n == True, n is True, (n > 0) & (n < 3), int(n < 0)


@within
def and_and_or_give_an_operand(n, xs, ids):
    return n or None, n and xs, xs or ids or 7, not xs, (n or None) and 5


@within
def short_circuits_skip_an_error(n, xs, ids):
    return bool(xs) and xs[0] > 0, 0 <= n < len(xs) > xs[n], xs[-1] if xs else None


@within
def none_is_no_number(n, xs, ids):
    return (n or None) + 1


@within
def tuples_are_ordered_by_their_elements(n, xs, ids):
    return (n, len(xs)) >= (1, 2), (n,) < (n, 0), max((n, 1), (1, n)), (n, 1) == [n, 1]


@within
def texts_are_compared(n, xs, ids):
    return NAMES[n] == "one", len(NAMES[n]), bool("" if n == 1 else "x")


# --- sequences -----------------------------------------------------------------------------------


@within
def an_index_may_be_negative(n, xs, ids):
    return xs[n], (5, *xs, 6)[n]


@within
def slices_are_clamped(n, xs, ids):
    both = (9, *xs, *xs[1:])
    return xs[n:], xs[:n], xs[-2:n], both[n : n + 2], both[:1], both[1:], xs[::-1], both[:-n]


@within
def unpacking_counts(n, xs, ids):
    first, *middle, last = xs
    return first, tuple(middle), last


@within
def iterators_combine(n, xs, ids):
    pairs = tuple(zip(xs, range(n, 4), strict=False))
    return pairs, tuple(enumerate(chain((1,), xs), n)), tuple(pairwise((n, *xs, 0)))


@within
def ranges_may_be_empty(n, xs, ids):
    return tuple(range(n)), tuple(range(n, -1, -1)), tuple(reversed(range(1, n))), len(range(2, n))


@within
def filters_keep_the_order(n, xs, ids):
    kept = [x for x in xs if x > n]
    return tuple(kept), len(kept), kept[-1], tuple(filter(None, xs)), tuple(pairwise(kept))


@within
def reductions(n, xs, ids):
    return sum(xs), sum(x > n for x in xs), any(xs), all(xs), n in xs, max(n, 0, *xs), min(xs)


@within
def defaults_of_reductions(n, xs, ids):
    return max(xs, default=None), next((x for x in xs if x > n), None), xs == (1, 2), xs == xs[:n]


@within
def bisection_needs_no_order(n, xs, ids):
    return bisect_left(xs, n), bisect_right(xs, n), bisect_left(xs, True, key=lambda x: x > n)


@within
def sorting(n, xs, ids):
    return tuple(sorted(xs)), tuple(sorted(ids, reverse=True)), tuple(sorted(ids))[:1]


# --- sets and mappings ---------------------------------------------------------------------------


@within
def set_algebra(n, xs, ids):
    other = frozenset(x for x in ids if x > n)
    return ids - {2}, ids ^ other, len(ids & other), other < ids, ids.isdisjoint(other), n in ids


@within
def a_dict_is_updated(n, xs, ids):
    table = {each: each * 2 for each in ids}
    copy = {**table, 1: n}
    table[2] = 0
    return tuple(sorted(copy.items())), table.get(n), sum(table.values()), copy[n]


# --- aliases and closures ------------------------------------------------------------------------


@within
def a_list_has_aliases(n, xs, ids):
    one, two = [1], [2]
    alias = one if n > 0 else two
    alias.append(n)
    alias += xs
    copy = one + []
    one.append(0)
    return tuple(one), tuple(two), tuple(copy)


@within
def a_callee_changes_its_argument(n, xs, ids):
    def add(to, value=n):
        if value:
            to.add(3)

    own = set(ids)
    same = own
    n = 0
    add(own)
    own -= {1}
    return frozenset(same)


@within
def a_generator_sees_later_values(n, xs, ids):
    later = (x + n for x in xs)
    shifted = lambda x: x - n  # noqa: E731
    n += 1
    xs = ()
    return tuple(map(shifted, later)), partial(max, n)(0)


@within
def a_generator_function(n, xs, ids):
    def above(least):
        yield least
        for x in xs:
            if x > least:
                yield x

    return tuple(above(n))


@within
def a_generator_starts_when_it_is_made(n, xs, ids):
    own = xs or None
    later = (x for x in own) if n > 0 else map(abs, own)
    return sum(later) if own else 0


@within
def a_collection_takes_the_elements_of_a_generator(n, xs, ids):
    own, table = [n], {1: n}
    own.extend(x for x in xs if x not in table)
    own += own
    table.update((x, len(own)) for x in ids)
    return tuple(own), sum(each for each in table.values())


@within
def a_position_may_be_too_large_to_insert(n, xs, ids):
    try:
        return [].insert(n << 62, 0)
    except KeyError, ArithmeticError:
        return 1


# --- loops ---------------------------------------------------------------------------------------


@within
def a_search_ends_at_the_first(n, xs, ids):
    for place, x in enumerate(xs):
        if x == n:
            return place
        if x < 0:
            break
    else:
        return "none"
    return None, x


@within
def a_loop_carries_values(n, xs, ids):
    count, best, found, previous = 0, 0, None, n
    kept = []
    for x in xs:
        if x == 1:
            continue
        count += x > previous
        best = max(best, x)
        if x < n:
            found = x
            kept.append(count)
        previous = x
    return count, best, found, tuple(kept)


@within
def a_loop_carries_a_record_and_a_set(n, xs, ids):
    pair, seen = Pair(0), set()
    for each in sorted(ids):
        pair = replace(pair, left=pair.left - each, right=pair.left)
        if each > n:
            seen.add(each)
    return pair, frozenset(seen)


@within
def an_error_after_the_exit_does_not_happen(n, xs, ids):
    total = 0
    for x in xs:
        if total > 1:
            break
        total += xs[x]
    return total


@within
def loops_nest(n, xs, ids):
    total = 0
    for x in xs:
        for y in xs:
            if y > x:
                break
            total = max(total, y) + 1
    return total


@within
def a_while_counts(n, xs, ids):
    place, seen = 0, ()
    while place < len(xs) and xs[place] != n:
        seen += (xs[place],)
        place += 1
    return place, seen


# --- classes, patterns and exceptions ------------------------------------------------------------


@within
def dataclasses(n, xs, ids):
    pair = Pair.twice(n) if xs else Pair(n, note=(1,))
    return pair.total, pair == Pair(n), isinstance(pair, Pair | int), type(pair) is Pair


@within
def special_methods_are_interpreted(n, xs, ids):
    own, other = Odd(n), Odd(len(xs))
    return bool(own), own == other, own != other, own < other, Unequal(n) != Unequal(1), len(own)


@within
def a_dataclass_may_have_an_order(n, xs, ids):
    own, other = Ordered(n, 0, len(xs)), Ordered(1, 1, 2)
    return own < other, own >= other, max(own, other).ignored


@within
def named_tuples_are_tuples(n, xs, ids):
    term, place = own = Position(place=len(xs), term=n)
    return own.later(), own > ORIGIN, own == (1, 2), own[term], len(own), 2 in own, bool(own), place


@within
def members_of_an_enum_are_unique(n, xs, ids):
    colour = Colour.RED if n > 0 else Colour.GREEN
    match colour:
        case Colour.RED if xs:
            return colour.name, isinstance(colour, Colour)
        case _:
            return colour.value, colour is Colour.RED, colour != Colour.GREEN, colour == 1


@within
def attributes_and_keys_may_be_missing(n, xs, ids):
    own = Pair(**{"left": 0, "right": n}) if xs else None  # noqa: PIE804
    return getattr(own, "total", 9), hasattr(own, "left"), NAMES.get(n), n in NAMES


@within
def an_element_is_inserted(n, xs, ids):
    own = list(xs)
    own.insert(n, 7)
    own.insert(0, 8)
    return tuple(own)


@within
def the_first_extreme_by_a_key_counts(n, xs, ids):
    return max(xs, key=lambda x: x // 2, default=None), min(n, 1, -1, key=abs)


@within
def a_range_may_be_too_long_for_len(n, xs, ids):
    try:
        return len(range(n << 62))
    except OverflowError:
        return None


@within
def patterns(n, xs, ids):
    found = None
    match xs, Pair(1, n or None):
        case (), Pair(right=None):
            return "empty"
        case (found, 2), _ if found > n:
            return found
        case (0 | 1, *rest), Pair(1, int(right)):
            return tuple(rest), right
        case _:
            return found


@within
def exceptions_are_caught(n, xs, ids):
    stage = 0
    try:
        Pair(n)
        stage = 1
        xs[n]
    except LookupError:
        return "index", stage
    except TypeError, ValueError:
        stage += 10
    else:
        assert n != 1, "one"
    return stage


@within
def views_ask_their_mapping(n, xs, ids):
    own = Contradictory(n)
    found = (1 in own.keys(), 2 in own.keys(), (2, 4) in own.items(), 4 in own.values())  # noqa: SIM118
    return found, len(own.keys()), len(own.values()), len(own.items())


@within
def a_list_asks_for_the_size(n, xs, ids):
    return tuple([*Contradictory(n)])  # noqa: C409 - since Python 3.14, a tuple does not ask


@within
def a_size_overflows(n, xs, ids):
    return len(Odd(n * 2**62))


# --- refused -------------------------------------------------------------------------------------


@outside("outlives the call")
def changes_a_global(n, xs, ids):
    SEEN.append(n)  # here


@outside("outlives the call")
def changes_a_default(n, xs, ids, seen=[]):
    seen += [n]  # here


@outside("no plain frozen dataclass")
def makes_a_mutable_object(n, xs, ids):
    return Box(n)  # here


@outside("not linear")
def multiplies(n, xs, ids):
    return n * len(xs)  # here


@outside("a float")
def divides_exactly(n, xs, ids):
    return n / 2  # here


@outside("not linear")
def divides_by_a_negative_number(n, xs, ids):
    return n // -2  # here


@outside("identity")
def compares_identities(n, xs, ids):
    return xs[:] is xs  # here


@outside("a call of reduce")
def calls_the_library(n, xs, ids):
    return reduce(max, xs, 0)  # here


@outside("a call of")
def calls_a_cache(n, xs, ids):
    return _cached(n)  # here


@cache
def _cached(n):
    return n


@outside("used twice")
def uses_a_generator_twice(n, xs, ids):
    doubled = (2 * x for x in xs)
    return sum(doubled), sum(doubled)  # here


@outside("changes what it iterates over")
def grows_its_list(n, xs, ids):
    own = [1]
    for x in own:  # here
        if x < 2:
            own.append(2)


@outside("changes what it iterates over")
def feeds_its_generator(n, xs, ids):
    for x in (y for y in xs if y > n):  # here
        n = x
    return n


@outside("changes something")
def has_an_effect_in_a_generator(n, xs, ids):
    own = []
    return any(own.append(x) or x for x in xs), len(own)  # here


@outside("reads what it changes")
def extends_a_list_by_what_it_lacks(n, xs, ids):
    own = []
    own += (x for x in xs if x not in own)  # here


@outside("reads what it changes")
def updates_a_dict_from_itself(n, xs, ids):
    own = {}
    own.update((x, len(own)) for x in (1, 2))  # here


@outside("has changed since")
def grows_a_set_below_its_iterator(n, xs, ids):
    own = {0}
    later = map(abs, own)
    own.add(n)
    return sum(later)  # here


@outside("has changed since")
def grows_a_dict_below_its_iterator(n, xs, ids):
    own = {0: 0}
    later = (each for each in own.values())
    own[n] = 1
    return sum(later)  # here


@outside("keywords change something")
def changes_its_arguments_in_a_keyword(n, xs, ids):
    own = [1, 2]
    return max(*own, key=own.append(3))  # here


@outside("max with these arguments")
def has_a_default_for_several_arguments(n, xs, ids):
    return max(0, n, *xs, default=0)  # here


@outside("** of a tuple")
def takes_pairs_for_a_mapping(n, xs, ids):
    pairs = ((1, n),)
    return {**pairs}  # here


@outside("a sum that starts with a bool")
def starts_a_sum_with_a_truth_value(n, xs, ids):
    return sum(xs, n > 0)  # here


@outside("in place of classes of exceptions")
def catches_a_union(n, xs, ids):
    try:
        return xs[n]
    except IndexError | KeyError:  # noqa: B030 # here
        return None


@outside("isinstance with anything but")
def asks_for_a_list_of_classes(n, xs, ids):
    return isinstance(n, [int])  # here


@outside("raise from")
def gives_a_number_as_a_cause(n, xs, ids):
    raise ValueError from n  # here


@outside("no plain frozen dataclass")
def makes_an_abstract_object(n, xs, ids):
    return Unfinished()  # here


@outside("a lambda with a yield")
def hides_a_generator(n, xs, ids):
    return (lambda: None if n else (yield))()  # here


@within
def annotates_with_an_unknown_name(n, xs, ids):
    def inner[T](x: Unknown | T):  # noqa: F821
        return x

    return inner(n)


@outside("may be unset")
def reads_the_variable_of_a_later_clause(n, xs, ids):
    return [xs for _ in (1,) for xs in xs]  # here


@outside("may be unset")
def reads_the_variable_of_a_loop(n, xs, ids):
    for x in xs:
        pass
    return x  # here


@within
def drops_repetitions(n, xs, ids):
    return tuple(dict.fromkeys((n, *xs, 2, *xs))), len(dict.fromkeys(xs))


@within
def chooses_a_text(n, xs, ids):
    text = "" if n < 0 else "no" if xs else "maybe"
    return len(text), bool(text)


@outside("dict.fromkeys of anything")
def drops_repeated_pairs(n, xs, ids):
    return dict(dict.fromkeys((x, n) for x in xs))  # here


@outside("not seen to end")
def loops_for_ever(n, xs, ids):
    while n != 0:  # here
        n += 2


@outside("shape changes")
def builds_a_tuple_from_the_front(n, xs, ids):
    own = ()
    for x in xs:
        own = (x, 0, *own)  # here
    return own


@outside("a position in a sequence")
def indexes_a_set(n, xs, ids):
    return tuple(ids)[1]  # here


@outside("recursion")
def recurs(n, xs, ids):
    return n and recurs(n - 1, xs, ids)  # here


@outside("whose source is not in")
def inherits_an_equality(n, xs, ids):
    return Heir(0, 0, 0, n) == Heir(0, 0, 0, 1)  # here


@outside("the equality of a Unequal")
def compares_with_another_class(n, xs, ids):
    return Unequal(n) != Pair(0)  # here


@outside("the attribute limit")
def reads_an_attribute_that_is_no_field(n, xs, ids):
    return SHADOWED.limit  # here


@outside("Chained.limit")
def reads_a_property_of_a_class(n, xs, ids):
    return bool(Chained.limit)  # here


@outside("the metaclass Computing")
def reads_a_property_of_a_metaclass(n, xs, ids):
    return Computed.limit  # here


@outside("does more than store")
def makes_an_exception_with_an_effect(n, xs, ids):
    return Noting(n)  # here


@outside("the text of")
def formats_with_an_effect(n, xs, ids):
    return f"{NOTING}"  # here


@outside("no plain enumeration")
def compares_a_member_that_is_a_number(n, xs, ids):
    return n == Level.LOW  # here


@outside("gives no iterator")
def iterates_over_no_iterator(n, xs, ids):
    return tuple(Odd(n))  # here


@outside("by a key, of a set")
def breaks_ties_by_the_order_of_a_set(n, xs, ids):
    return max(ids, key=lambda each: each // 2)  # here


@outside("a call of accumulate")
def makes_an_instance_of_the_library(n, xs, ids):
    return tuple(accumulate(xs))  # here


@outside("an assert that changes something")
def asserts_with_an_effect(n, xs, ids):
    own = []
    assert own.append(n) is None  # here
    return own


@outside("an assert that changes something")
def asserts_with_an_assignment(n, xs, ids):
    assert (n := 1)  # here  # noqa: RUF018
    return n


@outside("caught in an assert")
def asserts_in_order_to_raise(n, xs, ids):
    try:
        assert xs[n] < 9  # here
    except IndexError:
        return None
    return n


@outside("a class pattern without a class")
def matches_a_number_as_a_class(n, xs, ids):
    match xs:
        case n():  # here
            return True
    return False


@outside("a class pattern without a class")
def matches_a_function_as_a_class(n, xs, ids):
    match xs:
        case len():  # here
            return True
    return False


@outside("the statement with")
def opens_a_file(n, xs, ids):
    with open("never") as file:  # here
        return file
