"""Describes the work on a Raft server's snapshot files, such as writing one, as values: *jobs*.

It takes too long for the server to wait for it. The server's logic does no I/O, and returns its
effects as a *batch*. Its *host*, the live process or the simulation, carries them out.

A server puts *jobs* into its batch. Once the batch's change is durable, the host calls `run_job`
for each, away from the server's loop, and gives the result to the server as an input. A
`WriteSnapshot` may run beside other jobs. Those run one at a time, in their order.

A file counts only once the database names it, and is synced before that. So a snapshot replaces the
previous one atomically, and what a crash leaves of another file is deleted or resumed. A name alone
does not show who wrote a file, so an old file is deleted only if it begins as its snapshot does.

======================================  ===========================================================
``snapshot-INDEX``                      written by this server
``snapshot-INDEX-CHECKSUM``             received from a leader, perhaps only in part
======================================  ===========================================================
"""

import errno
import re
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from hashlib import sha256
from typing import Protocol, assert_never

from raft_ref.cluster.server.snapshot_format import (
    DamagedSnapshot,
    begins_snapshot,
    blocks_of,
    image_in,
    may_be_snapshot,
)
from raft_ref.cluster.server.state_machine import MachineImage
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.types import Index, NodeId

SYNC_EVERY = 2**23
"""A file is synced after each such number of bytes. If the kernel wrote a gigabyte at once, the
writes of the log would wait behind it."""

_NAME = re.compile(r"snapshot-([1-9][0-9]*)(-[0-9a-f]{16})?")


class SnapshotFiles(Protocol):
    """The directory of one server. All methods raise `OSError`."""

    def names(self) -> list[str]:
        """The names of all files."""

    def size(self, name: str) -> int:
        """The size of a file; 0 if it does not exist."""

    def room(self) -> int:
        """The free space on the disk."""

    def read(self, name: str, offset: int, length: int) -> bytes:
        """Some bytes of a file; fewer at its end."""

    def append(self, name: str, data: bytes) -> None:
        """Add bytes to a file, which is created if it does not exist."""

    def sync(self, name: str) -> None:
        """Make a file and its name durable."""

    def remove(self, name: str) -> None:
        """Delete a file, if it exists."""


@dataclass(frozen=True, slots=True)
class WriteSnapshot:
    """Write a frozen state machine. The result is the `SnapshotFile`."""

    index: Index
    image: MachineImage


@dataclass(frozen=True, slots=True)
class ReadChunk:
    """Read a part of a snapshot for another server. The result is its bytes."""

    peer: NodeId
    file: SnapshotFile
    offset: int
    length: int


@dataclass(frozen=True, slots=True)
class OpenDownload:
    """Begin or resume to receive a snapshot. The result is the number of bytes that are there."""

    file: SnapshotFile
    keep: SnapshotFile | None
    """The present snapshot. All other received files are deleted."""


@dataclass(frozen=True, slots=True)
class AppendChunk:
    """Store the next part of a snapshot. The result is the number of bytes that are there."""

    file: SnapshotFile
    offset: int
    data: bytes


@dataclass(frozen=True, slots=True)
class LoadDownload:
    """Verify a snapshot that has arrived, and make it durable. The result is its `MachineImage`."""

    file: SnapshotFile


@dataclass(frozen=True, slots=True)
class RemoveOlder:
    """Delete the files that the present snapshot has superseded."""

    file: SnapshotFile
    previous: SnapshotFile | None = None
    """The snapshot that the database named before. It is deleted even if it is damaged."""


type FileJob = WriteSnapshot | ReadChunk | OpenDownload | AppendChunk | LoadDownload | RemoveOlder


@dataclass(frozen=True, slots=True)
class JobFailure:
    """The result of a job that has failed. A file that it was writing has been deleted."""

    problem: str
    is_damage: bool = False
    """Whether the content of a snapshot was wrong."""


type JobResult = SnapshotFile | MachineImage | bytes | int | JobFailure | None


@dataclass(frozen=True, slots=True)
class JobDone:
    """A job has ended."""

    job: FileJob
    result: JobResult


def received_file(index: Index, size: int, checksum: bytes) -> SnapshotFile:
    """The file for a snapshot that a leader offers."""
    return SnapshotFile(f"snapshot-{index}-{checksum[:8].hex()}", index, size, checksum)


def run_job(job: FileJob, files: SnapshotFiles) -> JobDone:
    """Do a job. A full or failing disk makes it fail, but does not stop the server."""
    try:
        return JobDone(job, _run(job, files))
    except (OSError, DamagedSnapshot) as error:
        with suppress(OSError):
            if isinstance(job, WriteSnapshot):
                files.remove(_own_name(job.index))
            elif isinstance(job, AppendChunk | LoadDownload):
                files.remove(job.file.name)
        problem = error.strerror if isinstance(error, OSError) else None
        return JobDone(job, JobFailure(problem or str(error), isinstance(error, DamagedSnapshot)))


