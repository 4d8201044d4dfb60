"""Functions that keep state, or run code, where the engine does not look; as those of `refused`."""

import functools
import logging
import random
import threading
import time
from collections import UserDict, defaultdict
from collections.abc import Iterator
from typing import Any

from tests.proof.symbolic.programs.records import Draft, Log

COMMON: dict[str, int] = {}
WRAPPED: UserDict[str, int] = UserDict()
LOCK = threading.Lock()


def attributes_in_a_global(a: int) -> None:
    draft = Draft(0, "x")
    draft.__dict__ = COMMON  # refused
    draft.term = a


def attributes_that_are_kept() -> object:
    draft = Draft(0, "x")
    return draft, vars(draft)  # refused


def attribute_of_a_function(a: int) -> None:
    vars(lambda: 0)["term"] = a  # refused


def attribute_of_a_list(log: Any) -> None:
    log.items = []  # refused


def variable_of_a_closure(a: int) -> object:
    return (lambda: a).__closure__  # refused


def operator_of_the_library_on_a_global(a: int) -> None:
    alias = WRAPPED
    alias |= {"term": a}  # refused


class _Stale:
    @property
    @functools.cache  # noqa: B019
    def last(self) -> int:
        return 0


def property_with_a_cache() -> object:
    return _Stale().last  # refused


class _Late:
    __call__ = staticmethod(time.time)


def special_method_of_the_library() -> object:
    return _Late()()  # refused


class _Times(defaultdict[int, float]):
    pass


def factory_of_a_subclass() -> object:
    return _Times(time.time)[0]  # refused


def factory_that_is_assigned() -> object:
    times: Any = defaultdict(int)
    times.default_factory = time.time  # refused
    return times[0]


class _Noisy(Exception):
    def __del__(self) -> None:
        pass


def exception_with_a_finalizer() -> None:
    raise _Noisy  # refused


def generator_that_runs_when_it_is_closed(log: Log) -> object:
    def terms() -> Iterator[int]:
        try:
            yield 1  # refused
        finally:
            log.clear()

    return any(terms())


def generators_that_share_a_variable(a: int) -> object:
    return [(term + it for it in (0, 1)) for term in (a, a + 1)]  # refused


def generator_with_effects_in_a_library(log: Log) -> object:
    return {0}.isdisjoint(log.clear() or it for it in (0, 1))  # refused


def set_that_changes_before_it_is_read() -> object:
    members = {1}
    doubled = (2 * each for each in members)  # refused
    members.add(2)
    return list(doubled)


def identity_of_methods(log: Log) -> object:
    kept = log.copy
    return kept is log.copy  # refused


def lock_that_is_held() -> None:
    with LOCK, LOCK:  # refused
        pass


GENERATOR = random.Random()  # noqa: S311


def generator_of_all_servers() -> object:
    return GENERATOR.random()  # refused


def hash_of_a_text() -> object:
    return hash("leader")  # refused


class _Truncating(logging.Handler):
    def emit(self, record: Any) -> None:
        record.args[0].clear()


LOGGER = logging.getLogger(__name__)
LOGGER.addHandler(_Truncating())


def handler_that_changes_its_argument(log: Log) -> None:
    LOGGER.error("%s", log)  # refused


def state_in_a_new_logger(a: int) -> None:
    logging.getLogger(f"{__name__}.new").filters.append(a)  # refused


def level_that_a_step_sets() -> None:
    logging.basicConfig(level=logging.DEBUG)  # refused


def variable_without_a_value(log: Log) -> object:
    try:
        for record in log:  # noqa: B007
            pass
        return record  # refused
    except NameError:
        return None


class _Patch:
    def __init__(self, record: object) -> None:
        object.__setattr__(record, "term", 0)  # refused


def frozen_entry_in_another_constructor(log: Log) -> None:
    _Patch(log[0])


def frozen_entry_that_is_made_again(log: Any) -> None:
    log[0].__init__(0, "x")  # refused


def special_method_that_only_a_stand_in_has(vote: int | None) -> object:
    return getattr(vote, "__len__", None)  # refused
