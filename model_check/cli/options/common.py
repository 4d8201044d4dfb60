"""Single options and arguments that several commands have."""

from collections.abc import Callable, Container, Mapping, Sequence
from os import cpu_count
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from model_check.cli.options.usage import refuse
from model_check.cli.options.values import CountOption
from model_check.cli.output import readable
from model_check.cli.output_files import OutputFile
from model_check.inputs.finding import files_in, hidden_in
from model_check.output.files.kinds import PAGE, REPORT, OutputKind
from raft_ref.support.errors import InputError
from raft_ref.support.text import listed

if TYPE_CHECKING:
    from model_check.explain.runs import Rendering


def only_known(
    kind: str, known: Container[str], hint: str
) -> Callable[[object, object, tuple[str, ...]], tuple[str, ...]]:
    """The callback of an option that takes names of this ``kind``, and refuses unknown ones."""

    def checked(_context: object, _option: object, names: tuple[str, ...]) -> tuple[str, ...]:
        for each in names:
            if each not in known:
                raise click.BadParameter(f"there is no {kind} {each!r}: {hint}")
        return names

    return checked


id_option = click.option(
    "--id", "ids", multiple=True, help="Only this one; may be given several times."
)
"""The option ``--id``, as the parameter ``ids`` for `with_ids`."""


def with_ids[T](ids: tuple[str, ...], known: Mapping[str, T], kind: str, listed_by: str) -> list[T]:
    """Return the items of ``known`` with these ``ids``, or all of them if ``ids`` is empty.

    An error calls an item a ``kind``, and refers to the command ``listed_by``.

    Raises:
        click.BadParameter: if an id is unknown.
    """
    for each in ids:
        if each not in known:
            reason = f"there is no {kind} {each!r}: see raft-ref {listed_by}"
            raise click.BadParameter(reason, click.get_current_context(), param_hint="--id")
    return [known[each] for each in ids or known]


def note_hidden(paths: Sequence[Path]) -> None:
    """Say which hidden files the directories among ``paths`` have, since these are not read."""
    if hidden := hidden_in(paths):
        click.echo(f"note: hidden, and so not read: {listed(hidden, 3, 300)}", err=True)


def _files(_context: object, _argument: object, paths: Sequence[Path]) -> tuple[Path, ...]:
    try:
        with readable():
            note_hidden(paths)
            return tuple(files_in(paths))
    except InputError as error:
        raise click.UsageError(str(error)) from None


files_argument = click.argument(
    "paths",
    metavar="FILE...",
    nargs=-1,
    required=True,
    type=click.Path(exists=True, allow_dash=True, path_type=Path),
    callback=_files,
)
"""Files to read, as arguments; ``-`` is standard input, and a directory stands for the files in
it, at any depth."""


def jobs_option[F: Callable[..., Any]](help_text: str) -> Callable[[F], F]:
    """Give a command the option ``--jobs``."""
    return click.option(
        "--jobs",
        type=CountOption(1, 64),
        default=cpu_count() or 1,
        show_default="one per processor",
        help=help_text,
    )


def report_option[F: Callable[..., Any]](kind: OutputKind) -> Callable[[F], F]:
    """Return ``--json``, as the parameter ``json_path``, which may replace this ``kind``."""
    return click.option(
        "--json",
        "json_path",
        type=OutputFile(kind, allow_dash=True),
        help="Write a JSON report to this file. With -, write it to standard output instead of the "
        "summary.",
    )


json_option = report_option(REPORT)


def html_option[F: Callable[..., Any]](contents: str) -> Callable[[F], F]:
    """Return ``--html``, as the parameter ``html_path``, for a page with these ``contents``."""
    return click.option(
        "--html",
        "html_path",
        type=OutputFile(PAGE),
        help=f"Write an HTML page to this file: {contents}.",
    )


answer_html_option = html_option("the whole answer, with the steps of each finding")

show_option = click.option(
    "--show",
    type=click.Choice(["table", "mermaid", "pytest"]),
    default="table",
    help="How to show a counterexample: as a table, a Mermaid diagram or a pytest test. With a "
    "diagram or a test, everything else goes to standard error.",
)
"""The option ``--show``, as a `Rendering`."""


def refuse_to_share_stdout(rendering: Rendering, json_path: Path | None) -> None:
    """Refuse to write both a report and a counterexample to standard output.

    Raises:
        click.UsageError: if the options ask for it.
    """
    if rendering != "table" and str(json_path) == "-":
        refuse(["--json -"], f"does not go with --show {rendering}: write the report to a file")
