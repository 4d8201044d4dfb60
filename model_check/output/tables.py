"""Lays out a `Table` for the terminal, with `rich`."""

import re
import shutil
from collections.abc import Sequence

from model_check.output.answer import Table
from raft_ref.support.text import printable_lines

PIPE_WIDTH = 160
"""The width to assume if the output is not a terminal and ``COLUMNS`` is not set."""

_NUMBER = re.compile(r"[≤ ]*[\d,.]*[ %]*")


def table_lines(table: Table) -> list[str]:
    """Return ``table`` with its borders, at most as wide as the terminal. No text is cut off."""
    import rich.box
    import rich.console  # takes long to load
    import rich.table
    from rich.text import Text

    # Below this width, rich would drop columns.
    least_width = 12 * len(table.header)
    width = max(shutil.get_terminal_size((PIPE_WIDTH, 0)).columns, least_width)
    laid_out = rich.table.Table(
        box=rich.box.HEAVY_HEAD if table.has_borders else rich.box.SIMPLE,
        show_edge=table.has_borders,
        pad_edge=table.has_borders,
        show_lines=any(_is_tall(row, width) for row in table.rows),
    )
    for index, title in enumerate(table.header):
        is_numeric = all(_NUMBER.fullmatch(row[index]) for row in table.rows if index < len(row))
        justify: rich.console.JustifyMethod = "right" if is_numeric else "left"
        laid_out.add_column(Text(printable_lines(title)), justify=justify, overflow="fold")
    for row in table.rows:
        laid_out.add_row(*(Text(printable_lines(cell.expandtabs(4))) for cell in row))
    # A console on standard output draws the borders in ASCII if its encoding lacks the lines.
    console = rich.console.Console(
        width=width, color_system=None, force_terminal=False, force_jupyter=False
    )
    with console.capture() as captured:
        console.print(laid_out)
    title_lines = [printable_lines(table.title)] if table.title else []
    return title_lines + captured.get().splitlines()


def _is_tall(row: Sequence[str], width: int) -> bool:
    """Whether ``row`` needs several lines, so that a rule must part it from the next."""
    return any("\n" in cell for cell in row) or sum(map(len, row)) > width
