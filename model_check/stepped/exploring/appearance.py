"""Tells which states of a server behind an adapter look the same.

The *appearance* of a state is all of it but its fingerprint. Rules and properties read no more.
"""

from dataclasses import fields

from model_check.kernel.interning import Numbering
from model_check.stepped.protocol.observed import ObservedState


class Appearances(dict[ObservedState, int]):
    """By state: a number that is equal exactly for states with the same appearance."""

    def __init__(self) -> None:
        super().__init__()
        self._numbering: Numbering[tuple[object, ...]] = Numbering()

    def __missing__(self, state: ObservedState) -> int:
        names = (it.name for it in fields(state) if it.compare and it.name != "fingerprint")
        number = self[state] = self._numbering.number(tuple(getattr(state, it) for it in names))
        return number
