"""The fingerprint of a server of the core: a text that identifies its state, in every process.

It is the ``repr`` of the state. But a long tuple, such as a log, is represented by the digests of
its parts, most of which the previous state had too.
"""

from collections.abc import Hashable, Iterator, Set
from dataclasses import fields, is_dataclass
from hashlib import sha256

from model_check.encoding.cache import BoundedCache
from model_check.stepped.protocol.prefix_logs import MANY_ENTRIES
from raft_ref import Log, NodeState

_DIGESTS: BoundedCache[Hashable, tuple[tuple[object, ...], str]] = BoundedCache(most=1 << 21)
"""A part and its digest, by its place and its last item: to hash all items takes too long."""


def fingerprint(state: NodeState, reads: Set[int]) -> str:
    """The fingerprint of a server at which clients wait for these ``reads``."""
    if max(len(state.log.entries), len(reads)) <= MANY_ENTRIES:
        return f"{state!r} {sorted(reads)}"
    return _abridged((state, tuple(sorted(reads))))


def _abridged(value: object) -> str:
    if type(value) is tuple:
        parts = _digests(value) if len(value) > MANY_ENTRIES else map(_abridged, value)
        return f"({', '.join(parts)})"
    if is_dataclass(value):
        kind = "Log" if isinstance(value, Log) else type(value).__name__
        return kind + _abridged(tuple(getattr(value, each.name) for each in fields(value)))
    return repr(value)


def _digests(items: tuple[object, ...]) -> Iterator[str]:
    """The lengths of the parts are falling powers of two, so appending changes only short ones."""
    start = 0
    while start < len(items):
        length = 1 << ((len(items) - start).bit_length() - 1)
        part = items[start : start + length]
        key = start, length, part[-1]
        known = _DIGESTS.get(key)
        if known is None or known[0] != part:
            known = part, sha256(repr(part).encode()).hexdigest()[:32]
            _DIGESTS.add(key, known, size=64 + length)
        yield known[1]
        start += length
