"""Writes a term of the proof as Python would, in the user's own fields."""

import re
from collections.abc import Sequence

from model_check.proof.interpreter.terms import Sym

_RANK = re.compile(r"\bS(\d)\b")


def in_words(term: Sym, nodes: Sequence[int]) -> str:
    """A term in the user's fields, with the numbers of servers in place of their ranks."""
    return _RANK.sub(lambda found: f"S{nodes[int(found[1])]}", _text(term))


def _text(term: Sym) -> str:
    match term.op:
        case "apply":
            name = str(term.data.name).strip().replace("['payload']", "").replace("self.", "")
            return name.replace("[i]", f"[{_text(term.args[0])}]") if term.args else name
        case "le" | "eq":
            return _comparison(term.args[0], "<=" if term.op == "le" else "==")
        case "not":
            return _negation(term.args[0])
        case "and":
            return f"({' and '.join(map(_text, term.args))})"
        case "ite":
            condition, then, otherwise = map(_text, term.args)
            return f"({then} if {condition} else {otherwise})"
        case "sum":
            return " - ".join(filter(None, _sides(term)))
        case "div":
            return f"({_text(term.args[0])}) // {term.data}"
        case _:
            return "i" if term.op == "variable" else str(term.data)


def _negation(formula: Sym) -> str:
    match formula.op:
        case "le":
            return _comparison(-formula.args[0] + 1, "<=")
        case "eq":
            return _comparison(formula.args[0], "!=")
        case "and":
            return f"({' or '.join(_text(~each) for each in formula.args)})"
        case _:
            return f"not {_text(formula)}"


def _sides(term: Sym) -> tuple[str, str]:
    """The summands of a term that are added, and those that are subtracted."""
    constant, *factors = term.data if term.op == "sum" else (0, 1)
    parts = [*zip(factors, map(_text, term.args if term.op == "sum" else (term,)), strict=True)]
    sides = []
    for sign in (1, -1):
        own = [text if it == sign else f"{abs(it)} * {text}" for it, text in parts if it * sign > 0]
        sides.append(" + ".join(own + [str(abs(constant))] * (constant * sign > 0)))
    return sides[0], sides[1]


def _comparison(term: Sym, sign: str) -> str:
    left, right = _sides(term)
    return f"{left or 0} {sign} {right or 0}"
