"""Detection power: which known bugs the rungs find, according to the stored measurements.

``raft-ref mutants detection`` measures them, and writes the files beside this module.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping
from dataclasses import dataclass
from functools import cache
from importlib.resources import files

import msgspec

from model_check.raft.mutants import MUTANTS
from model_check.raft.mutants.catalogue import known_bugs
from model_check.studies.ladder.rungs import DEPTHS, RUNG_FEATURES, RUNGS, Rung, SubjectKind
from spec.rules import RULES_BY_ID

KNOWN_BUGS = known_bugs(RUNG_FEATURES)


class MatrixCell(msgspec.Struct, frozen=True):
    """One rung run on one mutant, up to the first finding."""

    rung: str
    mutant: str | None
    """None for the unchanged core. The order of these cells is that of the rungs."""
    found_by: tuple[str, ...]
    """The violated property, the broken rule, or both; empty if nothing was found."""
    actions: int
    seconds: float
    """Processor time."""


@cache
def matrix(kind: SubjectKind) -> tuple[MatrixCell, ...]:
    """The stored cells. A bug is not tried on the rungs after one that finds it."""
    lines = files(__package__).joinpath(f"{kind}.ndjson").read_bytes()
    return tuple(msgspec.json.Decoder(MatrixCell).decode_lines(lines))


def ladder(
    kind: SubjectKind, seconds: float, features: frozenset[str] = frozenset()
) -> tuple[Rung, ...]:
    """The rungs for a budget of ``seconds`` and a Raft with ``features``, in the measured order."""
    by_name = {each.name: each for each in RUNGS[kind]}
    measured = (by_name[cell.rung] for cell in matrix(kind) if cell.mutant is None)
    is_deep = seconds > DEPTHS["standard"]
    deep = (each for each in RUNGS[kind] if is_deep and each.stage == "deep")
    return tuple(each for each in (*measured, *deep) if each.is_for(features))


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


def _group(bug: str) -> str:
    return "disk" if MUTANTS[bug].is_of_disk else RULES_BY_ID[MUTANTS[bug].breaks or ""].group


def detection(
    kind: SubjectKind,
    rungs: Mapping[str, Collection[str]],
    invisible: Collection[str] = (),
    features: frozenset[str] = frozenset(),
) -> Detection:
    """The detection power of ``rungs``, each given with the properties and rules that it could not
    check. The ``invisible`` bugs count as missed; those of other ``features`` do not count."""
    found = {
        cell.mutant
        for cell in matrix(kind)
        if cell.rung in rungs and any(name not in rungs[cell.rung] for name in cell.found_by)
    }.difference(invisible)
    return Detection(
        found=tuple(bug for bug in known_bugs(features) if bug in found),
        missed=tuple(bug for bug in known_bugs(features) if bug not in found),
    )
