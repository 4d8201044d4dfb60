"""The value of ``--profile``: a built-in profile, or a file of departures."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeVar

import click

from spec.monitor.profiles import Profile, ProfileError, profile_named

_F = TypeVar("_F", bound=Callable[..., Any])

OWN_FILE = "raft-ref.toml"
PAPER_OR_HARMLESS = "the built-in departures that a run needs, each with a note; paper allows none"


class ProfileOption(click.ParamType):  # type: ignore[type-arg] # generic only in later versions
    """A file is accepted only if its departures were explored as they now are."""

    name = "name|file"

    def convert(
        self, value: str, param: click.Parameter | None, ctx: click.Context | None
    ) -> Profile:
        """The profile.

        Raises:
            click.BadParameter: if there is none, or it was not explored.
        """
        try:
            return profile_named(value)
        except ProfileError as error:
            self.fail(str(error), param, ctx)


def profile_option(otherwise: str) -> Callable[[_F], _F]:
    """``--profile``, whose value is None without it and without `OWN_FILE`; ``otherwise`` says
    what applies then."""
    return click.option(
        "--profile",
        type=ProfileOption(),
        default=lambda: OWN_FILE if Path(OWN_FILE).exists() else None,
        show_default=False,
        help="Allow what the implementation does differently on purpose: one of raft-ref rules "
        f"profiles, or a file of departures. By default {OWN_FILE}, if the current directory has "
        f"one; otherwise {otherwise}.",
    )