def load(file: SnapshotFile, files: SnapshotFiles) -> MachineImage:
    """The content of a snapshot, which is then durable. Raises `OSError` and `DamagedSnapshot`."""
    image = image_in(file, partial(files.read, file.name))
    files.sync(file.name)
    return image


def snapshot_names(files: SnapshotFiles) -> list[str]:
    """The snapshots that this server has written or received, also in part."""
    return sorted(name for name, _, _ in _snapshots(files))


def written_after(last_index: Index, files: SnapshotFiles) -> list[str]:
    """The snapshots that this server has written of entries after the end of its log.

    No crash leaves one: a job begins only when its entries are durable and committed.
    """
    found = _snapshots(files)
    return sorted(name for name, at, is_received in found if at > last_index and not is_received)


def tidy(file: SnapshotFile | None, files: SnapshotFiles) -> None:
    """At a start, delete the snapshots that ``file`` and the log make redundant.

    There must be none `written_after` the log. A file that has only the name of a snapshot stays.
    """
    for name, index, is_received in _snapshots(files):
        is_resumable = is_received and index > (file.index if file else 0)
        if not is_resumable and (file is None or name != file.name):
            with suppress(OSError):
                if _is_snapshot(name, index, files):
                    files.remove(name)


def _run(job: FileJob, files: SnapshotFiles) -> JobResult:
    match job:
        case WriteSnapshot():
            return _write(job, files)
        case ReadChunk():
            return _read(job, files)
        case OpenDownload():
            return _open(job, files)
        case AppendChunk(file, offset, data):
            if files.size(file.name) != offset:
                raise OSError("an earlier part is missing")
            return _append(files, file.name, offset, data)
        case LoadDownload(file):
            return load(file, files)
        case RemoveOlder():
            _remove_older(job, files)
            return None
        case _:
            assert_never(job)


def _remove_older(job: RemoveOlder, files: SnapshotFiles) -> None:
    if job.previous is not None and job.previous.name != job.file.name:
        files.remove(job.previous.name)
    for name, index, _ in _snapshots(files):
        if index <= job.file.index and name != job.file.name and _is_snapshot(name, index, files):
            files.remove(name)


def _write(job: WriteSnapshot, files: SnapshotFiles) -> SnapshotFile | JobFailure:
    name = _own_name(job.index)
    size = 0
    checksum = sha256()
    if name in files.names() and not _is_snapshot(name, job.index, files):
        return JobFailure(f"{name} exists, and is no snapshot; the next entry gives another name")
    files.remove(name)
    for block in blocks_of(job.index, job.image):
        checksum.update(block)
        size = _append(files, name, size, block)
    files.sync(name)
    return SnapshotFile(name, job.index, size, checksum.digest())


def _read(job: ReadChunk, files: SnapshotFiles) -> bytes:
    data = files.read(job.file.name, job.offset, job.length)
    if len(data) < job.length:
        raise DamagedSnapshot(f"{job.file.name} does not have {job.file.size:,} bytes")
    return data


def _open(job: OpenDownload, files: SnapshotFiles) -> int:
    file = job.file
    for name, index, is_received in _snapshots(files):
        is_needed = name in (file.name, job.keep and job.keep.name)
        if is_received and not is_needed and _is_snapshot(name, index, files):
            files.remove(name)
    if files.size(file.name) > file.size:
        files.remove(file.name)
    present = files.size(file.name)
    if file.size - present > files.room():
        raise OSError(f"the disk has no room for a snapshot of {file.size:,} bytes")
    return present


def _append(files: SnapshotFiles, name: str, offset: int, data: bytes) -> int:
    files.append(name, data)
    end = offset + len(data)
    if end // SYNC_EVERY > offset // SYNC_EVERY:
        files.sync(name)
    return end


def _own_name(index: Index) -> str:
    return f"snapshot-{index}"


def _snapshots(files: SnapshotFiles) -> list[tuple[str, Index, bool]]:
    """For each snapshot file: its name, its index, and whether it was received."""
    found = filter(None, map(_NAME.fullmatch, files.names()))
    named = [(each[0], int(each[1]), each[2] is not None) for each in found]
    return [each for each in named if each[2] or not _is_foreign(each[0], files)]


def _is_snapshot(name: str, index: Index, files: SnapshotFiles) -> bool:
    """Whether a file surely is the snapshot at ``index``, or its beginning."""
    try:
        return begins_snapshot(index, partial(files.read, name))
    except OSError:
        return False


def _is_foreign(name: str, files: SnapshotFiles) -> bool:
    """Whether a file surely has only the name of a snapshot, as a dated archive may."""
    try:
        return not may_be_snapshot(partial(files.read, name))
    except OSError as error:
        return error.errno in (errno.EISDIR, errno.ESPIPE)
