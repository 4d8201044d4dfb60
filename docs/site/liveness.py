"""Runs the checks of liveness for the site, and links their lassos to the explorer."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path
from sys import maxsize

from model_check.kernel.actions import Lose, Occur
from model_check.liveness.assumptions import Assumptions
from model_check.liveness.known import KNOWN_CASES
from model_check.liveness.lasso import Lasso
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
from model_check.pages.liveness import liveness_templates, write_cell, write_tables
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.raft.mutants.mutant import Mutant
from model_check.raft.own_core import mutant_named
from model_check.raft.system import RaftAction, extension_events
from raft_ref import ChangeRequest, NodeState
from raft_ref.events import ExtensionEvent

_SITE_TABLES = Assumptions(), Assumptions(servers=4), Assumptions(servers=5, max_log=0)

_SITE_SAMPLE = 5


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
    pages = liveness_templates(directory, "../")
    pages.globals |= {"address_of": lambda *shown: address_of(*_explorable(*shown))}
    known = [(case, case.check()) for case in KNOWN_CASES.values()]
    for case, cell in known:
        if not case.is_reproduced_by(cell):
            raise LookupError(f"the case {case.id} is not as known: see raft-ref liveness known")
        if case.title:
            mutant = None if case.mutant is None else mutant_named(case.mutant)
            write_cell(pages, directory / case.id, cell, case.title, case.explanation, mutant)
    bugs = [(bug, bug.check()) for bug in LIVENESS_BUGS.values()]
    for bug, cell in bugs:
        mutant = bug.mutant
        write_cell(pages, directory / bug.id, cell, mutant.title, mutant.explanation, mutant)
    tables = []
    for assumed in _SITE_TABLES:
        topologies, which = chosen_topologies(assumed.servers, _SITE_SAMPLE, seed=0)
        columns = [core_column(assumed.servers, each) for each in FEATURE_SETS]
        tables.append(LivenessTable("the core", which, table_rows(topologies, columns, assumed)))
    write_tables(pages, directory, tables, known=known, bugs=bugs)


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
