"""Notes the changes of a server's files in its `UnsyncedFiles`, and passes the calls through its
`DiskFaults`, if it has any.

Creating, writing, truncating, renaming and removing are writes. Opening for reading is a read.
All paths are private ones.

A private path lies in the server's own directory, ``files.root``. If an injected fault makes a call
fail, a function ``instead`` gets the *outcome*: 0 if the call has no effect, 1 if it has its whole
effect nevertheless, and 2 if it has a part. ``using(None)`` turns off the redirection of paths.
"""

import io
import mmap
import os
import sys
import weakref
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from types import FrameType
from typing import Any

from raft_ref.aio.errors import Stopped, calling_place
from raft_ref.aio.file_data import File, first_part
from raft_ref.aio.files import Files, absolute, using
from raft_ref.aio.loop import current
from raft_ref.aio.sandbox.patching import in_server, on_audit, replace_methods, wrap

NOT_STORAGE = "logging", "loguru"
OWN_DURABILITY = "dbm"
_EXEMPT = frozenset([*NOT_STORAGE, OWN_DURABILITY])
_WITHOUT_WRITES = mmap.ACCESS_READ, mmap.ACCESS_COPY
_SYNCING_WRITE = 0x2 | 0x4  # RWF_DSYNC and RWF_SYNC, which not every Python has


def install() -> None:
    """Replace the functions that read and write descriptors, and watch mappings."""
    on_audit(["mmap.__new__"], _on_mapping)
    replace_methods(mmap.mmap, {"flush": _flush})
    for name, function in ("read", _read), ("write", _write_one), ("writev", _write_all):
        for each in name, f"p{name}":
            wrap(os, each, partial(_with_faults, function))


def _with_faults(function: Callable[..., Any], real: Any, /, *args: Any) -> Any:
    if not ((files := Files.current) and in_server()):
        return real(*args)
    with using(None):
        return function(files, real, *args)


def note_unmodelled(files: Files, store: str) -> None:
    """Note that the server uses a kind of ``store`` that gets no faults."""
    if files.faults and current.loop and current.loop.threads.traits.is_learning:
        files.faults.traits.unmodelled.add(store)


@cache
def _package(module: str | None) -> str:
    return (module or "").partition(".")[0]


def _is_storage(files: Files) -> bool:
    """Return whether the running call neither logs nor shows the kit the state. Logging counts as
    storage if it has written a file with state; see `FileUses`."""
    if not current.loop:
        return False
    observers = {*map(id, current.loop.threads.observers)}  # a code object is slow to hash
    exempt = {OWN_DURABILITY} if files.uses.logs_state else _EXEMPT
    frame: FrameType | None = sys._getframe(1)
    while frame:
        package = _package(frame.f_globals.get("__name__"))
        if package == OWN_DURABILITY:
            note_unmodelled(files, "dbm and shelve")
        if package in exempt or id(frame.f_code) in observers:
            return False
        frame = frame.f_back
    if files.is_down:
        raise Stopped
    return True


def _attempt[ResultT](
    files: Files,
    call: str,
    name: str,
    effect: Callable[[], ResultT],
    instead: Callable[[int], object],
) -> ResultT:
    """Return the result of ``effect``, unless the call fails; see `DiskFaults.attempt`."""
    return files.faults.attempt(call, name, effect, instead) if files.faults else effect()


def _before_write(files: Files) -> None:
    if current.loop and files.faults:
        with using(files):
            current.loop.threads.preemption.before_write()


def _atomic[ResultT](files: Files, name: str, call: Callable[[], ResultT]) -> ResultT:
    """Attempt a write that has all of its effect or none."""
    return _attempt(files, "write", name, call, lambda outcome: outcome == 1 and call())


def note_read(files: Files, path: str) -> None:
    """Note that a file is opened to read, whether or not it exists."""
    if path.startswith(files.root) and not files.uses.holds_state(path) and _is_storage(files):
        files.uses.note_state(path)


def open_path[ResultT](
    files: Files, path: str, call: Callable[[], ResultT], *, writes: bool, syncs: bool = False
) -> ResultT:
    """Let ``call`` open a file. If it ``syncs``, each write is durable."""
    if not (writes or files.faults) or not _is_storage(files) or not path.startswith(files.root):
        return call()
    unsynced = files.unsynced
    # Only a regular file gets faults, whether it exists or is about to be created.
    if not unsynced.at(path) and (not writes or os.path.lexists(path)):
        return call()
    if not writes:
        return _attempt(files, "read", "open", call, bool)
    _before_write(files)

    def open_file() -> ResultT:
        is_new = not os.path.lexists(path)
        writer = calling_place()
        unsynced.before_change(path)
        opened = call()
        if is_new:
            unsynced.created(path, writer)
        unsynced.stores.add(path)
        if file := unsynced.at(path):
            file.note_change(writer, os.path.getsize(path))
            is_durable = syncs and not file.mapped_at and file.synced == Path(path).read_bytes()
            if is_durable and file.inherited is None:  # C code may write it unseen
                unsynced.keep_from_now(file, path)
        return opened

    def instead(outcome: int) -> None:
        if outcome == 1:
            opened: Any = open_file()
            (partial(os.close, opened) if isinstance(opened, int) else opened.close)()

    return _attempt(files, "write", "open", open_file, instead)


