"""Evaluates a first-order formula on concrete values, by compiling it to Python.

Tests use this to compare the formulas of the proof with the rules that they stand for, and
``raft-ref prove`` to check and explain a solver's counterexample. Quantifiers range over finite
domains, and an *interpretation* gives each symbol its value.

``and``, ``or`` and ``=>`` evaluate their second operand only if the first does not decide, as
Python does.
"""

from collections.abc import Callable, Mapping, Sequence
from functools import lru_cache, partial
from types import CodeType

from spec.proof.logic.formulas import Expr, Sort, is_number

Interpretation = Mapping[str, object]
"""The value of each constant, and a Python function for each function symbol, by name."""

_INFIX = {"and": " and ", "or": " or ", "=": " == ", "<=": " <= ", "<": " < ", "+": " + "}


@lru_cache(maxsize=1 << 12)
def _code(expression: str) -> CodeType:
    return compile(expression, "<formula>", "eval")


def compiled(
    formula: Expr, domains: Mapping[Sort, Sequence[object]]
) -> Callable[[Interpretation], object]:
    """A formula as a function of an interpretation; quantifiers range over ``domains``."""
    return partial(evaluated, python_of(formula), domains)


def evaluated(
    source: str, domains: Mapping[Sort, Sequence[object]], interpretation: Interpretation
) -> object:
    """The value of a formula, given as its `python_of`."""
    values = {f"{sort}_": domain for sort, domain in domains.items()}
    # Symbols are globals of the code, since the generators of quantifiers see no locals.
    return eval(_code(source), {**interpretation, **values})  # noqa: S307 - it was written here


def python_of(expr: Expr) -> str:
    """A formula as an expression in Python."""
    parts = [python_of(argument) for argument in expr.arguments]
    match expr.head:
        case "true" | "false":
            return expr.head.capitalize()
        case "not":
            return f"(not {parts[0]})"
        case "=>":
            return f"(not {parts[0]} or {parts[1]})"
        case "ite":
            return f"({parts[1]} if {parts[0]} else {parts[2]})"
        case "-":
            return f"({parts[0]} - {parts[1]})"
        case "forall" | "exists":
            word = "all" if expr.head == "forall" else "any"
            ranges = " ".join(f"for {each.head} in {each.sort}_" for each in expr.bound)
            return f"{word}({parts[0]} {ranges})"
        case head if head in _INFIX:
            return f"({_INFIX[head].join(parts)})"
        case _ if not parts or is_number(expr):
            return expr.head
        case _:
            return f"{expr.head}({', '.join(parts)})"
