"""The terms for Python's operators on integers, and the *thresholds* among their constants.

A threshold is a number that the code compares unknowns with, or divides them by, such as the size
of a batch. A search for a real run uses it as a hint.
"""

from model_check.proof.interpreter.terms import Sym, ite, linear
from model_check.proof.symbolic.execution import RUN

_LEAST_THRESHOLD = 4


def note_threshold(difference: Sym) -> None:
    """Remember a constant that the code compares unknowns with, as a hint for a real run."""
    constant = linear(difference)[0]
    if abs(constant) >= _LEAST_THRESHOLD and difference.op != "number":
        _note(abs(constant), difference)


def _note(value: int, term: Sym) -> None:
    if (value, term) not in RUN.thresholds and (place := RUN.place()):
        RUN.thresholds[value, term] = place


def lesser(one: Sym, other: Sym) -> Sym:
    """The lesser of two terms; without a case distinction, if the path settles which it is."""
    note_threshold(one - other)
    if RUN.is_certain(one <= other):
        return one
    return other if RUN.is_certain(other <= one) else ite(one <= other, one, other)


def greater(one: Sym, other: Sym) -> Sym:
    """The greater of two terms; see `lesser`."""
    note_threshold(one - other)
    if RUN.is_certain(other <= one):
        return one
    return other if RUN.is_certain(one <= other) else ite(other <= one, one, other)


def _bits(mask: int) -> int | None:
    """The modulus that a mask such as 0xFF stands for."""
    return mask + 1 if mask >= 0 and not mask & (mask + 1) else None


def with_constant(name: str, term: Sym, constant: int) -> Sym | None:
    """The term of ``term OPERATOR constant``, if that is linear."""
    if name in ("lshift", "rshift") and constant >= 0:
        name, constant = ("mul" if name == "lshift" else "floordiv"), 1 << constant
    elif name == "and" and (modulus := _bits(constant)):
        name, constant = "mod", modulus
    if name == "mul":
        return term * constant
    if name not in ("floordiv", "mod") or constant <= 0:
        return None
    if constant >= _LEAST_THRESHOLD:
        _note(constant, term)
    return term // constant if name == "floordiv" else term - (term // constant) * constant
