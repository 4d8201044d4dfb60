"""Determines what a search could not have found, and the bounds that could."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from itertools import chain
from pathlib import Path

from model_check.kernel.explore import Exploration
from model_check.kernel.node import M
from model_check.raft.bounds import Bounds
from spec.property_forms import E, Property

NO_LEADER = "no leader was elected"
NO_COMMIT = "no entry was committed"

SMALLEST_BOUNDS = Path(__file__).with_name("smallest_bounds.json")
"""By milestone: the bounds of the smallest search of the core that reaches it. These searches take
minutes, so ``python -m tests.regenerate smallest-bounds`` runs them, and stores the result."""


def unreached(bounds: Bounds, reached: Collection[str]) -> dict[str, list[str]]:
    """The milestones of ``bounds`` that were not ``reached``, by the options that raise ``bounds``
    to a search that reaches them. The rarest come first. The options are empty if unknown."""
    smallest: dict[str, dict[str, object]] = json.loads(SMALLEST_BOUNDS.read_text("utf-8"))
    missed = {each.name for each in bounds.milestones}.difference(reached)
    by_options: dict[str, list[str]] = {}
    for name in (*reversed(smallest), *sorted(missed - smallest.keys())):
        if name in missed:
            by_options.setdefault(_options(bounds, smallest.get(name, {})), []).append(name)
    return by_options


def _options(bounds: Bounds, needed: Mapping[str, object]) -> str:
    """The options for each number or switch in ``needed`` that ``bounds`` fall short of."""
    return " ".join(
        f"--{name.replace('_', '-')} {least}".removesuffix(" True")
        for name, least in needed.items()
        if isinstance(least, int) and (getattr(bounds, name) or 0) < least
    )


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
