"""Which options a command line gives, and refusing those that make no sense in it."""

from __future__ import annotations

from collections.abc import Iterable

import click
from click.core import ParameterSource


def given(context: click.Context, names: Iterable[str]) -> list[str]:
    """The parameters among ``names`` that the command line sets, each as it is written there."""
    written = {
        parameter.name: "/".join(parameter.opts + parameter.secondary_opts)
        for parameter in context.command.params
    }
    return [
        written[name]
        for name in names
        if name in written and context.get_parameter_source(name) is ParameterSource.COMMANDLINE
    ]


def refuse(options: list[str], reason: str) -> None:
    """Refuse the first of ``options``, if there is one.

    Raises:
        click.UsageError: with the option and the ``reason``.
    """
    if options:
        raise click.UsageError(f"{options[0]} {reason}")
