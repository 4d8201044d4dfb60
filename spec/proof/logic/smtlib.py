"""Formulas in SMT-LIB 2.6, the input language that all SMT solvers share.

Bound variables are numbered in order of appearance, so that equal questions yield equal text:
whether a solver finds a proof may depend on names.
"""

import re
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from functools import lru_cache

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
_MOST_CACHED = 1024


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
        signatures, uses_members = _symbols(_Identical(formula))
        has_members |= uses_members
        for head, signature in signatures.items():
            name = printer.name(head)
            found[name] = f"(declare-fun {name} {signature})"
    return [*(["(declare-sort Members 0)"] if has_members else []), *found.values()]


def is_alpha_equivalent(one: Expr, other: Expr) -> bool:
    """Whether two formulas differ at most in the names of their variables."""
    return one is other or Printer().text(one) == Printer().text(other)


@dataclass(slots=True)
class Printer:
    """Writes expressions, and remembers the names that it has given to variables."""

    _names: dict[str, str] = field(default_factory=dict)

    def name(self, head: str) -> str:
        """The name of a function, constant or variable in the text."""
        if not _VARIABLE.fullmatch(head):
            return head
        return self._names.setdefault(head, f"{head[0]}{len(self._names)}")

    def text(self, expr: Expr) -> str:
        """An expression in SMT-LIB."""
        template, variables = _template(_Identical(expr))
        return template.format(*map(self.name, variables))


@dataclass(frozen=True, slots=True)
class _Identical:
    """A formula as the key of a cache: a proof has the same hypotheses in hundreds of scripts. Its
    own hash would take as long as writing it."""

    formula: Expr

    def __hash__(self) -> int:
        return id(self.formula)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Identical) and self.formula is other.formula


@lru_cache(maxsize=_MOST_CACHED)
def _template(key: _Identical) -> tuple[str, tuple[str, ...]]:
    """A formula's text with a numbered field for each variable, and these in that order."""
    numbers: dict[str, int] = {}

    def symbol(expr: Expr) -> str:
        if not _VARIABLE.fullmatch(expr.head):
            return expr.head.replace("{", "{{").replace("}", "}}")
        return f"{{{numbers.setdefault(expr.head, len(numbers))}}}"

    def text(expr: Expr) -> str:
        if expr.bound:
            bound = " ".join(f"({symbol(each)} {each.sort})" for each in expr.bound)
            return f"({expr.head} ({bound}) {text(expr.arguments[0])})"
        if not expr.arguments:
            return symbol(expr)
        return f"({symbol(expr)} {' '.join(map(text, expr.arguments))})"

    return text(key.formula), tuple(numbers)


@lru_cache(maxsize=_MOST_CACHED)
def _symbols(key: _Identical) -> tuple[Mapping[str, str], bool]:
    """The signature of each free symbol of a formula, and whether it uses the sort `Members`."""
    signatures: dict[str, str] = {}
    has_members = False
    skipped = {"true", "false", *OPERATORS, *QUANTIFIERS}
    for part in subexpressions(key.formula):  # a quantifier precedes its variables
        has_members = has_members or part.sort == "Members"
        if part.bound:
            skipped.update(variable.head for variable in part.bound)
        elif part.head not in skipped and not is_number(part):
            skipped.add(part.head)
            sorts = " ".join(argument.sort for argument in part.arguments)
            signatures[part.head] = f"({sorts}) {part.sort}"
    return signatures, has_members
