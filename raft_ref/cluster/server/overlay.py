"""Lets a store change while a snapshot of it is written, without a copy of it."""

from __future__ import annotations

from collections.abc import Iterator, MutableMapping


class Overlay(MutableMapping[bytes, bytes]):
    """A store that keeps its changes apart, so that another thread may read the frozen one."""

    def __init__(self, frozen: dict[bytes, bytes]) -> None:
        self._frozen = frozen
        self._written: dict[bytes, bytes] = {}
        self._deleted: set[bytes] = set()
        """Keys of the frozen store that are not among the written ones."""
        self._length = len(frozen)

    def merged(self) -> dict[bytes, bytes]:
        """The frozen store, after the changes were made in it. Nobody may be reading it."""
        for key in self._deleted:
            del self._frozen[key]
        self._frozen.update(self._written)
        return self._frozen

    def __contains__(self, key: object) -> bool:
        return key in self._written or (key in self._frozen and key not in self._deleted)

    def __getitem__(self, key: bytes) -> bytes:
        if key in self._deleted:
            raise KeyError(key)
        return self._written[key] if key in self._written else self._frozen[key]

    def __setitem__(self, key: bytes, value: bytes) -> None:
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
