"""Patches ``open`` and the file functions of `os`, so that each simulated server has its own files.

Each wrapper gets the `Files` of the running server and the real function. It translates the path
into that server's private directory, and calls the real function on that. Changes and syncs also go
through `file_faults`, which may inject an error, and notes what a power loss could take. Outside a
server, the functions act as usual.
"""

import builtins
import io
import os
import shutil
import stat
import sys
import traceback
from collections.abc import Callable, Mapping
from functools import partial
from types import FrameType
from typing import Any

from raft_ref.aio.errors import is_installed, is_ours
from raft_ref.aio.files import WRITING, Files, absolute, using
from raft_ref.aio.sandbox import databases, file_faults, shelves, sqlite_syncs
from raft_ref.aio.sandbox.file_faults import NOT_STORAGE
from raft_ref.aio.sandbox.file_status import note_change, with_virtual_times
from raft_ref.aio.sandbox.listings import Listing, in_chosen_order
from raft_ref.aio.sandbox.patching import when_imported, wrap
from raft_ref.aio.unsynced import regular_files

_importer: FrameType | None = None
_given: list[str | bytes] = []
"""The paths of the running call, as its caller has written them."""


def limit_to(frame: FrameType | None) -> None:
    """Redirect only while ``frame`` runs; with None, always."""
    global _importer
    _importer = frame


def install() -> None:
    """Replace the functions."""
    for name in "access", "listxattr", "getxattr", "statvfs", "pathconf":
        _redirect(os, name, partial(_on_path, writes=False, follows=True))
    for name in "chmod", "chown", "setxattr", "removexattr", "chflags":
        _redirect(os, name, partial(_on_path, writes=True, follows=True))
    _redirect(os, "lchown", partial(_on_path, writes=True, follows=False))
    for names, function in (
        (("stat",), partial(_status, follows=True)),
        (("lstat",), partial(_status, follows=False)),
        (("fstat",), lambda files, real, fd: with_virtual_times(files, real(fd))),
        (("utime",), _set_times),
        (("remove", "unlink"), _remove),
        (("mkdir", "mkfifo", "mknod"), _make),
        (("rmdir",), _remove_directory),
        (("rename", "replace"), _rename),
        (("link",), _link),
        (("symlink",), _symlink),
        (("readlink",), _read_link),
        (("listdir",), _list),
        (("scandir",), _scan),
        (("chdir", "fchdir"), _change_directory),
        (("getcwd",), lambda files, real: files.cwd or real()),
        (("fsync", "fdatasync"), _sync),
        (("sync",), _sync_all),
        (("open",), _open_descriptor),
        (("close",), _close_descriptor),
        (("truncate", "ftruncate"), _truncate),
    ):
        for name in names:
            _redirect(os, name, function)
    file_faults.install()
    _redirect(shutil, "rmtree", _remove_directory)
    _redirect(builtins, "open", _open)
    io.open = builtins.open
    when_imported("sqlite3.dbapi2", lambda module: _redirect(module, "connect", databases.connect))
    when_imported("sqlite3.dbapi2", sqlite_syncs.patch)
    when_imported("dbm", shelves.patch)


def _redirect(module: object, name: str, function: Callable[..., Any]) -> None:
    def redirected(real: Any, /, *args: Any, **kwargs: Any) -> Any:
        if (files := Files.current) is None or (_importer and not _is_running(_importer)):
            return real(*args, **kwargs)
        # The wrapper itself must reach the real functions.
        Files.current = None
        _given.clear()
        try:
            return function(files, real, *args, **kwargs)
        except OSError as error:  # a private path differs from run to run
            for attribute, given in zip(("filename", "filename2"), _given, strict=False):
                if getattr(error, attribute) is not None:
                    setattr(error, attribute, given)
            raise
        finally:
            Files.current = files

    wrap(module, name, redirected)


def _is_running(frame: FrameType) -> bool:
    return any(each is frame for each, _ in traceback.walk_stack(sys._getframe()))


def _locate(
    files: Files, path: Any, directory: int | None = None, *, writes: bool, follows: bool = True
) -> Any:
    if isinstance(path, int):
        return path
    _given.append(os.fspath(path))
    path = os.fsdecode(path) if directory is None else absolute(path, directory)
    return files.locate(path, writes=writes, follows=follows)


