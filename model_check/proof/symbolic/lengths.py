"""The length of a text or a container whose content is not followed, and what depends on it.

A length becomes an unknown of the solver only when the code needs it. Until then, the path keeps
the least length that its answers imply.
"""

from collections.abc import Hashable
from typing import Any

from model_check.proof.symbolic.descriptions import Constant, code_of
from model_check.proof.symbolic.execution import RUN
from model_check.proof.symbolic.scalars import TextCode, any_integer, index_term
from model_check.proof.symbolic.stand_ins import Unknown, remembered

_MOST_SAMPLED = 3
"""A random run makes so many elements at most, beyond the least number."""


def any_count(least: int) -> Any:
    """A number of elements that the inputs do not determine."""
    return any_integer(least, least + _MOST_SAMPLED if RUN.chance else None)


def length_of(value: Unknown) -> Any:
    """`len`."""

    def new() -> Any:
        length = any_count(RUN.answers.get((value.identity, "least length"), 0))
        if type(value.identity) is TextCode:
            is_empty = value.identity.code.equals(code_of(Constant("")))
            RUN.assume(index_term(length).equals(0).equals(is_empty))
        return length

    return remembered((value.identity, "length"), new)


def note_least_length(value: Unknown, least: int) -> None:
    """Remember a bound of a length that is not yet an unknown."""
    key = value.identity, "least length"
    RUN.answers[key] = max(least, RUN.answers.get(key, 0))


def has_part(value: Unknown, question: Hashable, size: int = 1) -> bool:
    """The answer to a question that can be true only if the value has ``size`` elements."""

    def answer() -> bool:
        length = RUN.answers.get((value.identity, "length"))
        holds = (length is None or length >= size) and RUN.guess()
        note_least_length(value, size if holds else 0)
        return bool(holds)

    return remembered((value.identity, question), answer)


def is_filled(value: Unknown) -> bool:
    """Whether it has an element."""
    return bool(RUN.answers.get((value.identity, "least length")) or length_of(value) > 0)


def equals_text(value: Unknown, text: str | bytes) -> bool:
    """Whether it equals a real text. If so, that takes its place in later operations."""
    if not text:
        is_equal = not is_filled(value)
    elif value.domain.is_ascii and not text.isascii():
        is_equal = False
    else:
        length = RUN.answers.get((value.identity, "length"))
        is_as_long = length is None or length == len(text)
        is_equal = is_as_long and has_part(value, ("equals", text), len(text))
    if is_equal:
        RUN.answers[value.identity, "value"] = text
    return is_equal
