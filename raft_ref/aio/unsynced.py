"""Tracks the changes of a server's files that a power loss may undo.

The model is that of all kits: see ``docs/reference/power-loss.md``. Files are known by their
inodes, so that neither a rename nor a link makes content durable. Changes that share a name are
lost together. All paths are private ones.

A failed ``fsync`` drops the changed bytes, as Linux does: they stay readable until the restart, and
only a rewrite makes them durable.
"""

from __future__ import annotations

import os
import stat
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass, field
from functools import partial
from itertools import count
from pathlib import Path
from typing import NamedTuple

CHOICE_BITS = 3
"""The number of bits by which a crash chooses the changes that survive."""
_PAGE = 4096
_changes = count()


def regular_files(root: str) -> Iterator[tuple[str, int]]:
    """Yield the path and the inode of each regular file below ``root``."""
    for folder, _, names in sorted(os.walk(root)):
        for path in (os.path.join(folder, name) for name in sorted(names)):
            if stat.S_ISREG((status := os.lstat(path)).st_mode):
                yield path, status.st_ino


class Loss(NamedTuple):
    """An unsynced change, which a crash may lose whatever happens to the others."""

    number: int
    """It grows with the time of the change."""
    note: str
    undo: Callable[[], None]


def lose(losses: Iterable[Loss], kept: int | None) -> Iterator[str]:
    """Undo changes, and yield a note on each. The bits of ``kept`` choose those that survive, from
    the newest on; None keeps all."""
    for position, loss in enumerate(sorted(losses, key=lambda each: -each.number)):
        if kept is not None and not kept >> position % CHOICE_BITS & 1:
            loss.undo()
            yield loss.note


def next_change() -> int:
    """Return a `Loss.number`."""
    return next(_changes)


