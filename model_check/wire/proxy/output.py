"""Writes the file in which ``raft-ref record etcd``, a proxy, records a cluster's Raft messages.

That *wire* is checked later. A *gap* is a record which says that messages may be missing from there
on.

The file has no buffer, so killing the proxy loses no message that was passed on. If the disk fills
up, the file ends with a gap. The verdict is then ``inconclusive``, unless the recorded part proves
a violation.
"""

from collections.abc import Callable
from pathlib import Path

import msgspec

from model_check.wire.format import GapRecord, WireRecord

CUT_OFF = "the rest of the recording could not be written"
_ENCODER = msgspec.json.Encoder()
_LAST_LINE = _ENCODER.encode_lines([GapRecord(reason=CUT_OFF)])


class RecordingFailed(Exception):
    """The proxy cannot begin, or cannot go on. The text says why, and what to do."""


class WireFile:
    """A new file for records. When it can take no more, it ends with a gap.

    Raises:
        RecordingFailed: if it exists, or cannot be created.
    """

    def __init__(self, path: Path, warn: Callable[[str], None]) -> None:
        self._path = path
        self._warn = warn
        self.is_cut_off = False
        self._size = self._last_line_at = 0
        """The bytes written, and the offset of the last write that is long enough for a gap to
        replace."""
        try:
            self._file = path.open("xb", buffering=0)
        except FileExistsError:
            raise RecordingFailed(f"{path} exists: delete it, or choose another name") from None
        except OSError as error:
            problem = f"cannot write {path}: {error.strerror}; choose another path"
            raise RecordingFailed(problem) from None

    def write(self, *records: WireRecord) -> None:
        """Append records, unless the file is cut off.

        Raises:
            RecordingFailed: if neither they nor a gap can be written.
        """
        if self.is_cut_off:
            return
        lines = _ENCODER.encode_lines(records)
        try:
            self._write_all(lines)
        except OSError as error:
            self._cut_off(f"cannot write {self._path}: {error.strerror}")
            return
        if len(lines) >= len(_LAST_LINE):
            self._last_line_at = self._size
        self._size += len(lines)

    def close(self) -> None:
        """Close the file."""
        self._file.close()

    def _write_all(self, lines: bytes) -> None:
        while lines:
            lines = lines[self._file.write(lines) :]

    def _cut_off(self, problem: str) -> None:
        """End the file with a gap. It overwrites the last records, since a full disk has no other
        room."""
        try:
            self._file.seek(self._last_line_at)
            self._write_all(_LAST_LINE)
            self._file.truncate()
        except OSError:
            # The file cannot say that messages are missing, so the proxy must stop relaying them.
            raise RecordingFailed(f"{problem}; the members are now disconnected") from None
        self.is_cut_off = True
        self._warn(f"{problem}; the recording ends here with a gap, but the traffic goes on")
