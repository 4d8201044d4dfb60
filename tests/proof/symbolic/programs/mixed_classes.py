"""Choices and unknown numbers beside values of other classes than their own."""

import math
from collections.abc import KeysView
from enum import Enum, StrEnum

from tests.proof.symbolic.programs.records import Log


class Command(str):
    __slots__ = ()


class Server(int):
    pass


class Mark(StrEnum):
    PLAIN = "x"
    ACCENT = "\xe9"


class Pair(tuple[int], Enum):
    ONE = (1,)
    TWO = (2,)


_NO_OP, _FIRST = Command("x"), Server(1)


def subclasses_of_scalars(text: str, vote: int | None) -> object:
    return text == _NO_OP, text in {_NO_OP}, vote != _FIRST, vote == 1 + 0j


def members_that_are_tuples(log: Log, a: int) -> object:
    pair = [Pair.ONE if each.term == 1 else Pair.TWO for each in log][0]  # noqa: RUF015
    return pair == (1,), pair == (a,)


def rounded_choice(log: Log) -> object:
    return math.floor([0.5 if each.term == 1 else 1.5 for each in log][0])  # noqa: RUF015


def joined_members(log: Log) -> object:
    return "".join([Mark.ACCENT if each.term == 1 else Mark.PLAIN for each in log]).encode("ascii")


def results_that_are_not_a_number(amount: float) -> object:
    return (amount * 2,) == (amount * 2,), (-amount,) == (-amount,)


def class_of_a_view(table: dict[str, str]) -> object:
    return isinstance(table.keys(), KeysView)
