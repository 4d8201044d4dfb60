"""The stand-in for a range with an unknown bound."""

from collections.abc import Iterator
from typing import Any

from model_check.proof.interpreter.terms import ZERO, Sym, term_of
from model_check.proof.symbolic.arithmetic import greater
from model_check.proof.symbolic.errors import deliberate, real_call
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.formulas import within
from model_check.proof.symbolic.lists import SymbolicList
from model_check.proof.symbolic.scalars import index_term, number, term_from
from model_check.proof.symbolic.stand_ins import StandIn


class SymbolicRange(StandIn):
    """A range with an unknown bound."""

    __slots__ = ("first", "length", "stride")

    def __init__(self, first: Sym, length: Sym, stride: int) -> None:
        self.first = first
        self.length = length
        self.stride = stride

    def description(self) -> Any:
        """Refuse to be kept: it is no plain value."""
        self.refuse()

    @property  # type: ignore[misc]
    def __class__(self) -> type:
        return range

    def __bool__(self) -> bool:
        return RUN.decide(self.length > 0)

    def __getitem__(self, key: Any) -> Any:
        if type(key) is slice:
            return reversed(self) if key == slice(None, None, -1) else self.refuse()
        index = index_term(key)
        position = index + self.length if RUN.decide(index < 0) else index
        if not RUN.decide(within(position, self.length)):
            raise deliberate(IndexError("range object index out of range"))
        return number(self.first + position * self.stride)

    def __reversed__(self) -> Any:
        last = self.first + (self.length - 1) * self.stride
        return SymbolicRange(last, self.length, -self.stride)

    def __contains__(self, value: object) -> bool:
        term = term_from(value)
        if term is None or abs(self.stride) != 1:
            self.refuse()
        return RUN.decide(within((term - self.first) * self.stride, self.length))

    def __iter__(self) -> Iterator[Any]:
        elements: SymbolicList = RUN.models.to_list(self)
        return iter(elements)

    __eq__ = __len__ = __getattr__ = StandIn.refuse
    __hash__ = StandIn.__hash__


def range_of(*arguments: Any) -> Any:
    """`range`, for bounds that may be unknown."""
    if not any(issubclass(type(each), StandIn) for each in arguments):
        return real_call(range, *arguments)
    real_call(range, *[1] * len(arguments))
    start, stop, step = (0, *arguments, 1) if len(arguments) == 1 else (*arguments, 1)[:3]
    stride = range(0, 0, step).step
    first = index_term(start)
    distance = (index_term(stop) - first) * (1 if stride > 0 else -1)
    count = distance if abs(stride) == 1 else (distance + abs(stride) - 1) // abs(stride)
    return SymbolicRange(first, greater(count, ZERO), stride)


def as_symbolic(known: range) -> SymbolicRange:
    """A known range, in the form that takes unknown indexes."""
    return SymbolicRange(term_of(known.start), term_of(len(known)), known.step)