def _on_path(
    files: Files, real: Any, path: Any, *args: Any, writes: bool, follows: bool, **named: Any
) -> Any:
    follows = named.get("follow_symlinks", follows)
    located = _locate(files, path, named.get("dir_fd"), writes=writes, follows=follows)
    return real(located, *args, **named)


def _truncate(files: Files, real: Any, path: Any, length: int) -> None:
    private = _locate(files, path, writes=True)
    file_faults.truncate(files, private, partial(real, private, length))


def _status(files: Files, real: Any, path: Any, **named: Any) -> os.stat_result:
    return with_virtual_times(files, _on_path(files, real, path, writes=False, **named))


def _set_times(files: Files, real: Any, path: Any, times: Any = None, **named: Any) -> None:
    follows = named.get("follow_symlinks", True)
    private = _locate(files, path, named.get("dir_fd"), writes=True, follows=follows)
    real(private, times, **named)
    status = os.stat(private, follow_symlinks=follows)
    if times is None and "ns" not in named:
        note_change(files, status.st_ino)
    else:
        files.changed[status.st_ino] = status.st_mtime_ns


def _make(files: Files, real: Any, path: Any, *args: Any, **named: Any) -> None:
    private = _locate(files, path, named.get("dir_fd"), writes=True, follows=False)
    file_faults.create(files, private, partial(real, private, *args, **named))


def _remove(files: Files, real: Any, path: Any, *, dir_fd: int | None = None) -> None:
    was_visible = os.path.lexists(_locate(files, path, dir_fd, writes=False, follows=False))
    private = _locate(files, path, dir_fd, writes=True, follows=False)
    if os.path.lexists(private) or not was_visible:  # otherwise the real file is now hidden
        file_faults.move(files, private, None, partial(real, private, dir_fd=dir_fd))


def _remove_directory(files: Files, real: Any, path: Any, *args: Any, **named: Any) -> None:
    private = _locate(files, path, named.get("dir_fd"), writes=True, follows=False)
    file_faults.remove_directory(files, private, partial(real, private, *args, **named))
    files.note_removal(private)


def _both_paths(files: Files, src: Any, dst: Any, named: Mapping[str, Any]) -> tuple[str, str]:
    source = _locate(files, src, named.get("src_dir_fd"), writes=True, follows=False)
    return source, _locate(files, dst, named.get("dst_dir_fd"), writes=True, follows=False)


def _rename(files: Files, real: Any, src: Any, dst: Any, **named: Any) -> None:
    source, target = _both_paths(files, src, dst, named)
    file_faults.move(files, source, target, partial(real, source, target, **named))
    if not os.path.lexists(source):  # it stays if both are names of one file
        files.note_removal(source)


def _link(files: Files, real: Any, src: Any, dst: Any, **named: Any) -> None:
    source, target = _both_paths(files, src, dst, named)
    file_faults.create(files, target, partial(real, source, target, **named))


def _symlink(files: Files, real: Any, src: Any, dst: Any, *args: Any, **named: Any) -> None:
    """A relative link keeps its text, so that it moves with its directory."""
    _given.append(os.fspath(src))
    text = os.fsdecode(src)
    text = files.root + text if os.path.isabs(text) else text
    private = _locate(files, dst, named.get("dir_fd"), writes=True, follows=False)
    file_faults.create(files, private, partial(real, text, private, *args, **named))
    files.has_links = True


def _read_link(files: Files, real: Any, path: Any, **named: Any) -> str | bytes:
    text: str = _on_path(files, real, path, writes=False, follows=False, **named)
    text = text.removeprefix(files.root)
    return os.fsencode(text) if isinstance(os.fspath(path), bytes) else text


def _listed_directory(files: Files, path: Any) -> Any:
    """List only a server's own files, so that it finds no segments of the user's log."""
    # `Files.initial` is in use during imports, which must find the real modules.
    is_code = files is Files.initial or is_installed(str(path)) or is_ours(str(path))
    if isinstance(path, int) or (is_code and os.path.isdir(path)):
        return path
    private = _locate(files, path, writes=True)
    return os.fsencode(private) if isinstance(os.fspath(path), bytes) else private


def _list(files: Files, real: Any, path: Any = None) -> Any:
    directory = _listed_directory(files, path := "." if path is None else path)
    return in_chosen_order(files, directory, real(directory))


def _scan(files: Files, real: Any, path: Any = None) -> Any:
    path = "." if path is None else path
    directory = _listed_directory(files, path)
    return Listing(path, directory, in_chosen_order(files, directory, real(directory)))


