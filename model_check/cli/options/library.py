"""``--library`` and ``--source``, which stand for the command of a shipped adapter."""

from __future__ import annotations

import time
from pathlib import Path

import click

from model_check.cli.options.groups import composite_field
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.libraries.build import TOOLCHAINS, built
from model_check.oracle.libraries.catalogue import (
    Library,
    LibraryAdapter,
    LibraryChoice,
    LibraryError,
    choose,
    libraries,
)
from model_check.present.text.summary import as_rows
from raft_ref.entry.systems import require
from spec.monitor.profiles import PAPER, Profile, profile_named


def library_field() -> LibraryChoice | None:
    """A field of a group whose command also has the argument ``command``."""
    library = click.option(
        "--library",
        metavar="NAME[@VERSION]",
        is_eager=True,
        callback=_on_library,
        help="Instead of COMMAND: build the adapter that is shipped for this library, and use its "
        "profile and network by default. --library list shows the libraries and their options.",
    )
    source = click.option(
        "--source",
        metavar="DIR",
        type=click.Path(exists=True, file_okay=False, path_type=Path),
        help="With --library: check this checkout or fork, not a release. It is only read.",
    )
    return composite_field([library, source], _read)


def _on_library(context: click.Context, _option: object, text: str | None) -> str | None:
    """List the libraries, or set the default of ``--network`` before that option is read."""
    if text == "list" and not context.resilient_parsing:
        click.echo("\n\n".join(map(_described, libraries().values())))
        context.exit()
    if text and (library := libraries().get(text.partition("@")[0])):
        context.default_map = {"network": library.network}
    return text


def _described(library: Library) -> str:
    default, *others = library.versions
    rows = (
        ("package", library.package),
        ("versions", ", ".join([f"{default} (default)", *others])),
        ("needs", ", ".join(TOOLCHAINS[library.language].tools)),
        ("profile", library.profile),
        ("network", library.network),
        *(("--option", f"{name}: {values}") for name, values in library.options.items()),
        ("adapter", str(library.directory)),
    )
    return "\n".join([library.name, *as_rows(rows)])


def _read(context: click.Context) -> LibraryChoice | None:
    text, source = context.params["library"], context.params["source"]
    if text is None:
        if source is not None:
            raise click.UsageError("--source needs --library NAME")
        return None
    if command := context.params["command"]:
        raise click.UsageError(f"--library brings its own adapter: leave it out, or {command[0]}")
    try:
        return choose(text, source)
    except LibraryError as error:
        raise click.UsageError(str(error)) from None


def first_profile(given: Profile | None, choice: LibraryChoice | None) -> Profile:
    """The profile with which a check begins: the user's, or else the library's."""
    return given or (PAPER if choice is None else profile_named(choice.library.profile))


def library_adapter(choice: LibraryChoice, settings: Adapter) -> LibraryAdapter:
    """The library's adapter, which is built if need be, with all ``settings`` but the command.

    Raises:
        click.ClickException: if it lacks one of the options, or cannot be built.
    """
    require("adapters")
    known, start = choice.library.options, time.monotonic()
    for name, _ in settings.options:
        if name not in known:
            raise click.UsageError(f"{choice.name} has no option {name}, only {', '.join(known)}")
    try:
        command = built(choice, lambda line: click.echo(line, err=True))
    except LibraryError as error:
        raise click.ClickException(str(error)) from None
    # A cold cache must not use up --budget, and so change the verdict.
    context = click.get_current_context(silent=True)
    if context is not None and context.obj is not None:
        context.obj += time.monotonic() - start
    return LibraryAdapter(**vars(settings) | {"command": command}, choice=choice)