@dataclass(eq=False)
class File:
    """A regular file, whatever its name."""

    synced: bytes | None = None
    """The content at its last sync; None while all of its content is durable."""
    shortest: int = 0
    """The least size since then."""
    dropped: set[int] = field(default_factory=set)
    """The offsets of the bytes that a failed sync has dropped."""
    is_new: bool = False
    """Whether it has never been synced."""
    is_mapped: bool = False
    """Whether a mapping can change it. Its flush cannot be seen, so all of it counts as durable."""
    writer: str = ""
    changed: int = 0

    def note_change(self, writer: str, size: int, written: range = range(0)) -> None:
        """Note that ``writer`` has left ``size`` bytes, of which it has ``written`` some."""
        self.writer, self.changed = writer, next_change()
        self.shortest = min(self.shortest, size)
        if self.dropped:
            self.dropped = {each for each in self.dropped if each < size and each not in written}

    def on_disk(self, content: bytes) -> bytes:
        """Return ``content`` without the `dropped` bytes. These leave old bytes, or a hole."""
        if not self.dropped or self.synced is None:
            return content
        old, data = self.synced[: self.shortest], bytearray(content)
        while len(data) > len(old) and len(data) - 1 in self.dropped:
            data.pop()
        for offset in (each for each in self.dropped if each < len(data)):
            data[offset] = old[offset] if offset < len(old) else 0
        return bytes(data)

    def sync(self, content: bytes, written: range | None = None) -> None:
        """Make ``content`` durable, or only the pages with the offsets ``written``. Appended bytes
        before those are kept too, since an append leaves no holes."""
        self.is_new = False
        if self.synced is not None:
            old, self.synced = self.synced[: self.shortest], self.on_disk(content)
            if written:
                start = min(written.start // _PAGE * _PAGE, len(old))
                end = written.stop + -written.stop % _PAGE
                self.synced = old[:start] + self.synced[start:end] + old[end:]
            self.shortest = len(self.synced)

    def drop(self, content: bytes, *, keeps_some: bool) -> None:
        """Drop the changes in ``content``, except perhaps the first appended line."""
        if self.synced is not None:
            old = self.synced[: self.shortest]
            first = len(old) + len(first_line(content[len(old) :])) * keeps_some
            changed = (at for at, byte in enumerate(old[: len(content)]) if byte != content[at])
            self.dropped.update(changed, range(first, len(content)))


def first_line(data: bytes) -> bytes:
    """Return the first of several lines of text that seem to be a record each, or else nothing."""
    line, _, rest = data.partition(b"\n")
    is_text = rest.endswith(b"\n") and line.decode("latin-1").isprintable()
    is_alike = line[:1] == rest[:1] or (line[:1] + rest[:1]).isalnum()
    return line + b"\n" if is_text and is_alike else b""


class _Names(NamedTuple):
    """Unsynced changes of names, each of which depends on an earlier one."""

    before: dict[str, File | None]
    writer: str
    number: int
    is_file_synced: bool = False
    """Whether only bare POSIX can undo them."""


class UnsyncedFiles:
    """The files below ``root``."""

    def __init__(self, root: str) -> None:
        self._root = root
        self.loses_names = False
        """Whether a rename or removal needs a sync, as with the fault ``reordered_writes``."""
        self.is_bare_posix = False
        """Whether only a sync of the directory makes a name durable."""
        self.stores: set[str] = set()
        """The paths of the files that the server has written."""
        self._files: dict[int, File] = {}
        """By inode."""
        self._names: list[_Names] = []

    def needs_syncs(self) -> bool:
        """Return whether the server has written a file that is durable only by a sync."""
        return any(file.synced is not None for file in self._files.values())

    def known(self, descriptor: int) -> File | None:
        """Return the file behind a descriptor, if the server has opened it for storage."""
        with suppress(OSError):
            if stat.S_ISREG((status := os.fstat(descriptor)).st_mode):
                return self._files.get(status.st_ino)
        return None

    def at(self, path: str) -> File | None:
        """Return the regular file that has this name."""
        with suppress(OSError):
            if stat.S_ISREG((status := os.lstat(path)).st_mode):
                return self._files.setdefault(status.st_ino, File())
        return None

    def before_change(self, path: str) -> None:
        """Remember the durable content of a file that is about to change."""
        if (file := self.at(path)) and file.synced is None and not file.is_mapped:
            file.synced = Path(path).read_bytes()
            file.shortest = len(file.synced)

    def created(self, path: str, writer: str) -> None:
        """Note a new file."""
        self._files[os.lstat(path).st_ino] = File(b"", is_new=True)
        self._note_names({path: None}, writer)

    def keep_from_now(self, file: File, path: str) -> None:
        """Take a file and its further writes to be durable, until `before_change` is called."""
        file.synced = None
        self.sync(path)

    def move(self, source: str, target: str | None, call: Callable[[], None], writer: str) -> None:
        """Let ``call`` rename ``source``, or remove it if there is no ``target``."""
        before = {path: self.at(path) for path in filter(None, (source, target))}
        lost, moved = target or source, before[source]
        self.before_change(lost)
        status = os.lstat(lost) if before[lost] else None
        call()
        if os.path.lexists(source):  # both are names of one file
            return
        if status:
            self.forget(status)
        if moved is None:
            self.sync_names()
        else:
            self._note_names(before, writer)
            if self.loses_names:
                return
            if not (target and moved.is_new):
                self.sync_names(source)
            elif replaced := before[target]:  # a power loss leaves the old content or the new
                moved.synced = replaced.synced or moved.synced

    def forget(self, status: os.stat_result) -> None:
        """Note that a name is gone. After its last name, a file's inode may be used again."""
        if status.st_nlink == 1:
            self._files.pop(status.st_ino, None)

    def _note_names(self, before: dict[str, File | None], writer: str) -> None:
        for earlier in [each for each in self._names if each.before.keys() & before]:
            self._names.remove(earlier)
            if not earlier.is_file_synced:  # or else one loss would mix bare POSIX with the rest
                before = before | earlier.before
        self._names.append(_Names(before, writer, next_change()))

    def sync(self, path: str, written: range | None = None) -> None:
        """Make a file and its name durable, or the names in a directory. See `File.sync`."""
        if file := self.at(path):
            file.sync(b"" if file.synced is None else Path(path).read_bytes(), written)
        if file and self.is_bare_posix:
            self._names = [
                it._replace(is_file_synced=True) if path in it.before else it for it in self._names
            ]
        else:
            self.sync_names(path)

    def sync_names(self, path: str | None = None) -> None:
        """Make a name durable, or those in a directory; by default, all."""
        self._names = [
            names
            for names in self._names
            if path and not any(path in (each, os.path.dirname(each)) for each in names.before)
        ]

    def crash(self) -> tuple[list[str], list[Loss]]:
        """Lose the dropped bytes. Return their writers, and what else the crash may lose. Whatever
        is not undone at once is durable."""
        paths = {path: self._files.get(inode) for path, inode in regular_files(self._root)}
        contents, writers = dict[File, bytes](), []
        for path, file in paths.items():
            if file and file not in contents:
                contents[file] = file.on_disk(read := Path(path).read_bytes())
                if contents[file] != read:
                    _overwrite(path, contents[file])
                    writers.append(file.writer)
        losses = [*self._losses(paths, contents)]
        self._files, self._names = {}, []
        return writers, losses

    def _losses(self, paths: dict[str, File | None], contents: dict[File, bytes]) -> Iterator[Loss]:
        def undo_content(file: File, content: bytes) -> None:
            contents[file] = content
            for path in (each for each in paths if paths[each] is file):
                _overwrite(path, content)

        def undo_names(before: dict[str, File | None]) -> None:
            for path, file in before.items():
                paths[path] = file
                Path(path).unlink(missing_ok=True)
                if file:
                    Path(path).write_bytes(contents.get(file, file.synced or b""))

        advice = "" if self.loses_names else "; power_loss = False accepts that"
        for file, content in contents.items():
            if file.synced not in (None, content):
                note = f"{file.writer}: this write had no fsync, and is lost{advice}"
                yield Loss(file.changed, note, partial(undo_content, file, file.synced or b""))
        for before, writer, number, is_file_synced in self._names:
            change = "change of a directory" if self.loses_names else "write"
            note = f"{writer}: this {change} had no fsync, and is lost{advice}"
            note += (
                " under bare POSIX; ext4 and XFS keep the name of a synced file" * is_file_synced
            )
            yield Loss(number, note, partial(undo_names, before))


def _overwrite(path: str, content: bytes) -> None:
    mode = os.stat(path).st_mode
    os.chmod(path, 0o600)
    Path(path).write_bytes(content)
    os.chmod(path, mode)
