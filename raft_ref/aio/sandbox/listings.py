"""The results of `os.listdir` and `os.scandir` for a simulated server; `file_functions` calls this.

The server's files really lie in a private directory, but their entries must show the paths that it
has used. Linux promises no order of entries, so the run chooses one (`raft_ref.aio.choices`). That
exposes a Raft which loads the segments of its log without sorting them.
"""

import os
from collections.abc import Iterable, Iterator
from typing import Any, Self

from raft_ref.aio.choices import UNCHOSEN
from raft_ref.aio.errors import calling_place
from raft_ref.aio.files import Files, absolute
from raft_ref.aio.loop import current

_MOST_NAMES = 4


def in_chosen_order(files: Files, directory: Any, found: Iterable[Any]) -> list[Any]:
    """Return the names or entries ``found`` in a ``directory``, which may be a descriptor."""
    if not ((loop := current.loop) and absolute(directory).startswith(files.root)):
        return [*found]
    traits = loop.threads.traits
    server = loop.network.streams.outbox.member.id
    traits.lists_directories |= traits.is_learning
    entries = loop.choices.ordered(found, _name_of, server)
    names = [*map(_name_of, entries)]
    # A later note could become a step of its own, which a stored run without the choice lacks.
    if names != sorted(names) and (loop.is_starting or loop.choices.order != UNCHOSEN):
        shown = ", ".join(names[:_MOST_NAMES]) + ", ..." * (len(names) > _MOST_NAMES)
        loop.notes.append(f"{calling_place()}: a listing has the order {shown}, as Linux allows")
    return entries


def _name_of(entry: Any) -> str:
    return os.fsdecode(getattr(entry, "name", entry))


class _Entry:
    """An `os.DirEntry` of a private directory, which the server calls ``directory``."""

    def __init__(self, directory: Any, entry: os.DirEntry[Any]) -> None:
        self.name = entry.name
        self.path = os.path.join(directory, entry.name)
        self._entry = entry

    def __fspath__(self) -> Any:
        return self.path

    def __repr__(self) -> str:
        return repr(self._entry)

    def __getattr__(self, name: str) -> Any:
        return getattr(self._entry, name)

    def stat(self, *, follow_symlinks: bool = True) -> os.stat_result:
        return os.stat(self.path, follow_symlinks=follow_symlinks)


class Listing:
    """The result of `os.scandir` for the directory ``listed``, which the server calls ``path``."""

    def __init__(self, path: Any, listed: Any, entries: Iterable[os.DirEntry[Any]]) -> None:
        self._entries: Iterator[Any] = iter(
            entries if listed is path else [_Entry(os.fspath(path), each) for each in entries]
        )

    def __iter__(self) -> Self:
        return self

    def __next__(self) -> Any:
        return next(self._entries)

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def close(self) -> None:
        """End the listing."""
        self._entries = iter([])
