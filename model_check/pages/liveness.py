"""Writes the HTML pages of ``raft-ref liveness``: on which broken networks a Raft stalls.

There is an index with tables, and a page for each cell that fails.

A row of a table is a topology (which links are dead), a column is a set of features, and a cell is
one check. A failure is shown as a *lasso*: a *stem* of steps that leads to a cycle, which repeats
for ever without progress.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations
from math import cos, dist, sin, tau
from pathlib import Path

from jinja2 import Environment

from model_check.liveness import wording
from model_check.liveness.answer import liveness_answer
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.lasso import Lasso
from model_check.liveness.marks import FAILURES
from model_check.liveness.table import LivenessCell, LivenessTable
from model_check.pages.diagram import Diagram, diagram
from model_check.pages.environment import environment, write_page
from model_check.pages.routes import Point
from model_check.raft.mutants.mutant import Mutant

RING = 44
CLEARANCE = 15
"""In the picture of a topology: the radius of the ring, and how far from a server a link ends."""


def write_liveness(table: LivenessTable, directory: Path) -> None:
    """Write ``index.html``, and a page for each cell with a failure, into ``directory``.

    Raises:
        OSError: if a file cannot be written.
    """
    write_tables(liveness_templates(directory, None), directory, [table], known=(), bugs=())


def liveness_templates(directory: Path, site: str | None) -> Environment:
    """The templates of the pages in ``directory``. ``site`` is the path from there to the site."""
    directory.mkdir(parents=True, exist_ok=True)
    pages = environment(site=site)
    pages.globals |= {
        "wording": wording,
        "answer_of": liveness_answer,
        "kinds": FAILURES,
        "places": _places,
        "links": _links,
        "diagrams": _diagrams,
        "cell_page": _cell_page,
    }
    return pages


def _cell_page(cell: LivenessCell, row: int, column: int) -> str:
    return f"case-{cell.result.assumptions.servers}-{row}-{column}"


def write_tables(
    pages: Environment, directory: Path, tables: Sequence[LivenessTable], **studies: object
) -> None:
    """Write the index of the tables, and the page of each cell that fails."""
    write_page(pages, "liveness", directory / "index.html", tables=tables, **studies)
    for table in tables:
        for row, cells in enumerate(table.rows, start=1):
            for column, cell in enumerate(cells, start=1):
                if cell.result.failures:
                    assumed = cell.result.assumptions
                    title = f"{assumed.servers} servers with the dead links {assumed.dead}"
                    write_cell(pages, directory / _cell_page(cell, row, column), cell, title)
        # These cells vary the environment instead of the topology. Their pages get the row 0.
        for column, cell in enumerate(table.variations, start=1):
            if cell.result.failures:
                title = wording.describe_environment(cell.result.assumptions)
                write_cell(pages, directory / _cell_page(cell, 0, column), cell, title)


def write_cell(
    pages: Environment,
    stem: Path,
    cell: LivenessCell,
    title: str,
    explanation: str = "",
    mutant: Mutant | None = None,
) -> None:
    """Write the page with the lassos of a cell."""
    path = stem.with_suffix(".html")
    write_page(
        pages, "lassos", path, cell=cell, heading=title, explanation=explanation, mutant=mutant
    )


def _diagrams(lasso: Lasso) -> Iterator[tuple[str, Diagram]]:
    """The space-time diagrams of the stem and of one lap."""
    parts = ("stem", lasso.run.initial, lasso.stem), ("cycle", lasso.stem[-1].states, lasso.cycle)
    for name, initial, steps in parts:
        if moments := tuple(each for step in steps for each in step.moments):
            yield name, diagram(replace(lasso.run, initial=initial, moments=moments))


def _places(servers: int) -> list[Point]:
    """The centre of each server, clockwise from the top."""
    angles = (tau * each / servers for each in range(servers))
    return [(round(RING * sin(each), 1), round(-RING * cos(each), 1)) for each in angles]


def _links(assumed: Assumptions) -> Iterator[tuple[str, bool, bool]]:
    """Each link that is not dead both ways: its path, whether it is one-way, and whether flaky."""
    topology = assumed.topology
    places = _places(assumed.servers)
    flaky = assumed.reliable.dead - topology.dead
    for pair in combinations(topology.ids, 2):
        if ways := [each for each in (pair, pair[::-1]) if topology.works(*each)]:
            start, end = (places[server - 1] for server in ways[0])
            dx, dy = (
                (b - a) * CLEARANCE / dist(start, end) for a, b in zip(start, end, strict=True)
            )
            path = f"M{start[0] + dx:.1f} {start[1] + dy:.1f}L{end[0] - dx:.1f} {end[1] - dy:.1f}"
            yield path, len(ways) == 1, not flaky.isdisjoint(ways)
