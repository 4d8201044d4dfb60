"""Refuses a class pattern that could look at a stand-in or a model, in place of the real value.

Python runs a pattern in C. Its `isinstance` and its `getattr` do not go through `hooks`.
"""

from abc import ABCMeta
from collections.abc import Callable, Iterator, Mapping, Sequence
from inspect import getattr_static
from types import SimpleNamespace
from typing import Any, Protocol

from model_check.proof.symbolic.domains import COLLECTIONS, SCALARS
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.iteration import Generated
from model_check.proof.symbolic.objects import Model, is_transparent, once_per_class
from model_check.proof.symbolic.operations import names_of_stand_ins
from model_check.proof.symbolic.own_operators import is_of_library
from model_check.proof.symbolic.stand_ins import StandIn

type _Names = tuple[str, ...]


def require_plain_patterns(*patterns: tuple[Callable[[], Any], _Names, int, _Names]) -> bool:
    """Check the patterns of a case, and return False. Each is given by a function for a variable,
    the attributes that lead from that to its class, the number of its positional parts, and its
    keywords."""
    for find, attributes, count, keywords in patterns:
        try:
            kind = find()
        except NameError:
            kind = None
        for name in attributes:  # Python reads them again, so no property may run here
            kind = getattr_static(kind, name, None)
        if not (isinstance(kind, type) and _is_plain(kind, count, keywords)):
            RUN.refuse(
                "a pattern with this class and these attributes",
                "Match a class of your own, or use `isinstance` and read the attributes.",
            )
    return False


def _is_plain(kind: type, count: int, keywords: tuple[str, ...]) -> bool:
    names = *getattr(kind, "__match_args__", ())[:count], *keywords
    if any(name.startswith("__") for name in names) or not _tests_real_class(kind):
        return False
    if any(_may_be_method(kind, name) for name in names):  # see `operations.uncalled`
        return False
    is_own = not is_of_library(kind) and (is_transparent(kind) or issubclass(kind, Exception))
    return is_own or kind is SimpleNamespace or not any(map(_may_be_internal, names))


def _may_be_method(kind: type, name: str) -> bool:
    if name in getattr(kind, "__dataclass_fields__", ()) and not callable(getattr(kind, name, 0)):
        return False
    if kind is object or issubclass(kind, type) or (is_of_library(kind) and type(kind) is not type):
        return True
    return any(callable(getattr(each, name, None)) for each in _with_subclasses(kind))


def _may_be_internal(name: str) -> bool:
    return name.startswith("_") or name in names_of_stand_ins()


@once_per_class
def _tests_real_class(kind: Any) -> bool:
    """Whether `isinstance` asks only for the class that a value stands for."""
    test: object = type(kind).__instancecheck__
    if issubclass(kind, Callable) and is_of_library(kind) and kind is not type:  # type: ignore[arg-type]
        return False  # the method of a stand-in is another kind of function than the real one
    if test is type.__instancecheck__ or kind in (Sequence, Mapping):
        return True
    is_nominal = test is type(Protocol).__instancecheck__ and not kind._is_protocol
    if not (test is ABCMeta.__instancecheck__ or is_nominal):
        return False
    others: list[type] = [*_with_subclasses(StandIn), *_with_subclasses(Model), Generated]
    others += [*SCALARS, *COLLECTIONS, range]
    return not any(issubclass(each, kind) for each in others)


def _with_subclasses(kind: type) -> Iterator[type]:
    yield kind
    subclasses: list[type] = kind.__subclasses__()
    for each in subclasses:
        yield from _with_subclasses(each)
