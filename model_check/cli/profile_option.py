"""The value of ``--profile``: a built-in profile, or a file of departures."""

from __future__ import annotations

import shlex
from pathlib import Path

import click

from spec.monitor.profiles import PROFILES, Profile, ProfileError, read_profile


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
        if value in PROFILES:
            return PROFILES[value]
        if not Path(value).exists():
            self.fail(f"{value!r} is not one of {', '.join(PROFILES)}, nor a file", param, ctx)
        try:
            profile = read_profile(Path(value))
        except ProfileError as error:
            self.fail(str(error), param, ctx)
        if not profile.is_explored:
            command = f"raft-ref rules sufficient --departure {shlex.quote(value)}"
            self.fail(f"these departures were not shown to be safe: run {command}", param, ctx)
        return profile
