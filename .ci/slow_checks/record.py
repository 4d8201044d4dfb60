"""Reads and writes ``results.toml``: the last result of each part, and how long the part takes."""

from __future__ import annotations

import os
import re
import tomllib
from collections.abc import Iterable
from dataclasses import dataclass
from datetime import UTC, datetime
from pathlib import Path

from slow_checks.parts import DamagedFileError, Part

RECORD = ".ci/results.toml"
ASSUMED_MINUTES = 10
"""The planned duration of a part with neither a recorded pass nor an estimate."""
_HEADING = (
    "# The last run of each slow part, and the minutes of its last pass. .ci/slow writes this file."
)


@dataclass(frozen=True)
class Entry:
    """A line of the record: the last run of a part."""

    commit: str
    result: str
    minutes: float | None
    """The duration of the part's last pass, if any. Other runs may have ended early."""
    at: str = ""
    """The time of the run, in ISO 8601. Without one, the run counts as the oldest."""


class Record:
    """The record of a clone. Reading a damaged file raises `DamagedFileError`."""

    def __init__(self, root: Path) -> None:
        self._path = root / RECORD
        self.entries = self._read()
        """The last run of each part, by name."""

    def reload(self) -> None:
        """Read the file again, since another process may have recorded other parts."""
        self.entries = self._read()

    def has_failed(self, name: str) -> bool:
        """Whether the last complete run of a part has failed."""
        return name in self.entries and self.entries[name].result == "failed"

    def measured(self, name: str) -> float | None:
        """The minutes of the last pass of a part, if one is recorded."""
        return self.entries[name].minutes if name in self.entries else None

    def minutes(self, part: Part) -> float:
        """The minutes to plan for ``part``: measured if possible, or else estimated."""
        measured = self.measured(part.name)
        return (part.estimate or ASSUMED_MINUTES) if measured is None else measured

    def total(self, parts: Iterable[Part]) -> float:
        """The minutes to plan for all of ``parts``, to a tenth like the record's."""
        return round(sum(map(self.minutes, parts)), 1)

    def write(self, name: str, commit: str, result: str, minutes: float = 0) -> None:
        """Replace the line of a part. An interruption leaves the old record or the new one."""
        self.reload()
        if result == "unfinished" and self.has_failed(name):  # only a pass clears a failure
            return
        of_last_pass = minutes if result == "passed" else self.measured(name)
        now = datetime.now(UTC).strftime("%Y-%m-%dT%H:%M:%SZ")
        self.entries[name] = Entry(commit, result, of_last_pass, now)
        lines = [_HEADING, *(_line(*each) for each in sorted(self.entries.items()))]
        draft = Path(f"{self._path}.{os.getpid()}")
        draft.write_text("\n".join(lines) + "\n", "utf-8")
        draft.replace(self._path)

    def _read(self) -> dict[str, Entry]:
        try:
            lines = tomllib.loads(self._path.read_text("utf-8"))
            return {name: _entry(name, fields) for name, fields in lines.items()}
        except FileNotFoundError:
            return {}
        except (OSError, ValueError) as error:
            raise DamagedFileError(
                f"{RECORD} is damaged: {error}. Repair it, or restore it with git."
            ) from error


def _line(name: str, entry: Entry) -> str:
    minutes = "" if entry.minutes is None else f"minutes = {entry.minutes:5.1f}, "
    at = f', at = "{entry.at}"' if entry.at else ""
    return f'{name:13} = {{ commit = "{entry.commit}", {minutes}result = "{entry.result}"{at} }}'


def _entry(name: str, fields: object) -> Entry:
    match fields:
        case {
            "commit": str(commit),
            "result": str("passed" | "failed" | "unfinished" as result),
            **others,
        } if re.fullmatch(r"[0-9a-f]{7,64}", commit):
            minutes, at = others.get("minutes"), str(others.get("at", ""))
            if isinstance(minutes, int | float) and minutes >= 0:
                return Entry(commit, result, minutes, at)
            if minutes is None and result != "passed":
                return Entry(commit, result, None, at)
    raise ValueError(
        f"{name} needs a commit's hash, minutes, and the result passed, failed or unfinished"
    )
