"""Turns a symbolic value back into an ordinary Python value, given numbers for all its unknowns.

For example, with a solver's model in which n is 2, a log of the unknown length n becomes a real
`Log` with two entries. The prover uses this to run a counterexample on the real code, and to
compare the interpreter's results with Python's.
"""

from collections.abc import Callable, Iterator, Mapping

from model_check.proof.interpreter.evaluation import Valuation
from model_check.proof.interpreter.terms import Sym
from model_check.proof.interpreter.values import (
    Single,
    SymChoice,
    SymConstant,
    SymObject,
    SymSequence,
    SymSet,
    SymText,
    SymValue,
    text_of,
)


class ConcreteValues:
    """Evaluates symbolic values under one `Valuation`."""

    def __init__(self, valuation: Valuation, text: Callable[[int], str | None] = text_of) -> None:
        """``text`` gives the text that a number identifies."""
        self._valuation = valuation
        self._text = text

    def of(self, value: SymValue, keys: Mapping[Sym, int] | None = None) -> object:
        """A plain value, given the ``keys`` of the collections that it is in.

        Raises:
            ValueError: if it is not plain, or a constructor refuses its fields.
        """
        keys = keys or {}
        number = self._valuation.value
        match value:
            case None | SymConstant():
                return None if value is None else value.thing
            case Sym():
                return (bool if value.is_bool else int)(number(value, keys))
            case SymText():
                return self._text(number(value.number, keys))
            case SymObject():
                return value.kind(**{it: self.of(each, keys) for it, each in value.fields.items()})
            case SymSequence() if value.kind is not range:
                return value.kind(self._elements(value, keys))
            case SymSet():
                return value.kind(self._valuation.keys(value.key, value.member, None, keys))
            case SymChoice():
                return self.of(next(it for when, it in value.options if number(when, keys)), keys)
            case _:
                raise ValueError("only plain values have a meaning outside the interpreter")

    def _elements(self, items: SymSequence, keys: Mapping[Sym, int]) -> Iterator[object]:
        for part in items.parts:
            if not isinstance(part, Single):
                for key in self._valuation.keys(part.key, part.guard, part.rank, keys):
                    yield self.of(part.value, {**keys, part.key: key})
            elif self._valuation.value(part.when, keys):
                yield self.of(part.value, keys)
