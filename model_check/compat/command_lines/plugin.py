"""The values that the options of the pytest plugin took in d06e224."""

from __future__ import annotations

from collections.abc import Sequence

import click

from model_check.compat.command_lines.line import CommandLine
from model_check.compat.command_lines.table import OLD_FORMS

_LEAST = {"walks": 1, "seed": 0}
"""The options that took any integer, each with the least that the command takes."""


def parse_plugin_options(
    play: click.Command, arguments: Sequence[str]
) -> tuple[click.Context, str | None]:
    """The options of the plugin, given as ``arguments`` of ``conform play``; and a notice if one
    has an old value.

    Raises:
        click.UsageError: if an option cannot be used.
    """
    line = CommandLine.split("conform play", arguments, play.params)
    before = list(line.words)
    for form in OLD_FORMS[line.command]:
        form.rewrite(line)
    present = " ".join(f"{each.text} {each.value}" for each in line.words if each not in before)
    below = {
        name: int(value)
        for name, least in _LEAST.items()
        if (value := line.value_of(f"--{name}")) is not None and int(value) < least
    }
    for name in below:
        line.remove(f"--{name}")
    context = play.make_context("conform", line.arguments)
    context.params |= below
    return context, line.notice_of(present).replace(" --", " --raft-") if line.outdated else None
