"""How ``raft-ref conform`` checks a cell of the kinds "stepped" and "asyncio"."""

import sys
from pathlib import Path

from tests.matrix.cells import Cell

ADAPTERS = {"stepped": "stepped_adapter.py", "asyncio": "asyncio_adapter.py"}


def arguments(cell: Cell) -> tuple[Path, list[str]]:
    """Return the directory and the arguments of the check. Further options go before them."""
    options = [f"--option=style={cell.style}", *[f"--option=bug={cell.bug}"] * bool(cell.bug)]
    return Path(__file__).parent, [*options, "--", sys.executable, ADAPTERS[cell.kind]]
