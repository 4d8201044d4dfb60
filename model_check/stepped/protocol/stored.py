"""Translates a term, vote and log in an adapter's reply into a `PersistentState`.

`reported_state` needs that for the server's memory, its disk, and each outstanding write. Most
steps change none of them, so equal states are cached, and share one object. A log arrives
compressed, as *runs* of entries.
"""

from collections.abc import Hashable

import msgspec
from msgspec import UnsetType

from model_check.encoding.cache import BoundedCache
from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.entries import EntryRun, entries_in
from model_check.encoding.values import ConfigurationPart, optional_members
from model_check.stepped.protocol.declarations import require_as_declared
from model_check.stepped.protocol.prefix_logs import MANY_ENTRIES, sharing_entries
from model_check.stepped.protocol.states import StoredPart
from raft_ref import Log, PersistentState
from spec.observation.long_log import indexed

type _Base = tuple[int, int, ConfigurationPart | UnsetType]

_encoded = msgspec.json.Encoder().encode
_DURABLE: BoundedCache[tuple[bytes, frozenset[str]], PersistentState] = BoundedCache(most=1 << 22)
_STORED: BoundedCache[Hashable, PersistentState] = BoundedCache(most=1 << 22)
_LOGS: BoundedCache[Hashable, Log] = BoundedCache(most=1 << 22)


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
    if part.log_kept:  # `kept_entries` has removed it from all other replies
        raise AdapterProtocolError(f"{name} has log_kept, but the server has no previous reply")
    base = part.snapshot_index, part.snapshot_term, part.snapshot_members
    log = tuple(part.log or ()), base
    key = part.current_term, part.voted_for, log
    if (stored := _STORED.get(key)) is None:
        stored = PersistentState(part.current_term or 0, part.voted_for or None, _log(*log))
        _STORED.add(key, stored, size=_size(log[0], stored.log))
    return stored


def _log(runs: tuple[EntryRun, ...], base: _Base) -> Log:
    if (log := _LOGS.get((runs, base))) is not None:
        return log
    index, term, members = base
    log = Log(entries_in(runs), index, term, optional_members(members))
    log = sharing_entries(log) if len(log.entries) > MANY_ENTRIES else indexed(log)
    _LOGS.add((runs, base), log, size=_size(runs, log))
    return log


def _size(runs: tuple[EntryRun, ...], log: Log) -> int:
    """An estimate in bytes."""
    return 500 + 100 * len(runs) + 8 * len(log.entries)
