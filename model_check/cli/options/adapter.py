"""The options of the commands that start an adapter."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, TypeVar

import click

from model_check.cli.options.groups import with_options
from model_check.cli.options.values import POSITIVE
from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.adapter.process import STEP_TIMEOUT
from raft_ref.entry.systems import require

_F = TypeVar("_F", bound=Callable[..., Any])


def option_pairs(
    _context: object, _option: object, texts: tuple[str, ...]
) -> tuple[tuple[str, str], ...]:
    """The names and values that ``--option`` was given."""
    pairs = [text.partition("=") for text in texts]
    for name, equals, _ in pairs:
        if not name or not equals:
            raise click.BadParameter("an option of an adapter looks like NAME=VALUE")
    return tuple(sorted((name, value) for name, _, value in pairs))


def adapter_options(command: _F) -> _F:
    """Give ``command`` the adapter as its last argument, and the options for `adapter_from`."""
    return with_options(
        command,
        click.option(
            "--option",
            "adapter_options",
            metavar="NAME=VALUE",
            multiple=True,
            callback=option_pairs,
            help="Pass an option to the adapter; may be repeated.",
        ),
        click.option(
            "--step-timeout",
            type=POSITIVE,
            default=STEP_TIMEOUT,
            help="Seconds that the adapter has to answer a request.",
        ),
        click.argument(
            "command", metavar="-- COMMAND...", nargs=-1, required=True, type=click.UNPROCESSED
        ),
    )


def adapter_from(context: click.Context, servers: int) -> Adapter:
    """The adapter that the command line names, with this many ``servers``."""
    require("adapters")  # before workers are started
    params = context.params
    return Adapter(
        command=params["command"],
        servers=servers,
        options=params["adapter_options"],
        step_timeout=params["step_timeout"],
    )
