"""Writes the pages about liveness: an index with tables, and a page for each cell that fails.

A row of a table is a topology (which links are dead), a column is a set of features, and a cell is
one check. A failure is shown as a *lasso*: a *stem* of steps that leads to a cycle, which repeats
for ever without progress. `write_liveness` writes a table that is already checked.
`write_liveness_study` runs the checks for the project's site, and links lassos to the explorer.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from itertools import combinations
from math import cos, dist, sin, tau
from pathlib import Path
from sys import maxsize

from jinja2 import Environment

from model_check.kernel.actions import Lose, Occur
from model_check.liveness import text
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.known import KNOWN_CASES
from model_check.liveness.lasso import Lasso
from model_check.liveness.marks import FAILURES
from model_check.liveness.mutants import LIVENESS_BUGS
from model_check.liveness.servers import TimedMoment, bounds_with
from model_check.liveness.table import (
    FEATURE_SETS,
    LivenessCell,
    LivenessTable,
    core_column,
    features_in,
    table_rows,
)
from model_check.liveness.topology import chosen_topologies
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.own_core import mutant_named
from model_check.raft.system import RaftAction, extension_events
from model_check.web.pages.diagram import Diagram, diagram
from model_check.web.pages.environment import environment
from model_check.web.pages.routes import Point
from raft_ref import ChangeRequest, NodeState
from raft_ref.events import ExtensionEvent

RING, CLEARANCE = 44, 15
"""In the picture of a topology: the radius of the ring, and how far from a server a link ends."""
_SITE_TABLES = Assumptions(), Assumptions(servers=4), Assumptions(servers=5, max_log=0)
_SITE_SAMPLE = 5


def write_liveness(table: LivenessTable, directory: Path) -> None:
    """Write ``index.html``, and a page for each cell with a failure, into ``directory``.

    Raises:
        OSError: if a file cannot be written.
    """
    _write_tables(_templates(directory, None), directory, [table], known=(), bugs=())


def write_liveness_study(
    site: Path, address_of: Callable[[Setup, list[RaftAction]], object]
) -> None:
    """Check the known cases, the mutants and the topologies, and write their pages into a site.

    ``address_of`` gives the address of a run in the explorer.

    Raises:
        LookupError: if a failure that a page explains is no longer found.
        OSError: if a file cannot be written.
    """
    directory = site / "liveness"
    pages = _templates(directory, "../")
    pages.globals |= {"address_of": lambda *shown: address_of(*_explorable(*shown))}
    known = [(case, case.check()) for case in KNOWN_CASES.values()]
    for case, cell in known:
        if not case.is_reproduced_by(cell):
            raise LookupError(f"the case {case.id} is not as known: see raft-ref liveness known")
        if case.title:
            mutant = None if case.mutant is None else mutant_named(case.mutant)
            _write_cell(pages, directory / case.id, cell, case.title, case.explanation, mutant)
    bugs = [(bug, bug.check()) for bug in LIVENESS_BUGS.values()]
    for bug, cell in bugs:
        mutant = bug.mutant
        _write_cell(pages, directory / bug.id, cell, mutant.title, mutant.explanation, mutant)
    tables = []
    for assumed in _SITE_TABLES:
        topologies, which = chosen_topologies(assumed.servers, _SITE_SAMPLE, seed=0)
        columns = [core_column(assumed.servers, each) for each in FEATURE_SETS]
        tables.append(LivenessTable("the core", which, table_rows(topologies, columns, assumed)))
    _write_tables(pages, directory, tables, known=known, bugs=bugs)


def _templates(directory: Path, site: str | None) -> Environment:
    directory.mkdir(parents=True, exist_ok=True)
    pages = environment(site=site)
    pages.globals |= {
        "text": text,
        "kinds": FAILURES,
        "places": _places,
        "links": _links,
        "diagrams": _diagrams,
        "cell_page": _cell_page,
    }
    return pages


def _cell_page(cell: LivenessCell, row: int, column: int) -> str:
    return f"case-{cell.result.assumptions.servers}-{row}-{column}"


def _write_tables(
    pages: Environment, directory: Path, tables: Sequence[LivenessTable], **studies: object
) -> None:
    index = pages.get_template("liveness.html.j2").render(studies, tables=tables)
    (directory / "index.html").write_text(index, "utf-8")
    for table in tables:
        for row, cells in enumerate(table.rows, start=1):
            for column, cell in enumerate(cells, start=1):
                if cell.result.failures:
                    assumed = cell.result.assumptions
                    title = f"{assumed.servers} servers with the dead links {assumed.dead}"
                    _write_cell(pages, directory / _cell_page(cell, row, column), cell, title)
        for column, cell in enumerate(table.variations, start=1):
            if cell.result.failures:
                title = text.describe_environment(cell.result.assumptions)
                _write_cell(pages, directory / _cell_page(cell, 0, column), cell, title)


def _write_cell(
    pages: Environment,
    stem: Path,
    cell: LivenessCell,
    title: str,
    explanation: str = "",
    mutant: Mutant | None = None,
) -> None:
    template = pages.get_template("lassos.html.j2")
    page = template.render(cell=cell, heading=title, explanation=explanation, mutant=mutant)
    stem.with_suffix(".html").write_text(page, "utf-8")


def _diagrams(lasso: Lasso) -> Iterator[tuple[str, Diagram]]:
    """The space-time diagrams of the stem and of one lap."""
    parts = ("stem", lasso.run.initial, lasso.stem), ("cycle", lasso.stem[-1].states, lasso.cycle)
    for name, initial, steps in parts:
        if moments := tuple(each for step in steps for each in step.moments):
            yield name, diagram(replace(lasso.run, initial=initial, moments=moments))


def _explorable(
    cell: LivenessCell, mutant: Mutant | None, lasso: Lasso
) -> tuple[Setup, list[RaftAction]]:
    """The stem and one lap, without losses and without the timers that were not running."""
    bounds = bounds_with(cell.result.assumptions.servers, features_in(cell.column))
    for first in cell.result.assumptions.configurations[:1]:
        bounds = replace(bounds, voters=len(first.voters))
        assert bounds.initial_log.snapshot_members == first, "the explorer cannot start so"
    actions: list[RaftAction] = [
        each.action
        for step in (*lasso.stem, *lasso.cycle)
        for each in step.moments
        if not isinstance(each.action, Lose) and _is_offered(bounds, each)
    ]
    return Setup(bounds=bounds, mutant=None if mutant is None else mutant.id), actions


def _is_offered(bounds: Bounds, moment: TimedMoment) -> bool:
    match moment.action, moment.before:
        case Occur(_, ChangeRequest()), before:  # unless it is refused
            return moment.outcome is not None and moment.outcome.state != before
        case Occur(server, event), NodeState() as state if isinstance(event, ExtensionEvent):
            return event in extension_events(replace(bounds, max_term=maxsize), server, state)
        case _:
            return True


def _places(servers: int) -> list[Point]:
    """The centre of each server, clockwise from the top."""
    angles = (tau * each / servers for each in range(servers))
    return [(round(RING * sin(each), 1), round(-RING * cos(each), 1)) for each in angles]


def _links(assumed: Assumptions) -> Iterator[tuple[str, bool, bool]]:
    """Each link that is not dead both ways: its path, whether it is one-way, and whether flaky."""
    topology, places = assumed.topology, _places(assumed.servers)
    flaky = assumed.reliable.dead - topology.dead
    for pair in combinations(topology.ids, 2):
        if ways := [each for each in (pair, pair[::-1]) if topology.works(*each)]:
            start, end = (places[server - 1] for server in ways[0])
            dx, dy = (
                (b - a) * CLEARANCE / dist(start, end) for a, b in zip(start, end, strict=True)
            )
            path = f"M{start[0] + dx:.1f} {start[1] + dy:.1f}L{end[0] - dx:.1f} {end[1] - dy:.1f}"
            yield path, len(ways) == 1, not flaky.isdisjoint(ways)
