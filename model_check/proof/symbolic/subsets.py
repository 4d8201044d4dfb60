"""The stand-in for a set, a list or a dict that holds some of the servers, such as a set of votes.

It has a formula for each server. Asking for a member, adding one and counting them need no further
path. For any other operation, its keys are decided, and a real container takes its place.
"""

import operator
from collections.abc import Callable, Iterable, Iterator
from functools import cache
from itertools import permutations
from types import MethodType, NoneType
from typing import Any

from model_check.proof.interpreter.terms import FALSE, TRUE, disjunction, indicator, weighted_sum
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.key_changes import note_removal
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.orders import require_order
from model_check.proof.symbolic.own_operators import ORDERINGS, require_plain_operators
from model_check.proof.symbolic.scalars import Choice, Number, decided, number
from model_check.proof.symbolic.stand_ins import MUTATING_METHODS, StandIn, SubsetStore, define

_SETS = (set, frozenset)
_PLAIN = (int, str, NoneType)
"""A value of another class, such as True, may equal a key without being that key."""
_SET_OPERATORS: dict[str, Callable[[Any, Any], Any]] = {
    "or": operator.or_,
    "and": operator.and_,
    "sub": lambda one, other: one & ~other,
}


class SymbolicSubset(SubsetStore, made_as="subset"):
    """A container of some of a few known keys."""

    __slots__ = ()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return self.kind

    def decided(self) -> Any:
        """The real container, with a path for each choice of keys, and for each order of them."""
        if self.real is None:
            keys = [key for key, has in self.has.items() if RUN.decide(has)]
            if self.is_sorted:
                keys.sort()
            elif self.kind not in _SETS:
                orders = list(permutations(keys))
                which = RUN.fresh() if len(orders) > 1 else None
                if which is not None:
                    RUN.path.is_exact = False
                    keys = [*orders[RUN.choose([which.equals(it) for it in range(len(orders))])]]
            self.real = self._container(keys)
        return self.real

    def _container(self, keys: list[Any]) -> Any:
        if self.kind is dict:
            return {key: self.stored[key] for key in keys}
        return SymbolicList(keys) if self.kind is list else self.kind(keys)

    def _key(self, value: object) -> Any:
        """The key that equals a value; None if there is none, or the keys are decided."""
        if self.real is not None:
            return None
        if type(value) is Number or _is_plain_choice(value):
            return next((key for key in self.has if value == key), None)
        is_key = type(value) in (int, str) and value in self.has
        return value if is_key else None

    def converted(self, kind: type, *, is_sorted: bool = False) -> SymbolicSubset:
        """A new container of the same keys. They must not be decided."""
        other = SymbolicSubset(kind)
        other.has = dict(self.has)
        other.stored = dict(self.stored) if kind is dict else {}
        other.is_sorted = kind not in _SETS and (is_sorted or self.is_sorted)
        return other

    def take_any(self) -> Any:
        """Remove any one key, and return it. The keys must not be decided."""
        RUN.path.is_exact = False
        which = RUN.fresh()
        keys = [*self.has]
        options = [self.has[key] & which.equals(number) for number, key in enumerate(keys)]
        key = keys[RUN.choose(options)]
        self.has[key] = FALSE
        return key

    def size(self) -> Any:
        """The number of its keys."""
        if self.real is not None:
            return RUN.models.length(self.real)
        return number(weighted_sum(0, ((indicator(has), 1) for has in self.has.values())))

    def __bool__(self) -> bool:
        if self.real is not None:
            return bool(self.real)
        return RUN.decide(disjunction(self.has.values()))

    def __contains__(self, value: object) -> bool:
        key = self._key(value)
        is_plain = type(value) in _PLAIN or _is_plain_choice(value)
        if key is None and self.real is None and is_plain:
            return False
        return value in self.decided() if key is None else RUN.decide(self.has[key])

    def __iter__(self) -> Iterator[Any]:
        elements: Iterable[Any] = self.decided()
        return iter(require_order(elements))

    def __len__(self) -> int:
        return len(self.decided())

    def __getitem__(self, value: Any) -> Any:
        key = self._key(value) if self.kind is dict else None
        if key is None:
            return real_call(operator.getitem, self.decided(), value)
        if not RUN.decide(self.has[key]):
            raise deliberate(KeyError(key))
        return self.stored[key]

    def __setitem__(self, value: Any, stored: object) -> None:
        RUN.require_writable(self)
        key = self._key(value) if self.kind is dict else None
        if key is None:
            real_call(operator.setitem, self._writable(), value, stored)
        else:
            self.has[key] = TRUE
            self.stored[key] = stored
            self.is_sorted = False

    def __delitem__(self, value: Any) -> None:
        own = self._writable()
        if self.kind is dict:
            note_removal(own)
        real_call(operator.delitem, own, value)

    def _writable(self) -> Any:
        """The real container, which may have been frozen on its own."""
        return RUN.require_writable(RUN.require_writable(self).decided())

    def __getattr__(self, name: str) -> Any:
        real_call(getattr, self.kind(), name)
        return MethodType(_method(name), self)

    def _call(self, name: str, arguments: tuple[Any, ...], keywords: dict[str, Any]) -> Any:
        """Call a method, without deciding the keys if that is possible."""
        if name in MUTATING_METHODS:
            RUN.require_writable(self)
        if self.real is None and name in ("values", "items") and not (arguments or keywords):
            return RUN.models.SubsetView(self, name)
        if self.real is None and name == "setdefault" and len(arguments) == 2 and not keywords:
            if arguments[0] not in self:
                self[arguments[0]] = arguments[1]
            return self[arguments[0]]
        if self.real is None and not (arguments or keywords) and name in ("copy", "clear"):
            if name == "copy":
                return self.converted(self.kind)
            self.real = self._container([])
            return None
        most = 2 if name == "get" else 1
        is_on_key = name in ("add", "discard", "append", "get") and 0 < len(arguments) <= most
        is_on_key = is_on_key and not keywords
        key = self._key(arguments[0]) if is_on_key else None
        if key is None or (name == "append" and key in self):
            return RUN.models.called(getattr(self.decided(), name), *arguments, **keywords)
        if name == "get":
            return self.stored[key] if key in self else (*arguments, None)[1]
        self.has[key] = FALSE if name == "discard" else TRUE
        self.is_sorted = False
        return None

    def _formulas_of(self, other: Any) -> dict[Any, Any] | None:
        """Whether another set has each key; None if it is no set, or has further members."""
        if type(other) is SymbolicSubset and other.real is None:
            is_alike = other.kind in _SETS and other.has.keys() == self.has.keys()
            return other.has if is_alike else None
        other = other.real if type(other) is SymbolicSubset else other
        if type(other) not in _SETS:
            return None
        members = {decided(each) for each in other}
        is_within = members <= self.has.keys() and all(type(it) in (int, str) for it in members)
        return {key: TRUE if key in members else FALSE for key in self.has} if is_within else None

    def _combined(self, name: str, other: Any, *, is_reflected: bool = False) -> Any:
        is_open = self.real is None and self.kind in _SETS and name in _SET_OPERATORS
        theirs = self._formulas_of(other) if is_open else None
        if theirs is None:
            operands = [self.decided(), real(other)]
            function = getattr(operator, f"__{name}__")
            return real_call(function, *operands[:: -1 if is_reflected else 1])
        is_of_other_kind = is_reflected and other.__class__ in _SETS
        result = SymbolicSubset(other.__class__ if is_of_other_kind else self.kind)
        for key, has in self.has.items():
            pair = (theirs[key], has) if is_reflected else (has, theirs[key])
            result.has[key] = _SET_OPERATORS[name](*pair)
        return result

    def _combined_in_place(self, name: str, other: Any) -> Any:
        if self.kind is frozenset:
            return self._combined(name, other)
        RUN.require_writable(self)
        is_open = self.real is None and self.kind is set and name in _SET_OPERATORS
        if is_open and self._formulas_of(other) is not None:
            self.has = self._combined(name, other).has
        else:
            operand = real(other)
            require_plain_operators(operand)
            if self.kind is dict and not isinstance(operand, dict):
                self.refuse()  # Python would go through any iterable of pairs
            own = self._writable()
            if self.kind is set:
                note_removal(own)
            if real_call(getattr(operator, f"__i{name}__"), own, operand) is not own:
                self.refuse()  # an alias would miss the change
        return self

    __hash__ = StandIn.__hash__


