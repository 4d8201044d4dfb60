"""Reads the times of a history's operations so that their order is exact.

Linearizability depends on whether one operation has ended before another began, so rounding could
change the verdict. A file may give its times as dates, or with more digits than a float has. The
reader (`native`) passes these to a `HistoryClock`, which turns them into numbers that compare
correctly, and refuses a mixture of kinds.
"""

import re
from datetime import UTC, datetime
from itertools import pairwise
from typing import Any

from msgspec.structs import asdict

from model_check.inputs.sources import InputFile
from model_check.linearizability.format import AnyOperationLine
from raft_ref.support.errors import InputError

_DATE = (
    r"(\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d)(?:(:\d\d)(?:[.,](\d{1,9}))?)?"
    r" ?([Zz]|UTC|[-+]\d\d(?::?\d\d)?)?(?: ([-+\w]{3,5}))?(?: m=\S+|(\[\S+\]))?"
)
"""ISO 8601, with what Go and Java add when they print a time."""
_REMEDY = "write all times alike"
_MOST_PLACES = 100
TIME_FIELDS = "invoked", "responded"


class HistoryClock:
    """Reads the times in the files of one history. Times of different kinds cannot be compared."""

    def __init__(self) -> None:
        self._count = 0
        self._first: tuple[InputFile, int, str | None] | None = None
        """The file and the line of the first date, and its zone as `_nanoseconds` gives it."""
        self._places = 0
        """The most decimal places of a time that a float would round."""

    def numbered(self, fields: dict[str, object], source: InputFile, number: int) -> None:
        """Replace the dates of an operation by nanoseconds since 1970.

        Raises:
            ValueError: if one is no date, or of another kind than an earlier time.
        """
        times = {name: fields.get(name) for name in TIME_FIELDS}
        dates = {name: time for name, time in times.items() if isinstance(time, str)}
        if dates and any(isinstance(each, int | float) for each in times.values()):
            raise ValueError(f"one time is a text, and the other a number; {_REMEDY}")
        self._count += bool(dates)
        for name, text in dates.items():
            fields[name], zone = _nanoseconds(name, text)
            self._first = self._first or (source, number, zone)
            if len(zones := {zone, self._first[2]}) == 1:
                continue
            if "" in zones:
                raise ValueError(f"some times have a time zone, and others have none; {_REMEDY}")
            cause = f"the time zones differ, and {zone or self._first[2]} is only a name"
            raise ValueError(f"{cause}; write each zone as an offset, such as +02:00")

    def with_exact_times(self, line: AnyOperationLine, times: dict[str, str]) -> AnyOperationLine:
        """The operation with these times as decimals, which `comparable` will replace.

        Raises:
            ValueError: if they have too many places, or the response precedes the invocation.
        """
        from decimal import Decimal  # few histories need it

        exact = {name: Decimal(text) for name, text in times.items()}
        self._places = max(self._places, *map(_places, exact.values()))
        if self._places > _MOST_PLACES:
            raise ValueError(f"a time has more than {_MOST_PLACES} decimal places; round it")
        return _with_times(line, exact)

    def comparable(self, parts: list[list[AnyOperationLine]]) -> list[list[AnyOperationLine]]:
        """The operations of each file, with integers and floats in the order of the exact times.

        Decimals are rounded if that keeps the order. Otherwise all times lose their decimal point:
        1.5 and 1.75 would become 150 and 175.
        """
        if not self._places:
            return parts
        from decimal import MAX_PREC, Context, Decimal  # few histories need it

        def times_of(line: AnyOperationLine) -> dict[str, Decimal]:
            given = ((name, getattr(line, name)) for name in TIME_FIELDS)
            return {name: Decimal(str(time)) for name, time in given if time is not None}

        exact = sorted(
            {time for part in parts for line in part for time in times_of(line).values()}
        )
        new = {time: int(time) if time == int(time) else float(time) for time in exact}
        if any(earlier >= later for earlier, later in pairwise(new.values())):
            places = max(map(_places, exact))
            unrounded = Context(prec=MAX_PREC)
            new = {time: int(time.scaleb(places, unrounded)) for time in exact}

        def renumbered(line: AnyOperationLine) -> AnyOperationLine:
            return _with_times(line, {name: new[time] for name, time in times_of(line).items()})

        return [list(map(renumbered, part)) for part in parts]

    def require_one(self, operations: int) -> None:
        """Require that none or all of this many operations had dates.

        Raises:
            InputError: if only some had.
        """
        if self._first is not None and self._count < operations:
            source, number, _ = self._first
            cause = "the times are dates here, and numbers in other operations"
            raise InputError(cause, _REMEDY, file=source.name, number=number)


def _places(decimal: Any) -> int:
    return -int(decimal.as_tuple().exponent)


def _with_times(line: AnyOperationLine, times: dict[str, Any]) -> AnyOperationLine:
    return type(line)(**asdict(line) | times)


def _nanoseconds(name: str, text: str) -> tuple[int, str | None]:
    """A time, and None if its offset from UTC is known; else the name of its zone, or ""."""
    found = re.fullmatch(_DATE, text, re.ASCII)
    if found is None:
        raise ValueError(f"`{name}` is neither a number nor a time such as 2026-01-05T10:00:00.5Z")
    minutes, seconds, fraction, zone, abbreviation, region = found.groups("")
    if zone == "UTC" and abbreviation.startswith(("+", "-")):
        zone = abbreviation
    try:
        time = datetime.fromisoformat((minutes + seconds + zone.replace("UTC", "Z")).upper())
    except ValueError as error:
        raise ValueError(f"`{name}` is no valid time: {error}") from None
    since = time.replace(tzinfo=time.tzinfo or UTC) - datetime(1970, 1, 1, tzinfo=UTC)
    nanoseconds = int(since.total_seconds()) * 10**9 + int(fraction.ljust(9, "0"))
    return nanoseconds, None if zone else abbreviation + region
