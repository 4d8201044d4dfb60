"""Commands that run by themselves and also have subcommands, such as ``raft-ref prove``."""

import click

from model_check.cli.options.usage import given, refuse


def subcommand_follows(context: click.Context) -> bool:
    """Whether a subcommand is to be run instead of the command itself.

    Raises:
        click.UsageError: if an option of the command was given, which the subcommand would ignore.
    """
    name = context.invoked_subcommand
    if name is not None:
        names = [str(each.name) for each in context.command.params]
        refuse(given(*names), f"must come after the subcommand {name}")
    return name is not None
