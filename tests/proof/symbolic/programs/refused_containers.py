"""Uses of containers for which a model might differ from Python. See `refused`."""

import bisect
import itertools
import math
import types
from collections import deque
from collections.abc import Iterator
from dataclasses import asdict, dataclass
from typing import Any

from tests.proof.symbolic.programs.records import Log, Record

_LATEST = deque([1], maxlen=2)


@dataclass
class _Unhashable:
    term: int


@dataclass(unsafe_hash=True)
class _Changing:
    term: int


class _Absorbing:
    def __radd__(self, other: object) -> int:
        return 0


class _Inverse:
    def __init__(self, count: int) -> None:
        self.count = count

    def __len__(self) -> int:
        return 1 // self.count

    def __iter__(self) -> Iterator[int]:
        return iter(())


class _Cyclic:
    def __lt__(self, other: object) -> bool:
        return True


_CYCLIC = [_Cyclic()]


class _Doubling:
    def __get__(self, owner: object, kind: type) -> int:
        return 0 if owner is None else 2 * int(vars(owner)["term"])

    def __set__(self, owner: object, value: int) -> None:
        vars(owner)["term"] = value


@dataclass
class _Doubled:
    term: Any = _Doubling()


class _Claiming(type):
    def __subclasscheck__(cls, other: type) -> bool:
        return True


class _Everything(metaclass=_Claiming):
    pass


def unhashable_part_of_a_key(a: int) -> object:
    table: dict[object, int] = {1: 2}
    return (a, _Unhashable(1)) in table  # refused


def unhashable_members(log: Log) -> object:
    return bool({_Unhashable(each.term) for each in log})  # refused


def member_whose_hash_may_change(a: int) -> object:
    return bool({each for each in (a, _Changing(1))})  # noqa: C416  # refused


def nan_as_a_key(vote: int | None) -> object:
    return vote in (math.nan, 1)  # refused


def greatest_of_partly_ordered_members(a: int) -> object:
    members: Any = {each for each in (a, frozenset())}  # noqa: C416
    return max(members)  # refused


def deque_with_a_limit_added(a: int) -> object:
    return _LATEST + deque([a, a])  # refused


def addend_with_its_own_operator(a: int) -> object:
    values: Any = [a]
    values += _Absorbing()  # refused
    return values


def comparison_that_python_swaps() -> object:
    own = [_Cyclic()]
    return _CYCLIC < own  # noqa: SIM300  # refused


def length_that_list_asks_for(a: int) -> object:
    return list(_Inverse(a))  # refused


def hash_of_a_list(log: Log) -> object:
    return log.__hash__ is None  # refused


def operator_called_by_name(a: Any) -> object:
    return a.__add__(0.5) is NotImplemented  # refused


def variables_of_a_log_by_index(indexed: dict[int, Record]) -> object:
    return len(vars(indexed))  # refused


def attribute_set_on_a_log_by_index(indexed: Any) -> None:
    indexed.first = 2  # refused


def class_of_an_iterator(log: Log) -> object:
    return isinstance(itertools.takewhile(bool, log), itertools.takewhile)  # refused


def class_of_a_method(log: Log) -> object:
    return isinstance(log.append, types.MethodType)  # refused


def class_that_claims_all_subclasses(a: int) -> object:
    return isinstance(a, _Everything)  # refused


def map_after_its_end(log: Log) -> object:
    terms = map(bool, log)
    list(terms)
    return list(terms)  # refused


def key_that_changes_the_list_and_back(a: int) -> None:
    values = [a]
    values.sort(key=lambda _: values.append(1) or values.pop())  # refused


def deque_rotated_within_a_loop_backwards() -> None:
    values = deque([1, 2])
    for _ in reversed(values):  # refused
        values.append(values.popleft())  # refused


def key_replaced_within_a_loop(indexed: dict[int, Record]) -> None:
    for index in indexed:  # refused
        if index == len(indexed):
            indexed[index] = indexed.pop(index)  # refused


def server_replaced_within_a_loop(acks: dict[int, int]) -> None:
    for server, _ in acks.items():  # noqa: PERF102  # refused
        acks[server] = acks.pop(server)  # refused


def bisection_of_a_dict(indexed: Any) -> object:
    return bisect.bisect(indexed, 1, 1, key=lambda each: each.term)  # refused


def sum_of_chosen_floats(vote: int | None) -> object:
    return sum([0.1, vote or 0, 0.3])  # refused


def field_with_a_descriptor(a: int) -> object:
    return asdict(_Doubled(a))  # refused
