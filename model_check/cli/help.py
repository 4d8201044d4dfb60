"""``--help`` shows what ``help.toml`` selects, and ``--help-all`` shows everything.

`with_help` gives a command a `HelpContext`, which writes the text in place of click: usage,
description, examples, options and subcommands. The short text has only the options that the
command's entry in ``help.toml`` calls ``common``, and no ``rare`` subcommands. The head of that
file explains its fields.
"""

import re
import tomllib
from collections.abc import Iterable, Mapping, Sequence
from copy import copy
from functools import cache
from pathlib import Path
from typing import NamedTuple

import click


class CommandHelp(NamedTuple):
    """An entry of ``help.toml``."""

    group: str = ""
    summary: str = ""
    common: str = ""
    examples: Sequence[str] = ()
    rare: bool = False


@cache
def command_helps() -> Mapping[str, CommandHelp]:
    """Return the entries of ``help.toml`` by command, so that listing commands imports none."""
    entries = tomllib.loads(Path(__file__).with_suffix(".toml").read_text("utf-8"))
    return {words: CommandHelp(**each) for words, each in entries.items()}


_RANGES = (
    (r"  \[x>=?0(\.0)?\]$|; x>=?0(\.0)?(?=\])", ""),
    (r"([\d.]+)<=x<=([\d.]+)(?=[];])", r"from \1 to \2"),
    (r"([\d.]+)<x<=([\d.]+)(?=[];])", r"above \1, at most \2"),
    (r"([\d.]+)<=x<([\d.]+)(?=[];])", r"at least \1, below \2"),
    (r"\bx>=(?=[\d.]+[];])", "at least "),
)
"""Replacements for click's notation of ranges: ``1<=x<=9`` becomes "from 1 to 9"."""


class _Formatter(click.HelpFormatter):
    """Gives the ranges of numbers in words, and leaves out the obvious ones."""

    def write_dl(
        self, rows: Iterable[tuple[str, str]], col_max: int = 30, col_spacing: int = 2
    ) -> None:
        worded = [*rows]
        for pattern, words in _RANGES:
            worded = [(term, re.sub(pattern, words, text)) for term, text in worded]
        super().write_dl(worded, col_max, col_spacing)


class HelpContext(click.Context):
    """A context with both help texts."""

    formatter_class = _Formatter

    def get_help(self, *, is_full: bool = False) -> str:
        """The short text, or the full one."""
        words = self.command_path.removeprefix(self.find_root().command_path).strip()
        entry = command_helps().get(words, CommandHelp())
        formatter = self.make_formatter()
        self.command.format_usage(self, formatter)
        self.command.format_help_text(self, formatter)
        if entry.examples:
            with formatter.section("Examples"):
                for each in entry.examples:
                    formatter.write(f"  raft-ref {words} {each}".rstrip() + "\n")
        if entry.common and not is_full:
            write_sections(formatter, {"Common options": self._options(entry.common.split())})
        elif isinstance(self.command, click.Group):  # which would list its commands, too
            click.Command.format_options(self.command, self, formatter)
        else:
            self.command.format_options(self, formatter)
        if words:
            write_sections(formatter, {"Commands": self._subcommands(words, is_full=is_full)})
        else:  # without importing any command
            write_sections(formatter, _groups(is_full=is_full))
        if is_full:
            self.command.format_epilog(self, formatter)
        return formatter.getvalue().rstrip("\n")

    def _options(self, names: Sequence[str]) -> list[tuple[str, str]]:
        by_flag = {flag: each for each in self.command.get_params(self) for flag in each.opts}
        records = (by_flag[f"--{name}"].get_help_record(self) for name in (*names, "help-all"))
        return [each for each in records if each is not None]

    def _subcommands(self, words: str, *, is_full: bool) -> list[tuple[str, str]]:
        own = self.command.commands if isinstance(self.command, click.Group) else {}
        rows = [(name, _summary(each)) for name, each in own.items() if not each.hidden]
        return rows + [
            (name.removeprefix(f"{words} "), f"{each.summary}.")
            for name, each in command_helps().items()
            if name.startswith(f"{words} ") and each.summary and (is_full or not each.rare)
        ]


def _summary(command: click.Command) -> str:
    return " ".join((command.help or "").partition("\n\n")[0].split())


def _groups(*, is_full: bool) -> dict[str, list[tuple[str, str]]]:
    shown = {
        words: each
        for words, each in command_helps().items()
        if each.group or (is_full and each.summary)
    }
    groups: dict[str, list[tuple[str, str]]] = {}
    for words, each in sorted(shown.items(), key=lambda item: not item[1].group):
        row = words.ljust(max(map(len, shown))), each.summary
        groups.setdefault(each.group or "Further commands", []).append(row)
    return groups


def write_sections(
    formatter: click.HelpFormatter, sections: Mapping[str, Sequence[tuple[str, str]]]
) -> None:
    """Write the sections of a help text that have rows, each under its title."""
    for title, rows in sections.items():
        if rows:
            with formatter.section(title):
                formatter.write_dl(rows)


def _show_all(context: click.Context, _option: object, is_given: bool) -> None:
    if is_given and not context.resilient_parsing:
        assert isinstance(context, HelpContext)
        click.echo(context.get_help(is_full=True))
        context.exit()


help_all_option = click.option(
    "--help-all",
    is_flag=True,
    is_eager=True,
    expose_value=False,
    callback=_show_all,
    help="Show all options and commands, and exit.",
)


def with_help(command: click.Command) -> click.Command:
    """A copy of ``command`` and its subcommands with both help texts."""
    command = copy(command)
    command.context_class = HelpContext
    command.params = [*command.params]
    if isinstance(command, click.Group):
        command.commands = {name: with_help(each) for name, each in command.commands.items()}
    return help_all_option(command)
