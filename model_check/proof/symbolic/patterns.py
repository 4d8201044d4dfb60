"""Takes stand-ins apart, for an assignment to several targets and for a ``match``.

Python runs a pattern in C, and asks only `isinstance` and `getattr` of the classes in it. So
`expressions` wraps each pattern in the classes of this module.
"""

from typing import Any

from model_check.proof.symbolic.errors import deliberate
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.identities import identical
from model_check.proof.symbolic.iteration import Generated, as_generated, require_restorable
from model_check.proof.symbolic.lists import SymbolicList, sequence
from model_check.proof.symbolic.operations import spliced
from model_check.proof.symbolic.orders import require_order
from model_check.proof.symbolic.ranges import SymbolicRange
from model_check.proof.symbolic.scalars import Choice, number
from model_check.proof.symbolic.stand_ins import Unknown, define
from model_check.proof.symbolic.subsets import SymbolicSubset
from model_check.proof.symbolic.unknown_containers import UnknownContainer
from model_check.proof.symbolic.unordered_lists import UnorderedList

_UNMATCHED = UnknownContainer, UnorderedList, SymbolicRange


def unpacked(value: Any, count: int, star: int | None) -> Any:
    """The values for ``count`` targets. That at the position ``star`` takes a list of the rest."""
    is_unknown = type(value) in (Unknown, UnknownContainer, Choice)
    if star is None and not is_unknown and (type(value) is not SymbolicList or value.is_known):
        require_restorable(value)
        value = as_generated(require_order(value))
        return _taken(value, count) if type(value) is Generated else value
    if (parts := _parts_of_list(sequence(sequence(spliced(value)).items), count, star)) is None:
        raise deliberate(ValueError(f"the number of values to unpack does not fit {count} targets"))
    return parts


def ordered_within(value: Any, depth: int) -> Any:
    """A value that Python itself is about to take apart, so many levels deep."""
    if depth:
        require_restorable(require_order(value))
    if depth > 1:
        if type(value) not in (SymbolicList, list) and not _is_plain_tuple(value):
            RUN.refuse("nested targets for this value", "Take it apart in two statements.")
        for part in value:
            ordered_within(part, depth - 1)
    return value


def with_ordered_parts(parts: Any, depths: tuple[int, ...]) -> Any:
    """The result of `unpacked`, for targets some of which take their value apart in turn."""
    if not _is_plain_tuple(parts):
        parts = _taken(parts, len(depths))
    for part, depth in zip(parts, depths, strict=False):
        ordered_within(part, depth)
    return parts


def _is_plain_tuple(value: object) -> bool:
    return getattr(type(value), "__iter__", None) is tuple.__iter__


def _taken(elements: Any, count: int) -> Any:
    """The elements that Python takes for some targets. It asks for one more, to see the end."""
    return unpacked(RUN.models.to_list(RUN.models.sliced(elements, count + 1)), count, None)


def _parts_of_list(values: SymbolicList, count: int, star: int | None) -> tuple[Any, ...] | None:
    """The parts for `unpacked`; None if the length of the list does not fit."""
    length = values.length
    if not RUN.decide(length.equals(count) if star is None else length >= count - 1):
        return None
    if star is None:
        return tuple(values[place] for place in range(count))
    end = number(length - (count - 1 - star))
    before = [values[place] for place in range(star)]
    after = [values[end + place] for place in range(count - 1 - star)]
    return *before, sequence(values.items)[star:end], *after


class _Parts:
    """The parts of an `Open` value. For a pattern with n parts, of which that at position s takes
    the rest, they are the attribute ``list_n_s`` or ``dict_n_s``; None if it does not match."""

    def __init__(self, value: Any) -> None:
        self._value = value

    def __getattr__(self, name: str) -> tuple[Any, ...] | None:
        kind, number_of_parts, position = name.split("_")
        count, star = int(number_of_parts), int(position) if position else None
        return _parts_of_list(self._value, count, star) if kind == "list" else None


define(SymbolicList, ("parts",), lambda _: property(_Parts))  # type: ignore[arg-type, return-value]


class _Testing(type):
    """The class of the classes below, for which `isinstance` calls ``test``."""

    def __instancecheck__(cls, value: object) -> bool:
        return bool(cls.test(value))  # type: ignore[attr-defined]


class Open(metaclass=_Testing):
    """The pattern for a value whose parts Python cannot count. They are its ``__parts__``."""

    @staticmethod
    def test(value: Any) -> bool:
        """Whether a value is a list of unknown length."""
        return type(value) is SymbolicList and not value.is_known


class Counted(int, metaclass=_Testing):
    """The pattern ``Counted(p)`` matches what the pattern p of a sequence or a mapping does, unless
    the value is `Open`. A subclass of `int` matches its subject itself."""

    @staticmethod
    def test(value: Any) -> bool:
        """Whether Python can take a value apart."""
        return not Open.test(value) and (type(value) is Generated or Followed.test(value))


class Followed(int, metaclass=_Testing):
    """The pattern ``Followed(p)`` matches what p does, and refuses a value whose content is not
    followed. Python would silently not match that."""

    @staticmethod
    def test(value: Any) -> bool:
        """Refuse a value whose structure is not known."""
        is_container = type(value) is SymbolicSubset and value.kind in (list, dict)
        is_vague = type(value) is Unknown and value.kind is None
        if is_container or is_vague or type(value) in _UNMATCHED:
            value.refuse()
        if type(value) is Generated:
            RUN.refuse("a question for the class of an iterator", "Match a list of its elements.")
        return True


def _singleton(constant: object) -> type:
    test = staticmethod(lambda value: identical(value, constant))
    return _Testing(f"Is{constant}", (), {"test": test})


IsNone, IsTrue, IsFalse = map(_singleton, (None, True, False))
"""The patterns ``None``, ``True`` and ``False``, which Python tests with ``is``."""
