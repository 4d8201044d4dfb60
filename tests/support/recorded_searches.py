"""Searches whose results are recorded: slow tests repeat them, and the documentation lists some."""

import tomllib
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, NamedTuple


class Search(NamedTuple):
    """A row of ``searches.toml``, which explains the fields."""

    options: str
    states: int
    transitions: int | None = None
    depth: int | None = None
    stored: int | None = None
    unreduced: int | None = None
    gib: float | None = None
    bugs: int | None = None
    short: bool = False
    title: str = ""
    release: str = ""


class PairSearch(NamedTuple):
    """A row of ``pairs.toml``, which explains the fields."""

    pair: tuple[str, ...]
    options: str
    states: int
    milestones: Sequence[str]
    bugs: Sequence[str] = ()


def _read(name: str) -> dict[str, Any]:
    return tomllib.loads(Path(__file__).with_name(name).read_text("utf-8"))


SEARCHES: Mapping[str, Sequence[Search]] = {
    table: [Search(**row) for row in rows] for table, rows in _read("searches.toml").items()
}
"""By topic."""

PAIRS: Mapping[str, PairSearch] = {
    name: PairSearch(tuple(name.partition(" (")[0].split(", ")), **row)
    for name, row in _read("pairs.toml").items()
}
"""By the two extensions, and in brackets the variant."""
