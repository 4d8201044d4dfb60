"""Says how much a passed check means: which mutants the same searches would have found.

A *mutant* is the reference Raft with a planted bug. The answer of a check cites this figure, as in
"the same searches catch N of M bugs planted in the reference Raft".

``raft-ref mutants detection`` runs the searches on the harmful mutants (`measure`), and stores this
*detection matrix* in the ``.ndjson`` files beside this module. The reference cannot simulate, so
simulations count for no mutant.

A *situation* is a class of steps, such as "a leader gets a vote request of a later term". A mutant
that shows only in a situation which the subject never reached does not count as found.
"""

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import get_args

import msgspec

from model_check.plan.features import ALL_FEATURES
from model_check.plan.search import SubjectKind
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import harmful_mutants
from model_check.raft.situations import Situation
from spec.rules import RULES_BY_ID

HARMFUL_MUTANTS = harmful_mutants(ALL_FEATURES)


class MatrixCell(msgspec.Struct, frozen=True, omit_defaults=True):
    """The result of running one search on one mutant, up to the first finding."""

    search: str = msgspec.field(name="rung")
    mutant: str | None
    """The id of the mutant; None for the unchanged reference, which is run to measure the time."""
    found_by: tuple[str, ...]
    """The violated property, the broken rule, or both; empty if nothing was found."""
    actions: int
    """The length of the run to the finding."""
    seconds: float
    """Processor time."""
    situation: Situation | None = None
    """The situation of the step in which the bug showed."""


@cache
def matrix(kind: SubjectKind) -> tuple[MatrixCell, ...]:
    """Return the stored results for Python cores or for adapters. A bug has no results for the
    searches after the first that finds it."""
    lines = files(__package__).joinpath(f"{kind}.ndjson").read_bytes()
    return tuple(msgspec.json.Decoder(MatrixCell).decode_lines(lines))


@dataclass(frozen=True)
class Detection:
    """The mutants that a run like this finds, by their ids in ``raft-ref mutants list``."""

    found: tuple[str, ...]
    missed: tuple[str, ...]
    """The bugs that such a run is not known to find."""

    def __str__(self) -> str:
        total = len(self.found) + len(self.missed)
        found = f"of the {total} harmful mutants, a run like this finds {len(self.found)}"
        if len(self.missed) <= 3:
            return found + (f"; not {', '.join(self.missed)}" if self.missed else "")
        groups = Counter(map(_topic_of_bug, self.missed)).most_common()
        return f"{found}; not those of " + ", ".join(f"{name} ({count})" for name, count in groups)


@cache
def bug_situations(bug: str) -> frozenset[Situation]:
    """The situations in which a mutant was seen to show."""
    cells = (cell for kind in get_args(SubjectKind) for cell in matrix(kind))
    return frozenset(cell.situation for cell in cells if cell.mutant == bug and cell.situation)


def _topic_of_bug(bug: str) -> str:
    return "disk" if MUTANTS[bug].is_of_disk else RULES_BY_ID[MUTANTS[bug].breaks or ""].group


def detection(
    kind: SubjectKind,
    searches: Mapping[str, Collection[str]],
    invisible: Collection[str] = (),
    features: frozenset[str] = frozenset(),
    situations: Collection[Situation] | None = None,
) -> Detection:
    """Return the mutants that the completed ``searches`` find, and those that they miss.

    ``searches`` maps each name to the properties and rules that the search could not check. The
    ``invisible`` mutants count as missed, and those that need other ``features`` are left out. If
    the ``situations`` that were reached are given, a mutant must show in one of them.
    """
    found = {
        cell.mutant
        for cell in matrix(kind)
        if cell.search in searches
        and any(name not in searches[cell.search] for name in cell.found_by)
    }.difference(invisible)
    if situations is not None:
        by_event = defaultdict(list)  # keyed by all four fields before the pending work
        for situation in situations:
            by_event[situation[:4]].append(situation)
        found = {
            bug
            for bug in found.intersection(harmful_mutants(features))
            if any(
                reached.includes(needed)
                for needed in bug_situations(bug)
                for reached in by_event[needed[:4]]
            )
        }
    return Detection(
        found=tuple(bug for bug in harmful_mutants(features) if bug in found),
        missed=tuple(bug for bug in harmful_mutants(features) if bug not in found),
    )
