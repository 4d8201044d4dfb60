"""Uses of containers for which a model might differ from Python. See `refused`."""

import bisect
import collections.abc
import enum
import itertools
import math
import threading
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


class _Profiles:
    def keys(self):
        return {"strict", "lax"}

    def __getitem__(self, name):
        return name


class _ProfileDict(_Profiles, dict):
    def __iter__(self):
        return iter(())


class _Members(collections.abc.Set):
    def __init__(self, values=()):
        self.values = [*values]

    def __contains__(self, value):
        return value in self.values

    def __iter__(self):
        return iter(self.values)

    def __len__(self):
        return len(self.values)


class _Patched(enum.Enum):
    ONLY = 1


_Patched.__getitem__ = staticmethod(type)
_MEMBERS = _Members()


def keys_from_a_set_in_a_display(a):
    return [*{**_Profiles()}]  # refused


def keys_from_a_set_as_keywords(a):
    return [*dict(**_Profiles())]  # refused


def keys_from_a_set_in_an_update(a):
    {}.update(_Profiles())  # refused


def keys_from_a_set_in_a_union(a):
    return [*({} | _ProfileDict())]  # refused


def set_as_a_pair_in_an_update(a):
    {}.update([{"key", "value"}])  # refused


def ordered_union_with_keys_from_a_set(a):
    return collections.OrderedDict() | dict.fromkeys({"north", "south"})  # refused


def operator_of_an_abstract_set(a):
    return _MEMBERS | {"x", "y"}  # refused


def operator_that_is_assigned_later(a):
    return _Patched.ONLY[a]  # refused


def next_after_a_key_has_moved(a):
    recent = {"a": 0, "b": 0}
    keys = iter(recent)
    recent["a"] = recent.pop("a")
    return next(keys)  # refused


def next_backwards_after_a_key_has_moved(a):
    recent = {"a": 0, "b": 0}
    keys = reversed(recent)
    recent["a"] = recent.pop("a")
    return next(keys)  # refused


def last_key_put_back_within_a_loop(a):
    recent = {"a": 0, "b": 0}
    return [recent.setdefault("b", recent.pop("b")) for _ in recent]  # refused


def pair_of_surrogates_that_is_no_longer_followed(a):
    return collections.deque(["\ud83d\ude00"], maxlen=2)  # refused


class _Locking:
    def __init__(self):
        self.lock = threading.Lock()

    def __repr__(self):
        return str(self.lock.__enter__())  # refused


def lock_that_is_taken_while_shown(a):
    return repr(_Locking())  # refused
