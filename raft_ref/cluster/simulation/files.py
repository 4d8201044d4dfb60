"""The directory of a Raft server's snapshot files, in memory, for the deterministic simulation.

It remembers how much of each file was synced. A simulated power cut damages the rest, which tests
that a server relies on a snapshot only once it is durable.
"""

import errno
from dataclasses import dataclass, field
from random import Random


@dataclass(slots=True)
class SimulatedFiles:
    """A `jobs.SnapshotFiles`; see there for its methods."""

    contents: dict[str, bytes] = field(default_factory=dict)
    is_full: bool = False
    _synced: dict[str, int] = field(default_factory=dict)
    """By file: how many of its bytes are durable. The others' names are not durable either."""

    def names(self) -> list[str]:
        """The names of all files."""
        return sorted(self.contents)

    def size(self, name: str) -> int:
        """The size of a file."""
        return len(self.contents.get(name, b""))

    def room(self) -> int:
        """The free space."""
        return 0 if self.is_full else 2**40

    def read(self, name: str, offset: int, length: int) -> bytes:
        """Some bytes of a file."""
        if name not in self.contents:
            raise FileNotFoundError(errno.ENOENT, "No such file or directory", name)
        return self.contents[name][offset : offset + length]

    def append(self, name: str, data: bytes) -> None:
        """Add bytes to a file."""
        if self.is_full:
            raise OSError(errno.ENOSPC, "No space left on device")
        self.contents[name] = self.contents.get(name, b"") + data

    def sync(self, name: str) -> None:
        """Make a file and its name durable."""
        self._synced[name] = self.size(name)

    def remove(self, name: str) -> None:
        """Delete a file."""
        self.contents.pop(name, None)
        self._synced.pop(name, None)

    def cut_power(self, chance: Random) -> None:
        """Lose what was not synced: all of it, its end, or its content but not its length."""
        for name, content in sorted(self.contents.items()):
            synced = self._synced.get(name, 0)
            if synced == len(content):
                continue
            kept = content[: chance.randint(synced, len(content) - 1)]
            self.contents[name] = chance.choice((kept, kept.ljust(len(content), b"\0")))
            if name not in self._synced and chance.random() < 1 / 3:
                self.remove(name)
