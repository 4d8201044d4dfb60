"""Functions that the engine cannot follow. A comment marks the line that each refusal must name."""

import bisect
import contextlib
import ctypes
import functools
import heapq
import itertools
import logging
import operator
import os
import pickle
import threading
from collections import UserDict, defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, ClassVar

from tests.proof.symbolic.programs.records import Draft, Log, Record

COUNT = 0
SEEN: list[int] = []
TERMS: dict[str, int] = {}
NUMBERS = iter(range(10**6))


class Registry:
    count = 0
    terms: ClassVar[set[int]] = set()


def assigned_global(a: int) -> None:
    global COUNT
    COUNT = a  # refused


def global_list(a: int) -> None:
    SEEN.append(a)  # refused


def global_list_by_an_alias(a: int) -> None:
    alias = SEEN
    alias += [a]  # refused


def global_list_in_a_callback(log: Log) -> object:
    return list(map(SEEN.append, [len(log)]))  # refused


def global_dict(a: int) -> None:
    TERMS["last"] = a  # refused


def global_dict_by_its_class(a: int) -> None:
    dict.update(TERMS, last=a)  # refused


def global_iterator() -> object:
    return next(NUMBERS)  # refused


def class_attribute() -> None:
    Registry.count += 1  # refused


def class_attribute_by_an_instance() -> None:
    Registry().terms.add(1)  # refused


def class_attribute_by_name(a: int) -> None:
    setattr(Registry, "count", a)  # noqa: B010  # refused


def _remember(term: int, seen: list[int] = []) -> None:  # noqa: B006
    seen.append(term)  # refused


def default_argument(a: int) -> None:
    _remember(a)


def _counter() -> Callable[[], None]:
    count = 0

    def increase() -> None:
        nonlocal count
        count += 1  # refused

    return increase


_INCREASE = _counter()


def variable_of_a_global_closure() -> None:
    _INCREASE()


@functools.cache
def _doubled(term: int) -> int:
    return 2 * term


def cache(a: int) -> object:
    return _doubled(a)  # refused


def changed_entry(a: int, drafts: list[Draft]) -> None:
    drafts[0].term = a  # refused


def changed_entry_in_a_loop(drafts: list[Draft]) -> None:
    for draft in drafts:
        draft.term += 1  # refused


def changed_entry_by_its_dict(a: int, drafts: list[Draft]) -> None:
    vars(drafts[0])["term"] = a  # refused


def changed_entry_after_it_was_appended(a: int, drafts: list[Draft]) -> object:
    draft = Draft(0, "new")
    drafts.append(draft)
    found = drafts[a]
    draft.term = 1  # refused
    return found.term


def changed_frozen_entry(a: int, log: Log) -> None:
    object.__setattr__(log[0], "term", a)  # refused


def lists_within_a_list(a: int, log: Log) -> object:
    return [log, *log][a]  # refused


def sorting_of_unknown_length(log: Log) -> object:
    return sorted(record.term for record in log)  # refused


def slice_with_a_step(log: Log) -> object:
    return log[::2]  # refused


def number_as_a_key(a: int) -> object:
    return {a: 1}  # refused


def text_as_a_member(text: str) -> object:
    return {text}  # refused


def resumed_generator(log: Log) -> object:
    records = iter(log)
    next(records)
    return next(records)  # refused


def function_in_c(a: int) -> None:
    heapq.heappush([1], a)  # refused


def class_in_c(log: Log) -> object:
    return itertools.groupby(log)  # refused


def foreign_function(a: int) -> object:
    return ctypes.c_int(a)  # refused


def file() -> None:
    with open(os.devnull, encoding="utf-8"):  # refused
        pass


def environment() -> object:
    return os.getenv("HOME")  # refused


def evaluated_text(text: str) -> object:
    return eval(text)  # noqa: S307  # refused


def unpickled_text(text: str) -> object:
    return pickle.loads(text.encode())  # noqa: S301  # refused


def variables_by_name() -> object:
    return globals()  # refused


class Counting:
    def __init__(self) -> None:
        self.shown = 0

    def __repr__(self) -> str:
        self.shown += 1  # refused
        return "counting"


def effect_of_showing() -> None:
    print(Counting())


def pattern_on_unfollowed_data(text: str) -> object:
    parts: Any = deque([Record(0, text)], maxlen=1)[0]
    match parts:
        case Record(term=0):  # refused
            return parts
    return None


def class_in_a_function() -> object:
    class Local:  # refused
        term = 0

    return Local


def list_changed_in_a_loop_over_it(log: Log) -> None:
    for _ in log:  # refused
        log.pop()


def list_rotated_in_a_loop_over_it(log: Log) -> None:
    values: list[object] = [None, *log]
    for value in values:  # refused
        if value is None:
            del values[0]
            values.append(1)


def loop_that_inserts_in_front(log: Log) -> object:
    backwards: Log = []
    for record in log:  # refused
        backwards.insert(0, record)
    return backwards


def rest_of_a_generator(log: Log) -> object:
    records = iter(log)
    return list(itertools.islice(records, 1)), list(records)  # refused


def argument_that_a_model_lacks(a: int) -> object:
    try:
        return sum([a], begin=3)  # type: ignore[call-overload]  # refused
    except TypeError:
        return None


def state_in_an_exception(a: int) -> None:
    error: Any = ValueError()
    error.term = a  # refused


WRAPPED: UserDict[str, int] = UserDict()


def global_of_a_class_in_python() -> None:
    WRAPPED.update(last=1)  # refused


