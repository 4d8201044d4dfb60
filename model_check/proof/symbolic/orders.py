"""Keeps a proof from resting on the order of a set, of which Python promises nothing.

A loop over a set runs in one order, and is refused wherever another order would end otherwise. Two
differences are allowed, as they are passed on:

- the elements that it appends to a list become an `AnyOrder`, and the list an `UnorderedList`;
- the keys that it adds to a dict are noted. From then on, each dict with two such keys counts as a
  set. So no copy of the dict loses that mark.
"""

import gc
import json
from collections import OrderedDict
from collections.abc import Callable, Hashable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import partial
from inspect import getattr_static
from itertools import combinations, dropwhile
from types import MappingProxyType
from typing import Any, NoReturn

from model_check.proof.interpreter.terms import FALSE, TRUE, Sym, conjunction, disjunction, term_of
from model_check.proof.symbolic.assembly import REFILLS
from model_check.proof.symbolic.branches import Outcome, Snapshot, chosen, with_merged_paths
from model_check.proof.symbolic.descriptions import (
    AnyOrder,
    Compound,
    Description,
    Rows,
    Subset,
    within_description,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.key_changes import reading, refuse_change
from model_check.proof.symbolic.sameness import are_same
from model_check.proof.symbolic.scalars import decided
from model_check.proof.symbolic.stand_ins import ListStore

MOST_MEMBERS = 7
"""The orders of a larger set are not compared, as that takes exponential time."""
_VIEWS: tuple[type, ...] = (type({}.keys()), type({}.values()), type({}.items()), MappingProxyType)
_EMPTY: tuple[Any, ...] = (set(), {}, {}.values(), {}.items())
_ITERATORS: tuple[type, ...] = (
    *(type(iter(each)) for each in _EMPTY),
    *(type(reversed(each)) for each in _EMPTY[1:]),
    type(iter(OrderedDict())),
)


@dataclass(slots=True)
class _Keys:
    """The keys of dicts whose order one proof does not know, and those whose order it has used."""

    prover: object = None
    unordered: set[Hashable] = field(default_factory=set)
    relied_on: set[frozenset[Hashable]] = field(default_factory=set)
    """The keys of each dict whose order a path has used."""


_KEYS = _Keys()


def _keys() -> _Keys:
    if _KEYS.prover is not RUN.prover:
        _KEYS.prover, _KEYS.unordered, _KEYS.relied_on = RUN.prover, set(), set()
    return _KEYS


def refuse_order(*_: object, **__: object) -> NoReturn:
    """Refuse an operation whose result may depend on the order of a set."""
    RUN.refuse(
        "a step that may depend on the order of a set, or of a list or a dict made from one",
        "Go through `sorted(...)` of the set.",
    )


def are_unordered(keys: Any) -> bool:
    """Whether the order of a dict with these real keys is not known."""
    return len(_keys().unordered.intersection(keys)) > 1


def _relies_on_order(keys: Any) -> bool:
    """Whether a path may use the order of a dict with these keys. If so, that must stay true."""
    real = frozenset(map(decided, keys))
    if not (RUN.chance or are_unordered(real)):
        _keys().relied_on.add(real)
    return not are_unordered(real)


def _note_unordered(keys: list[Any]) -> None:
    real = {*map(decided, keys)}
    in_json = (each for each in real if each is None or isinstance(each, int | float))
    real |= {json.dumps(each) for each in in_json}
    if not real <= _keys().unordered:
        if any(len(each & (real | _keys().unordered)) > 1 for each in _keys().relied_on):
            refuse_order()
        _keys().unordered |= real


def container_of(value: Any) -> Any:
    """The dict or the set behind a view or an iterator; any other value as it is."""
    while issubclass(type(value), (*_VIEWS, *_ITERATORS)):
        value = next(iter(gc.get_referents(value)), None)
    return value


def is_unordered(value: Any) -> bool:
    """Whether a value is a real set, a dict or a view, whose order is not known."""
    container = container_of(value)
    kind = type(container)
    if issubclass(kind, set | frozenset):
        return len(container) > 1
    is_dict = issubclass(kind, dict) and dict.__len__(container) > 1
    return is_dict and not _relies_on_order(dict.keys(container))


def require_order[T](value: T) -> T:
    """A value that Python is about to go through by itself."""
    if is_unordered(value):
        refuse_order()
    return value


def require_plain_mapping[T](value: T) -> T:
    """A value that Python is about to copy into a dict by itself. For any mapping but a dict, it
    would go through the result of ``keys``, which may be a set."""
    if type(value) is dict:
        return value
    own = container_of(value) if type(value) is MappingProxyType else value
    kind: Any = type(own)
    is_dict = kind is OrderedDict or (issubclass(kind, dict) and kind.__iter__ is dict.__iter__)
    may_have_keys = hasattr(kind, "__getattr__") or getattr_static(own, "keys", None) is not None
    if may_have_keys and not (is_dict or kind.__module__.startswith(f"{__package__}.")):
        RUN.refuse(f"a {kind.__qualname__} in place of a dict", "Pass `dict(...)` of its items.")
    return value


def require_ordered_items(value: Any) -> None:
    """`require_plain_mapping` for a value that may also be a sequence of pairs."""
    pairs = value.parts if issubclass(type(value), ListStore) else require_plain_mapping(value)
    if type(pairs) in (list, tuple, set, frozenset):
        for each in pairs:
            require_order(each)


def has_order(value: Description) -> bool:
    """Whether a description tells the order of all containers within it."""
    return all(map(_has_own_order, within_description(value)))


def _has_own_order(value: Description) -> bool:
    if isinstance(value, Subset):
        return value.is_sorted
    if not (isinstance(value, Compound) and isinstance(value.kind, type)):
        return True
    if issubclass(value.kind, dict):
        return _relies_on_order(value.keys)
    return value.kind is not AnyOrder and not (value.kind in (set, frozenset) and value.keys[1:])


def members_in_any_order(value: Any) -> AnyOrder:
    """The elements of a value that `is_unordered`, in the same order in every process."""
    if issubclass(type(value), (*_ITERATORS, MappingProxyType)):
        refuse_order()
    if issubclass(type(value), set | frozenset):
        return AnyOrder(sorted(map(decided, value), key=repr))
    return AnyOrder(value)


def each_member(value: Any, body: Callable[[Any], Any]) -> Any:
    """Run a ``for`` loop over a value that `is_unordered`."""
    container = container_of(value)
    members = members_in_any_order(value)
    is_dict = isinstance(container, dict)
    keys = [*container]

    def iteration(position: int) -> Any:
        refills = REFILLS[id(container)]
        with reading(container, iter(container)):
            signal = body([*value][position] if is_dict else members[position])  # it may be new
        is_changed = [*container] != keys if is_dict else container != {*keys}
        if signal is None and (is_changed or REFILLS[id(container)] != refills):
            refuse_change()
        return signal

    return each_in_any_order(range(len(members)), iteration)


def each_in_any_order(elements: Sequence[Any], body: Callable[[Any], Any]) -> Any:
    """Call the body of a loop with each element, and return the result by which it has ended."""
    loop = _Loop(elements, body)
    if RUN.chance:
        return loop.run(range(len(elements)))
    if len(elements) > MOST_MEMBERS:
        refuse_order()
    outcomes, doubt = RUN.recorded(loop.summary)
    if RUN.decide(doubt):
        refuse_order()
    return loop.snapshot.continue_with(chosen(outcomes))


class _Loop:
    """A loop whose elements may come in any order."""

    def __init__(self, elements: Sequence[Any], body: Callable[[Any], Any]) -> None:
        self._iterations = [partial(body, each) for each in elements]
        self.snapshot = Snapshot(*self._iterations)
        self._first = RUN.made
        self._stride = self._most_made = 8
        """Each element has so many names for new unknowns, which are the same in every order."""

    def run(self, order: Sequence[int]) -> Any:
        """Run the iterations with these numbers."""
        growths = [_Growth(each) for each in self.snapshot.objects if _can_grow(each)]
        try:
            for number in order:
                start = RUN.made = self._first + number * self._stride
                try:
                    signal = with_merged_paths(self._iterations[number])
                finally:
                    self._most_made = max(self._most_made, RUN.made - start)
                    for each in growths:
                        each.after_iteration()
                if signal is not None:
                    return signal
        finally:
            RUN.made = self._first + len(self._iterations) * self._stride
        return None

    def _outcomes(self, order: Sequence[int]) -> list[Outcome]:
        return self.snapshot.outcomes(partial(self.run, order))

    def summary(self) -> tuple[list[Outcome], Sym]:
        """The outcomes of the ascending order, and when another order may have other ones.

        By induction, all orders of some elements end alike, if those of fewer elements do, and it
        does not matter which of them comes last."""
        doubts = []
        outcomes: list[Outcome] = []
        count = len(self._iterations)
        for size in range(2, count + 1):
            for numbers in combinations(range(count), size):
                outcomes = self._outcomes(numbers)
                for last in numbers[:-1]:
                    others = self._outcomes([*(it for it in numbers if it != last), last])
                    doubts += [self._doubt(each, outcomes) for each in others]
        if self._most_made > self._stride:
            self._stride = self._most_made
            return self.summary()
        return self.snapshot.merged(outcomes), disjunction(doubts)

    def _doubt(self, other: Outcome, outcomes: list[Outcome]) -> Sym:
        """When an outcome happens, and is none of some outcomes."""
        twins = (it for it in outcomes if it.selector is other.selector and it.facts is other.facts)
        if any(self._are_alike(other, each) is TRUE for each in twins):
            return FALSE
        alike = (it.selector & it.facts & self._are_alike(other, it) for it in outcomes)
        return other.selector & other.facts & ~disjunction(alike)

    def _are_alike(self, first: Outcome, second: Outcome) -> Sym:
        if not _are_alike_errors(first.error, second.error):
            return FALSE
        pairs = [(first.value, second.value)]
        for number in first.changes.keys() | second.changes.keys():
            one, other = (it.changes.get(number) for it in (first, second))
            old = partial(self.snapshot.describe, number)
            pairs.append((one or old(), other or old()))
        return conjunction(_are_alike(*pair) for pair in pairs)


def _are_alike_errors(first: BaseException | None, second: BaseException | None) -> bool:
    if first is None or second is None:
        return first is second
    is_same = [*map(id, first.args)] == [*map(id, second.args)] or not RUN.handlers
    return type(first) is type(second) and is_same


def _are_alike(first: Description, second: Description) -> Sym:
    """A formula that implies that two descriptions stand for the same values."""
    if first == second:
        return TRUE
    if not (isinstance(first, Compound | Subset) and isinstance(second, Compound | Subset)):
        return are_same(first, second)
    if (type(first), first.kind, len(first.parts)) != (
        type(second),
        second.kind,
        len(second.parts),
    ):
        return FALSE
    if first.kind is AnyOrder:
        counts = ((first.parts.count(it), second.parts.count(it)) for it in first.parts)
        return term_of(all(one == other for one, other in counts))
    others = second.parts
    if first.keys != second.keys:
        if not issubclass(first.kind, dict) or first.kind is OrderedDict:
            return FALSE
        pairs = zip(first.keys, second.keys, strict=False)
        moved = {key for key, _ in dropwhile(lambda pair: pair[0] == pair[1], pairs)}
        if not (others and {*first.keys} == {*second.keys} and moved <= _keys().unordered):
            return FALSE
        others = tuple(others[second.keys.index(key)] for key in first.keys)
    return conjunction(
        (*map(_are_alike, first.parts, others, strict=True), *_same_keys(first, second))
    )


def _same_keys(first: Description, second: Description) -> Iterator[Sym]:
    if isinstance(first, Subset) and isinstance(second, Subset):
        yield term_of(first.is_sorted == second.is_sorted)
        yield from (one.equals(other) for one, other in zip(first.has, second.has, strict=True))


def _can_grow(thing: object) -> bool:
    return issubclass(type(thing), ListStore | dict)


class _Growth:
    """Marks what several iterations add to one list, or to one dict."""

    def __init__(self, container: Any) -> None:
        self._container = container
        self._first = self._size = len(self._parts())
        self._additions = 0

    def _parts(self) -> list[Any]:
        own = self._container
        return own.parts if issubclass(type(own), ListStore) else [*dict.keys(own)]

    def after_iteration(self) -> None:
        """Take note of what an iteration has added."""
        parts = self._parts()
        self._additions += len(parts) > self._size
        added = parts[self._first :]
        if self._additions > 1 and len(added) > 1:
            if issubclass(type(self._container), OrderedDict):  # ``==`` shows its order
                refuse_order()
            if not issubclass(type(self._container), ListStore):
                _note_unordered(added)
            elif Rows not in map(type, added):
                self._container.parts = [*parts[: self._first], AnyOrder(flattened(added))]
        self._size = len(self._parts())


def flattened(parts: Sequence[Any]) -> list[Any]:
    """Some `ListStore.parts`, with the elements of each `AnyOrder` in its place."""
    return [each for part in parts for each in (part if type(part) is AnyOrder else (part,))]
