"""Prints tables so that no value is cut off, however narrow the terminal is."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator

from rich.console import Console, Group, RenderableType
from rich.table import Column, Row, Table
from rich.text import Text

PIPE_WIDTH = 160
"""The width to assume if the output is not a terminal and ``COLUMNS`` is not set."""

_WITHOUT_SEPARATORS = str.maketrans("", "", ",.")


def show_table(table: Table) -> None:
    """Write ``table`` to standard output."""
    is_known = sys.stdout.isatty() or os.environ.get("COLUMNS", "").isdigit()
    console = Console(
        width=None if is_known else PIPE_WIDTH, highlight=False, markup=False, emoji=False
    )
    console.print(fitted(table, console.width))


def fitted(table: Table, width: int) -> RenderableType:
    """Return ``table``, laid out so that nothing is cut off at this width.

    If the columns do not fit beside each other, each row becomes several lines, one for each
    column.
    """
    # The least width: the borders, and then each column's padding and longest word.
    needed = len(table.columns) - 1 + (2 if table.show_edge else 0) - (0 if table.pad_edge else 2)
    for column in table.columns:
        words_by_line = [text.split() for text in _lines_of(column)]
        if all(map(_is_number, map(_cell_text, column.cells))):
            column.justify = "right"
        # Columns of single words, such as ids and numbers, keep their width; sentences wrap.
        column.no_wrap = all(len(line) <= 1 for line in words_by_line)
        column.overflow = "fold"
        needed += 2 + max((len(word) for line in words_by_line for word in line), default=0)
    return table if needed <= width else Group(*_records(table))


def _lines_of(column: Column) -> Iterator[str]:
    for cell in (column.header, *column.cells):
        yield from _cell_text(cell).splitlines()


def _cell_text(cell: RenderableType) -> str:
    return cell.plain if isinstance(cell, Text) else str(cell)


def _is_number(text: str) -> bool:
    """Whether ``text`` is an unsigned number, perhaps with ≤ or % around it, or empty."""
    return text.strip("≤ %").translate(_WITHOUT_SEPARATORS).isdigit() or not text


def _records(table: Table) -> Iterator[Text]:
    """Yield the narrow form of ``table``: for each row, a block of "header: value" lines."""
    if table.title:
        yield Text(f"{table.title}\n")
    cells = zip(*(column.cells for column in table.columns), strict=True)
    headers = [_cell_text(column.header) for column in table.columns]
    for row, values in zip(table.rows, cells, strict=True):
        yield from _record(row, headers, [_cell_text(value) for value in values])
        yield Text()


def _record(row: Row, headers: list[str], values: list[str]) -> Iterator[Text]:
    for header, value in zip(headers, values, strict=True):
        if value:
            label = f"{header}: " if header else ""
            text = value if "\n" not in value else "\n  " + value.replace("\n", "\n  ")
            yield Text.assemble((label, "bold"), text, style=row.style or "", overflow="fold")
