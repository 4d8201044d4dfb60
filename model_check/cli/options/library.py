"""``--library`` and ``--source``, and the choice among them, a command and the project file.

`LibraryOptions.target` returns what to check: the shipped library of ``--library``, else the
adapter of the project file, else the command after ``--``. Parsing ``--library`` has side effects,
even if it is absent: it comes early, so it loads the project file and sets defaults of other
options. ``--library list`` prints the libraries and exits.
"""

from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from textwrap import TextWrapper
from typing import Any

import click

from model_check.building.build import TOOLCHAINS
from model_check.building.catalogue import Library, LibraryChoice, choose, libraries
from model_check.building.errors import TargetError
from model_check.building.known_bugs import known_bugs_of
from model_check.building.loaders.command import load_command
from model_check.building.loaders.library import load_library
from model_check.building.loaders.project import load_project
from model_check.building.target import Target
from model_check.cli.options.groups import option_field, parameter_field
from model_check.cli.options.project import project_use, use_project_file
from model_check.cli.verbose import is_verbose
from model_check.output.rows import as_rows, count
from model_check.output.text import WIDTH


class _LibraryOption(click.Option):
    """The option ``--library``. It is parsed before all other options but ``--verbose``, so it also
    loads the project file, which sets their defaults in commands that need an adapter."""

    def handle_parse_result(
        self, ctx: click.Context, opts: Mapping[str, Any], args: list[str]
    ) -> tuple[Any, list[str]]:
        for parameter in ctx.command.params:
            if parameter.name == "verbose":
                parameter.handle_parse_result(ctx, opts, args)
        needs_adapter = str(ctx.command.name).split()[0] in ("conform", "test", "adapter")
        only_prints = ctx.resilient_parsing or "help" in opts or opts.get("library_name") == "list"
        if needs_adapter and not only_prints:
            use_project_file(ctx, opts)
        return super().handle_parse_result(ctx, opts, args)


def _on_library(context: click.Context, _option: object, text: str | None) -> str | None:
    """List the libraries, or set the default of ``--network`` before that option is read."""
    if text == "list" and not context.resilient_parsing:
        click.echo("\n\n".join(map(_described, libraries().values())) + "\n")
        if not is_verbose():
            click.echo(
                "--verbose adds the options' values, the findings' names, profiles and sources."
            )
        click.echo("To see a known bug: raft-ref conform replay NAME --library LIBRARY")
        context.exit()
    if text:
        with suppress(TargetError):  # `LibraryOptions` reports it
            network = choose(text).library.network
            context.default_map = {"network": network, **(context.default_map or {})}
    return text


def _described(library: Library) -> str:
    default, *others = library.versions
    rows = [
        ("package", library.package),
        ("versions", ", ".join([f"{default} (default)", *others])),
        ("needs", library.needs or ", ".join(TOOLCHAINS[library.language].tools)),
    ]
    if library.has_threads:
        rows.append(("runs", "on its own threads, in virtual time; only plain conform checks it"))
    elif not is_verbose():
        rows.append(("--option", ", ".join([*library.options, "and its settings"])))
    else:
        rows += ("profile", library.profile), ("network", library.network)
        rows += (("--option", f"{name}: {values}") for name, values in library.options.items())
        rows.append(
            ("settings", f"further options: raft-ref adapter test --library {library.name}")
        )
    known = known_bugs_of(library)
    bugs = [bug.name for bug in known if bug.kind == "bug"]
    others = [bug.name for bug in known if bug.kind != "bug"]
    wrapper = TextWrapper(WIDTH, subsequent_indent=" " * 15, break_on_hyphens=False)
    if not is_verbose():
        counts = f"{count(len(bugs), 'known bug')}, {count(len(others), 'other finding')}"
        return "\n".join([f"{library.name}: {counts}", *map(wrapper.fill, as_rows(rows))])
    rows += ("known bugs", ", ".join(bugs)), ("not bugs", ", ".join(others))
    directory = ("harness" if library.has_threads else "adapter", str(library.directory))
    return "\n".join([library.name, *map(wrapper.fill, as_rows(rows)), *as_rows([directory])])


@dataclass(frozen=True, kw_only=True)
class LibraryOptions:
    """A shipped adapter, or the command of another one."""

    library_name: str | None = option_field(
        "--library",
        metavar="NAME[@VERSION]",
        cls=_LibraryOption,
        is_eager=True,
        callback=_on_library,
        help=f"Instead of a command: one of {', '.join(libraries())}. Build the adapter that is "
        "shipped for this library, and use its profile and network by default. --library list "
        "shows their versions and options, and with --verbose their known bugs. ./DIR names a "
        "copy that raft-ref adapter new --library has written.",
    )
    source: Path | None = option_field(
        "--source",
        metavar="DIR",
        type=click.Path(exists=True, file_okay=False, path_type=Path),
        help="With --library: check this checkout or fork, not a release. It is only read.",
    )
    command: tuple[str, ...] = parameter_field(
        click.argument("command", metavar="[-- COMMAND...]", nargs=-1, type=click.UNPROCESSED)
    )

    def __post_init__(self) -> None:
        if self._library is None and self.source is not None:
            raise click.UsageError("--source needs --library NAME")
        if self._library is not None and self.command:
            raise click.UsageError(f"give --library or the command {self.command[0]}, not both")

    @property
    def _library(self) -> LibraryChoice | None:
        """The chosen release or checkout."""
        try:
            return None if self.library_name is None else choose(self.library_name, self.source)
        except TargetError as error:
            raise click.UsageError(str(error)) from None

    @property
    def target(self) -> Target:
        """The target that the command line or the project file names. Nothing is built yet."""
        if library := self._library:
            return load_library(library)
        if (use := project_use()).project:
            return load_project(use.project, use.options)
        return load_command(self.command)

    @property
    def has_adapter(self) -> bool:
        """Whether the command line names an adapter."""
        return bool(self.command or self._library)
