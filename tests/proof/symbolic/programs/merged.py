"""Values that are alike but not the same, and aliases, in iterations whose paths are merged."""

import math
from collections.abc import Callable
from dataclasses import dataclass, field
from enum import IntEnum
from types import SimpleNamespace
from typing import Any

from tests.proof.symbolic.programs.records import last_of_merged

NAN = float("nan")


class Node(IntEnum):
    FIRST = 1


@dataclass(frozen=True)
class Key:
    term: int
    note: bool = field(compare=False)


def keys_that_are_equal(a: int) -> object:
    pairs: Any = (True, 1), (Node.FIRST, 1), (Key(1, True), Key(1, False))
    return [[*last_of_merged(a, lambda it, own=own: {own[it]: 0})] for own in pairs]  # type: ignore[misc]


def key_that_another_path_has_replaced(a: int) -> object:
    table: dict[int, int] = {1: 0}

    def change(is_replaced: bool) -> None:
        table.clear()
        table[is_replaced or 1] = 0

    last_of_merged(a, change)
    return [*table]


def constants_that_are_equal(a: int) -> object:
    empty = last_of_merged(a, lambda it: range(it, 0))
    return empty.start, last_of_merged(a, lambda it: NAN if it else math.nan) in [NAN]


def identity_of_a_nan(a: int) -> object:
    own = float("nan")
    return last_of_merged(a, lambda _: own) in [own]


@dataclass(frozen=True)
class Ticket:
    __hash__ = object.__hash__


def frozen_object_that_hashes_by_identity(a: int) -> object:
    ticket = Ticket()
    return last_of_merged(a, lambda _: ticket) in {ticket: 0}


@dataclass(frozen=True)
class Registered:
    term: int

    def __init__(self, keep: Callable[[Registered], None]) -> None:
        object.__setattr__(self, "term", 0)
        keep(self)
        object.__setattr__(self, "term", 1)


def frozen_object_that_is_being_made(a: int) -> object:
    kept: list[Registered] = []
    Registered(lambda own: kept.append(last_of_merged(a, lambda _: own)))
    return kept[0].term


@dataclass(frozen=True)
class Table(dict[int, int]):
    pass


class OtherTable(dict[int, int]):
    pass


class ThirdTable(dict[int, int]):
    pass


def subclasses_of_dict(a: int) -> object:
    frozen, changing = Table(), OtherTable()
    for _ in range(a):
        frozen[1] = 1
        changing.__class__ = ThirdTable  # type: ignore[assignment]
    return len(frozen), isinstance(changing, ThirdTable)


def part_of_an_exception(a: int) -> object:
    error: Any = AttributeError(obj=[0])
    for _ in range(a):
        error.obj[0] += 1
    return error.obj[0]


def identity_of_an_exception(a: int, flag: bool) -> object:
    error, found = ValueError(), None
    try:
        for each in range(a):
            if each == 2:
                found = error
                raise error
    except ValueError as caught:
        return bool(flag), found is error, caught is error
    return None


def list_whose_other_holder_the_loop_drops(a: int) -> object:
    kept = SimpleNamespace(counts=None)
    holders = [SimpleNamespace(counts=None), kept]
    for _ in range(a):
        if len(holders) == 2:
            holders[0].counts = holders.pop().counts = [0]
        else:
            holders[0].counts[0] += 1
    return kept.counts
