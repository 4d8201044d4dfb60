"""The iterators of Python's library, written as generators in plain Python.

This module is rewritten, as `python_models` is. Each model is as lazy as its original: it calls
`iter` on its arguments at once (`primitives.opened`), and takes an element only when it needs one.
An original that would ask its source again after the end is marked by `primitives.for_one_use`.
"""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from typing import Any

from model_check.proof.symbolic import primitives
from model_check.proof.symbolic.primitives import for_one_use, opened, positions, refuse_arguments

_END: Any = object()


def called(function: Any, /, *arguments: Any, **keywords: Any) -> Any:
    """Call a function as the user's code does. The exceptions of this call count as Python's."""
    return function(*arguments, **keywords)


def generated(values: Iterable[Any]) -> Iterator[Any]:
    """`iter` of a sequence of unknown length."""
    yield from values


def enumerated(iterable: Iterable[Any], start: int = 0) -> Iterator[Any]:
    """`enumerate`."""
    return for_one_use(_numbered(called(primitives.integer, start), called(opened, iterable)))


def _numbered(position: int, values: Iterable[Any]) -> Iterator[Any]:
    for value in values:
        yield position, value
        position += 1


def zipped(*iterables: Any, strict: bool = False) -> Iterator[Any]:
    """`zip`."""
    if not primitives.has_known_length(iterables):
        return _columns_of(iterables)
    if not iterables:
        return generated(())
    if not primitives.has_known_length(iterables[0]) and primitives.are_indexed(iterables):
        return _rows_by_position(iterables, bool(strict))
    # A generator can only drive a loop. The other columns give an element whenever they are asked.
    drivers = (place for place, it in enumerate(iterables) if primitives.is_generator(it))
    place = 0 if strict else next(drivers, 0)
    before = [_column(each) for each in iterables[:place]]
    driver = called(opened, iterables[place])
    after = [_column(each) for each in iterables[place + 1 :]]
    return for_one_use(_rows_of(before, driver, after, bool(strict)))


def _rows_by_position(columns: tuple[Any, ...], is_strict: bool) -> Iterator[Any]:
    """`zip` of sequences. One loop over the least length has fewer paths than a test of each."""
    lengths = [len(each) for each in columns]
    for position in positions(min(lengths), *columns):
        yield tuple([each[position] for each in columns])
    if is_strict and min(lengths) != max(lengths):
        raise ValueError("the arguments of zip() have different lengths")


def _column(values: Any) -> Any:
    return values if primitives.is_indexed(values) else iter(values)


def _rows_of(
    before: list[Any], driver: Iterable[Any], after: list[Any], is_strict: bool
) -> Iterator[Any]:
    position = 0
    if (head := _row_at(before, position)) is None:
        return
    for value in driver:
        if (tail := _row_at(after, position)) is None:
            if is_strict:
                raise ValueError("an argument of zip() is shorter than the first")
            return
        yield *head, value, *tail
        position += 1
        if (head := _row_at(before, position)) is None:
            return
    if is_strict and any(_element_at(each, position) is not _END for each in after):
        raise ValueError("an argument of zip() is longer than the first")


def _row_at(columns: list[Any], position: int) -> tuple[Any, ...] | None:
    row: tuple[Any, ...] = ()
    for column in columns:
        if (element := _element_at(column, position)) is _END:
            return None
        row += (element,)
    return row


def _element_at(values: Any, position: int) -> Any:
    if not primitives.is_indexed(values):
        return called(next, values, _END)
    return values[position] if position < len(values) else _END


def _columns_of(rows: Any) -> Iterator[Any]:
    """``zip(*rows)`` for any number of records."""
    width = len(rows[0]) if rows else 0
    if not all(primitives.is_indexed(row) and len(row) == width for row in rows):
        primitives.refuse_ragged_rows()
    for position in range(width):
        yield tuple([row[position] for row in rows])


