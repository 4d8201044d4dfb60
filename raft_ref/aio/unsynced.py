"""Tracks the changes of a server's files that a power loss may undo.

The model is that of all kits: see ``docs/how-to/check-storage-faults.md``. Files are known by their
inodes, so that neither a rename nor a link makes content durable. All paths are private ones.

The `Journal` has the changes of names in the order of ext4 and XFS. For crashes that keep later
changes but not earlier ones, they are also grouped by name, and each group is lost as a whole.

A change of a *name* creates, renames or removes a file. A *writer* is the line of the user's code
that has made a change. A file's ``synced`` is its durable content, or None if it has no unsynced
change. After a kill, which loses nothing, the next process *inherits* the unsynced changes.
"""

import os
import stat
from collections.abc import Callable, Iterator
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import NamedTuple

from raft_ref.aio.database_files import Database, DatabaseFiles, content_of
from raft_ref.aio.file_data import File
from raft_ref.aio.journal import Journal
from raft_ref.aio.losses import Loss, PowerLoss, next_change, overwrite

_AFTER_KILL = "a restart does not make it durable, so sync the file at each start"


def regular_files(root: str) -> Iterator[tuple[str, int]]:
    """Yield the path and the inode of each regular file below ``root``."""
    for folder, _, names in sorted(os.walk(root)):
        for path in (os.path.join(folder, name) for name in sorted(names)):
            if stat.S_ISREG((status := os.lstat(path)).st_mode):
                yield path, status.st_ino


class _Names(NamedTuple):
    """Unsynced changes of names, each of which depends on an earlier one."""

    before: dict[str, File | None]
    """For each path, the file that it named before; None if it did not exist."""
    writer: str
    number: int
    is_file_synced: bool = False
    """Whether only bare POSIX can undo them."""


