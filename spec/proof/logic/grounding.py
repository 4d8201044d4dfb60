"""Removes the quantifiers from a formula, given a finite set of values for each sort.

For example, with two servers, "for all n: p(n)" becomes "p(1) and p(2)". Solvers seldom find a
counterexample to a quantified formula, but easily to a grounded one. `spec.proof.finite_domains`
uses that to show why a proof fails.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from itertools import product

from spec.proof.logic.formulas import And, Equal, Expr, Implies, Not, Or, Sort


def grounded(formula: Expr, domain: Callable[[Sort], Sequence[Expr]]) -> Expr:
    """A formula without quantifiers, equivalent to ``formula`` where these are all values."""
    if not formula.bound:
        return _rebuilt(formula, [grounded(each, domain) for each in formula.arguments])
    (body,) = formula.arguments
    instances = (
        grounded(_substituted(body, dict(zip(formula.bound, values, strict=True))), domain)
        for values in product(*(domain(variable.sort) for variable in formula.bound))
    )
    return And(*instances) if formula.head == "forall" else Or(*instances)


def _substituted(expr: Expr, values: Mapping[Expr, Expr]) -> Expr:
    """An expression with values in place of some variables."""
    if expr in values:
        return values[expr]
    return _rebuilt(expr, [_substituted(each, values) for each in expr.arguments])


def _rebuilt(expr: Expr, arguments: Iterable[Expr]) -> Expr:
    """An expression with other arguments, simplified."""
    parts = tuple(arguments)
    match expr.head:
        case "and":
            return And(*parts)
        case "or":
            return Or(*parts)
        case "not":
            return Not(*parts)
        case "=>":
            return Implies(*parts)
        case "=":
            return Equal(*parts)
        case "<=":
            return parts[0] <= parts[1]
        case "<":
            return parts[0] < parts[1]
        case _:
            return Expr(expr.sort, expr.head, parts, expr.bound)
