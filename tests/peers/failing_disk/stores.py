"""Two stores for the Raft of ``raft.py``: files with checksums, and keys in memory."""

import json
import os
import zlib
from contextlib import suppress
from pathlib import Path


class BadRecord(Exception):
    """A record cannot be read. ``records`` are those before it."""

    def __init__(self, records=()):
        self.records = [*records]


def encode(value):
    text = json.dumps(value).encode()
    return b"%08x %s\n" % (zlib.crc32(text), text)


def decode(line):
    if line[:8] != b"%08x" % zlib.crc32(text := line[9:].rstrip(b"\n")):
        raise BadRecord
    return json.loads(text)


class Files:
    """A file for each value, which is replaced by a rename, and a log that only grows."""

    def __init__(self, bug):
        self.bug, self.is_torn = bug, False
        os.makedirs("data", exist_ok=True)
        if bug != "no-sync-at-start":
            os.sync()  # the last process may have been killed between a write and its sync

    def read(self, name):
        with suppress(OSError if self.bug == "read-error-is-empty" else FileNotFoundError):
            return Path("data", name).read_bytes()

    def get(self, name, default):
        return default if (data := self.read(name)) is None else decode(data)

    def records(self):
        *lines, torn = (self.read("log") or b"").split(b"\n")
        self.is_torn, records = bool(torn) and self.bug != "torn-tail-stays", []
        for line in lines:
            try:
                records.append(decode(line))
            except BadRecord:
                if self.bug == "torn-tail-stays":
                    break
                raise BadRecord(records) from None
        return records

    def fsync(self, descriptor):
        try:
            os.fsync(descriptor)
        except OSError:
            if self.bug != "sync-retried":
                raise
            os.fsync(descriptor)

    def write(self, name, mode, data):
        with open(f"data/{name}", mode) as file:
            file.write(data)
            file.flush()
            self.fsync(file.fileno())

    def replace(self, name, data):
        self.write(f"{name}.tmp", "wb", data)
        os.replace(f"data/{name}.tmp", f"data/{name}")
        if self.bug != "rename-not-synced":
            directory = os.open("data", os.O_RDONLY)
            try:
                self.fsync(directory)
            finally:
                os.close(directory)

    def put(self, name, value):
        self.replace(name, encode(value))

    def append(self, records):
        self.write("log", "ab", b"".join(map(encode, records)))

    def rewrite(self, records):
        self.replace("log", b"".join(map(encode, records)))


class Keys:
    """Values in the ``disk`` of ``host``, with a key for each entry."""

    is_torn = False

    def __init__(self, bug, host):
        self.bug, self.host, self.disk = bug, host, host.disk

    def get(self, name, default):
        try:
            value = self.host.try_read(lambda: self.disk.get(name, default))
        except OSError:
            if self.bug != "read-error-is-empty":
                raise
            return default
        if value == "bad":
            raise BadRecord
        return value

    def indexes(self):
        return sorted(key for key in self.disk if isinstance(key, int))

    def records(self):
        records = self.host.try_read(lambda: [self.disk[index] for index in self.indexes()])
        if "bad" in records:
            raise BadRecord(records[: records.index("bad")])
        return records

    def sync(self):
        try:
            self.host.try_sync()
        except OSError:
            if self.bug != "sync-retried":
                raise
            self.host.try_sync()

    def put(self, name, value):
        self.host.try_write(lambda: self.disk.update({name: json.loads(json.dumps(value))}))
        if not (self.bug == "state-not-ordered" and name == "state"):
            self.sync()

    def delete(self, indexes):
        for index in indexes:
            self.host.try_write(lambda index=index: self.disk.pop(index))
            self.sync()

    def append(self, records):
        first, last = records[0][0], records[-1][0]
        if self.bug != "tail-deleted-last":
            self.delete(index for index in self.indexes()[::-1] if index >= first)
        for record in records:
            self.put(record[0], record)
        self.delete(index for index in self.indexes()[::-1] if index > last)

    def rewrite(self, records):
        """Replace the log in one transaction."""

        def replace():
            for index in self.indexes():
                del self.disk[index]
            self.disk.update({record[0]: record for record in records})

        self.host.try_write(replace)
        self.sync()
