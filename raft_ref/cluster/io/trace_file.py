"""Writes a live server's *trace*: a JSON log of its Raft steps, which ``raft-ref trace`` can check.

The trace must agree with the server's database after any crash. Otherwise a correct server would
seem to restart with entries that it never received.

If the process is killed, the file may lack the latest steps, or end with half a line. So the lines
of the steps that made a change are also stored with it, in the same transaction, together with
their offset in the file (the *note*). On a restart, those that the file lacks are written again.
The lines of other steps may be lost, but then nothing that these steps sent has left the server.

The file is not synced. It survives the death of the process at any moment, but not a power failure.
If more is missing than the note holds, or the server has run without a trace since, a new file is
begun, and the old one is renamed to ``.incomplete``. The old one can be judged alone, but not with
those of other servers: they have lines about messages whose sending it lacks.

A trace has a limit on its size. Once it has reached that, it ends for good, with half a line as if
the server had been killed. ``raft-ref trace`` then allows for messages whose sending it lacks.

A trace that 0.1.0 has begun goes on, and does not claim the later features. Only when
the members change must its first line say that they can; then the file is written anew, once.
"""

import json
import os
import shutil
from collections.abc import Sequence
from itertools import count
from pathlib import Path

from raft_ref.cluster.io.durable import beside
from raft_ref.cluster.io.logs import EventLog
from raft_ref.cluster.server.coalescing import ServerStep
from raft_ref.cluster.server.storage import StorageError
from raft_ref.cluster.server.tracing import beginning, header, lines_of
from raft_ref.config import Config
from raft_ref.types import NodeId, PersistentState

_OFFSET_SIZE = 8
_MEMBERSHIP = "single_server_changes"
_REASON = b"later steps are missing: this trace has reached max_trace_bytes\n"
"""It is no record, so a check shows it as a skipped line."""
_HALF_LINE = b'{"event": '
_log = EventLog("trace")


class TraceFile:
    """Appends to the trace of one server; a `driver.TraceWriter`.

    It ends with the steps that make it ``most_bytes`` long, unless that is 0.

    Raises:
        StorageError: if the file cannot be used.
    """

    def __init__(
        self,
        path: Path,
        config: Config,
        persistent: PersistentState,
        note: bytes,
        founders: Sequence[NodeId] = (),
        most_bytes: int = 0,
    ) -> None:
        self._most_bytes = most_bytes
        self._has_ended = False
        self._server = config.id
        self._path = path
        self._noted: tuple[Sequence[ServerStep], bytes] = ((), b"")
        """The steps of the latest note, and their lines, so that these are encoded once."""
        try:
            self._file = os.open(path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o600)
            self._size = _truncate_last_line(self._file)
        except OSError as error:
            raise self._failed(error) from None
        if self._end_if_full():
            return
        if self._size and not self._repair(persistent, note):
            self._set_aside()
        is_restart = self._size > 0
        if self._size == 0:
            joining = [config.id] if founders and config.id not in founders else []
            self._append(header(config, founders, joining))
        with path.open("rb") as file:
            self._allows_changes = _MEMBERSHIP.encode() in file.readline()
        self._append(beginning(config.id, persistent, is_restart=is_restart))
        self._end_if_full()

    def note(self, steps: Sequence[ServerStep]) -> bytes:
        """The lines of these steps, after their offset in the file."""
        if self._has_ended:
            return b""
        self._noted = steps, lines_of(self._server, steps)
        if not self._allows_changes and b'"members":{' in self._noted[1]:
            self._allow_changes()
        return self._size.to_bytes(_OFFSET_SIZE, "big") + self._noted[1]

    def write(self, steps: Sequence[ServerStep]) -> None:
        """Append the lines of these steps."""
        if not self._has_ended:
            noted, lines = self._noted
            self._append(lines if noted is steps else lines_of(self._server, steps))
            self._end_if_full()

    def close(self) -> None:
        """Close the file."""
        os.close(self._file)

    def _end_if_full(self) -> bool:
        """End the trace if it has reached its limit, and return whether it has."""
        if 0 < self._most_bytes <= self._size:
            self._has_ended = True
            last = os.pread(self._file, len(_REASON), max(0, self._size - len(_REASON)))
            self._append(_HALF_LINE if last == _REASON else _REASON + _HALF_LINE)
            _log.warning("the trace has reached max_trace_bytes, and ends", file=str(self._path))
        return self._has_ended

    def _append(self, lines: bytes) -> None:
        self._size += len(lines)
        try:
            while lines:
                lines = lines[os.write(self._file, lines) :]
        except OSError as error:
            raise self._failed(error) from None

    def _repair(self, persistent: PersistentState, note: bytes) -> bool:
        """Write again the lines in the note that the file lacks; False if it lacks more."""
        if not note:  # there was no change yet, or the last one was made without a trace
            return persistent == PersistentState()
        offset = int.from_bytes(note[:_OFFSET_SIZE], "big")
        lines = note[_OFFSET_SIZE:]
        if self._size < offset:
            return False
        if self._size < offset + len(lines):
            os.ftruncate(self._file, offset)
            self._size = offset
            self._append(lines)
        return True

    def _allow_changes(self) -> None:
        new = self._path.with_name(f".{self._path.name}.new")
        self._allows_changes = True
        try:
            with self._path.open("rb") as old, new.open("wb") as file:
                first = json.loads(old.readline())
                first["features"] = [*first.get("features", ()), _MEMBERSHIP]
                file.write(json.dumps(first).encode() + b"\n")
                shutil.copyfileobj(old, file)
            new.replace(self._path)
            os.close(self._file)
            self._file = os.open(self._path, os.O_RDWR | os.O_APPEND)
            self._size = os.fstat(self._file).st_size
        except OSError as error:
            raise self._failed(error) from None

    def _set_aside(self) -> None:
        os.close(self._file)
        names = (beside(self._path, f".{n}.incomplete" if n else ".incomplete") for n in count())
        self._path.replace(next(each for each in names if not each.exists()))
        self._file = os.open(self._path, os.O_RDWR | os.O_CREAT | os.O_APPEND, 0o600)
        self._size = 0

    def _failed(self, error: OSError) -> StorageError:
        return StorageError(f"cannot write the trace {self._path}: {error.strerror}")


def _truncate_last_line(file: int) -> int:
    """Remove an incomplete last line; returns the size of the file."""
    size = os.fstat(file).st_size
    start = size
    while start > 0:
        start = max(0, start - 65536)
        end = os.pread(file, 65536, start).rfind(b"\n")
        if end >= 0:
            start += end + 1
            break
    if start < size:
        os.ftruncate(file, start)
    return start
