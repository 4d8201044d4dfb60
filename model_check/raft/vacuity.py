"""Keeps a search that has found nothing from passing if its bounds were too small to find anything.

For example, no search with a single term can violate Leader Completeness. Each property names the
*milestones* that a run must reach before it could fail, such as a commit or a second leader
(`spec.milestones`). These functions compare them with the milestones that a search has reached, and
suggest the options that would reach the others.
"""

import json
from collections.abc import Collection, Hashable, Iterable, Mapping
from dataclasses import replace
from itertools import chain
from pathlib import Path

from model_check.adequacy import (
    ELECTION_SAFETY,
    LEADER_COMPLETENESS,
    LOG_MATCHING,
    OBSERVABLE,
    OF_SEARCH,
    Adequacy,
    adequacy,
)
from model_check.kernel.explore import Exploration
from model_check.raft.bounds import Bounds
from model_check.raft.setup import Setup
from spec.properties import ALL_PROPERTIES
from spec.property_forms import Property

NO_LEADER = "no leader was elected"
NO_COMMIT = "no entry was committed"

SMALLEST_BOUNDS = Path(__file__).with_name("smallest_bounds.json")
"""By milestone: the bounds of the smallest search of the core that reaches it. These searches take
minutes, so ``python -m tests.regenerate smallest-bounds`` runs them, and stores the result."""


def search_adequacy(
    space: Setup,
    reached: Collection[str],
    remedy: str,
    *,
    allowed: Collection[str] = (),
    bounded: Collection[str] = (),
    unjudged: Mapping[str, Iterable[str]] | None = None,
) -> Adequacy:
    """Return what a search of ``space`` has left untested. ``unjudged`` has the properties that
    cannot be checked, each with the hidden fields that it reads.

    If the user has chosen none of the main properties, one of the chosen must have been tested.
    """
    unjudged = unjudged or {}
    checked = {each.name for each in space.chosen_properties}
    # `OF_SEARCH` has the milestones that each main property needs.
    needs = {name: OF_SEARCH[name] for name in OF_SEARCH if name in checked}
    if not needs:
        named = {it.name: it.exercised_by for it in ALL_PROPERTIES if it.name in space.properties}
        lacking = unexercised(named, reached)
        needs = {name: lacking.get(name, ()) for name in named}
        bounded = [*needs]
    # A property that reads a hidden field needs a milestone that is never reached.
    if hidden := sorted({field for name in needs for field in unjudged.get(name, ())}):
        needs = {name: [*[OBSERVABLE] * (name in unjudged), *needs[name]] for name in needs}
        remedy = f"let the adapter give {' and '.join(hidden)}"
    return adequacy(needs, reached, remedy, allowed=allowed, bounded=bounded)


def exploration_adequacy(
    space: Setup,
    reached: Collection[str],
    *,
    allowed: Collection[str] = (),
    has_default_terms: bool = False,
    unjudged: Mapping[str, Iterable[str]] | None = None,
) -> Adequacy:
    """Return what a complete exploration has left untested. The user has chosen all its bounds,
    except that on terms if it ``has_default_terms``."""
    bounds = space.bounds
    options = _options(bounds, {"servers": 2, "max_term": 2, "max_log": 1})
    remedy = f"give at least {options}" if options else "allow more events"
    if bounds.max_term < 2:  # the first leader may have entries, such as its members
        reached = {*reached} - {"election_with_entries"}
    bounded = ruled_out(replace(bounds, max_term=2) if has_default_terms else bounds)
    if has_default_terms:
        remedy += ", or --max-term 1 if one term is enough"
    return search_adequacy(
        space, reached, remedy, allowed=allowed, bounded=bounded, unjudged=unjudged
    )


def ruled_out(bounds: Bounds) -> set[str]:
    """The main properties that ``bounds`` may keep from failing, whatever the servers do."""
    if bounds.script or len(bounds.initial_voters) < 2:
        return {*OF_SEARCH}
    names: set[str] = set()
    if len(bounds.only_timeout) == 1 or bounds.max_election_timeouts in (0, 1):
        names |= {ELECTION_SAFETY, LEADER_COMPLETENESS}
    has_heartbeats = bounds.heartbeats and bounds.max_heartbeats is None
    if not (bounds.max_log and has_heartbeats) or bounds.max_client_requests == 0:
        names |= {LOG_MATCHING, LEADER_COMPLETENESS}
    return names | {LEADER_COMPLETENESS} if bounds.max_term < 2 else names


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


def vacuous[E: Hashable, M: Hashable](
    properties: Iterable[Property], found: Exploration[E, M]
) -> dict[str, tuple[str, ...]]:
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
