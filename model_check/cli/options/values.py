"""The types of values that options take, beyond those of `click`."""

from contextlib import suppress
from math import isfinite

import click


class CountOption(click.IntRange):
    """An integer in a range, called a number in help texts and errors."""

    name = "number"


class PositiveNumber(click.FloatRange):
    """A finite number above 0; `click.FloatRange` alone accepts ``nan``."""

    name = "number"

    def __init__(self) -> None:
        super().__init__(0, min_open=True)

    def convert(
        self, value: float, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """The number.

        Raises:
            click.BadParameter: if ``value`` is not one.
        """
        number = float(super().convert(value, param, ctx))
        if not isfinite(number):
            self.fail(f"{value} is not a finite number.", param, ctx)
        return number


POSITIVE = PositiveNumber()


class DurationOption(PositiveNumber):
    """A time such as ``90``, ``90s``, ``1.5m`` or ``1h 30min``, as seconds."""

    name = "duration"

    def convert(
        self, value: float | str, param: click.Parameter | None, ctx: click.Context | None
    ) -> float:
        """The seconds.

        Raises:
            click.BadParameter: if ``value`` is not a duration above 0.
        """
        with suppress(ValueError):
            return super().convert(float(value), param, ctx)
        # Not at the top, since most commands get no duration.
        from pytimeparse2 import parse  # type: ignore[import-untyped]

        # It would read 1:30 as 90 seconds, which a user may mean as 90 minutes.
        seconds = None if ":" in str(value) else parse(value)
        if not isinstance(seconds, int | float):
            self.fail(f"{value!r} is not a duration such as 90s, 2m or 1h30m.", param, ctx)
        return super().convert(seconds, param, ctx)
