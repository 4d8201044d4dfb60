"""Lets a simulated power loss undo the unsynced changes of a server's SQLite or dbm database.

Such a library writes from C, so its single writes cannot be tracked as those of Python's files are
(`unsynced`). Instead, the whole content of its files is copied at each sync, and a power loss
restores that copy. `sandbox.sqlite_syncs` and `sandbox.shelves` say when the library syncs.

All paths here are those in the server's private directory; see `files`.
"""

import os
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from raft_ref.aio.losses import Loss, next_change


def content_of(path: str) -> bytes | None:
    """Return the bytes of a file, or None if there is none."""
    return Path(path).read_bytes() if os.path.isfile(path) else None


def restore(contents: Mapping[str, bytes | None]) -> None:
    """Let each path have its `content_of`."""
    for path, content in contents.items():
        Path(path).unlink(missing_ok=True)
        if content is not None:
            Path(path).write_bytes(content)


@dataclass(eq=False)
class Database:
    """The files that hold one database."""

    synced: dict[str, bytes | None]
    """By path, the content at the last sync."""
    note: str
    """The remark for a power loss that takes the latest change."""
    seen: dict[str, bytes | None]
    """The `contents` at the last look."""
    look_again: Callable[[], None] | None = None
    """Notes a commit that its library may have made since, outside the calls that the kit sees."""

    def contents(self) -> dict[str, bytes | None]:
        """Return the present content of each file."""
        return {path: content_of(path) for path in self.synced}


class DatabaseFiles:
    """The databases that a server has opened since its start."""

    def __init__(self) -> None:
        self.all: list[Database] = []

    def at(self, path: str) -> Database | None:
        """Return the database to which a file belongs."""
        return next((each for each in self.all if path in each.synced), None)

    def sync(self, path: str) -> None:
        """Make one file durable."""
        if database := self.at(path):
            database.synced[path] = content_of(path)

    def move(self, source: str, target: str | None) -> None:
        """Note a rename of a file or a directory, or its removal if there is no ``target``."""
        for database in self.all:
            for path in [*database.synced]:
                if target and _is_within(path, target):
                    del database.synced[path]
            for path in [it for it in database.synced if _is_within(it, source)]:
                content = database.synced.pop(path)
                if target:
                    database.synced[target + path.removeprefix(source)] = content
        self.all = [each for each in self.all if each.synced]

    def note_crash(self) -> None:
        """Look for unsynced changes, before the end of its connections changes a database."""
        for database in self.all:
            if database.look_again:
                database.look_again()
            contents = database.contents().items()  # a mere read creates an empty WAL
            if all((it or None) == (database.synced[path] or None) for path, it in contents):
                database.note = ""

    def losses(self) -> Iterator[Loss]:
        """Yield a loss for each database that had unsynced changes at the crash."""
        for database in (each for each in self.all if each.note):
            yield Loss(next_change(), database.note, partial(restore, database.synced))


def _is_within(path: str, directory: str) -> bool:
    return path == directory or path.startswith(directory + os.sep)
