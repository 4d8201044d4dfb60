"""The models of lists, deques, tuples and ranges. See `drawn` for the parameters."""

from collections import deque
from typing import Any

from tests.proof.symbolic.drawn import for_each
from tests.proof.symbolic.programs.records import Log, Record, attempt

_KINDS = (list, deque, tuple)
REAL = {list: [3, 1, 3], deque: deque([3, 1, 3]), tuple: (3, 1, 3), range: range(1, 4)}


@for_each(*_KINDS)
def construction(kind: Any, x: Any) -> object:
    return kind(x), kind()


@for_each(*_KINDS)
def reading(kind: Any, xs: list[int], i: int, atom: Any) -> object:
    own = kind(xs)
    by_index = attempt(lambda: own[i]), attempt(lambda: own[atom])
    return len(own), bool(own), by_index, i in own, atom in own, own.count(i), [*reversed(own)]


@for_each(*_KINDS)
def searching(kind: Any, xs: list[int], i: int, j: int) -> object:
    own = kind([*xs, 1])
    return [
        attempt(lambda *given: own.index(*given), 1, *bounds) for bounds in ((), (i,), (i, j))
    ], attempt(lambda *given: own.index(*given), j)


@for_each(*_KINDS)
def slices(kind: Any, xs: list[int], i: int, bound: int | None) -> object:
    own, other = kind(xs), kind(xs)
    read = attempt(lambda: (own[i:bound], own[bound::i]))
    with_values = attempt(_assign, own, slice(bound, i), [7, 8])
    return read, with_values, attempt(_delete, other, slice(i, bound)), own, other


@for_each(*_KINDS)
def items(kind: Any, xs: list[int], i: int, j: int) -> object:
    own = kind(xs)
    return attempt(_assign, own, i, 9), attempt(_delete, own, j), own


def _assign(values: Any, key: object, value: object) -> None:
    values[key] = value


def _delete(values: Any, key: object) -> None:
    del values[key]


@for_each(*_KINDS)
def methods(kind: Any, xs: list[int], i: int, j: int) -> object:
    calls = [("pop", i), ("insert", i, j), ("remove", j), ("extend", [i, j]), ("append", j)]
    calls += [("appendleft", j), ("popleft",), ("pop",), ("reverse",), ("sort",), ("clear",)]
    found = []
    for name, *arguments in [*calls, ("copy",), ("insert", None, j)]:
        own = kind(xs)
        found.append((hasattr(own, name) and attempt(getattr(own, name), *arguments), own))
    return found


@for_each(*_KINDS)
def operators(kind: Any, xs: list[int], ys: list[int], i: int) -> object:
    own = alias = kind(xs)
    results = own + kind(ys), own * i, i * own, own < kind(ys), own == kind(ys), own != ys
    own += kind(ys)
    own *= i
    return results, own, alias, attempt(lambda: own + ys), REAL[kind] + alias


@for_each(list, deque)
def change_within_a_loop(kind: Any, xs: list[int], i: int) -> object:
    own, seen = kind(xs), []
    for value in own:
        seen.append(value)
        if value > i:
            own.pop()
    return seen, own


def change_within_a_reversed_loop(xs: list[int], i: int) -> object:
    seen = []
    for value in reversed(xs):
        seen.append(value)
        del xs[i:]
    return seen


def key_sees_an_empty_list(xs: list[int], i: int) -> object:
    xs.sort(key=lambda it: it * (len(xs) - 1), reverse=i > 0)


def deque_with_a_limit(xs: list[int], i: int) -> None:
    deque(xs, i)


def unknown_deque(a: int, log: Log) -> object:
    own = deque(log)
    own.reverse()
    own.remove(Record(a, "x"))
    return list(own)


class _Unequal:
    def __init__(self, asked: list[int], name: int) -> None:
        self.asked, self.name = asked, name

    def __eq__(self, other: object) -> bool:
        self.asked.append(self.name)
        return False

    __hash__ = None  # type: ignore[assignment]


@for_each(*_KINDS)
def identity_comes_before_equality(kind: Any, i: int) -> object:
    asked: list[int] = []
    values = [_Unequal(asked, name) for name in range(4)]
    own, wanted = kind(values[:3]), values[i % 4]
    return wanted in own, own.count(wanted), attempt(lambda: own.index(wanted)), asked


@for_each(*REAL)
def real_sequences(kind: type, a: int) -> object:
    return (
        REAL[kind].count(a),
        attempt(lambda: REAL[kind].index(a)),
        kind is deque and REAL[kind].copy(),
    )


def methods_of_a_real_list(xs: list[int], i: int) -> object:
    ((_, *own),) = [(0, *xs)]  # the rest of a nested target is a real list
    own.append(i)
    own.extend(len(own) for _ in xs)
    own.insert(i, 0)
    own.remove(i)
    own.reverse()
    last, unsorted = own.pop(), own.copy()
    own.sort()
    copy = list(own)
    own.clear()
    return last, unsorted, copy, own


def known_range(i: int, j: int, k: int) -> object:
    return list(range(i, j, k))


def unknown_range(a: int, b: int) -> object:
    own = range(a, 4)
    return bool(own), b in own, attempt(lambda: own[b]), list(reversed(own)), len(own[::-1])


def unknown_range_in_a_library(a: int) -> object:
    return {0, 5}.isdisjoint(range(max(min(a, 3), 0)))
