"""Translates a term, vote and log in an adapter's reply into a `PersistentState`.

`reported_state` needs that for the server's memory, its disk, and each outstanding write. Most
steps change none of them, so equal states are cached, and share one object. A log arrives
compressed, as *runs* of entries.
"""

from functools import lru_cache
from itertools import accumulate

import msgspec
from msgspec import UnsetType

from model_check.encoding.cache import BoundedCache
from model_check.encoding.entries import EntryRun, entries_in
from model_check.encoding.values import ConfigurationPart, optional_members
from model_check.stepped.protocol.declarations import require_as_declared
from model_check.stepped.protocol.states import StoredPart
from raft_ref import Log, NodeId, PersistentState
from spec.observation.long_log import indexed

_encoded = msgspec.json.Encoder().encode
_DURABLE: BoundedCache[tuple[bytes, frozenset[str]], PersistentState] = BoundedCache(most=1 << 22)


def durable_state(name: str, part: StoredPart, provided: frozenset[str]) -> PersistentState:
    """Like `persistent_state`, with a cache, since most replies repeat the state on the disk."""
    key = _encoded(part), provided
    if (stored := _DURABLE.get(key)) is None:
        stored = persistent_state(name, part, provided)
        _DURABLE.add(key, stored, size=200 + len(key[0]) + 8 * len(stored.log.entries))
    return stored


def persistent_state(name: str, part: StoredPart, provided: frozenset[str]) -> PersistentState:
    """The state in the field ``name`` of a reply.

    Raises:
        AdapterProtocolError: if it has other fields than are ``provided``, or a run is invalid.
    """
    require_as_declared(name, part, provided)
    base = part.snapshot_index, part.snapshot_term, part.snapshot_members
    return _stored(part.current_term, part.voted_for, tuple(part.log or ()), base)


type _Base = tuple[int, int, ConfigurationPart | UnsetType]


@lru_cache(maxsize=1 << 10)
def _stored(
    term: int | UnsetType, vote: NodeId | UnsetType | None, log: tuple[EntryRun, ...], base: _Base
) -> PersistentState:
    """Few steps change this part of a state, and identical objects are quick to compare."""
    return PersistentState(term or 0, vote or None, _log(log, base))


@lru_cache(maxsize=1 << 10)
def _log(runs: tuple[EntryRun, ...], base: _Base) -> Log:
    index, term, members = base
    ends = zip(accumulate(each.count for each in runs), runs, strict=True)
    configurations = (index + end for end, run in ends if run.members)
    return indexed(Log(entries_in(runs), index, term, optional_members(members)), configurations)
