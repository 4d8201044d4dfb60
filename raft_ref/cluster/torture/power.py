"""Simulates a power cut for the real server processes of ``raft-ref cluster torture``.

The disk loses whatever was not synced, which tests that a Raft server syncs before it answers.

``kill -9`` loses nothing that a process has written, since the kernel keeps it. So a server runs
under strace, which records its system calls on files. `VolatileDisk` follows them, and knows at
each what a power cut would leave: the content of a file as of its last sync, and the names in a
directory as of the last sync of that. After a kill, the real files are replaced by those.
"""

import os
import re
import shutil
import subprocess
import sys
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

_CALLS = (
    "openat,write,pwrite64,ftruncate,fsync,fdatasync,?mkdir,mkdirat,?unlink,unlinkat,?rename,"
    "?renameat,renameat2"
)
_LINE = re.compile(r"\d+ +(\w+)\((.*)\) += (\d+)", re.ASCII)
_TEXT = re.compile(r'"([^"]*)"|\d<([^>]*)>')

type DiskImage = dict[Path, bytes | None]
"""By path below the root of a disk: the content of a file, or None for a directory."""


class SystemCall(NamedTuple):
    """A call that has succeeded."""

    name: str
    texts: list[bytes]
    """Its paths, the files of its descriptors, and its data, in their order."""
    rest: str
    """Its last arguments."""
    result: int


def under_strace(command: Sequence[str], record: Path) -> list[str]:
    """A command that records its calls in a file. It is still the process that is started."""
    # -D keeps the command as the direct child, -z records only successful calls, -y shows the paths
    # of descriptors, and -xx and -s print all data in hexadecimal.
    options = ["-D", "-f", "--seccomp-bpf", "-qq", "-z", "-y", "-xx", "-s", str(2**22)]
    calls = ["-e", f"trace={_CALLS}", "-e", "signal=none"]
    return ["strace", *options, *calls, "-o", str(record), *command]


@cache
def can_record() -> bool:
    """Whether strace is installed, and may trace."""
    if sys.platform != "linux" or shutil.which("strace") is None:
        return False
    command = [each for each in under_strace(["true"], Path(os.devnull)) if each != "-D"]
    return subprocess.run(command, capture_output=True, check=False).returncode == 0  # noqa: S603


def calls_in(record: Path) -> Iterator[SystemCall]:
    """The calls that were recorded."""
    with record.open(encoding="ascii", errors="replace") as lines:
        for found in filter(None, map(_LINE.match, lines)):
            texts = [(one or other).replace("\\x", "") for one, other in _TEXT.findall(found[2])]
            if all(re.fullmatch("[0-9a-f]*", each[:16]) for each in texts):  # not a pipe or socket
                rest = found[2][max(found[2].rfind('"'), found[2].rfind(">")) :]
                yield SystemCall(found[1], [*map(bytes.fromhex, texts)], rest, int(found[3]))


@dataclass(slots=True, eq=False)
class _Inode:
    synced: bytearray = field(default_factory=bytearray)
    writes: list[tuple[int, bytes | None]] = field(default_factory=list)
    """Those since the last sync: data at an offset, or None to cut the file there."""
    size: int = 0

    def write(self, offset: int, data: bytes | None) -> None:
        self.writes.append((offset, data))
        self.size = offset if data is None else max(self.size, offset + len(data))

    def sync(self) -> None:
        _apply(self.synced, self.writes)
        self.writes = []


