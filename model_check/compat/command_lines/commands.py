"""Wraps today's commands, so that they also accept the command lines of earlier releases."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from copy import copy
from typing import Any, cast

import click

from model_check.cli.adjustments import adjust
from model_check.cli.output import prepare_explorer
from model_check.compat.command_lines.forms import MaxSeconds
from model_check.compat.command_lines.line import CommandLine
from model_check.compat.command_lines.table import EXPLORING, OLD_FORMS


def with_old_forms(
    words: str, command: click.Command, top: Mapping[str, click.Command]
) -> click.Command:
    """The ``command`` of these ``words``, accepting its old forms; ``top`` has the commands of
    ``raft-ref``. The command itself is not changed."""
    if isinstance(command, click.Group):
        command = copy(command)
        command.commands = {
            name: with_old_forms(f"{words} {name}", each, top)
            for name, each in command.commands.items()
        }
    if words not in OLD_FORMS:
        return command
    if isinstance(command, click.Group):
        group = TranslatingGroup(words, command, top)
        group.commands = command.commands
        return group
    return TranslatingCommand(words, command, top)


class TranslatingCommand(click.Command):
    """Has the options of a command and its old ones, and hands a command line to today's command.

    So help texts, suggestions and completion come from a command that knows no old form.
    """

    def __init__(self, words: str, present: click.Command, top: Mapping[str, click.Command]):
        def lookup(other: str) -> click.Command:
            name, rest = _entry(other, top)
            return cast(click.Group, present).commands[rest[0]] if rest else top[name]

        old = [each for form in OLD_FORMS[words] for each in form.options(lookup)]
        super().__init__(present.name, params=[*present.params, *old], help=present.help)
        self._words, self._present, self._top = words, present, top

    def translate(self, arguments: Sequence[str]) -> CommandLine:
        """The present form of this command with ``arguments``.

        Raises:
            click.ClickException: if an old form is misused.
        """
        line = CommandLine.split(self._words, arguments, self.params)
        if isinstance(self._present, click.Group) and line.given & self._present.commands.keys():
            return line  # the options are those of the subcommand
        for form in OLD_FORMS[self._words]:
            form.rewrite(line)
        return line

    def make_context(
        self,
        info_name: str | None,
        args: list[str],
        parent: click.Context | None = None,
        **extra: Any,
    ) -> click.Context:
        """The context of the command that ``args`` now stand for."""
        if extra.get("resilient_parsing"):  # completion, which must neither print nor fail
            return self._present.make_context(info_name, args, parent, **extra)
        try:
            line = self.translate(args)
        except click.UsageError as error:
            error.ctx = click.Context(self, parent, info_name)
            raise
        if not line.outdated:
            return self._present.make_context(info_name, args, parent, **extra)
        click.echo(line.notice, err=True)
        name, rest = (
            (self._words, []) if line.command == self._words else _entry(line.command, self._top)
        )
        command = self._present if name == self._words else self._top[name]
        info_name = info_name if name == self._words else name
        context = command.make_context(info_name, [*rest, *line.arguments], parent, **extra)
        adjust(context, line.adjustments)
        is_compiled = line.value_of("--engine") in (None, "compiled")
        if MaxSeconds.option in line.given and line.command in EXPLORING and is_compiled:
            prepare_explorer()
        return context

    def get_params(self, ctx: click.Context) -> list[click.Parameter]:
        """Those of today's command."""
        return self._present.get_params(ctx)

    def format_help(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Write the help text of today's command."""
        self._present.format_help(ctx, formatter)


class TranslatingGroup(TranslatingCommand, click.Group):
    """The same for a command with subcommands."""


def _entry(words: str, top: Mapping[str, click.Command]) -> tuple[str, list[str]]:
    """The name in ``top`` under which the command of these words is, and the other words."""
    first, *rest = words.split()
    return (words, []) if words in set(top) else (first, rest)
