"""Checkpoints: a directory from which a search can resume, even if its process was killed.

A search only ever adds states and table entries. So the directory has *logs*, which are append-only
files, and a *manifest*, which records the valid length of each log and the position of the search.
A checkpoint appends the new data, syncs it to disk, and then replaces the manifest atomically.
Bytes beyond the valid length are ignored, and overwritten later.

Each log has one writer, and only its `Extent` has to reach the writer of the manifest. So the
partitions of a search could be saved by different processes. `model_check.kernel.engine.resuming`
describes the contents of the logs.
"""

import json
import os
import zlib
from collections.abc import Iterable, Iterator, Mapping
from contextlib import ExitStack, contextmanager
from dataclasses import asdict, dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple

FORMAT = 1
MANIFEST = "checkpoint.json"
DEFAULT_INTERVAL = 600.0
# The beginnings of the names in `Checkpoints.subject` that identify code, and not a setting.
OF_CODE = ("the version of ", "the digest of ")
_BEGINNING = b'{\n "format":'
"""The first bytes of every manifest. They distinguish a damaged manifest from an unrelated file
with the same name."""


class CheckpointError(Exception):
    """A checkpoint cannot be written or resumed. The message says which, and why."""


class UntrustedCheckpoint(CheckpointError):
    """A checkpoint is damaged, or was written by a different version of the code. The search must
    start again."""


@dataclass(frozen=True, slots=True)
class Checkpoints:
    """Where and how often a search is saved. It is also saved when it is stopped."""

    directory: Path
    every: float = DEFAULT_INTERVAL
    """Seconds between two checkpoints."""
    resume: bool = False
    """Whether to go on from the checkpoint in ``directory``. Otherwise, there must be none."""
    subject: Mapping[str, object] = field(default_factory=dict)
    """The settings of the search, as JSON values by name. It is only resumed with the same ones.

    Any change of the system that affects the part explored so far is noticed without them, but
    cannot be named. The exception is a change of a global property.

    Names that begin as one of `OF_CODE` identify the code, not a setting."""
    restart: bool = False
    """Whether a search that is not resumed replaces the checkpoint in ``directory``."""
    is_preliminary: bool = False
    """Whether further searches must follow this one before a verdict, also after it is resumed."""


class Extent(NamedTuple):
    """The valid part of a log."""

    size: int = 0
    checksum: int = 0


@dataclass(frozen=True, slots=True)
class Manifest:
    """The description of a checkpoint."""

    subject: dict[str, Any]
    every: float
    position: dict[str, Any] | None = None
    """Where the search stood; None at its beginning."""
    logs: dict[str, Extent] = field(default_factory=dict)
    is_preliminary: bool = False
    """See `Checkpoints.is_preliminary`."""


def append_log(path: Path, valid: Extent, chunks: Iterable[bytes]) -> Extent:
    """Write ``chunks`` after the ``valid`` part of a log, durably. Returns the new extent."""
    size, checksum = valid
    path.touch()
    with path.open("r+b") as file:
        file.seek(size)
        for chunk in chunks:
            size = size + file.write(chunk)
            checksum = zlib.crc32(chunk, checksum)
        file.flush()
        os.fsync(file.fileno())
    return Extent(size, checksum)


def read_log(path: Path, valid: Extent, chunk_size: int = 1 << 20) -> Iterator[bytes]:
    """The valid part of a log, in chunks.

    Raises:
        UntrustedCheckpoint: if it is damaged, which may show only after the last chunk.
    """
    if not path.exists():
        raise UntrustedCheckpoint(f"{path} is missing")
    checksum = 0
    with reporting("read", path), path.open("rb") as file:
        if path.stat().st_size < valid.size:
            raise UntrustedCheckpoint(f"{path} is damaged: it has fewer than {valid.size:,} bytes")
        for start in range(0, valid.size, chunk_size):
            chunk = file.read(min(chunk_size, valid.size - start))
            checksum = zlib.crc32(chunk, checksum)
            yield chunk
    if checksum != valid.checksum:
        raise UntrustedCheckpoint(f"{path} is damaged: its checksum is wrong")


def read_manifest(directory: Path) -> Manifest:
    """The manifest of the checkpoint in ``directory``.

    Raises:
        CheckpointError: if there is none.
        UntrustedCheckpoint: if it is damaged, or has another format.
    """
    path = directory / MANIFEST
    with reporting("read", path):
        if not path.exists():
            raise CheckpointError(f"there is no checkpoint in {directory}")
        text = path.read_bytes()
    if not _is_manifest(text):
        raise CheckpointError(f"{path} is another file than the manifest of a checkpoint")
    try:
        found = json.loads(text)
        if found["format"] != FORMAT:
            raise UntrustedCheckpoint(f"{path} has format {found['format']}, not {FORMAT}")
        content = found["content"]
        if found["checksum"] != _checksum(content):
            raise UntrustedCheckpoint(f"{path} is damaged: its checksum is wrong")
        logs = {name: Extent(*each) for name, each in content.pop("logs").items()}
        return Manifest(**content, logs=logs)
    except ValueError, KeyError, TypeError, AttributeError:
        raise UntrustedCheckpoint(f"{path} is damaged: it does not describe a checkpoint") from None


