"""The signature of a violation, and lists of known signatures."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable
from dataclasses import dataclass, replace
from typing import TypeAlias

from model_check.oracle.baseline.conditions import BACKGROUND, essential, unusual

ENOUGH = 8
"""A kind of step counts as a condition once violations with this many histories all had it."""


@dataclass(frozen=True)
class Signature:
    """A violation without its numbers; see `model_check.oracle.baseline`."""

    violates: str
    """The name of a rule or a property."""
    detail: str = ""
    """The part of the rule, the first words of a failure, or the goal of a healing phase. Empty
    stands for any."""
    needs: frozenset[str] = frozenset()
    """The conditions of its run."""
    step: frozenset[tuple[str, str]] = frozenset()
    """The conditions of its step."""

    def covers(self, other: Signature) -> bool:
        """Whether ``other`` is the same violation, and has all of these conditions."""
        return (
            self.violates == other.violates
            and self.detail in ("", other.detail)
            and self.needs <= other.needs
            and self.step <= other.step
        )

    @property
    def at_any_step(self) -> Signature:
        """The signature without conditions on the step."""
        return replace(self, step=frozenset())

    @property
    def of_cause(self) -> Signature:
        """A wider signature, which covers what probably has the same cause."""
        return Signature(self.violates, needs=essential(self.needs))

    def generalized(self, observed: Collection[Signature]) -> Signature:
        """The signature of a shortened run as an entry of a baseline: without the conditions that
        it has by chance, as far as the other ``observed`` violations tell."""
        wider = self.at_any_step
        if rare := unusual(self.needs):
            alike = filter(replace(wider, needs=rare).covers, observed)
            needs = self.needs.intersection(*(each.needs for each in alike))
            wider = replace(wider, needs=needs - BACKGROUND)
        similar = [*filter(wider.covers, observed)]
        common = self.step.intersection(*(each.step for each in similar))
        if len({each.needs for each in similar}) < ENOUGH:
            kept = ("role",) if essential(self.needs) else ("role", "event")
            common = frozenset(each for each in common if each[0] in kept)
        return replace(wider, step=common)

    def __str__(self) -> str:
        step = ", ".join(f"{name} {value}" for name, value in sorted(self.step))
        needs = f"needs {', '.join(sorted(self.needs))}" if self.needs else ""
        words = "; ".join(filter(None, (self.detail, step, needs)))
        return f"{self.violates} ({words})" if words else self.violates


Baseline: TypeAlias = tuple[Signature, ...]
"""The signatures of known findings. Other code names an entry by its place."""


def covering(baseline: Iterable[Signature], signature: Signature) -> frozenset[int]:
    """The places of the entries that cover ``signature``."""
    return frozenset(place for place, each in enumerate(baseline) if each.covers(signature))


def widest(signatures: Collection[Signature]) -> list[Signature]:
    """The signatures that no other covers, each once."""
    unique = dict.fromkeys(signatures)
    return [each for each in unique if len(covering(unique, each)) == 1]


def without_numbers(text: str) -> str:
    """A diagnosis that fits other runs, too.

    >>> without_numbers("the index that S3 has acknowledged in term 12")
    'the index that S# has acknowledged in term #'
    """
    return re.sub(r"-?\d+", "#", text)
