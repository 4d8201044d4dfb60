"""The names and the marked lines of the step functions in `tests.support.odd_cores`."""

from pathlib import Path

from tests.support import odd_cores

FILE = Path(odd_cores.__file__)


def named(function: str) -> str:
    """The value of ``--core`` or ``--mutant`` for a function."""
    return f"{FILE}:{function}"


def marked_line(function: str) -> int:
    """The number of the line that an answer on a function must name."""
    lines = enumerate(FILE.read_text().splitlines(), start=1)
    marks = ((number, line.partition("  # at: ")[2].split(", ")) for number, line in lines)
    (number,) = (number for number, functions in marks if function in functions)
    return number