def _change_directory(files: Files, real: Any, path: Any) -> None:
    """Give the server a working directory of its own, since all servers share the process."""
    located = absolute(path) if isinstance(path, int) else _locate(files, path, writes=False)
    os.stat(os.path.join(located, "."))
    files.cwd = files.own_path(located)
    if files is Files.initial and os.path.isdir(files.cwd):  # for imports, which are not redirected
        real(path if isinstance(path, int) else files.cwd)


def _sync(files: Files, _: Any, fd: Any) -> None:
    if not files.is_down:
        status = os.fstat(descriptor := fd if isinstance(fd, int) else fd.fileno())
        path = absolute(descriptor)
        if not os.path.lexists(path):  # it was opened by a name that is gone, but may have another
            others = (name for name, inode in regular_files(files.root) if inode == status.st_ino)
            path = next(others, "")
        file_faults.sync(files, path)
        if status.st_ino in files.changed:
            note_change(files, status.st_ino)


def _sync_all(files: Files, _: Any) -> None:
    if not files.is_down:
        files.unsynced.sync_all()


def _open(files: Files, real: Any, file: Any, mode: str = "r", *args: Any, **named: Any) -> Any:
    callers = _calling_packages()
    if isinstance(file, int):
        if file not in files.descriptors or not named.get("closefd", True):
            handle = real(file, mode, *args, **named)
        else:
            files.descriptors.remove(file)
            handle = real(file, mode, *args, **named)
            files.handles.add(handle)
        file_faults.watch(files, handle)
        return handle
    opener = named.pop("opener", None)
    if opener:  # it calls os.open, which redirects
        private = using(files)(lambda _, flags: opener(os.fspath(file), flags))
        handle = real(path := files.root, mode, *args, opener=private, **named)  # path is audited
        files.descriptors.discard(handle.fileno())
    else:
        writes = not set(mode).isdisjoint("wax+")
        path = _locate(files, file, writes=writes, follows="x" not in mode)
        is_logged = writes and not callers.isdisjoint(NOT_STORAGE)
        if is_logged:
            files.uses.note_logged(path)
        elif not set(mode).isdisjoint("r+"):
            file_faults.note_read(files, path)
        # A file that a logger opens is no sign that the Raft stores its state.
        stores = writes and not is_logged and path.startswith(files.root)
        opening = partial(real, path, mode, *args, **named)
        handle = file_faults.open_path(files, path, opening, writes=writes)
        if stores:
            _stores(files, handle.fileno())
    buffer = getattr(handle, "buffer", handle)
    getattr(buffer, "raw", buffer).name = os.fspath(file)
    if path.startswith(files.root):
        files.handles.add(handle)
        file_faults.watch(files, handle)
    return handle


def _calling_packages() -> set[str]:
    """The packages of the caller of ``open``, and of its caller."""
    # The three frames between are this function, `_open` and ``redirected``.
    frames = filter(None, [frame := sys._getframe(3), frame.f_back])
    return {each.f_globals.get("__name__", "").partition(".")[0] for each in frames}


def _stores(files: Files, descriptor: int) -> None:
    """Note that a private file is open for writing."""
    if stat.S_ISREG((status := os.fstat(descriptor)).st_mode) and status.st_nlink:
        files.has_stored = True
        note_change(files, status.st_ino)


def _open_descriptor(
    files: Files, real: Any, path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None
) -> int:
    follows = not flags & (os.O_NOFOLLOW | os.O_EXCL)
    private = _locate(files, path, dir_fd, writes=bool(flags & WRITING), follows=follows)
    if os.path.isdir(private) and not os.path.islink(private):  # to list it, or to sync it
        private = _locate(files, private, writes=True)
    stores = flags & WRITING and private.startswith(files.root)
    if not flags & os.O_WRONLY:
        file_faults.note_read(files, private)
    opening = partial(real, private, flags, mode, dir_fd=dir_fd)
    syncs = os.O_SYNC | os.O_DSYNC
    descriptor: int = file_faults.open_path(
        files, private, opening, writes=bool(stores), syncs=bool(flags & syncs)
    )
    files.descriptors.add(descriptor)
    if stores:
        _stores(files, descriptor)
    return descriptor


def _close_descriptor(files: Files, real: Any, fd: int) -> None:
    if not files.is_down:  # the crash has closed it, and the number may be in use again
        files.descriptors.discard(fd)
        real(fd)
