"""Functions whose objects a description cannot keep apart, or together; as those of `refused`."""

import math
from collections import OrderedDict, namedtuple
from dataclasses import dataclass
from operator import attrgetter
from typing import Any

from tests.proof.symbolic.programs.records import Draft, Log


class _Pair(namedtuple("_Pair", "term")):
    pass


def attribute_of_a_tuple() -> None:
    pair: Any = _Pair(1)
    pair.note = 1  # refused


def function_that_refers_to_itself() -> object:
    def again() -> object:
        return again

    return again  # refused


def function_in_a_long_list(log: Log, a: int) -> object:
    return [*log, lambda: 0][abs(a)]  # refused


@dataclass(frozen=True)
class _Settings:
    def limit(self) -> int:
        return 1


def method_of_a_frozen_object() -> object:
    return _Settings().limit  # refused


def set_of_objects_in_a_loop(log: Log) -> None:
    drafts = {Draft(1, "x"), Draft(2, "x")}
    for _ in log:  # refused
        len(drafts)


def dict_whose_iterator_loses_its_place(a: int) -> None:
    table = OrderedDict({1: 0, 2: 0, 3: 0, 4: 0})
    for key in table:  # refused
        if a == -key:
            continue
        if a == key:
            table[9] = 0
            break


def attributes_that_an_iteration_keeps(a: int) -> object:
    draft, kept = Draft(0, "x"), None
    for _ in range(a):  # refused
        kept = vars(draft)
    return kept is None


def huge_number_from_a_loop(log: Log) -> object:
    size = 0
    for _ in log:  # refused
        size = 10**400 if size == 0 else 1
    return size / 2


def methods_of_equal_values() -> bool:
    return _Settings().limit == _Settings().limit  # refused


def method_of_a_text(a: int) -> bool:
    return f"{a}".upper in ["1".upper]  # refused


def method_by_its_name() -> int:
    return len({*map(attrgetter("limit"), [_Settings()])})  # refused


def method_in_a_pattern() -> bool:
    match _Settings():
        case _Settings(limit=limit):  # refused
            return callable(limit)
    return False


@dataclass(frozen=True)
class _Lease:
    until: object


class _Nobody(tuple[int, ...]):
    __slots__ = ()
    __hash__ = tuple.__hash__

    def __eq__(self, other: object) -> bool:
        return False


_NOBODY = _Nobody()


def nan_in_a_field() -> object:
    return _Lease(math.nan)  # refused


def value_with_its_own_equality() -> object:
    return [_NOBODY]  # refused


def key_with_its_own_equality() -> object:
    return {_NOBODY: 1}  # refused


@dataclass(frozen=True, eq=False)
class _Crossed:
    one: int
    other: int

    def __eq__(self, other: Any) -> bool:
        return self.one == other.other

    __hash__ = None


def value_that_compares_different_attributes() -> object:
    return [_Crossed(1, 2)]  # refused
