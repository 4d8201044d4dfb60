"""A table of liveness: a row for each topology, and a column for each kind of server."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, fields, replace

from model_check.kernel.deadline import enforced
from model_check.kernel.explore import UNLIMITED, Budget, ignore
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.search import LivenessResult, LivenessVerdict, check_liveness
from model_check.liveness.servers import TIMED_FEATURES, TimedCore, TimedServers
from model_check.liveness.topology import Topology
from model_check.raft.own_core import mutant_named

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


@dataclass(frozen=True, slots=True)
class LivenessCell:
    """The result for one kind of server under one set of assumptions."""

    column: str
    result: LivenessResult
    command: str
    """The command line that computes it."""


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
        return LivenessCell(self.name, result, shlex.join([*words, *self.arguments]))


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
