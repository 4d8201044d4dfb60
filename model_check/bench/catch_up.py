"""Measures how long a server that was down takes to catch up with the others.

Server 3 was leader, appended entries that no other server has, and crashed. Since then, the others
have written 10,000 tiny entries and 500 of 60 kB, under two leaders. When server 3 is restarted,
the present leader has just been elected, and does not know where the logs differ.

The entries are written directly to the servers' databases. Everything after that is done by the
servers themselves.
"""

import time
from dataclasses import dataclass
from pathlib import Path

from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.local_cluster import LocalCluster, Member, wait_for
from raft_ref.cluster.io.sqlite import SqliteStorage
from raft_ref.cluster.server.commands import as_entry, as_text
from raft_ref.cluster.server.storage import Change
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Entry, Index, NodeId, Term

LAGGING: NodeId = 3
"""The server that was down."""

LARGE = 60_000
"""The size of the value in a large entry, in bytes."""

TIMEOUT: Seconds = 120.0


@dataclass(frozen=True, slots=True, kw_only=True)
class Backlog:
    """The entries that the server lacks, and those that it must remove."""

    tiny: int = 10_000
    large: int = 500
    conflicting: int = 200
    """Entries that only it has. The others have different ones at these indexes."""


@dataclass(frozen=True, slots=True, kw_only=True)
class CatchUp:
    """How a server that was down caught up with the others."""

    backlog: Backlog
    entries: Index
    """The length of the log."""
    seconds: Seconds
    """From the start of its process until it had applied all entries."""
    term_before: Term
    term_after: Term
    rejections: int
    """The AppendEntries that servers rejected meanwhile."""
    elections: int
    """The number of terms that began meanwhile."""


def catch_up(
    directory: Path, backlog: Backlog = Backlog(), election_timeout: Seconds = 0.5
) -> CatchUp:
    """Measure it with a new cluster in an empty directory.

    Raises:
        ClientError: if a server refuses a command.
        TimeoutError: if the server does not catch up, or no leader is elected.
    """
    cluster = LocalCluster(directory, 3, trace=False)
    _prepare(cluster, backlog, election_timeout)
    lagging = cluster.members[LAGGING]
    try:
        for member in cluster.members.values():
            if member is not lagging:
                member.start()
        leader = _changed_leader(cluster)
        before = _numbers(leader)
        digest = (leader.info() or {})["digest"]
        start = time.perf_counter()
        lagging.start()
        wait_for(lambda: (lagging.info() or {}).get("digest") == digest, "catching up", TIMEOUT)
        seconds = time.perf_counter() - start
        after = _numbers(leader)
    finally:
        cluster.stop()
    return CatchUp(
        backlog=backlog,
        entries=before["last_index"],
        seconds=seconds,
        term_before=before["term"],
        term_after=after["term"],
        rejections=after["rejections"] - before["rejections"],
        elections=after["term"] - before["term"],
    )


def _prepare(cluster: LocalCluster, backlog: Backlog, election_timeout: Seconds) -> None:
    """Write the databases with which the servers start."""
    timing = f"\n[timing]\nelection_timeout = {election_timeout}\n"
    # The first argument is the term: the lagging server led term 2, and the others terms 3 and 4.
    common = tuple(_set(1, f"common-{number}", "x") for number in range(10))
    tiny = [_set(3, f"tiny-{number}", "x") for number in range(backlog.tiny)]
    large = [_set(4, f"large-{number}", "x" * LARGE) for number in range(backlog.large)]
    conflicting = [_set(2, f"lost-{number}", "x") for number in range(backlog.conflicting)]
    for member in cluster.members.values():
        member.path.write_text(member.path.read_text("utf-8") + timing, "utf-8")
        is_lagging = member.number == LAGGING
        term, more = (2, conflicting) if is_lagging else (4, [*tiny, *large])
        storage = SqliteStorage(member.settings.database_path, member.settings.identity)
        # The stored term, no vote, and the entries from index 1 on.
        storage.save_now(Change(term, None, 1, (*common, *more)), b"")
        storage.close()


def _set(term: Term, key: str, value: str) -> Entry:
    return Entry(term, as_entry((as_text((b"SET", key.encode(), value.encode())),)))


def _changed_leader(cluster: LocalCluster) -> Member:
    """Write something, then restart the leader; returns the leader after that."""
    first = _leader_after_a_write(cluster)
    first.kill()
    first.start()
    return _leader_after_a_write(cluster)


def _leader_after_a_write(cluster: LocalCluster) -> Member:
    """Return the leader, once it has applied a write."""

    def attempt() -> Member | None:
        leader = cluster.wait_for_leader(TIMEOUT)
        try:
            with leader.connect() as client:
                client.call("SET", "written", "x")
        except ClientError as error:
            if error.code not in ("UNKNOWN", "TRYAGAIN"):
                raise
            return None  # on a busy machine, applying the backlog outlasts a request
        return leader

    return wait_for(attempt, "a write", TIMEOUT)


def _numbers(member: Member) -> dict[str, int]:
    with member.connect() as client:
        info = client.info()
    return {name: int(float(info.get(name, 0))) for name in ("term", "last_index", "rejections")}
