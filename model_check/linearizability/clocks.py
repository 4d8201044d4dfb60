"""Times of a history that are written as dates."""

from __future__ import annotations

import re
from datetime import UTC, datetime

from raft_ref.files.errors import InputError
from raft_ref.files.sources import InputFile

_DATE = (
    r"(\d{4}-\d\d-\d\d[Tt ]\d\d:\d\d:\d\d)(?:[.,](\d{1,9}))? ?([Zz]|UTC|[-+]\d\d(?::?\d\d)?)?"
    r"(?: [-+\w]{3,5})?(?: m=\S+|\[\S+\])?"
)
"""ISO 8601, with what Go and Java add when they print a time."""
_REMEDY = "write all times alike"


class HistoryClock:
    """Reads the dates in the files of one history. Times of different kinds cannot be compared."""

    def __init__(self) -> None:
        self._count = 0
        self._first: tuple[InputFile, int, bool] | None = None
        """The file and the line of the first date, and whether it has a time zone."""

    def numbered(self, fields: dict[str, object], source: InputFile, number: int) -> None:
        """Replace the dates of an operation by nanoseconds since 1970.

        Raises:
            ValueError: if one is no date, or of another kind than an earlier time.
        """
        times = {name: fields.get(name) for name in ("invoked", "responded")}
        dates = {name: time for name, time in times.items() if isinstance(time, str)}
        if dates and any(isinstance(each, int | float) for each in times.values()):
            raise ValueError(f"one time is a text, and the other a number; {_REMEDY}")
        self._count += bool(dates)
        for name, text in dates.items():
            fields[name], has_zone = _nanoseconds(name, text)
            self._first = self._first or (source, number, has_zone)
            if has_zone != self._first[2]:
                raise ValueError(f"some times have a time zone, and others have none; {_REMEDY}")

    def require_one(self, operations: int) -> None:
        """Require that none or all of this many operations had dates.

        Raises:
            InputError: if only some had.
        """
        if self._first is not None and self._count < operations:
            source, number, _ = self._first
            cause = "the times are dates here, and numbers in other operations"
            raise InputError(cause, _REMEDY, file=source.name, number=number)


def _nanoseconds(name: str, text: str) -> tuple[int, bool]:
    """A time, and whether it has a time zone."""
    found = re.fullmatch(_DATE, text, re.ASCII)
    if found is None:
        raise ValueError(f"`{name}` is neither a number nor a time such as 2026-01-05T10:00:00.5Z")
    seconds, fraction, zone = found.groups("")
    try:
        time = datetime.fromisoformat((seconds + zone.replace("UTC", "Z")).upper())
    except ValueError as error:
        raise ValueError(f"`{name}` is no valid time: {error}") from None
    since = time.replace(tzinfo=time.tzinfo or UTC) - datetime(1970, 1, 1, tzinfo=UTC)
    return int(since.total_seconds()) * 10**9 + int(fraction.ljust(9, "0")), bool(zone)
