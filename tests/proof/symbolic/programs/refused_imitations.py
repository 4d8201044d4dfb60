"""Code that could tell a stand-in or a model from the real value. It is refused as in `refused`."""

import bisect
import itertools
import logging
import random
from collections import defaultdict, namedtuple
from collections.abc import Iterator, Mapping, Sized
from dataclasses import dataclass
from enum import Enum
from operator import attrgetter
from typing import Any, NamedTuple

from tests.proof.symbolic.programs.records import Log

_LOGGER = logging.getLogger(__name__)
_LOGGER.addHandler(logging.NullHandler())
_LOGGER.propagate = False
_Old = namedtuple("Stamp", "term")
_New = namedtuple("Stamp", "term")


class _Word(Enum):
    X = "x"

    def __eq__(self, other: object) -> bool:
        return self.value == other

    def __hash__(self) -> int:
        return 7


class _Level(Enum):
    FAST = "fast"


_Level.FAST._add_value_alias_("x")


class _EqualToAll(type):
    def __eq__(cls, other: object) -> bool:
        return True

    def __hash__(cls) -> int:
        return 7


class _Anything(metaclass=_EqualToAll):
    pass


@dataclass(frozen=True)
class _Name:
    text: str

    def __eq__(self, other: object) -> bool:
        return self.text == other

    def __hash__(self) -> int:
        return 7


class _AnyLog(NamedTuple):
    def __eq__(self, other: object) -> bool:
        return True

    def __hash__(self) -> int:
        return 7


class _Budget(Mapping[str, int]):
    def __len__(self) -> int:
        return -1

    def __iter__(self) -> Iterator[str]:
        return iter(())

    def __getitem__(self, key: str) -> int:
        return 0


@dataclass
class _Holder:
    number: int
    inner = property(attrgetter("number.term"))


def enum_with_its_own_equality(text: Any) -> object:
    return text == _Word.X  # refused


def metaclass_with_its_own_equality(text: Any) -> object:
    return text == _Anything  # refused


def key_with_its_own_hash(text: Any) -> object:
    return {_Name("x"): 1}.get(text)  # refused


def part_of_a_key_with_its_own_hash(a: int) -> object:
    return (a, "x") in {(1, _Name("x")): 1}  # refused


def tuple_with_its_own_equality(log: Log) -> object:
    return tuple(log) == _AnyLog()  # refused


def pattern_for_a_field_of_a_stand_in(a: Any) -> object:
    match a:  # refused
        case object(term=_):  # refused
            return True
    return False


def pattern_for_a_method_of_a_stand_in(vote: Any) -> object:
    match vote:  # refused
        case Sized():  # refused
            return True
    return False


def getter_for_a_field_of_a_stand_in(a: int) -> object:
    return _Holder(a).inner  # refused


def factory_of_a_dict() -> object:
    return defaultdict(list).default_factory is list  # refused


def name_of_a_modelled_error(a: Any) -> object:
    try:
        return a.index
    except AttributeError as error:
        return error.name  # refused


def value_alias(text: str) -> object:
    return _Level(text)  # refused


def length_of_a_huge_range(a: int) -> object:
    return len(range(a << 48))  # refused


def huge_position(a: int, log: Log) -> object:
    return log.pop(a + 2**63)  # refused


def huge_slice_of_an_iterator(a: int, log: Log) -> object:
    return itertools.islice(log, a << 48)  # refused


def huge_bound_of_a_bisection(a: int) -> object:
    return bisect.bisect([1], 1, a << 48)  # refused


def logged_mapping() -> None:
    _LOGGER.error("%(term)s", _Budget())  # refused


def logged_with_an_object_as_a_flag() -> None:
    _LOGGER.error("text", stack_info=_Budget())  # refused


def texts_of_two_classes_with_one_name(a: int, b: int) -> object:
    return repr(_Old(a)) == repr(_New(b))  # refused


def texts_of_equal_keys(a: int) -> object:
    return repr({1: a}) == repr({True: a})  # refused


def length_of_a_random_range() -> object:
    return len(range(random.randrange(2**64)))  # noqa: S311  # refused
