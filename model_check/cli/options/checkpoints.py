"""The options that save a search and resume it."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import click

from model_check.cli.options.groups import with_options
from model_check.cli.options.usage import given, refuse
from model_check.cli.options.values import DurationOption
from model_check.kernel.checkpoints import (
    DEFAULT_INTERVAL,
    Checkpoints,
    UntrustedCheckpoint,
    read_manifest,
)
from model_check.kernel.means import COMPILED_ENGINES, Means
from model_check.kernel.option import options_of
from model_check.raft.bounds import Bounds

_F = TypeVar("_F", bound=Callable[..., Any])

CHECKPOINT_OPTIONS = ("checkpoint", "every", "resume")


def checkpoint_options(command: _F) -> _F:
    """Give ``command`` the options that `checkpoints_from` needs."""
    return with_options(
        command,
        click.option(
            "--checkpoint",
            type=click.Path(file_okay=False, path_type=Path),
            help="Save the search in this directory, regularly and when it is stopped.",
        ),
        click.option(
            "--every",
            type=DurationOption(),
            default=DEFAULT_INTERVAL,
            show_default=f"{DEFAULT_INTERVAL / 60:g}m",
            help="Time between two checkpoints.",
        ),
        click.option(
            "--resume",
            type=click.Path(file_okay=False, path_type=Path),
            callback=_resume,
            is_eager=True,  # before the options whose defaults it changes
            help="Go on with the search that is saved in this directory, with its bounds, and keep "
            "saving it there.",
        ),
    )


def _resume(context: click.Context, _option: object, directory: Path | None) -> Path | None:
    """Let a checkpoint set the defaults of the options that say what is explored."""
    if directory is not None:
        try:
            manifest = read_manifest(directory)
        except UntrustedCheckpoint:
            return directory  # see `_require_bounds`
        saved = dict(manifest.subject)
        for name in options_of(Bounds):
            if isinstance(saved.get(name), list):
                saved[name] = ",".join(map(str, saved[name])) or None
        beam = saved.get("beam") or {}
        saved |= {**beam, "search": "beam" if beam else "bfs", "every": manifest.every}
        context.default_map = {**(context.default_map or {}), **saved}
    return directory


def checkpoints_from(context: click.Context, means: Means) -> Checkpoints | None:
    """The checkpoints that the options ask for.

    Raises:
        click.UsageError: if an option makes no sense with the others.
    """
    new, every, old = (context.params[name] for name in CHECKPOINT_OPTIONS)
    if new is None and old is None:
        refuse(given(context, ["every"]), "needs --checkpoint or --resume")
        return None
    if means.engine not in COMPILED_ENGINES:
        refuse(given(context, ["checkpoint", "resume"]), "needs --engine compiled or ray")
    if new is not None and old is not None and new.resolve() != old.resolve():
        refuse(["--resume"], "keeps saving in its own directory: leave out --checkpoint")
    if old is not None:
        _require_bounds(context, old)
    return Checkpoints(old or new, every, resume=old is not None)


def _require_bounds(context: click.Context, directory: Path) -> None:
    """A search whose settings are lost must not start again with the defaults, and then hold."""
    try:
        read_manifest(directory)
    except UntrustedCheckpoint as error:
        if not given(context, [*options_of(Bounds), "mutant"]):
            raise click.UsageError(
                f"{error}; to start the search again, repeat its options beside --resume, with at "
                "least one bound"
            ) from None
