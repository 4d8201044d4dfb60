"""Detection power: which known bugs the rungs find, according to the stored measurements.

``raft-ref mutants detection`` measures them, and writes the files beside this module.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.resources import files
from typing import get_args

import msgspec

from model_check.ladder.features import ALL_FEATURES
from model_check.ladder.rungs import SubjectKind
from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import known_bugs
from model_check.raft.situations import Situation
from spec.rules import RULES_BY_ID

KNOWN_BUGS = known_bugs(ALL_FEATURES)


class MatrixCell(msgspec.Struct, frozen=True, omit_defaults=True):
    """One rung run on one mutant, up to the first finding."""

    rung: str
    mutant: str | None
    """None for the unchanged core."""
    found_by: tuple[str, ...]
    """The violated property, the broken rule, or both; empty if nothing was found."""
    actions: int
    seconds: float
    """Processor time."""
    situation: Situation | None = None
    """That of the last step of the finding."""


@cache
def matrix(kind: SubjectKind) -> tuple[MatrixCell, ...]:
    """The stored cells. A bug is not tried on the rungs after one that finds it."""
    lines = files(__package__).joinpath(f"{kind}.ndjson").read_bytes()
    return tuple(msgspec.json.Decoder(MatrixCell).decode_lines(lines))


@dataclass(frozen=True)
class Detection:
    """The known bugs that a run like this finds, by their ids in ``raft-ref mutants list``."""

    found: tuple[str, ...]
    missed: tuple[str, ...]
    """Those that it is not known to find."""

    def __str__(self) -> str:
        known = len(self.found) + len(self.missed)
        found = f"of the {known} known bugs, a run like this finds {len(self.found)}"
        if len(self.missed) <= 3:
            return found + (f"; not {', '.join(self.missed)}" if self.missed else "")
        groups = Counter(map(_group, self.missed)).most_common()
        return f"{found}; not those of " + ", ".join(f"{name} ({count})" for name, count in groups)


@cache
def bug_situations(bug: str) -> frozenset[Situation]:
    """The situations in which a known bug was seen to show."""
    cells = (cell for kind in get_args(SubjectKind) for cell in matrix(kind))
    return frozenset(cell.situation for cell in cells if cell.mutant == bug and cell.situation)


def _group(bug: str) -> str:
    return "disk" if MUTANTS[bug].is_of_disk else RULES_BY_ID[MUTANTS[bug].breaks or ""].group


def detection(
    kind: SubjectKind,
    rungs: Mapping[str, Collection[str]],
    invisible: Collection[str] = (),
    features: frozenset[str] = frozenset(),
    situations: Collection[Situation] | None = None,
) -> Detection:
    """The detection power of ``rungs``, each given with the properties and rules that it could not
    check. The ``invisible`` bugs count as missed; those of other ``features`` do not count. If
    the ``situations`` of a subject are given, a bug is missed unless one of them shows it."""
    found = {
        cell.mutant
        for cell in matrix(kind)
        if cell.rung in rungs and any(name not in rungs[cell.rung] for name in cell.found_by)
    }.difference(invisible)
    if situations is not None:
        by_event = defaultdict(list)
        for each in situations:
            by_event[each[:4]].append(each)
        found = {
            bug
            for bug in found.intersection(known_bugs(features))
            if any(
                each.includes(needed)
                for needed in bug_situations(bug)
                for each in by_event[needed[:4]]
            )
        }
    return Detection(
        found=tuple(bug for bug in known_bugs(features) if bug in found),
        missed=tuple(bug for bug in known_bugs(features) if bug not in found),
    )
