"""A table of liveness: a row for each topology, and a column for each kind of server."""

import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, fields, replace
from functools import cache

from model_check.kernel.explore import UNLIMITED, Budget, ignore
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.search import LivenessResult, LivenessVerdict, check_liveness
from model_check.liveness.servers import TIMED_FEATURES, TimedCore, TimedServers
from model_check.liveness.topology import Topology
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.own_core import CALLED, mutant_named, never_called
from model_check.support.deadline import enforced

FEATURE_SETS = ("none", "pre-vote", "check-quorum,sticky", "all")
"""The default columns."""

_ALL = ("pre_vote", "sticky", "check_quorum")
OTHER_WORDS = tuple(name.replace("_", "-") for name in TIMED_FEATURES if name not in _ALL)
"""The words for the features that ``all`` does not include, apart from those of membership."""

_WORDS = {
    "none": (),
    "all": _ALL,
    **{name.replace("_", "-"): (name,) for name in TIMED_FEATURES},
    "single": ("single_server_changes",),
    "joint": ("joint_consensus", "auto_leave"),
    "joint-manual": ("joint_consensus",),
    "on-apply": ("members_on_apply",),
}


def features_in(text: str) -> frozenset[str]:
    """The features that a list such as ``all,transfer`` names.

    Raises:
        ValueError: if a word of it is unknown.
    """
    try:
        words = text.replace("_", "-").split(",")
        return frozenset(name for word in words for name in _WORDS[word.strip()])
    except KeyError as error:
        raise ValueError(f"there is no feature {error}; there are {', '.join(_WORDS)}") from None


def missing_for_dead_links(text: str) -> list[str]:
    """The features of ``all`` that the list ``text`` lacks."""
    return [name.replace("_", "-") for name in _ALL if name not in features_in(text)]


@dataclass(frozen=True, slots=True)
class LivenessCell:
    """The result for one kind of server under one set of assumptions."""

    column: str
    result: LivenessResult
    command: str
    """The command line that computes it."""
    is_of_core: bool = True
    """Whether the servers run the core or a mutant of it, and not another implementation."""


@dataclass(frozen=True, slots=True)
class LivenessColumn:
    """A kind of server."""

    name: str
    servers: TimedServers
    command: str
    arguments: tuple[str, ...]
    """The arguments of ``command`` that choose these servers."""

    def check(self, assumptions: Assumptions, budget: Budget = UNLIMITED) -> LivenessCell:
        """Check these servers."""
        words = ["raft-ref", *self.command.split()]
        for each in fields(assumptions):
            value = getattr(assumptions, each.name)
            if value != each.default or each.name == "dead":
                words += [f"--{each.name.replace('_', '-')}", str(value)]
        result = check_liveness(self.servers, assumptions, budget)
        command = shlex.join([*words, *self.arguments])
        return LivenessCell(self.name, result, command, isinstance(self.servers, TimedCore))


def core_column(servers: int, features: str, mutant: str | None = None) -> LivenessColumn:
    """The core with ``features``, or a mutant of it.

    Raises:
        ValueError: if there is no such feature or mutant.
    """
    changed = None if mutant is None else mutant_named(mutant)
    arguments = ("--features", features, *(() if mutant is None else ("--mutant", mutant)))
    core = TimedCore(servers, features_in(features), changed)
    return LivenessColumn(features, core, "liveness", arguments)


@dataclass(frozen=True, slots=True)
class LivenessTable:
    """Rows whose assumptions differ only in the dead links, and perhaps further results."""

    subject: str
    topologies: str
    """How the rows were chosen."""
    rows: Sequence[Sequence[LivenessCell]]
    variations: Sequence[LivenessCell] = ()
    """See `model_check.liveness.variations`."""
    of_mutant: Sequence[LivenessCell] | None = None
    """The cells with a failure that the unchanged core does not have; None if not compared."""
    mutant: str | None = None
    """The name of the mutant that was checked."""

    @property
    def cells(self) -> list[LivenessCell]:
        """All cells, row by row, and then the variations."""
        return [cell for row in (*self.rows, self.variations) for cell in row]

    @property
    def verdict(self) -> LivenessVerdict:
        """The worst verdict of a cell."""
        verdicts = {cell.result.verdict for cell in self.cells}
        if "violated" in verdicts:
            return "violated"
        return "live" if verdicts == {"live"} else "inconclusive"


def table_rows(
    topologies: Iterable[Topology],
    columns: Sequence[LivenessColumn],
    assumptions: Assumptions,
    budget: Budget = UNLIMITED,
    on_progress: Callable[[str], None] = ignore,
) -> list[list[LivenessCell]]:
    """Check each cell. After the deadline or an interrupt, the remaining ones are inconclusive."""
    rows = []
    for number, topology in enumerate(topologies, start=1):
        on_progress(f"topology {number}: dead links {topology}")
        with enforced(budget.deadline):
            assumed = replace(assumptions, dead=str(topology))
            rows.append([column.check(assumed, budget) for column in columns])
    return rows


def require_call(table: LivenessTable, mutant: str) -> None:
    """No cell is ``live`` if the core has never called the user's function in this process."""
    if mutant not in (*ALL_MUTANTS, *CALLED):
        for cell in table.cells:
            cell.result.stopped_by = cell.result.stopped_by or never_called(mutant)


def compared_with_unchanged(table: LivenessTable, budget: Budget = UNLIMITED) -> LivenessTable:
    """The table of a mutant, with the failures that are its own. Raft without some features has
    failures, too, and these would hide whether the mutant matters."""
    column_for = cache(core_column)
    own = []
    for cell in (each for each in table.cells if each.result.failures):
        assumed = cell.result.assumptions
        with enforced(budget.deadline):
            of_core = column_for(assumed.servers, cell.column).check(assumed, budget).result
        # A failure is the mutant's own only if a complete search of the core lacks its kind.
        if not {it.kind for it in cell.result.failures} <= {it.kind for it in of_core.failures}:
            if of_core.stopped_by is not None:
                return table
            own.append(cell)
    return replace(table, of_mutant=own)
