"""Formulas in SMT-LIB 2.6, the input language that all SMT solvers share.

Bound variables are numbered in order of appearance, so that equal questions yield equal text:
whether a solver finds a proof may depend on names.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field

from spec.proof.logic.formulas import (
    OPERATORS,
    QUANTIFIERS,
    UNINTERPRETED,
    Expr,
    Not,
    is_number,
    subexpressions,
)

LABEL = "by:"
"""The prefix of the names of hypotheses, which keeps them apart from function symbols."""

SORT_DECLARATIONS = tuple(f"(declare-sort {sort} 0)" for sort in UNINTERPRETED)

_VARIABLE = re.compile(r"[a-z]_\d+")


def script(hypotheses: Mapping[str, Expr], goal: Expr, *, cores: bool = False) -> str:
    """A script that asserts ``hypotheses`` and the negation of ``goal``: ``unsat`` is a proof.

    With ``cores``, hypotheses are named, so that a solver can return an unsat core.
    """
    printer = Printer()
    texts = {label: printer.text(formula) for label, formula in hypotheses.items()}
    negated = printer.text(Not(goal))
    lines = ["(set-option :produce-unsat-cores true)"] if cores else []
    lines += ["(set-logic ALL)", *SORT_DECLARATIONS]
    lines += declarations([*hypotheses.values(), goal], printer)
    lines += [
        f"(assert (! {text} :named |{LABEL}{label}|))" if cores else f"(assert {text})"
        for label, text in texts.items()
    ]
    return "\n".join([*lines, f"(assert {negated})", "(check-sat)", ""])


def declarations(formulas: Iterable[Expr], printer: Printer) -> list[str]:
    """Declarations of all functions and constants that ``formulas`` use, and of `Members` if they
    use that sort."""
    found: dict[str, str] = {}
    has_members = False
    for formula in formulas:
        skipped = {"true", "false", *OPERATORS, *QUANTIFIERS}
        for part in subexpressions(formula):  # a quantifier precedes its variables
            has_members = has_members or part.sort == "Members"
            if part.bound:
                skipped.update(variable.head for variable in part.bound)
            elif part.head not in skipped and not is_number(part):
                skipped.add(part.head)
                sorts = " ".join(argument.sort for argument in part.arguments)
                name = printer.symbol(part)
                found[name] = f"(declare-fun {name} ({sorts}) {part.sort})"
    return [*(["(declare-sort Members 0)"] if has_members else []), *found.values()]


def is_alpha_equivalent(one: Expr, other: Expr) -> bool:
    """Whether two formulas differ at most in the names of their variables."""
    return one is other or Printer().text(one) == Printer().text(other)


@dataclass(slots=True)
class Printer:
    """Writes expressions, and remembers the names that it has given to variables."""

    _names: dict[str, str] = field(default_factory=dict)

    def symbol(self, expr: Expr) -> str:
        """The name of the outermost function, constant or variable of an expression."""
        if not _VARIABLE.fullmatch(expr.head):
            return expr.head
        return self._names.setdefault(expr.head, f"{expr.head[0]}{len(self._names)}")

    def text(self, expr: Expr) -> str:
        """An expression in SMT-LIB."""
        if expr.bound:
            bound = " ".join(f"({self.symbol(each)} {each.sort})" for each in expr.bound)
            return f"({expr.head} ({bound}) {self.text(expr.arguments[0])})"
        if not expr.arguments:
            return self.symbol(expr)
        return f"({self.symbol(expr)} {' '.join(map(self.text, expr.arguments))})"