class VolatileDisk:
    """The files below a directory, but those that it ``ignores``. All are durable at first."""

    def __init__(self, root: Path, ignores: Callable[[Path], bool] = lambda _: False) -> None:
        self.root = root.resolve()
        self._ignores = ignores
        self._names: dict[Path, _Inode | None] = {}
        for path, content in self._present().items():
            found = None if content is None else _Inode(bytearray(content), size=len(content))
            self._names[path] = found
        self._durable = dict(self._names)

    def follow(self, call: SystemCall) -> bool:
        """Take the effect of a call; False if it has none on this disk."""
        path = self._below(call.texts[0]) if call.texts else None
        if path is None:
            return False
        if call.name.startswith("rename"):
            if (new := self._below(call.texts[1])) is not None and path in self._names:
                self._names[new] = self._names.pop(path)
        elif call.name.startswith("unlink"):
            self._names.pop(path, None)
        elif call.name.startswith("mkdir"):
            self._names[path] = None
        elif (inode := self._names.get(path)) is not None:
            return _follow_in_file(inode, call)
        elif call.name == "openat" and "O_CREAT" in call.rest:
            self._names[path] = _Inode()
        elif call.name in ("fsync", "fdatasync"):
            # The sync of a directory makes exactly its present names durable.
            kept = {each: it for each, it in self._durable.items() if each.parent != path}
            self._durable = kept | {e: it for e, it in self._names.items() if e.parent == path}
        else:
            return False
        return True

    def after_kill(self) -> DiskImage:
        """The files if only the process dies now."""
        return _image(self._names, lambda _: True)

    def after_power_cut(self, chance: Random | None = None) -> DiskImage:
        """The files if the power fails now. With ``chance``, some unsynced changes survive."""
        if chance is None:
            return _image(self._durable, lambda _: False)
        names = chance.choice((self._durable, self._names))
        return _image(names, lambda _: chance.random() < 0.5)

    def put(self, image: DiskImage) -> None:
        """Make the real files those of an image."""
        present = self._present()
        for path in sorted(present.keys() - image.keys(), reverse=True):
            (Path.rmdir if present[path] is None else Path.unlink)(self.root / path)
        write_image(
            # Write what differs. The default 0 equals neither a content nor a directory's None.
            {path: it for path, it in image.items() if present.get(path, 0) != it},
            self.root,
        )

    def _present(self) -> DiskImage:
        paths = (each.relative_to(self.root) for each in self.root.rglob("*"))
        return {
            path: None if (self.root / path).is_dir() else (self.root / path).read_bytes()
            for path in paths
            if not self._ignores(path)
        }

    def _below(self, text: bytes) -> Path | None:
        path = Path(os.fsdecode(text))
        if not path.is_relative_to(self.root) or self._ignores(path.relative_to(self.root)):
            return None
        return path.relative_to(self.root)


def write_image(image: DiskImage, root: Path) -> None:
    """Write the files of an image below a directory."""
    root.mkdir(exist_ok=True)
    for path, content in sorted(image.items()):
        if content is None:
            (root / path).mkdir(exist_ok=True)
        else:
            (root / path).write_bytes(content)


class PowerSupply:
    """Runs one server after another on a `VolatileDisk`, whose power can be cut between them."""

    def __init__(self, directory: Path) -> None:
        self._record = directory / "calls.strace"
        self._disk = self._new_disk(directory)
        self._alive: int | None = None
        """A pipe that ends when both the server and strace have."""

    def launch(self, command: list[str], **options: Any) -> subprocess.Popen[bytes]:
        """Start a server, as `subprocess.Popen` does."""
        self.settle()
        self._alive, theirs = os.pipe()
        try:
            traced = under_strace(command, self._record)
            return subprocess.Popen(traced, pass_fds=[theirs], **options)  # noqa: S603
        finally:
            os.close(theirs)

    def settle(self) -> None:
        """Once the server has ended: follow its calls. One that a kill has cut short is undone."""
        if self._alive is None:
            return
        os.read(self._alive, 1)
        os.close(self._alive)
        self._alive = None
        if self._record.exists():
            for call in calls_in(self._record):
                self._disk.follow(call)
            self._record.unlink()
        self._disk.put(self._disk.after_kill())

    def cut(self, chance: Random) -> None:
        """Once the server has ended: lose all that it has not synced, or some of it."""
        self.settle()
        self._disk.put(self._disk.after_power_cut(chance.choice((chance, None))))
        self._disk = self._new_disk(self._disk.root)

    @staticmethod
    def _new_disk(directory: Path) -> VolatileDisk:
        """Traces and logs are the observer's, and survive."""
        data = ("raft.db", "snapshot-")
        # The directory itself has an empty name, and must not be ignored either.
        return VolatileDisk(directory, lambda path: not (path.name or data[0]).startswith(data))


def _follow_in_file(inode: _Inode, call: SystemCall) -> bool:
    match call.name:
        case "fsync" | "fdatasync":
            inode.sync()
        case "write":  # servers use it only to append
            inode.write(inode.size, call.texts[1][: call.result])
        case "pwrite64":
            inode.write(int(call.rest.split()[-1]), call.texts[1][: call.result])
        case "ftruncate":
            inode.write(int(call.rest.split()[-1]), None)
        case "openat" if "O_TRUNC" in call.rest:
            inode.write(0, None)
        case _:
            return False
    return True


def _image(names: Mapping[Path, _Inode | None], survives: Callable[[object], bool]) -> DiskImage:
    image: DiskImage = {}
    for path, inode in sorted(names.items(), key=lambda each: each[0]):
        if path.parent == Path() or path.parent in image:
            image[path] = None
            if inode is not None:
                image[path] = bytes(_apply(inode.synced.copy(), filter(survives, inode.writes)))
    return image


def _apply(content: bytearray, writes: Iterable[tuple[int, bytes | None]]) -> bytearray:
    for offset, data in writes:
        content += bytes(max(0, offset - len(content)))
        if data is None:
            del content[offset:]
        else:
            content[offset : offset + len(data)] = data
    return content