def _is_plain_choice(value: Any) -> bool:
    options = value.one_of.options if type(value) is Choice else None
    return options is not None and all(type(each.value) in _PLAIN for _, each in options)


@cache
def _method(name: str) -> Callable[..., Any]:
    """One function for each name, so that bound methods compare as the real ones do."""
    return lambda self, /, *arguments, **keywords: self._call(name, arguments, keywords)


_OPERATORS = (*_SET_OPERATORS, "xor", "add")
define(
    SymbolicSubset,
    (*_OPERATORS, *ORDERINGS, "eq", "ne"),
    lambda name: lambda self, other: self._combined(name, other),
)
define(
    SymbolicSubset,
    tuple(f"r{name}" for name in _OPERATORS),
    lambda name: lambda self, other: self._combined(name[1:], other, is_reflected=True),
)
define(
    SymbolicSubset,
    tuple(f"i{name}" for name in _OPERATORS),
    lambda name: lambda self, other: self._combined_in_place(name[1:], other),
)


def undecided(value: object) -> SymbolicSubset | None:
    """The value, if it is a `SymbolicSubset` whose keys are not decided."""
    return value if type(value) is SymbolicSubset and value.real is None else None


def real(value: Any) -> Any:
    """The value; for a `SymbolicSubset`, the real container."""
    return value.decided() if type(value) is SymbolicSubset else value
