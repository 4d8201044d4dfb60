"""Uses of containers and built-in functions that a model could easily get wrong."""

import copy
import logging
import math
from collections import OrderedDict, defaultdict, deque
from collections.abc import Iterator, Mapping
from itertools import pairwise
from types import MappingProxyType
from typing import Any, NamedTuple

from tests.proof.symbolic.programs.records import Log, Record, attempt

_HANDLERS = MappingProxyType({"x": 1})


class _Pair(NamedTuple):
    first: int
    second: int


class _Hiding(dict[int, int]):
    def __iter__(self) -> Iterator[int]:
        return iter(())


class _Draining:
    def __init__(self, values: list[int]) -> None:
        self.values = values

    def __iter__(self) -> _Draining:
        return self

    def __next__(self) -> int:
        if not self.values:
            raise StopIteration
        return self.values.pop()


class _Squares(Mapping[int, int]):
    def __iter__(self) -> Iterator[int]:
        return iter((2, 3))

    def __len__(self) -> int:
        return 2

    def __getitem__(self, key: int) -> int:
        return key * key


def keys_that_a_subclass_hides(a: int) -> object:
    return a in _Hiding({1: 2}), _Hiding({1: 2}).get(a), dict(_Hiding({1: a}))


def key_of_a_proxy(text: str) -> object:
    return text in _HANDLERS


def dicts_of_mappings(a: int) -> object:
    return dict(_Squares(), a=a), OrderedDict({1: a}.items()), list(_Squares())


def optional_arguments(vote: int | None) -> object:
    return _Pair(1, 2)[:vote], round(1.5, vote), [1, 2][::vote], list(deque(maxlen=vote and None))


def optional_factory(flag: bool) -> object:
    factory = [None, int][flag]
    return attempt(lambda: defaultdict(factory)[1])


def truth_value_as_a_member(flag: bool, votes: set[int]) -> object:
    votes.add(flag)
    return any(each is True for each in votes)


def number_from_the_text_of_a_truth_value(flag: bool) -> object:
    return attempt(lambda: int(repr(flag)))


def attributes_of_the_metaclass(a: int, log: Log, votes: set[int]) -> object:
    found = hasattr(a, "__dict__"), hasattr(log, "__name__"), hasattr(log, "mro")
    return found, getattr(votes, "__name__", None), votes.add == votes.add


def attributes_that_containers_lack(a: int, indexed: dict[int, Record]) -> object:
    members = {each for each in (a, 1)}  # noqa: C416
    return getattr(indexed, "append", None), getattr(members, "append", None)


def attributes_of_a_model() -> object:
    return hasattr(logging.LoggerAdapter(logging.root), "logger")


def variables_of_a_constant(vote: int | None) -> object:
    return hasattr(vote, "__dict__"), getattr(1, "__dict__", None)


def ordered_dict_updated_by_a_list(a: int) -> object:
    table: OrderedDict[int, int] = OrderedDict()
    table.update([(1, a)])
    return table


def nan_that_a_loop_may_choose(a: int) -> object:
    latest = 0.0
    for limit in (1, 2, 3):
        latest = math.nan if a > limit else latest
    return [latest].count(math.nan)


def iterator_that_goes_on_after_its_end(a: int) -> object:
    values = [1]
    iterator = iter(_Draining(values))
    first = list(iterator)
    values.append(a)
    return first, list(iterator)


def copy_of_a_log_by_index(indexed: dict[int, Record]) -> object:
    copy.copy(indexed).clear()
    return sorted(indexed)


def unordered_list_that_its_generator_reads(a: int) -> object:
    values = [*{1, 2}]
    values.extend(each for each in (a, a) if each not in values)
    return len(values)


def deque_backwards(log: Log) -> object:
    return list(reversed(deque(log)))


def zip_of_two_logs(a: int, log: Log) -> object:
    strictly: Any = attempt(lambda: list(zip(log, log[a:], strict=True)))
    return list(zip(log, log[a:], strict=False)), strictly


def neighbours_in_a_log(log: Log) -> object:
    return [one.term - other.term for one, other in pairwise(log)]
