"""Writes a report or a table, and turns the errors of an input into messages, for all commands."""

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

import click

from model_check.cli.output_files import save
from model_check.output.answer import Table
from model_check.output.files.kinds import REPORT
from model_check.output.tables import table_lines

# Every command imports this module, so what takes long to import is imported where it is used.
if TYPE_CHECKING:
    from model_check.output.report import Report


def write_json(report: Report, path: Path | None) -> bool:
    """Write ``report`` to ``path``, if there is one, or to standard output if that is ``-``.

    Returns whether standard output is free for a summary. A failure is reported as by `save`.
    """
    from model_check.output.report import as_json

    if str(path) == "-":
        click.echo(as_json(report), nl=False)
    elif path is not None:
        save(path, REPORT, as_json(report))
    return str(path) != "-"


def show_table(table: Table) -> None:
    """Print the table of a command that only lists or measures. A check has its tables in its
    answer."""
    click.echo("\n".join(table_lines(table)))


@contextmanager
def readable(path: Path | None = None) -> Iterator[None]:
    """Report a failure to read ``path``, or else any file, as a `click.ClickException`."""
    try:
        yield
    except OSError as error:
        name = path or error.filename
        raise click.ClickException(f"cannot read {name}: {error.strerror}") from None
