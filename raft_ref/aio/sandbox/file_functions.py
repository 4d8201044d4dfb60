"""Redirects the standard library's file functions to the current server's `Files`."""

from __future__ import annotations

import builtins
import io
import os
import shutil
import sys
import traceback
from collections.abc import Callable
from functools import partial
from importlib import import_module
from types import FrameType
from typing import Any

from raft_ref.aio.errors import calling_place, is_installed, is_ours
from raft_ref.aio.files import WRITING, Files, absolute, using
from raft_ref.aio.loop import current
from raft_ref.aio.sandbox import databases
from raft_ref.aio.sandbox.patching import on_audit, when_imported, wrap

_NOT_STORAGE = "logging", "loguru"
_OWN_DURABILITY = "dbm"
_importer: FrameType | None = None


def limit_to(frame: FrameType | None) -> None:
    """Redirect only while ``frame`` runs; with None, always."""
    global _importer
    _importer = frame


def install() -> None:
    """Replace the functions."""
    for name in "stat", "lstat", "access", "readlink", "listxattr", "getxattr":
        _redirect(os, name, partial(_on_path, False))
    metadata = "chmod", "chown", "lchown", "utime", "setxattr", "removexattr", "chflags"
    for name in "mkdir", "mkfifo", "mknod", "rmdir", "truncate", *metadata:
        _redirect(os, name, partial(_on_path, True))
    for names, function in (
        (("remove", "unlink"), _remove),
        (("rename", "replace", "link", "symlink"), _rename),
        (("listdir", "scandir"), _list),
        (("fsync", "fdatasync"), _sync),
        (("sync",), _sync_all),
        (("open",), _open_descriptor),
        (("close",), _close_descriptor),
    ):
        for name in names:
            _redirect(os, name, function)
    _redirect(shutil, "rmtree", partial(_on_path, True))
    _redirect(builtins, "open", _open)
    io.open = builtins.open
    when_imported("sqlite3.dbapi2", lambda module: _redirect(module, "connect", databases.connect))
    when_imported("dbm", _patch_dbm)
    on_audit(["mmap.__new__"], _on_mapping)


def _redirect(module: object, name: str, function: Callable[..., Any]) -> None:
    def redirected(real: Any, /, *args: Any, **kwargs: Any) -> Any:
        if (files := Files.current) is None or (_importer and not _is_running(_importer)):
            return real(*args, **kwargs)
        Files.current = None
        try:
            return function(files, real, *args, **kwargs)
        finally:
            Files.current = files

    wrap(module, name, redirected)


def _is_running(frame: FrameType) -> bool:
    return any(each is frame for each, _ in traceback.walk_stack(sys._getframe()))


def _locate(files: Files, path: Any, writes: bool, directory: int | None = None) -> Any:
    if isinstance(path, int):
        return path
    path = os.fsdecode(path) if directory is None else absolute(path, directory)
    return files.locate(path, writes=writes)


def _on_path(writes: bool, files: Files, real: Any, path: Any, *args: Any, **named: Any) -> Any:
    return real(_locate(files, path, writes, named.get("dir_fd")), *args, **named)


def _remove(files: Files, real: Any, path: Any, *, dir_fd: int | None = None) -> None:
    private = _locate(files, path, True, dir_fd)
    files.durable.pop(private, None)
    if os.path.lexists(private) or not os.path.isfile(path):
        real(private, dir_fd=dir_fd)


def _rename(files: Files, real: Any, src: Any, dst: Any, *args: Any, **named: Any) -> None:
    source = _locate(files, src, True, named.get("src_dir_fd"))
    target = _locate(files, dst, True, named.get("dst_dir_fd"))
    real(source, target, *args, **named)
    files.renamed(source, target)


def _list(files: Files, real: Any, path: Any = ".") -> Any:
    """List only a server's own files, so that it finds no segments of the user's log."""
    is_code = files is Files.initial or is_installed(str(path)) or is_ours(str(path))
    if is_code and os.path.isdir(path):
        return real(path)
    return real(_locate(files, path, True))


def _sync(files: Files, _: Any, fd: Any) -> None:
    if not files.is_down:
        files.sync(fd if isinstance(fd, int) else fd.fileno())


def _sync_all(files: Files, _: Any) -> None:
    if not files.is_down:
        files.sync(None)


def _open(files: Files, real: Any, file: Any, mode: str = "r", *args: Any, **named: Any) -> Any:
    callers = _calling_packages()
    writes = not set(mode).isdisjoint("wax+")
    if isinstance(file, int):
        if file not in files.descriptors or not named.get("closefd", True):
            return real(file, mode, *args, **named)
        files.descriptors.remove(file)
        handle = real(file, mode, *args, **named)
    elif opener := named.pop("opener", None):  # it calls os.open, which redirects
        private = using(files)(lambda _, flags: opener(os.fspath(file), flags))
        handle = real(files.root, mode, *args, opener=private, **named)  # the name is audited
        buffer = getattr(handle, "buffer", handle)
        getattr(buffer, "raw", buffer).name = file
        files.descriptors.discard(handle.fileno())
    else:
        handle = real(path := _locate(files, file, writes), mode, *args, **named)
        if writes and callers.isdisjoint(_NOT_STORAGE):
            _stores(files, path, needs_sync=_OWN_DURABILITY not in callers)
    if writes:
        files.handles.add(handle)
    return handle


def _calling_packages() -> set[str]:
    """The packages of the caller of ``open``, and of its caller."""
    frames = filter(None, [frame := sys._getframe(3), frame.f_back])
    return {each.f_globals.get("__name__", "").partition(".")[0] for each in frames}


def _stores(files: Files, path: str, *, needs_sync: bool) -> None:
    if path.startswith(files.root):
        files.has_stored = True
        if needs_sync:
            files.durable.setdefault(path, None)
            files.writers[path] = calling_place()


def _open_descriptor(
    files: Files, real: Any, path: Any, flags: int, mode: int = 0o777, *, dir_fd: int | None = None
) -> int:
    path = _locate(files, path, bool(flags & WRITING) or os.path.isdir(path), dir_fd)
    descriptor: int = real(path, flags, mode, dir_fd=dir_fd)
    files.descriptors.add(descriptor)
    if flags & WRITING and os.path.isfile(path):
        _stores(files, os.fsdecode(path), needs_sync=not flags & (os.O_SYNC | os.O_DSYNC))
    return descriptor


def _close_descriptor(files: Files, real: Any, fd: int) -> None:
    if not files.is_down:  # the crash has closed it, and the number may be in use again
        files.descriptors.discard(fd)
        real(fd)


def _patch_dbm(dbm: Any) -> None:
    """Use the one implementation whose files Python opens."""
    dbm.open = import_module("dbm.dumb").open


def _on_mapping(*_: object) -> None:
    """Take all files to be durable, since the flush of a mapped file cannot be seen."""
    if Files.current and current.loop:
        Files.current.durable.clear()
