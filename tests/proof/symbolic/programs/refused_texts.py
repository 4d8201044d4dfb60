"""Texts for which Python runs code that may raise. Each must be refused, as in `refused`."""

import json
import logging
import operator
import reprlib
from collections import OrderedDict
from dataclasses import dataclass
from functools import partial
from typing import Any

from tests.proof.symbolic.programs.records import Log

_LOGGER = logging.getLogger(__name__)
_HOOKED = _LOGGER.getChild("hooked")
vars(_HOOKED)["filter"] = lambda _: False


@dataclass(frozen=True)
class Lag:
    entries: int

    @reprlib.recursive_repr()
    def __repr__(self) -> str:
        return str(10 // self.entries)  # refused

    def __call__(self) -> None:
        pass


@dataclass
class Named:
    inner: object

    def __str__(self) -> str:
        return "named"


@dataclass
class Behind(Exception):
    lag: Lag


class Sorted(OrderedDict[str, int]):
    pass


def wrapped_method_in_a_log(log: Log) -> object:
    return repr([Lag(each.term) for each in log])


def bound_method(a: int) -> object:
    return repr(Lag(a).__call__)  # refused


def argument_of_a_partial(a: int) -> object:
    return repr(partial(len, Lag(a)))


def field_beside_an_own_str(a: int) -> object:
    return repr([Named(Lag(a))])


def field_of_an_exception(a: int) -> object:
    return repr(Behind(lag=Lag(a)))


def cause_of_a_logged_exception(a: int) -> None:
    try:
        raise KeyError from ValueError(Lag(a))
    except KeyError:
        _LOGGER.exception("failed")


def view_of_an_unknown_dict(table: dict[str, Any], a: int) -> object:
    table["x"] = Lag(a)
    return f"{table.values()}"  # refused


def object_of_the_library(a: int) -> object:
    return repr(operator.itemgetter(Lag(a)))  # refused


def subclass_of_an_ordered_dict(a: int) -> object:
    return repr([Sorted(), a])  # refused


def logger_with_a_hook(a: int) -> None:
    _HOOKED.error("term %d", a)  # refused


def pair_of_surrogates(a: int) -> object:
    return json.dumps(["\ud83d\ude00", a], ensure_ascii=False)  # refused
