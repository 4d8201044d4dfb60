"""Reads ``parts.toml``, the table of the slow parts."""

from __future__ import annotations

import shlex
import tomllib
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

PARTS = ".ci/parts.toml"


class DamagedFileError(Exception):
    """The table of parts or the record of their runs cannot be read."""


@dataclass(frozen=True, eq=False)
class Part:
    """A table of parts.toml, which explains the fields; or one shard of such a table."""

    table: str
    what: str
    estimate: float | None = None
    gate: bool = False
    sources: Sequence[str] = ()
    debian: Sequence[str] = ()
    extras: Sequence[str] = ()
    setup: Sequence[str] = ()
    commands: Sequence[str] = ()
    serial: bool = False
    own_environment: bool = False
    background: bool = False
    benchmark: bool = False
    shards: int = 1
    shard: int = 1
    """The number of this shard, from 1 to ``shards``."""

    @property
    def name(self) -> str:
        """The name on the command line and in the record, such as ``lab`` or ``wires-1of2``."""
        return self.table if self.shards == 1 else f"{self.table}-{self.shard}of{self.shards}"

    @property
    def tests(self) -> str:
        """The folder of the part's tests, which need not exist."""
        return f"tests/slow/{self.table}"

    def steps(self, root: Path) -> Iterator[str]:
        """The part's shell commands, in order."""
        if self.debian:
            yield shlex.join(["tests/install-debian", *self.debian])
        yield from self.setup
        if (root / self.tests).is_dir():
            processes = 0 if self.serial else "auto"
            shard = f" --shard={self.shard}/{self.shards}" if self.shards > 1 else ""
            yield f"pytest -n {processes} -rfEs --durations=20 {self.tests}{shard}"
        if self.shard == 1:
            yield from self.commands


def read_parts(root: Path) -> list[Part]:
    """All parts, with each shard as a part of its own.

    Raises:
        DamagedFileError: if parts.toml is not a table of parts.
    """
    try:
        tables = tomllib.loads((root / PARTS).read_text("utf-8"))
        return [shard for name, table in tables.items() for shard in _shards(Part(name, **table))]
    except (OSError, TypeError, ValueError) as error:
        raise DamagedFileError(
            f"{PARTS} is damaged: {error}. Its first lines explain the fields."
        ) from error


def _shards(part: Part) -> list[Part]:
    if part.shards < 1:
        raise ValueError(f"{part.table} needs at least one shard")
    estimate = None if part.estimate is None else part.estimate / part.shards
    return [replace(part, shard=shard, estimate=estimate) for shard in range(1, part.shards + 1)]
