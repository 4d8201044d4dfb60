"""Lays out a `Table` for the terminal, with `rich`."""

from __future__ import annotations

import io
import re
import shutil

from model_check.output.answer import Table
from raft_ref.files.text import printable_lines

PIPE_WIDTH = 160
"""The width to assume if the output is not a terminal and ``COLUMNS`` is not set."""

_NUMBER = re.compile(r"[≤ ]*[\d,.]*[ %]*")


def table_lines(table: Table) -> list[str]:
    """Return ``table`` with its borders, at most as wide as the terminal. No text is cut off."""
    import rich.console  # takes long to load
    import rich.table
    from rich.text import Text

    has_tall_rows = any("\n" in cell for row in table.rows for cell in row)
    laid_out = rich.table.Table(show_lines=has_tall_rows)
    for index, title in enumerate(table.header):
        is_numeric = all(_NUMBER.fullmatch(row[index]) for row in table.rows)
        justify: rich.console.JustifyMethod = "right" if is_numeric else "left"
        laid_out.add_column(Text(printable_lines(title)), justify=justify, overflow="fold")
    for row in table.rows:
        laid_out.add_row(*(Text(printable_lines(cell.expandtabs(4))) for cell in row))
    # Below this width, rich would drop columns.
    least_width = 12 * len(table.header)
    width = max(shutil.get_terminal_size((PIPE_WIDTH, 0)).columns, least_width)
    text = io.StringIO()
    rich.console.Console(file=text, width=width, color_system=None).print(laid_out)
    return text.getvalue().splitlines()
