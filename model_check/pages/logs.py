"""Lays out the logs of all Raft servers as one HTML table, as in Figures 6 to 8 of the paper.

A server has a row, and an index a column. The input is each server's `StateView`, its state as
pages show it.

Long logs do not fit. The table then shows the end of each, and leaves out the other indices.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from model_check.pages.states import LogCell, StateView

COLUMNS = 13
CHARACTERS = 5
"""The width of the table in cells, and the characters of a configuration that fit in a cell."""


@dataclass(frozen=True, slots=True)
class LogRow:
    """A server's row of the table."""

    view: StateView
    compacted: int
    """The number of columns that its snapshot covers."""
    cells: tuple[LogCell | None, ...]
    """Those of the following columns, to the end of its log. None for entries that are left out."""


@dataclass(frozen=True, slots=True)
class LogTable:
    """All logs."""

    columns: tuple[int | None, ...]
    """The index of each; None for one that stands for indices that are left out."""
    rows: tuple[LogRow, ...]


def log_table(views: Sequence[StateView]) -> LogTable:
    """The logs of ``views``. The last entry of each is always shown."""
    shown = {view.state.log.last_index for view in views} - {0}
    widths = {
        cell.index: max(len(cell.text) / CHARACTERS, 1)
        for view in views
        for cell in view.cells
        if cell.entry.members
    }
    for index in _by_importance(views):
        more = shown | {index}
        # A column that stands for omitted indices is half as wide as a cell.
        if index > 0 and sum(widths.get(at, 1) if at else 0.5 for at in _columns(more)) <= COLUMNS:
            shown = more
    columns = tuple(_columns(shown))
    return LogTable(columns, tuple(_row(view, columns) for view in views))


def _by_importance(views: Sequence[StateView]) -> Iterator[int]:
    """Yield indices by priority: snapshot ends, commit indexes, then each log from its end."""
    yield from (view.state.log.snapshot_index for view in views)
    yield from (min(view.state.commit_index, view.state.log.last_index) for view in views)
    for back in range(1, COLUMNS):
        yield from (view.state.log.last_index - back for view in views)


def _columns(indices: set[int]) -> Iterator[int | None]:
    for index in sorted(indices):
        if index > 1 and index - 1 not in indices:
            yield None
        yield index


def _row(view: StateView, columns: Sequence[int | None]) -> LogRow:
    log = view.state.log
    cells = {cell.index: cell for cell in view.cells}

    def up_to(index: int) -> int:
        return max((at for at, each in enumerate(columns, 1) if each and each <= index), default=0)

    # If no index of the snapshot is shown, the first column stands for all of them.
    compacted = up_to(log.snapshot_index) or min(log.snapshot_index, 1)
    own = columns[compacted : up_to(log.last_index)]
    return LogRow(view, compacted, tuple(cells.get(index or 0) for index in own))
