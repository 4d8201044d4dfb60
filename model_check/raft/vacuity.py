"""Determines the properties and rules whose violation a search could not have found."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping
from itertools import chain

from model_check.kernel.explore import Exploration
from model_check.kernel.node import M
from spec.property_forms import E, Property

NO_LEADER = "no leader was elected"
NO_COMMIT = "no entry was committed"


def vacuous(properties: Iterable[Property], found: Exploration[E, M]) -> dict[str, tuple[str, ...]]:
    """The properties that nothing could have broken, each with the milestones that were missing."""
    if found.verdict == "violated":
        return {}
    return unexercised({item.name: item.exercised_by for item in properties}, found.reached)


def unexercised(
    exercised_by: Mapping[str, Iterable[frozenset[str]]], reached: Collection[str]
) -> dict[str, tuple[str, ...]]:
    """The properties or rules that nothing could have broken, each with the missing milestones.

    ``exercised_by`` gives, by name, sets of milestones: one of each must be ``reached`` before
    anything can break it.
    """
    lacking = {
        name: tuple(sorted(chain.from_iterable(each for each in sets if each.isdisjoint(reached))))
        for name, sets in exercised_by.items()
    }
    return {name: milestones for name, milestones in lacking.items() if milestones}
