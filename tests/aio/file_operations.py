"""Seeded random file operations in the current directory, whose results are returned as text."""

import fcntl
import glob
import mmap
import os
import random
import shutil
import tempfile
from pathlib import Path

NAMES = "a", "b", "c.wal", "d", "e"


def write(path, mode, data):
    with open(path, mode) as file:
        file.write(data)
        return file.name, file.tell()


def write_descriptor(path, flags, data):
    descriptor = os.open(path, flags)
    try:
        os.pwrite(descriptor, data, 2)
        os.fsync(descriptor)
        return os.fstat(descriptor).st_size
    finally:
        os.close(descriptor)


def through_mapping(path, access):
    with open(path, "r+b") as file, mmap.mmap(file.fileno(), 0, access=access) as mapping:
        if access != mmap.ACCESS_READ:
            mapping[:1] = b"m"
        return mapping[:]


def replace_atomically(path, data):
    with tempfile.NamedTemporaryFile(dir=".", delete=False) as file:
        file.write(data)
    try:
        os.replace(file.name, path)
    except OSError as error:
        os.unlink(file.name)
        return error.errno
    return None


def in_directory(path, operation):
    descriptor = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
    try:
        return operation(descriptor)
    finally:
        os.close(descriptor)


def from_directory(path):
    before = os.getcwd()
    os.chdir(path)
    try:
        Path("a").touch()
        return os.path.relpath(os.getcwd(), before), sorted(os.listdir())
    finally:
        os.chdir(before)


def lock_twice(path):
    with open(path) as first, open(path) as second:
        fcntl.flock(first, fcntl.LOCK_EX)
        fcntl.flock(second, fcntl.LOCK_EX | fcntl.LOCK_NB)


def entries(path):
    with os.scandir(path) as found:
        return sorted((it.path, it.is_dir(follow_symlinks=False), it.is_symlink()) for it in found)


def copy_folder(source, target):
    if not os.path.realpath(target).startswith(os.path.realpath(source)):
        shutil.copytree(source, target, symlinks=True)


def operations(draw, p, q, data):
    flags = os.O_WRONLY | draw([0, os.O_CREAT, os.O_CREAT | os.O_EXCL, os.O_CREAT | os.O_SYNC])
    return [
        *[lambda: write(p, draw(["wb", "ab", "xb", "r+b"]), data)] * 4,
        *[lambda: os.mkdir(p), lambda: os.makedirs(p, exist_ok=True)] * 2,
        lambda: write(Path(p), "wb", data),
        lambda: write_descriptor(p, flags, data),
        lambda: Path(p).read_bytes(),
        lambda: through_mapping(p, draw([mmap.ACCESS_READ, mmap.ACCESS_WRITE])),
        lambda: replace_atomically(p, data),
        lambda: os.truncate(p, 1),
        lambda: os.remove(p),
        lambda: os.rmdir(p),
        lambda: shutil.rmtree(p),
        lambda: os.rename(p, q),
        lambda: os.link(p, q, follow_symlinks=False),
        lambda: os.symlink(draw(NAMES), q),
        lambda: os.symlink(os.path.abspath(p), q),
        lambda: os.readlink(p).removeprefix(os.getcwd()),
        lambda: os.path.relpath(os.path.realpath(p)),
        lambda: shutil.copy2(p, q),
        lambda: copy_folder(p, q),
        lambda: (os.path.exists(p), os.path.lexists(p), os.path.isdir(p), os.path.isdir(f"{p}/")),
        lambda: (os.path.isfile(p) and os.path.getsize(p), os.access(p, os.W_OK)),
        lambda: (os.utime(p, (5, 7)), os.path.getmtime(p)),
        lambda: shutil.disk_usage(p).total > 0,
        lambda: sorted(os.listdir(draw([p, p.encode(), "."]))),
        lambda: entries(draw([p, p.encode(), Path(p), "."])),
        lambda: sorted((folder, sorted(names)) for folder, _, names in os.walk(".")),
        lambda: sorted(map(str, Path(draw([p, "."])).glob("*.wal"))),
        lambda: sorted(map(str, Path().rglob("a"))),
        lambda: sorted(glob.glob("*/*")),
        lambda: in_directory(p, lambda fd: sorted(os.listdir(fd))),
        lambda: in_directory(p, lambda fd: os.mkdir("b", dir_fd=fd)),
        lambda: in_directory(p, os.fsync),
        lambda: from_directory(p),
        lambda: lock_twice(p),
    ]


def results(seed, count=150):
    chance, lines, root = random.Random(seed), [], os.getcwd()  # noqa: S311
    os.mkdir(folder := f"run-{seed}")
    os.chdir(folder)
    for number in range(count):
        p, q = ("/".join(chance.choices(NAMES, k=chance.choice([1, 1, 2]))) for _ in "pq")
        operation = chance.choice(operations(chance.choice, p, q, b"%d" % number))
        try:
            result = operation()
        except OSError as error:
            result = type(error).__name__, error.errno, error.filename and os.fspath(error.filename)
        except ValueError as error:  # an empty file cannot be mapped
            result = error
        lines.append(f"{seed} line {operation.__code__.co_firstlineno} {p} {q}: {result!r}")
    os.chdir(root)
    return [line.replace(root, "") for line in lines]
