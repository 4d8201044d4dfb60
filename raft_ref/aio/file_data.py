"""Remembers what one file of a server would contain after a power loss.

The real file always has the latest writes. A `File` keeps its content at the last sync beside it.
`sandbox.file_faults` notes each write and sync, and at a simulated power loss, `unsynced` puts that
content back.

A failed ``fsync`` drops the changed bytes, as Linux does: they stay readable until the restart, and
only a rewrite makes them durable.
"""

from dataclasses import dataclass, field

from raft_ref.aio.losses import next_change

_PAGE = 4096


@dataclass(eq=False)
class File:
    """A regular file, whatever its name."""

    synced: bytes | None = None
    """The content at its last sync; None while all of its content is durable."""
    shortest: int = 0
    """The least size since then."""
    dropped: set[int] = field(default_factory=set)
    """The offsets of the bytes that a failed sync has dropped."""
    is_new: bool = False
    """Whether it has never been synced."""
    is_written: bool = False
    """Whether the kit has seen a write of it."""
    replaced: bytes | None = None
    """If it has replaced another file before its first sync: the durable content of that one."""
    inherited: bytes | None = None
    """If a killed process has left it unsynced: the durable content. `synced` is then the content
    that this process has found."""
    mapped_at: set[int] = field(default_factory=set)
    """The offsets of the mappings that can change it."""
    writer: str = ""
    changed: int = 0

    def note_change(self, writer: str, size: int, written: range = range(0)) -> None:
        """Note that ``writer`` has left ``size`` bytes, of which it has ``written`` some."""
        self.writer = writer
        self.changed = next_change()
        self.shortest = min(self.shortest, size)
        self.is_written |= bool(written)
        if self.dropped:
            self.dropped = {each for each in self.dropped if each < size and each not in written}

    def on_disk(self, content: bytes) -> bytes:
        """Return ``content`` without the `dropped` bytes. These leave old bytes, or a hole."""
        if not self.dropped or self.synced is None:
            return content
        # Bytes beyond the least size were truncated, and do not come back.
        old = self.synced[: self.shortest]
        data = bytearray(content)
        while len(data) > len(old) and len(data) - 1 in self.dropped:
            data.pop()
        for offset in (each for each in self.dropped if each < len(data)):
            data[offset] = old[offset] if offset < len(old) else 0
        return bytes(data)

    def has_other_size(self, content: bytes) -> bool:
        """Return whether a sync of ``content`` must store a change of the file's size."""
        durable = self.synced if self.inherited is None else self.inherited
        return durable is not None and not len(durable) == len(content) == self.shortest

    def sync(self, content: bytes, written: range | None = None) -> None:
        """Make ``content`` durable, or only the pages with the offsets ``written``. Appended bytes
        before those are kept too, since an append leaves no holes."""
        self.is_new = False
        self.replaced = None
        self.inherited = None
        if self.synced is not None:
            old = self.synced[: self.shortest]
            self.synced = self.on_disk(content)
            if self.mapped_at:  # its size is set before its pages are written
                old = old.ljust(len(content), b"\0")
            if written:
                start = min(written.start // _PAGE * _PAGE, len(old))
                end = written.stop + -written.stop % _PAGE
                self.synced = old[:start] + self.synced[start:end] + old[end:]
            self.shortest = len(self.synced)

    def drop(self, content: bytes, *, keeps_some: bool) -> None:
        """Drop the changes in ``content``, except perhaps the first appended bytes."""
        if self.synced is not None:
            old = self.synced[: self.shortest]
            first = len(old) + len(first_part(content[len(old) :])) * keeps_some
            changed = (at for at, byte in enumerate(old[: len(content)]) if byte != content[at])
            self.dropped.update(changed, range(first, len(content)))


def first_part(data: bytes) -> bytes:
    """Return the bytes that a write or a sync stores if it fails midway. The kernel knows no
    records, so that may end anywhere.

    >>> first_part(b"one two three")
    b'one two '
    """
    return data[: len(data) * 2 // 3]
