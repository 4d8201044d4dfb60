"""Ways in which the caller of a command can change what it does, beyond its options."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING, Any

import click

from model_check.kernel.deadline import Deadline

if TYPE_CHECKING:
    from model_check.present.json.report import Report


@dataclass(frozen=True, kw_only=True)
class Adjustments:
    """Changes that `model_check.compat` and other callers make to a command. By default none."""

    report: Callable[[dict[str, Any]], dict[str, Any]] = lambda data: data
    """Changes a report before it is written."""
    on_report: Callable[[Report], None] = lambda report: None
    """Gets the report, whether or not it is written."""
    deadline: Callable[[], Deadline] | None = None
    """Makes the deadline of the command, in place of the deadline of ``--budget``."""
    seconds_per_search: float | None = None
    """The time for each search of a series."""
    has_exact_schedules: bool = False
    """Whether ``--save-schedule`` writes JSON, whatever the name of the file."""


def adjust(context: click.Context, chosen: Adjustments) -> None:
    """Set the adjustments of a command line."""
    context.meta[__name__] = chosen


def adjustments() -> Adjustments:
    """Return the adjustments of the running command line."""
    context = click.get_current_context(silent=True)
    found: Adjustments | None = None if context is None else context.meta.get(__name__)
    return found or Adjustments()