def _is_manifest(text: bytes) -> bool:
    """Whether ``text`` is a manifest of any format, or what is left of one."""
    try:
        found = json.loads(text)
    except ValueError:
        return _BEGINNING.startswith(text[: len(_BEGINNING)])
    return isinstance(found, dict) and {"format", "checksum"} <= found.keys()


@dataclass(slots=True)
class CheckpointDirectory:
    """A directory that this process has locked: see `opened`."""

    path: Path
    manifest: Manifest
    descriptor: int

    def commit(self, position: dict[str, Any] | None, logs: dict[str, Extent]) -> None:
        """Replace the checkpoint by one with these logs, which must be on the disk."""
        manifest = replace(self.manifest, position=position, logs=logs)
        content = asdict(manifest)
        draft = self.path / f"{MANIFEST}.new"
        whole = {"format": FORMAT, "checksum": _checksum(content), "content": content}
        draft.unlink(missing_ok=True)
        append_log(draft, Extent(), [json.dumps(whole, indent=1).encode()])
        os.fsync(self.descriptor)  # the names of new logs, before the manifest that needs them
        draft.replace(self.path / MANIFEST)
        os.fsync(self.descriptor)
        self.manifest = manifest


@contextmanager
def opened(checkpoints: Checkpoints, more: Mapping[str, object]) -> Iterator[CheckpointDirectory]:
    """The directory of a search, locked. ``more`` extends `Checkpoints.subject`.

    Raises:
        CheckpointError: if it cannot be used as ``checkpoints`` ask.
    """
    import fcntl  # not in a browser, where this module is imported, too

    path = checkpoints.directory
    subject = json.loads(json.dumps({**checkpoints.subject, **more}))
    with ExitStack() as stack:
        with reporting("use", path):
            if not checkpoints.resume:
                path.mkdir(parents=True, exist_ok=True)
            descriptor = os.open(path, os.O_RDONLY)
            stack.callback(os.close, descriptor)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                raise CheckpointError(f"another search is using {path}") from None
            if not (checkpoints.resume or checkpoints.restart) and (path / MANIFEST).exists():
                raise CheckpointError(f"{path} already has a checkpoint: resume it, or remove it")
            if not (path / MANIFEST).exists():
                _require_free_names(path)
            fresh = Manifest(subject, checkpoints.every, is_preliminary=checkpoints.is_preliminary)
            saved = read_manifest(path) if checkpoints.resume else fresh
            _require_same(path, saved.subject, subject)
            directory = CheckpointDirectory(path, fresh, descriptor)
            directory.commit(saved.position, saved.logs)  # fails now if it cannot be written
        yield directory


@contextmanager
def reporting(verb: str, path: Path) -> Iterator[None]:
    """Turn an error of the operating system into a `CheckpointError`."""
    try:
        yield
    except OSError as error:
        raise CheckpointError(f"cannot {verb} {path}: {error.strerror}") from error


def _require_free_names(directory: Path) -> None:
    """Refuse a directory without a checkpoint if it has files that one would overwrite."""
    for pattern in ("journal.bin", "states-*.bin"):
        for path in directory.glob(pattern):
            raise CheckpointError(f"{path} belongs to no checkpoint: choose another directory")


def _require_same(path: Path, saved: Mapping[str, object], now: Mapping[str, object]) -> None:
    """Raise `CheckpointError` if the settings differ, or `UntrustedCheckpoint` if only the code
    does. Different settings suggest a mistaken command, so that checkpoint must not be replaced."""
    # Ignore code identifiers that an earlier version saved, but this version does not use.
    names = {name: None for name in saved if not name.startswith(OF_CODE)} | {**now}
    changed = [name for name in names if saved.get(name) != now.get(name)]
    of_code = [name for name in changed if name.startswith(OF_CODE)]
    # Another version may have other settings.
    known = saved.keys() & now.keys() if of_code else changed
    settings = [name for name in changed if name in known and name not in of_code]
    differences = "; ".join(
        f"{name} was {json.dumps(saved.get(name))}, and is now {json.dumps(now.get(name))}"
        for name in settings or of_code
    )
    if differences:
        kind = CheckpointError if settings else UntrustedCheckpoint
        raise kind(f"cannot resume {path}: {differences}")


def _checksum(content: object) -> int:
    return zlib.crc32(json.dumps(content).encode())