class UnsyncedFiles:
    """The files below ``root``."""

    def __init__(self, root: str) -> None:
        self._root = root
        self.loses_names = False
        """Whether names are lost in any order, as with the fault ``reordered_writes``."""
        self.is_bare_posix = False
        """Whether only a sync of the directory makes a name durable."""
        self.stores: set[str] = set()
        """The paths of the files that the server has written."""
        self.journal = Journal(self._durable)
        self.databases = DatabaseFiles()
        self.relies_on_inherited = False
        """Whether the server has told a peer that it has what a killed process left unsynced.
        Until then a power loss spares that, since the checker takes a first state as durable."""
        self._files: dict[int, File] = {}
        """By inode."""
        self._names: list[_Names] = []
        self._started = next_change()
        self._has_synced = False

    def has_plain_files(self) -> bool:
        """Return whether the server itself writes a file that is durable only by a sync."""
        return any(file.synced is not None and not file.mapped_at for file in self._files.values())

    def needs_syncs(self) -> bool:
        """Return whether the server has made a change that is durable only by a sync."""
        is_written = any(file.synced is not None for file in self._files.values())
        return is_written or bool(self.databases.all or self.journal.losses())

    def written_unseen(self) -> str | None:
        """Return a file that only code in C has written, if no sync at all was seen."""
        for path, inode in () if self._has_synced else regular_files(self._root):
            file = self._files.get(inode)
            if file and not (file.is_written or file.mapped_at or self.databases.at(path)):
                content = Path(path).read_bytes()
                if file.synced is not None and content.strip(b"\0") and content != file.synced:
                    return os.path.basename(path)
        return None

    def _durable(self, path: str) -> bytes:
        """Return the content of a file without its unsynced changes."""
        if database := self.databases.at(path):
            return database.synced[path] or b""
        file = self._files.get(os.lstat(path).st_ino)
        return Path(path).read_bytes() if file is None or file.synced is None else file.synced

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
        file = self.at(path)
        if file and file.synced is None:
            file.synced = Path(path).read_bytes()
            file.shortest = len(file.synced)

    def created(self, path: str, writer: str) -> None:
        """Note a new file."""
        self._files[os.lstat(path).st_ino] = File(b"", is_new=True)
        self._note_names({path: None}, writer)
        self.journal.created(path, writer)

    def open_database(self, *paths: str) -> Database:
        """Note that a library opens a database with these files."""
        database = self.databases.at(paths[0])
        if database is None:
            synced = {it: self._durable(it) if os.path.isfile(it) else None for it in paths}
            for other in self.databases.all:  # whose main file was renamed or removed
                other.synced = {it: old for it, old in other.synced.items() if it not in paths}
            note = f"{os.path.basename(paths[0])} had no fsync, and its last changes are lost"
            database = Database(synced, note, {it: content_of(it) for it in paths})
            self.databases.all.append(database)
        for path in (it for it in paths if it not in database.synced):
            database.synced[path] = content_of(path)
        return database

    def sync_database(self, database: Database) -> None:
        """Note that its library has synced a database."""
        database.synced = database.contents()
        self._has_synced = True
        self.journal.commit()

    def mapped(self, file: File, path: str, offset: int, writer: str) -> None:
        """Note a mapping that can change a file."""
        self.before_change(path)
        file.mapped_at.add(offset)
        file.is_new = False
        file.note_change(writer, os.path.getsize(path))
        self.sync_names(path)

    def flush(self, start: int, data: bytes) -> None:
        """Sync the ``data`` from ``start`` on in a mapping. A mapping does not tell its file, so
        that is known by the data."""
        for path, inode in regular_files(self._root):
            for offset in file.mapped_at if (file := self._files.get(inode)) else ():
                with open(path, "rb") as source:
                    if os.pread(source.fileno(), len(data), offset + start) == data:
                        self.sync(path, range(offset + start, offset + start + len(data)))

    def keep_from_now(self, file: File, path: str) -> None:
        """Take a file and its further writes to be durable, until `before_change` is called."""
        file.synced = None
        self.sync(path)

    def move(self, source: str, target: str | None, call: Callable[[], None], writer: str) -> None:
        """Let ``call`` rename ``source``, or remove it if there is no ``target``."""
        before = {path: self.at(path) for path in filter(None, (source, target))}
        lost = target or source
        moved = before[source]
        self.before_change(lost)
        status = os.lstat(lost) if before[lost] else None
        if target:
            self.journal.rename(source, target, call, writer)
        else:
            self.journal.remove(source, call, writer)
        if os.path.lexists(source):  # both are names of one file
            return
        self.databases.move(source, target)
        if status:
            self.forget(status)
        if moved is None:
            self.sync_names()
        else:
            self._note_names(before, writer)
            if self.loses_names:
                return
            # Without reordering, such a change counts as durable. The exception is the rename of a
            # file that was never synced: a crash may then bring back the replaced content.
            if not (target and moved.is_new):
                self.sync_names(source)
            elif replaced := before[target]:
                moved.replaced = replaced.replaced or replaced.synced

    def remove_directory(self, path: str, call: Callable[[], None], writer: str) -> None:
        """Let ``call`` remove a directory, perhaps with the files in it."""
        below = {name: os.lstat(name) for name, _ in regular_files(path)}
        try:
            self.journal.remove(path, call, writer)
        finally:
            for name in (name for name in below if not os.path.lexists(name)):
                self.forget(below[name])
                self.databases.move(name, None)
            self.sync_names()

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
        self._has_synced = True
        self.journal.sync(path)
        self.databases.sync(path)
        file = self.at(path)
        if file:
            content = b"" if file.synced is None else Path(path).read_bytes()
            # A new size goes through the journal, and takes the earlier changes along.
            if file.has_other_size(content):
                self.journal.commit(file.changed)
            file.sync(content, written)
        if file and self.is_bare_posix:
            self._names = [
                it._replace(is_file_synced=True) if path in it.before else it for it in self._names
            ]
        else:
            self.sync_names(path)

    def sync_all(self) -> None:
        """Make everything durable."""
        for path, _ in regular_files(self._root):
            self.sync(path)
        for database in self.databases.all:
            self.sync_database(database)
        self.sync_names()
        self.journal.commit()

    def sync_names(self, path: str | None = None) -> None:
        """Drop the group of a name, or those in a directory; by default, all."""
        self._names = [
            names
            for names in self._names
            if path and not any(path in (each, os.path.dirname(each)) for each in names.before)
        ]

    def crash(self, power: PowerLoss | None) -> tuple[list[str], list[Loss]]:
        """Lose the dropped bytes. Return their writers, and what else the crash may lose. Whatever
        a ``power`` loss does not undo at once is durable, while a kill leaves it unsynced."""
        paths = {path: self._files.get(inode) for path, inode in regular_files(self._root)}
        contents = dict[File, bytes]()
        writers = []
        for path, file in paths.items():
            if file and file not in contents and not self.databases.at(path):
                contents[file] = file.on_disk(read := Path(path).read_bytes())
                if contents[file] != read:
                    overwrite(path, contents[file])
                    writers.append(file.writer)
        if not self.relies_on_inherited:
            self.journal.commit(self._started)
            for file in contents:
                file.inherited = None
        if power is None:
            losses = []
            files = dict(self._inheritance(contents))
        else:
            # Only `PowerLoss.WRITES` is 0.
            found = (
                self._ordered(paths, contents, power) if power else self._grouped(paths, contents)
            )
            losses = [*found]
            files = {}
            self.journal.commit()
        self._files = files
        self._names = []
        self.databases = DatabaseFiles()
        self._started = next_change()
        self.relies_on_inherited = False
        return writers, losses

    def _inheritance(self, contents: dict[File, bytes]) -> Iterator[tuple[int, File]]:
        """Yield each file that the next process finds unsynced, with its inode."""
        for inode, file in self._files.items():
            durable = file.synced if file.inherited is None else file.inherited
            if file in contents and durable not in (None, content := contents[file]):
                writer = file.writer
                changed = file.changed
                yield (
                    inode,
                    File(content, len(content), inherited=durable, writer=writer, changed=changed),
                )

    def _ordered(
        self, paths: dict[str, File | None], contents: dict[File, bytes], power: PowerLoss
    ) -> Iterator[Loss]:
        """Yield the losses of all data, and of the names that ``power`` takes. The data gets the
        latest numbers, so that it is undone under its present names."""
        for path, file in paths.items():
            if file not in contents or file.synced is None:
                continue
            durable = file.synced
            note = _lost_write(file)
            if file.inherited is not None:
                durable = file.inherited
                note = f"{note}: {_AFTER_KILL}"
            if durable != contents[file]:
                yield Loss(next_change(), note, partial(overwrite, path, durable))
        yield from self.databases.losses()
        if power >= PowerLoss.LAST_NAME:
            names = self.journal.losses(with_commits=power == PowerLoss.ALL)
            yield from names if power >= PowerLoss.NAMES else names[-1:]

    def _grouped(
        self, paths: dict[str, File | None], contents: dict[File, bytes]
    ) -> Iterator[Loss]:
        """Yield the losses of plain writes, and of groups of names. They may come in any order."""

        def undo_content(file: File, content: bytes) -> None:
            contents[file] = content
            for path in (each for each in paths if paths[each] is file):
                overwrite(path, content)

        def undo_names(before: dict[str, File | None]) -> None:
            for path, file in before.items():
                paths[path] = file
                Path(path).unlink(missing_ok=True)
                if file:
                    Path(path).write_bytes(contents.get(file, file.replaced or file.synced or b""))

        for file, content in contents.items():
            durable = file.replaced or file.synced
            if durable is not None and durable != content and not file.mapped_at:
                yield Loss(file.changed, _lost_write(file), partial(undo_content, file, durable))
        for before, writer, number, is_file_synced in self._names:
            change = "change of a directory" if self.loses_names else "write"
            note = f"{writer}: this {change} had no fsync, and is lost"
            note += (
                " under bare POSIX; ext4 and XFS keep the name of a synced file" * is_file_synced
            )
            yield Loss(number, note, partial(undo_names, before))


def _lost_write(file: File) -> str:
    if file.mapped_at:
        return f"{file.writer}: the last stores into this mapping had no flush(), and are lost"
    return f"{file.writer}: this write had no fsync, and is lost"
