"""The file format of a Raft snapshot of the key-value store: its keys, and its clients' sessions.

`blocks_of` encodes a frozen state machine, and `image_in` verifies and decodes a file.

A file is a sequence of *blocks*: four bytes for the length, then MessagePack. The first block is a
`_Head`. The others hold sessions, the least recently used first, and then keys with their values.
Blocks are small, so the thread that writes or reads them never keeps others waiting for long. So a
large container is in several parts.

The file has no checksum of its own. Whoever names it, the database or an offer, gives its size and
its SHA-256 (`storage.SnapshotFile`).
"""

from collections.abc import Callable, Iterable, Iterator
from hashlib import sha256
from typing import Literal

import msgspec
from msgspec import Struct

from raft_ref.cluster.server.containers import (
    CONTAINERS,
    Container,
    ContainerKind,
    Element,
    KeyContent,
)
from raft_ref.cluster.server.replies import Reply, size_of_reply
from raft_ref.cluster.server.roster import Roster
from raft_ref.cluster.server.state_machine import MachineImage
from raft_ref.cluster.server.storage import SnapshotFile
from raft_ref.types import Index

BLOCK = 2**17
"""A block ends with the item that makes it this large, in bytes."""

MAX_BLOCK = 2**22
"""A larger block is damage, and is not read."""

_ITEM_OVERHEAD = 32
_LENGTH_SIZE = 4


class DamagedSnapshot(Exception):
    """A file is not the snapshot that it should be."""


class _Head(Struct, tag="head", forbid_unknown_fields=True):
    format: Literal[1]
    index: Index
    applied: int
    digest: int
    roster: Roster


class _SessionsBlock(Struct, tag="sessions", array_like=True):
    sessions: list[tuple[int, int, Reply]]


class _KeysBlock(Struct, tag="keys", array_like=True):
    store: dict[bytes, bytes]


type _ContainerPart = tuple[bytes, ContainerKind, list[Element]]
"""A key, and the next elements of its container."""


class _PartsBlock(Struct, tag="parts", array_like=True):
    parts: list[_ContainerPart]


_DataBlock = _SessionsBlock | _KeysBlock | _PartsBlock


def blocks_of(index: Index, image: MachineImage) -> Iterator[bytes]:
    """The file for a state machine that has applied the entries up to ``index``."""
    yield _block(_Head(1, index, image.applied, image.digest, image.roster))
    for sessions in _grouped(image.sessions, _size_of_session):
        yield _block(_SessionsBlock(sessions))
    containers: list[tuple[bytes, Container]] = []
    for pairs in _grouped(image.store.items(), _size_of_pair):
        strings = {key: value for key, value in pairs if isinstance(value, bytes)}
        if len(strings) < len(pairs):
            containers += [(key, value) for key, value in pairs if not isinstance(value, bytes)]
        yield _block(_KeysBlock(strings))
    for parts in _grouped(_parts_of(containers), _size_of_part):
        yield _block(_PartsBlock(parts))


def may_be_snapshot(read: Callable[[int, int], bytes]) -> bool:
    """Whether a file may be a snapshot, even a cut or zeroed one; ``read`` as in `image_in`."""
    return int.from_bytes(read(0, _LENGTH_SIZE), "big") <= MAX_BLOCK


def begins_snapshot(index: Index, read: Callable[[int, int], bytes]) -> bool:
    """Whether a file begins as the snapshot at this index does; ``read`` as in `image_in`."""
    length = min(int.from_bytes(read(0, _LENGTH_SIZE), "big"), MAX_BLOCK)
    try:
        return msgspec.msgpack.decode(read(_LENGTH_SIZE, length), type=_Head).index == index
    except msgspec.DecodeError, UnicodeDecodeError:
        return False


def image_in(file: SnapshotFile, read: Callable[[int, int], bytes]) -> MachineImage:
    """The content of a file, of which ``read`` gives the bytes at an offset, up to a length.

    Raises:
        DamagedSnapshot: if it is too short or too long, or has another checksum or index.
    """
    blocks = _verified_blocks(file, read)
    decoder = msgspec.msgpack.Decoder(_DataBlock)
    sessions: list[tuple[int, int, Reply]] = []
    store: dict[bytes, KeyContent] = {}
    try:
        head = msgspec.msgpack.decode(next(blocks, b""), type=_Head)
        for block in blocks:
            found = decoder.decode(block)
            if isinstance(found, _KeysBlock):
                store.update(found.store)
            elif isinstance(found, _PartsBlock):
                _add_parts(store, found.parts)
            else:
                sessions += found.sessions
    except (msgspec.DecodeError, ValueError, TypeError, RecursionError) as error:
        raise DamagedSnapshot(f"a block cannot be read: {error}") from None
    if head.index != file.index:
        raise DamagedSnapshot(f"it ends with entry {head.index}, not {file.index}")
    return MachineImage(store, sessions, head.applied, head.digest, head.roster)


def _parts_of(containers: Iterable[tuple[bytes, Container]]) -> Iterator[_ContainerPart]:
    for key, container in containers:
        for elements in _grouped(container.elements(), _size_of_pair):
            yield key, container.kind, elements


def _add_parts(store: dict[bytes, KeyContent], parts: Iterable[_ContainerPart]) -> None:
    for key, kind, elements in parts:
        container = store.setdefault(key, CONTAINERS[kind]())
        if isinstance(container, bytes) or container.kind != kind:
            raise DamagedSnapshot("a key has two kinds of values")
        container.extend(elements)


def _verified_blocks(file: SnapshotFile, read: Callable[[int, int], bytes]) -> Iterator[bytes]:
    checksum = sha256()
    offset = 0
    while prefix := read(offset, _LENGTH_SIZE):
        length = int.from_bytes(prefix, "big")
        if length > MAX_BLOCK:
            raise DamagedSnapshot(f"the block at byte {offset:,} is too long")
        block = read(offset + _LENGTH_SIZE, length)
        offset += len(prefix) + len(block)
        if len(block) < length or offset > file.size:
            break
        checksum.update(prefix)
        checksum.update(block)
        yield block
    if offset != file.size:
        raise DamagedSnapshot(f"it does not have {file.size:,} bytes")
    if checksum.digest() != file.checksum:
        raise DamagedSnapshot("its checksum is wrong")


def _block(content: Struct) -> bytes:
    encoded = msgspec.msgpack.encode(content)
    return len(encoded).to_bytes(_LENGTH_SIZE, "big") + encoded


def _size_of_session(session: tuple[int, int, Reply]) -> int:
    return _ITEM_OVERHEAD + size_of_reply(session[2])


def _size_of_pair(pair: tuple[bytes, object]) -> int:
    name, value = pair
    return len(name) + len(value) if isinstance(value, bytes) else len(name)


def _size_of_part(part: _ContainerPart) -> int:
    key, _, elements = part
    return len(key) + sum(map(_size_of_pair, elements)) + _ITEM_OVERHEAD * len(elements)


def _grouped[T](items: Iterable[T], size_of: Callable[[T], int]) -> Iterator[list[T]]:
    group: list[T] = []
    size = 0
    for item in items:
        group.append(item)
        size += size_of(item) + _ITEM_OVERHEAD
        if size >= BLOCK:
            yield group
            group = []
            size = 0
    if group:
        yield group
