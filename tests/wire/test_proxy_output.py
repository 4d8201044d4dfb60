"""The file of the proxy, on a disk that fills up."""

import errno
import io
import json
from contextlib import closing
from pathlib import Path

import pytest
from msgspec import to_builtins

from model_check.wire.format import DownRecord
from model_check.wire.proxy.output import CUT_OFF, RecordingFailed, WireFile

RECORDS = [DownRecord(server="x" * length) for length in (100, 1, 1)] * 5


def fill(path, room, monkeypatch):
    """Write more records than fit into so many bytes; returns the warnings."""

    class SmallFile(io.FileIO):
        def write(self, data):
            if self.tell() >= room:
                raise OSError(errno.ENOSPC, "No space left on device")
            return super().write(data[: room - self.tell()])

    warnings = []
    with monkeypatch.context() as patched:
        patched.setattr(Path, "open", lambda self, mode, buffering: SmallFile(self, mode))
        file = WireFile(path, warnings.append)
    with closing(file):
        for record in RECORDS:
            file.write(record)
    return warnings


def test_wherever_the_disk_is_full_the_last_line_is_a_gap(tmp_path, monkeypatch):
    for room in range(100, 500):
        (warning,) = fill(path := tmp_path / str(room), room, monkeypatch)
        assert "No space left on device; the recording ends here" in warning
        *kept, last = map(json.loads, path.read_text().splitlines())
        assert last == {"e": "gap", "reason": CUT_OFF}
        assert kept == [*map(to_builtins, RECORDS[: len(kept)])]
        assert path.stat().st_size > room - 300


def test_without_room_for_a_gap_the_proxy_stops(tmp_path, monkeypatch):
    with pytest.raises(RecordingFailed, match="the members are now disconnected"):
        fill(tmp_path / "run", 10, monkeypatch)
