"""The options that limit time, states and memory."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import click

from model_check.cli.adjustments import adjustments
from model_check.cli.options.groups import with_options
from model_check.cli.options.settings import _has_effect
from model_check.cli.options.values import POSITIVE, CountOption, DurationOption
from model_check.cli.output import announce
from model_check.kernel.deadline import Deadline
from model_check.kernel.explore import Budget
from raft_ref.entry.systems import require

_F = TypeVar("_F", bound=Callable[..., Any])


max_seconds_option = click.option(
    "--budget",
    "max_seconds",
    type=DurationOption(),
    help="Stop after this time, such as 90s or 2m, and report what was found until then.",
)
"""The option ``--budget``, for `deadline_of`."""


def deadline_of(max_seconds: float | None) -> Deadline:
    """The deadline of the command. Time runs from the start of the process, where that is known."""
    if (adjusted := adjustments().deadline) is not None:
        return adjusted()
    context = click.get_current_context(silent=True)
    started = None if context is None else context.find_object(float)
    return Deadline(max_seconds, started=started, on_phase=announce)


def budget_options(command: _F) -> _F:
    """Give ``command`` the options that `budget_from` needs."""
    return with_options(
        command,
        click.option(
            "--max-states", type=CountOption(1), help="Stop when this many states are stored."
        ),
        max_seconds_option,
        click.option(
            "--max-memory",
            type=POSITIVE,
            help="Stop when this many GiB of memory are in use; by default, three quarters of what "
            "is free.",
        ),
        click.option(
            "--spill",
            type=click.Path(exists=True, file_okay=False, writable=True, path_type=Path),
            help="Keep the states in temporary files in this directory. Only their index needs "
            "memory then.",
        ),
    )


def budget_from(context: click.Context) -> Budget:
    """The limits on an exploration.

    Raises:
        click.UsageError: if a limit was given that the engine does not know.
    """
    params, memory = context.params, context.params["max_memory"]
    if memory is not None:
        _has_effect(context, "max_memory", ["engine compiled"])
    _has_effect(context, "spill", ["engine compiled"])
    if params["spill"] is not None:
        require("spill")
    return Budget(
        spill=params["spill"],
        max_states=params["max_states"],
        deadline=deadline_of(params["max_seconds"]),
        max_memory=None if memory is None else max(1, int(memory * 2**30)),
    )
