"""Describes values by their domains alone, once their content is no longer followed."""

import math
from collections import defaultdict
from dataclasses import fields, is_dataclass, replace
from functools import partial, reduce
from itertools import islice
from operator import or_
from typing import Any

from model_check.proof.interpreter.terms import Sym
from model_check.proof.symbolic.descriptions import (
    AnyOrder,
    Compound,
    Constant,
    Description,
    Integer,
    OneOf,
    Opaque,
    Rows,
    Subset,
)
from model_check.proof.symbolic.domains import (
    ANY_TEXT,
    ANYTHING,
    COLLECTIONS,
    COUNTS,
    LARGEST_COUNT,
    NOTHING,
    TEXTS,
    Domain,
    domain_of_constant,
    domain_of_data,
    is_plain_class,
    magnitude,
)
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.growth import weights
from model_check.proof.symbolic.surrogates import require_no_pair

_MOST_COMPARED = 16


def opaque(values: Domain, origin: tuple[str, int] | None = None) -> Opaque:
    """The description of any value of a domain."""
    return Opaque(values.kind, origin=origin, values=values)


def joined(first: Opaque, second: Opaque) -> Opaque:
    """A description of the values of both."""
    if first.kind is not second.kind or first.kind not in COLLECTIONS:
        return opaque(domain_of(first) | domain_of(second), first.origin or second.origin)
    return replace(
        first,
        values=first.values | second.values,
        keys=first.keys | second.keys,
        default=first.default if first.default is second.default else None,
        is_frozen=first.is_frozen or second.is_frozen,
    )


def has_classes(value: Opaque, real: Any) -> bool:
    """Whether a real value has the described class; and so have the first elements within it."""
    if value.kind not in COLLECTIONS:
        return value.values.has_class_of(real)
    if type(real) is not value.kind:
        return False
    keys, values = (real, real.values()) if isinstance(real, dict) else ((), real)
    pairs = (value.keys, keys), (value.values, values)
    return all(own.has_class_of(it) for own, parts in pairs for it in islice(parts, _MOST_COMPARED))


def widened(value: Opaque) -> Opaque:
    """A description that further steps are likely to keep: it has one of a few bounds, and a
    container may have any text."""
    values, keys = value.values.widened(), value.keys.widened()
    if value.kind in COLLECTIONS:
        values, keys = (replace(it, is_ascii=it.kinds.isdisjoint(TEXTS)) for it in (values, keys))
    return replace(value, values=values, keys=keys)


def opaque_of(value: Description) -> Opaque:
    """The description of a value whose content is no longer followed."""
    if isinstance(value, Opaque):
        return value
    if not (isinstance(value, Compound | Subset) and value.kind in COLLECTIONS):
        return opaque(domain_of(value))
    if not issubclass(value.kind, dict):
        has_keys = isinstance(value, Subset) or value.kind in (set, frozenset)
        parts = map(_of_key, value.keys) if has_keys else map(_of_elements, value.parts)
        return Opaque(value.kind, values=reduce(or_, parts, NOTHING))
    items = dict(zip(value.keys, value.parts, strict=True))
    factory = items.pop(("default_factory",), None) if value.kind is defaultdict else None
    return Opaque(
        value.kind,
        values=reduce(or_, map(domain_of, items.values()), NOTHING),
        keys=reduce(or_, map(_of_key, items), NOTHING),
        default=None if factory is None else _made_by(factory),
    )


def _of_key(key: object) -> Domain:
    if type(key) is tuple:
        return domain_of_data([*map(_of_key, key)])
    require_no_pair(key)
    return domain_of_constant(key)


def _of_elements(part: Description) -> Domain:
    if isinstance(part, Rows):
        return reduce(or_, map(domain_of, part.forms), NOTHING)
    if isinstance(part, Compound) and part.kind is AnyOrder:
        return reduce(or_, map(domain_of, part.parts), NOTHING)
    return domain_of(part)


def _made_by(factory: Description) -> type | None:
    """The class of scalars that is the factory of a `defaultdict`, within the model's `partial`."""
    match factory:
        case Compound(kind, parts=(Constant(outer), Compound(parts=(inner,)), Compound(keys=()))):
            return _made_by(inner) if kind is partial and outer is RUN.models.called else None
        case Constant(kind) if any(kind is each for each in (int, float, str, bytes, bool)):
            return kind  # type: ignore[no-any-return]
        case _:
            return None


def domain_of(value: Description) -> Domain:
    """A domain that has each value with this description."""
    match value:
        case Constant():
            require_no_pair(value.value)
            return domain_of_constant(value.value)
        case Integer():
            return domain_of_term(value.term)
        case OneOf():
            options = (domain_of(option) for _, option in value.options)
            return reduce(or_, options, ANY_TEXT if value.may_be_text else NOTHING)
        case Opaque() if value.kind not in COLLECTIONS:
            return value.values
        case Compound() if getattr(value.kind, "kind", None) in TEXTS:  # an encoding
            return Domain(frozenset({value.kind.kind}), is_ascii=value.kind.is_ascii(value))
        case _:
            return _of_data(value)


def domain_of_term(term: Sym) -> Domain:
    """The domain of an integer whose unknowns are terms, indexes and counts."""
    bounds = (
        magnitude(math.ceil(weight)) * (LARGEST_COUNT if name else 1)
        for name, weight in weights(term).items()
    )
    return replace(COUNTS, bound=sum(bounds))


def _of_data(value: Description) -> Domain:
    if isinstance(value, Opaque) and (value.kind is not defaultdict or value.default):
        inner = [value.values, value.keys]
    elif isinstance(value, Rows):
        inner = [*map(domain_of, value.forms)]
    elif isinstance(value, Compound | Subset) and _has_plain_class(value):
        is_built_in = value.kind in COLLECTIONS
        inner = [*map(domain_of, value.parts), *map(_of_key, value.keys if is_built_in else ())]
    else:
        return ANYTHING
    return domain_of_data(inner)


def _has_plain_class(value: Compound | Subset) -> bool:
    kind = value.kind
    if kind in COLLECTIONS or kind is AnyOrder:
        return True
    if not isinstance(kind, type):
        return False
    if is_dataclass(kind):  # showing it fails if a field was never set
        is_whole = all(each.name in value.keys for each in fields(kind))
    else:
        is_whole = issubclass(kind, tuple) and hasattr(kind, "_fields")
    return is_whole and is_plain_class(kind)
