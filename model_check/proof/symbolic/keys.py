"""Finds a key with unknowns by comparing it with each key of a dict or a set.

Python finds it by its hash. The two agree only for plain keys, so all others are refused.
"""

import math
from typing import Any

from model_check.proof.symbolic.descriptions import (
    ATOMS,
    AnyOrder,
    Compound,
    Constant,
    OneOf,
    Opaque,
    Rows,
    within_description,
)
from model_check.proof.symbolic.domains import CONTAINERS
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.heap import copy_described
from model_check.proof.symbolic.objects import contents, is_value_kind, once_per_class
from model_check.proof.symbolic.own_operators import (
    EQUALITY,
    require_plain_class,
    require_plain_operators,
)
from model_check.proof.symbolic.scalars import Choice, Number
from model_check.proof.symbolic.stand_ins import ListStore, StandIn, Unknown

MISSING = object()
_SCALARS = ATOMS | {Number}


def is_known_key(value: object) -> bool:
    """Whether a value can be hashed without deciding anything."""
    if type(value) is tuple:
        return all(map(is_known_key, value))
    return not issubclass(type(value), StandIn)


def keys_of(container: Any) -> Any:
    """The keys among which Python searches. A subclass of dict may iterate over others."""
    return dict.keys(container) if issubclass(type(container), dict) else container


def key_among(container: Any, value: object) -> Any:
    """The key that equals a value, which may have unknowns; `MISSING` if there is none."""
    keys = keys_of(container)
    require_plain_keys(value, *keys)
    return next((key for key in keys if key == value), MISSING)


def require_plain_keys(*values: Any) -> None:
    """Refuse keys, or parts of them, that have no hash, or one that may not agree with ``==``."""
    for value in values:
        kind = type(value)
        if kind is float and math.isnan(value):  # Python finds it by its identity
            RUN.refuse("NaN as a key", "Use None.")
        if kind in _SCALARS:
            continue
        if kind is Choice:
            require_plain_keys(*(option.value for _, option in value.one_of.options))
        elif kind is AnyOrder or (issubclass(kind, ListStore) and value.kind is tuple):
            require_plain_keys(*(value if kind is AnyOrder else value.parts))
        elif kind is Rows or issubclass(kind, StandIn):
            for part in within_description(copy_described(value)):
                _require_plain_part(part)
        else:
            _require_plain_hash(kind)
            if is_value_kind(kind) and not callable(value) and (found := contents(value)):
                require_plain_keys(*found.keys, *found.values)


def _require_plain_part(part: Any) -> None:
    match part:
        case Constant():
            require_plain_keys(part.value)
        case OneOf():
            require_plain_keys(*(option.value for _, option in part.options))
        case Opaque() if not (part.values.is_typed and part.kind not in CONTAINERS):
            Unknown().refuse()
        case _ if isinstance(getattr(part, "kind", None), type):
            _require_plain_hash(part.kind)
        case _:
            pass


def _require_plain_hash(kind: Any) -> None:
    require_plain_class(kind, EQUALITY)
    if not _has_stable_hash(kind):
        RUN.refuse(
            f"a {kind.__qualname__} as a key",
            "Use a number, a string, or a frozen dataclass that hashes only what it compares.",
        )


@once_per_class
def _has_stable_hash(kind: Any) -> bool:
    """Whether equal objects of a class always have the same hash."""
    options = [vars(each).get("__dataclass_params__") for each in kind.__mro__]
    may_change = any(each and each.eq and not each.frozen for each in options)
    fields = getattr(kind, "__dataclass_fields__", {}).values()
    hashes_more = any(each.hash and not each.compare for each in fields)
    return kind.__hash__ is not None and not (may_change or hashes_more)


def require_plain_elements(elements: Any) -> None:
    """Refuse elements with operators of their own, at any depth, for a model that may apply those
    in another order than Python."""
    for element in elements:
        if type(element) not in _SCALARS:
            for part in within_description(copy_described(element)):
                if isinstance(part, OneOf):
                    require_plain_elements(option.value for _, option in part.options)
                elif isinstance(part, Constant):
                    require_plain_operators(part.value)
                elif isinstance(part, Compound) and isinstance(part.kind, type):
                    require_plain_class(part.kind)
