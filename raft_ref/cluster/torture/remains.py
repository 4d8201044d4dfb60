"""Reads the databases, snapshots, traces and logs that live servers have left after a torture run.

The servers have stopped by then. The checks use this to see that their disks agree with each other,
and with what they have applied.
"""

import json
from collections import Counter
from collections.abc import Iterable
from contextlib import closing

from raft_ref.cluster.io.local_cluster import Member
from raft_ref.cluster.io.local_settings import LOG
from raft_ref.cluster.io.snapshot_files import open_snapshot
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.codec import decode_entry
from raft_ref.types import Entry, Index, Log


def stored(member: Member, committed: Index) -> tuple[Log, StateMachine]:
    """The log of a stopped server, and its snapshot with the entries up to ``committed`` applied.

    Raises:
        StorageError: if they cannot be read.
    """
    settings = member.settings
    machine = StateMachine()
    with closing(SqliteStorage(settings.database_path, settings.identity)) as storage:
        log = storage.persistent.log
        base = storage.record.base
    if (snapshot := open_snapshot(settings.directory, base.file if base else None)) is not None:
        machine.restore(snapshot[1])
    for entry in log.between(0, committed):
        machine.apply(entry.payload or "")
    return log, machine


def applied_entries(members: Iterable[Member]) -> Log:
    """The entries that any server has applied, by its trace, up to the first that none has."""
    found: dict[Index, Entry] = {}
    for member in members:
        with member.settings.trace_path.open("rb") as lines:
            for line in lines:
                if line.startswith(b'{"event":"apply"') and line.endswith(b"\n"):
                    applied = json.loads(line)
                    if applied["index"] not in found:
                        found[applied["index"]] = decode_entry(applied["entry"])
    last = next(index for index in range(len(found) + 1) if index + 1 not in found)
    return Log(tuple(found[index] for index in range(1, last + 1)))


def logged_events(members: Iterable[Member]) -> Counter[str]:
    """How often the servers have logged each event."""
    logs = (each.path.with_name(LOG).read_bytes().splitlines() for each in members)
    lines = (line for log in logs for line in log if line.startswith(b"{") and line.endswith(b"}"))
    return Counter(json.loads(line)["event"] for line in lines)