def move(files: Files, source: str, target: str | None, call: Callable[[], None]) -> None:
    """Let ``call`` rename a file, or remove it if there is no ``target``."""
    if not _is_storage(files) or not os.path.lexists(source):
        call()
        return
    _before_write(files)
    if target and source in files.unsynced.stores:
        files.unsynced.stores.add(target)
    if target and files.uses.holds_state(source):
        files.uses.note_state(target)
    source, target = os.path.normpath(source), target and os.path.normpath(target)
    change = partial(files.unsynced.move, source, target, call, calling_place())
    _atomic(files, "rename" if target else "removal", change)


def sync(files: Files, path: str) -> None:
    """Sync a file or a directory."""
    files.uses.note_state(path)
    if not _is_storage(files):
        return
    _before_write(files)

    def instead(outcome: int) -> None:
        if outcome == 1:
            files.unsynced.sync(path)
        elif file := files.unsynced.at(path):
            file.drop(Path(path).read_bytes(), keeps_some=outcome == 2)

    _attempt(files, "sync", "fsync", partial(files.unsynced.sync, path), instead)


def create(files: Files, path: str, call: Callable[[], object]) -> None:
    """Let ``call`` make a directory, a link or a special file."""
    call()
    if _is_storage(files) and path.startswith(files.root):
        files.unsynced.journal.created(os.path.normpath(path), calling_place())


def remove_directory(files: Files, path: str, call: Callable[[], None]) -> None:
    """Let ``call`` remove a directory, perhaps with the files in it."""
    files.unsynced.remove_directory(os.path.normpath(path), call, calling_place())
    if not _is_storage(files):
        files.unsynced.journal.commit()


# --- mappings ------------------------------------------------------------------------------------


def _on_mapping(_: str, arguments: tuple[Any, ...]) -> None:
    """Note a mapping that can change a file."""
    descriptor, _, access, offset = arguments
    if (files := Files.current) and descriptor >= 0 and access not in _WITHOUT_WRITES:
        import fcntl

        if fcntl.fcntl(descriptor, fcntl.F_GETFL) & os.O_RDWR:
            note_unmodelled(files, "mapped files")
            with using(None):
                if file := files.unsynced.known(descriptor):
                    files.unsynced.mapped(file, absolute(descriptor), offset, calling_place())


def _flush(real: Any, mapping: mmap.mmap, start: int = 0, size: int = -1, /) -> None:
    size = len(mapping) - start if size < 0 else size
    real(mapping, start, size)
    if (files := Files.current) and not files.is_down and size:
        with using(None):
            files.unsynced.flush(start, mapping[start : start + size])


# --- descriptors ---------------------------------------------------------------------------------


def _known(files: Files, descriptor: int) -> File | None:
    file = files.unsynced.known(descriptor)
    return file if file and _is_storage(files) else None


def truncate[ResultT](files: Files, target: int | str, call: Callable[[], ResultT]) -> ResultT:
    """Let ``call`` change the size of a file."""
    if not _is_storage(files):
        return call()
    if isinstance(target, str):
        files.unsynced.before_change(target)
    file = files.unsynced.at(target) if isinstance(target, str) else files.unsynced.known(target)

    def change() -> ResultT:
        result = call()
        if file:
            file.note_change(calling_place(), os.stat(target).st_size)
        return result

    return _atomic(files, "truncation", change) if file else call()


def _read(files: Files, real: Any, descriptor: int, /, *args: Any) -> Any:
    """Replace `os.read` and its like. A read at the end of a file needs no disk."""
    known = files.faults and _known(files, descriptor)
    # A second argument is the offset of `os.pread`, which ignores the position.
    is_at_end = known and len(args) < 2 and _position(descriptor) >= os.fstat(descriptor).st_size
    call = partial(real, descriptor, *args)
    return _attempt(files, "read", "read", call, bool) if known and not is_at_end else call()


def _write_one(files: Files, real: Any, descriptor: int, data: Any, /, *offset: int) -> Any:
    """Replace `os.write` and `os.pwrite`."""
    if files.faults and _known(files, descriptor):
        _before_write(files)
    return _write(files, descriptor, data, lambda part: real(descriptor, part, *offset), *offset)


