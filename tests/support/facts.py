"""States of the proof that are written as facts, such as ``voted(1,1,2) current_term(1)=1``.

All values are small numbers, also servers, majorities, entries and messages. A fact without a value
is true. Everything that no fact names is 0 or false. A later fact replaces an earlier one.
"""

from collections.abc import Callable, Iterator
from functools import partial
from typing import get_args

from spec.proof import vocabulary
from spec.proof.logic.evaluation import compiled
from spec.proof.logic.formulas import Expr, Sort, subexpressions

NUMBERS = range(4)
"""The values of each sort, for quantifiers."""

type Example = tuple[str, str]
"""Facts that a formula forbids, and further facts with which it holds again."""


def values_of(facts: str) -> dict[str, int]:
    """The value of each place, such as ``current_term(1)``. It may be written as a constant of
    `spec.proof.vocabulary`."""
    parts = (fact.partition("=") for fact in facts.split())
    return {
        place: int(getattr(vocabulary, value).head if value.isupper() else value or 1)
        for place, _, value in parts
    }


def place_of(name: str, arguments: tuple[int, ...]) -> str:
    """A function with its arguments, or a constant, as facts write it."""
    return f"{name}({','.join(map(str, arguments))})" if arguments else name


def evaluator(expr: Expr) -> Callable[[str], object]:
    """The value of an expression, as a function of facts."""
    evaluate = compiled(expr, dict.fromkeys(get_args(Sort), NUMBERS))
    is_function = {part.head: bool(part.arguments) for part in subexpressions(expr)}

    def given(facts: str) -> object:
        values = values_of(facts)

        def value(name: str, *arguments: int) -> int:
            return values.get(place_of(name, arguments), 0)

        return evaluate(
            {
                name: partial(value, name) if has else value(name)
                for name, has in is_function.items()
            }
        )

    return given


def assert_is_boundary(formula: Expr, example: Example) -> None:
    """The formula holds with all facts of the example, and with no fewer of the second kind. Each
    fact of the first kind is needed to break it."""
    holds, (forbidden, repair) = evaluator(formula), example
    assert holds(f"{forbidden} {repair}"), example
    incomplete = list(_without_one(repair))
    for missing, rest in incomplete:
        assert not holds(f"{forbidden} {rest}"), f"{example} holds without {missing}"
    for missing, rest in _without_one(forbidden):
        cases = (f"{rest} {other}" for _, other in incomplete)
        assert any(map(holds, cases)), f"{example} fails without {missing}"


def _without_one(facts: str) -> Iterator[tuple[str, str]]:
    """Each fact, and the others."""
    for fact in facts.split():
        yield fact, " ".join(each for each in facts.split() if each != fact)