def mapped(
    function: Callable[..., Any], first: Iterable[Any], /, *others: Any, strict: bool = False
) -> Iterator[Any]:
    """`map`."""
    if not others:
        return for_one_use(called(function, each) for each in called(opened, first))
    return for_one_use(called(function, *each) for each in zipped(first, *others, strict=strict))


def filtered(test: Any, values: Iterable[Any], /) -> Iterator[Any]:
    """`filter`."""
    source = called(opened, values)
    return for_one_use(it for it in source if (it if test is None else called(test, it)))


def backwards(values: Any) -> Iterator[Any]:
    """`reversed` of a stand-in for a sequence."""
    if isinstance(values, deque):  # its iterator notices every change
        return (values[-1 - each] for each in positions(len(values), values))
    return _down_from(len(values), values)


def _down_from(length: int, values: Any) -> Iterator[Any]:
    for position in range(length - 1, -1, -1):
        if position >= len(values):
            return
        yield values[position]


def backwards_by_index(values: Any) -> Iterator[Any]:
    """`reversed` of an object that has only ``__len__`` and ``__getitem__``."""
    return _items_down_from(len(values), values)


def _items_down_from(length: int, values: Any) -> Iterator[Any]:
    for position in range(length - 1, -1, -1):
        try:
            value = called(values.__getitem__, position)
        except IndexError, StopIteration:
            return
        yield value


def chained(*iterables: Iterable[Any]) -> Iterator[Any]:
    """`itertools.chain`."""
    return flattened(iterables)


def flattened(iterables: Iterable[Iterable[Any]], /) -> Iterator[Any]:
    """`itertools.chain.from_iterable`."""
    return (value for iterable in iterables for value in iterable)


def taken_while(test: Callable[[Any], Any], values: Iterable[Any], /) -> Iterator[Any]:
    """`itertools.takewhile`."""
    return for_one_use(_taken_while(test, called(opened, values)))


def _taken_while(test: Callable[[Any], Any], values: Iterable[Any]) -> Iterator[Any]:
    for value in values:
        if not called(test, value):
            return
        yield value


def dropped_while(test: Callable[[Any], Any], values: Iterable[Any], /) -> Iterator[Any]:
    """`itertools.dropwhile`."""
    return for_one_use(_dropped_while(test, called(opened, values)))


def _dropped_while(test: Callable[[Any], Any], values: Iterable[Any]) -> Iterator[Any]:
    is_dropping = True
    for value in values:
        if not (is_dropping and called(test, value)):
            is_dropping = False
            yield value


def sliced(values: Iterable[Any], first: Any, /, *others: Any) -> Iterator[Any]:
    """`itertools.islice`, without a step."""
    start, stop, *step = (first, *others) if others else (0, first)
    if step not in ([], [None]) and not (step == [1] and isinstance(step[0], int)):
        refuse_arguments("islice")
    start = 0 if start is None else start
    for bound in (start, 0 if stop is None else stop):
        if not isinstance(bound, int):
            refuse_arguments("islice")
        if primitives.machine_integer(bound) < 0:
            raise ValueError("the indices of islice() must not be negative")
    return _sliced(called(opened, values), start, None if stop is None else max(start, stop))


def _sliced(values: Iterable[Any], start: int, stop: int | None) -> Iterator[Any]:
    if stop == 0:
        return
    for position, value in _numbered(0, values):
        if position >= start:
            yield value
        if position + 1 == stop:
            return


def pairwise(values: Iterable[Any], /) -> Iterator[Any]:
    """`itertools.pairwise`."""
    return _pairs_of(called(opened, values))


def _pairs_of(values: Any) -> Iterator[Any]:
    if not primitives.has_known_length(values):
        for position in positions(len(values) - 1, values):
            yield values[position], values[position + 1]
        return
    previous = _END
    for value in values:
        if previous is not _END:
            yield previous, value
        previous = value
