"""Lets the key-value store change while a snapshot of it is written, without copying it.

For that time, `state_machine` freezes the store's dict for the writing thread, and works on an
`Overlay`. That keeps the changes apart, and reads through to the frozen dict for all other keys.
"""

from collections.abc import Iterator, MutableMapping

from raft_ref.cluster.server.containers import KeyContent


class Overlay(MutableMapping[bytes, KeyContent]):
    """A store that keeps its changes apart, so that another thread may read the frozen one."""

    def __init__(self, frozen: dict[bytes, KeyContent]) -> None:
        self._frozen = frozen
        self._written: dict[bytes, KeyContent] = {}
        self._deleted: set[bytes] = set()
        """Keys of the frozen store that are not among the written ones."""
        self._length = len(frozen)

    def merged(self) -> dict[bytes, KeyContent]:
        """The frozen store, after the changes were made in it. Nobody may be reading it."""
        for key in self._deleted:
            del self._frozen[key]
        self._frozen.update(self._written)
        return self._frozen

    def is_frozen(self, key: bytes) -> bool:
        """Whether the value of a key may be in the frozen store, so that only a copy may change."""
        return key not in self._written

    def __contains__(self, key: object) -> bool:
        return key in self._written or (key in self._frozen and key not in self._deleted)

    def __getitem__(self, key: bytes) -> KeyContent:
        if key in self._deleted:
            raise KeyError(key)
        return self._written[key] if key in self._written else self._frozen[key]

    def __setitem__(self, key: bytes, value: KeyContent) -> None:
        self._length += key not in self
        self._deleted.discard(key)
        self._written[key] = value

    def __delitem__(self, key: bytes) -> None:
        if key not in self:
            raise KeyError(key)
        self._length -= 1
        self._written.pop(key, None)
        if key in self._frozen:
            self._deleted.add(key)

    def __iter__(self) -> Iterator[bytes]:
        yield from (key for key in self._frozen if key not in self._deleted)
        yield from (key for key in self._written if key not in self._frozen)

    def __len__(self) -> int:
        return self._length