def _write_all(files: Files, real: Any, descriptor: int, buffers: Any, /, *others: int) -> Any:
    """Replace `os.writev` and `os.pwritev`."""
    if not _known(files, descriptor):
        return real(descriptor, buffers, *others)
    data = b"".join(buffers)
    syncs = len(others) > 1 and bool(others[1] & _SYNCING_WRITE)

    def put(part: bytes) -> Any:
        return real(descriptor, [part], *others)

    return _write(files, descriptor, data, put, others[0] if others else None, syncs=syncs)


def _position(descriptor: int) -> int:
    return os.lseek(descriptor, 0, os.SEEK_CUR)


def _write(
    files: Files,
    descriptor: int,
    data: Any,
    put: Callable[[Any], int],
    offset: int | None = None,
    *,
    syncs: bool = False,
) -> int:
    """Let ``put`` write ``data``. If that fails, a part of an append may still be written."""
    import fcntl

    if not (file := _known(files, descriptor)) or not (data := bytes(data)):
        return put(data)
    faults = files.faults
    size = os.fstat(descriptor).st_size
    flags = fcntl.fcntl(descriptor, fcntl.F_GETFL)
    has_append_flag = flags & os.O_APPEND
    syncs = syncs or bool(flags & (os.O_SYNC | os.O_DSYNC))
    if file.synced is None and not syncs:
        files.unsynced.before_change(absolute(descriptor))
    start = size if has_append_flag else _position(descriptor) if offset is None else offset
    # Remember the first append after a sync, as a sample from which to make a torn record.
    follows_sync = file.synced is None or start == file.shortest
    is_append = start == size and (has_append_flag or (start > 0 and not file.is_new))
    if faults and is_append and (follows_sync or absolute(descriptor) not in faults.records):
        path = absolute(descriptor)
        faults.records.pop(path, None)
        faults.records[path] = data

    def put_part(part: bytes) -> int:
        count = put(part)
        file.note_change(calling_place(), max(size, start + count), range(start, start + count))
        if syncs:
            _sync_write(files, file, descriptor, range(start, start + count), size)
        return count

    def instead(outcome: int) -> None:
        part = (b"", data, first_part(data) if start == size else b"")[outcome]
        # A Raft that expects damage may take that part for some, and so stop for good or abstain.
        if outcome == 2 and is_append and "torn_records" in faults.faults and faults.is_in_minority:
            faults.mark_damaged(1)
        if part:
            put_part(part)
        if part and part != data:
            faults.notes.append(f"only {len(part)} of {len(data)} bytes are written")

    return _attempt(files, "write", "write", partial(put_part, data), instead)


def _sync_write(files: Files, file: File, descriptor: int, written: range, old_size: int) -> None:
    if file.synced is not None:
        files.unsynced.sync(absolute(descriptor), written)
    elif written.stop > old_size:  # the new size goes through the journal
        files.unsynced.journal.commit()


# --- file objects --------------------------------------------------------------------------------


def watch(files: Files, handle: Any) -> None:
    """Replace the methods by which a file object reaches its descriptor."""
    buffer = getattr(handle, "buffer", handle)
    raw = getattr(buffer, "raw", buffer)
    if type(raw) is io.FileIO and files.unsynced.known(raw.fileno()):
        watched = _Watched(files, raw, is_buffered=raw is not buffer)
        vars(raw).update(write=watched.write, truncate=watched.truncate)
        vars(raw).update({it: partial(watched.read, it) for it in ("read", "readall", "readinto")})


class _Watched:
    """The methods of a `io.FileIO`. It is held weakly, since its destructor closes it."""

    def __init__(self, files: Files, raw: io.FileIO, *, is_buffered: bool) -> None:
        self._files = files
        self._is_buffered = is_buffered
        self._raw: Callable[[], Any] = weakref.ref(raw)
        self._written = b""
        """The effect of a failed write. A buffer retries all of its bytes, and must skip these."""

    def write(self, data: Any) -> int:
        raw, written, self._written = self._raw(), self._written, b""
        if self._files.is_down:
            return len(data)
        if Files.current is not self._files or raw.closed:
            return io.FileIO.write(raw, data)
        if written and bytes(data).startswith(written):
            return len(written)

        def put(part: bytes) -> int:
            self._written = part if self._is_buffered else b""
            return io.FileIO.write(raw, part)

        with using(None):
            count = _write(self._files, raw.fileno(), data, put)
        self._written = b""
        return count

    def truncate(self, *size: int | None) -> int:
        call = partial(io.FileIO.truncate, raw := self._raw(), *size)
        with using(None):
            return truncate(self._files, raw.fileno(), call)

    def read(self, method: str, *args: Any) -> Any:
        call = partial(getattr(io.FileIO, method), raw := self._raw(), *args)
        with using(None):
            return _read(self._files, lambda _: call(), raw.fileno())
