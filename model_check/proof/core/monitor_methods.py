"""The monitor's own definitions of a quorum, and of the queries of a log.

The monitor reads states through methods of `Log` and `Members`, which belong to the core. If one of
them is edited in place, the monitor repeats the mistake, and confirms no violation. So a run is
judged with these definitions, which use the fields alone. No proof depends on this module: `views`
reads the fields, too.
"""

from collections.abc import Callable, Iterator
from contextlib import contextmanager

from raft_ref.types import Entry, Index, Log, Members, NodeId, Term


def _last_index(log: Log) -> Index:
    return log.snapshot_index + len(log.entries)


def _entry_at(log: Log, index: Index) -> Entry | None:
    position = index - log.snapshot_index - 1
    return log.entries[position] if 0 <= position < len(log.entries) else None


def _term_at(log: Log, index: Index) -> Term | None:
    if (entry := _entry_at(log, index)) is not None:
        return entry.term
    return log.snapshot_term if index == log.snapshot_index else None


def _between(log: Log, after: Index, until: Index) -> tuple[Entry, ...]:
    start, end = (max(each - log.snapshot_index, 0) for each in (after, until))
    return log.entries[start:end]


def _configuration_index(log: Log, until: Index) -> Index:
    held = _between(log, 0, until)
    positions = (it for it in range(len(held), 0, -1) if held[it - 1].members is not None)
    return log.snapshot_index + next(positions, 0)


def _members_at(log: Log, index: Index) -> Members | None:
    entry = _entry_at(log, _configuration_index(log, index))
    return log.snapshot_members if entry is None else entry.members


def _truncate_from(log: Log, index: Index) -> Log:
    return Log(_between(log, 0, index - 1), *_base(log), log.snapshot_members)


def _base(log: Log) -> tuple[Index, Term]:
    return log.snapshot_index, log.snapshot_term


def _is_quorum(members: Members, servers: frozenset[NodeId]) -> bool:
    groups = (members.voters, members.outgoing) if members.outgoing else (members.voters,)
    return all(len(each & servers) > len(each - servers) for each in groups)


METHODS: dict[tuple[type, str], object] = {
    (Log, "base"): property(_base),
    (Log, "last_index"): property(_last_index),
    (Log, "last_term"): property(lambda log: _term_at(log, _last_index(log))),
    (Log, "entry_at"): _entry_at,
    (Log, "term_at"): _term_at,
    (Log, "between"): _between,
    (Log, "configuration_index"): _configuration_index,
    (Log, "members_at"): _members_at,
    (Log, "truncate_from"): _truncate_from,
    (Members, "is_quorum"): _is_quorum,
    (Members, "is_voter"): lambda members, server: server in members.voters | members.outgoing,
}


@contextmanager
def monitor_methods(also: Callable[[frozenset[NodeId]], bool] = lambda _: False) -> Iterator[None]:
    """Put `METHODS` in place of the core's while the context lasts. Not thread-safe. Besides
    majorities, the sets that ``also`` accepts are quorums."""
    methods = dict(METHODS)
    methods[Members, "is_quorum"] = lambda members, some: _is_quorum(members, some) or also(some)
    of_core = {(kind, name): vars(kind)[name] for kind, name in METHODS}
    try:
        for (kind, name), method in methods.items():
            setattr(kind, name, method)
        yield
    finally:
        for (kind, name), method in of_core.items():
            setattr(kind, name, method)