def entry_as_a_member(drafts: list[Draft]) -> object:
    return drafts[0] in {drafts[0]}  # refused


@dataclass(frozen=True)
class Cache:
    @functools.cached_property
    def terms(self) -> list[int]:
        return []


CACHE = Cache()


def cache_of_a_global(a: int) -> None:
    CACHE.terms.append(a)  # refused


def lambdas_that_share_a_variable(a: int) -> object:
    return [lambda: term for term in (a, a + 1)]  # noqa: B023  # refused


def exception_that_is_kept(a: int) -> object:
    return ValueError([a])  # refused


DEFAULTS: defaultdict[int, int] = defaultdict(int)


def global_by_a_getter() -> object:
    return operator.itemgetter(1)(DEFAULTS)  # refused


def global_iterator_in_a_method() -> object:
    return {0}.isdisjoint(NUMBERS)  # refused


def global_in_a_callback_on_exit() -> None:
    with contextlib.ExitStack() as stack:  # refused
        stack.callback(SEEN.append, 1)


def state_in_a_logger() -> None:
    logging.getLogger(__name__).setLevel(1)  # refused


def size_of_a_set_of_terms(log: Log) -> object:
    return len({record.term for record in log})  # refused


def change_of_a_set_of_terms(a: int, b: int) -> None:
    {each + 1 for each in (a, b)}.add(1)  # refused


def columns_of_different_rows(log: Log) -> object:
    return [*zip(*[[each.term] * (each.term > 1) for each in log], strict=False)]  # refused


def bisection_of_a_list_that_may_be_out_of_order(a: int, log: Log) -> object:
    return bisect.bisect_left(log, a, key=lambda it: it.term)  # refused


def zip_that_is_used_again() -> object:
    pairs = zip(itertools.count(), "x", strict=False)
    return list(pairs), list(pairs)  # refused


def message_of_a_model(log: Log) -> object:
    try:
        return log.pop()
    except IndexError as error:
        return error.args  # refused


def attribute_of_a_model(indexed: dict[int, Record]) -> object:
    return getattr(indexed, "gap", None)  # refused


def function_that_hides_a_built_in_one(a: int) -> object:
    def sum(values: object) -> object:  # noqa: A001
        return values

    return [sum(term + it for it in (0, 1)) for term in (a, a + 1)]  # refused


class _Numbered:
    def __init__(self, number: int) -> None:
        self.number = number

    def __hash__(self) -> int:
        return self.number


def hash_that_is_unknown(a: int) -> object:
    with contextlib.suppress(TypeError):
        return len({_Numbered(a)})  # refused
    return None


def _failure_of_the_prover(a: int) -> object:
    return a * 10**5000 > 0  # refused


def failure_under_except(a: int) -> object:
    try:
        return _failure_of_the_prover(a)
    except BaseException:
        return None


class _Forgiving:
    def __enter__(self) -> None:
        pass

    def __exit__(self, *_: object) -> bool:
        return True

    def __getattr__(self, name: str) -> None:
        pass

    @property
    def closer(self) -> object:
        return (each for each in "x").close  # refused


def failure_under_exit(a: int) -> None:
    with _Forgiving():
        _failure_of_the_prover(a)


def failure_under_getattr_of_a_class() -> object:
    return _Forgiving().closer


def failure_under_hasattr() -> object:
    return hasattr((each for each in "x"), "close")  # refused


def failure_under_a_default() -> object:
    return getattr((each for each in "x"), "close", None)  # refused


def operator_that_a_stand_in_lacks(voters: list[int]) -> object:
    with contextlib.suppress(TypeError):
        return voters * 2  # refused
    return None


def recursion_that_is_deeper_in_the_prover() -> object:
    def depth(left: int) -> int:
        return sum(depth(it) for it in [left - 1]) if left else 0  # refused

    try:
        return depth(200)
    except RecursionError:
        return None


def failure_under_finally(a: int) -> object:
    try:
        return _failure_of_the_prover(a)
    finally:
        raise LookupError


@dataclass(frozen=True)
class Ballot:
    box: list[int]

    def __post_init__(self) -> None:
        object.__setattr__(self, "size", len(self.box))


def constructor_by_its_class(a: int) -> None:
    Ballot.__post_init__(Ballot([a]))  # refused


def private_attribute_of_a_lock() -> object:
    return threading.Lock()._holds  # type: ignore[attr-defined]  # refused


def change_of_a_private_attribute() -> None:
    threading.Event()._flag = True  # type: ignore[attr-defined]  # refused


def walrus_on_a_nonlocal(a):
    found = 0

    def search():
        nonlocal found
        return any((found := each) >= 0 for each in [a])  # refused

    return search(), found


def pattern_on_a_range(a):
    match range(a, a + 1):
        case [_]:  # refused
            return 1


def union_in_place_that_makes_a_new_set(a):
    seen = {1}
    seen |= set([a])  # noqa: C405  # refused


def identity_of_frozensets(votes):
    own = frozenset(votes)
    return frozenset(own) is own  # refused


class _Ratio:
    def __init__(self, divisor):
        self.divisor = divisor

    def __repr__(self):
        return f"Ratio({10 // self.divisor})"  # refused


def raising_repr_within_a_view(a):
    ratios = {1: _Ratio(a)}
    return f"of {ratios.values()}"


def raising_repr_within_an_exception(a):
    return f"after {ValueError(_Ratio(a))!r}"


class _Tenant:
    def __hash__(self) -> int:
        return hash("main")

    shard = __hash__


def hash_under_another_name(a: int) -> object:
    return _Tenant().shard() > a  # refused
