"""Long runs of a live cluster of three servers, with the default settings and without traces.

``python -m tests.support.cluster_endurance writes 10000000``
    writes that often to a thousand keys. Memory and disk must stay level, and a server must start
    within two seconds.

``python -m tests.support.cluster_endurance store 1gb``
    fills the store, and adds a server while a client writes. There must be no election.

Exit codes: 0 all checks hold, 1 one is violated.
"""

import socket
import sys
import tempfile
import time
from contextlib import suppress
from pathlib import Path

import psutil

from raft_ref.cluster.io.client import packed
from raft_ref.cluster.io.limits import parse_size
from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.session import SessionClient

KEYS, CONNECTIONS, LARGE = 1000, 8, 60_000
LEVEL = 1.25
"""The most by which the peaks of the second half may exceed those of the first."""


def write(cluster, pipelines):
    """Send pipelines of SETs at once, each a pair of bytes and their number, until all succeed."""
    while pipelines:
        address, failed = cluster.wait_for_leader().settings.client, []
        connections = [socket.create_connection(address, 60) for _ in pipelines]
        for connection, (content, _) in zip(connections, pipelines, strict=True):
            connection.sendall(content)
        for connection, pipeline in zip(connections, pipelines, strict=True):
            with connection, connection.makefile("rb") as reader:
                if reader.read(5 * pipeline[1]) != b"+OK\r\n" * pipeline[1]:
                    failed.append(pipeline)
        pipelines = failed


def usage(member):
    """The memory of a server and the size of its directory, in bytes."""
    size = 0
    for path in member.path.parent.iterdir():
        with suppress(FileNotFoundError):
            size += path.stat().st_size
    return psutil.Process(member.pid).memory_info().rss, size


def many_writes(cluster, count):
    content = b"".join(packed(("SET", f"key-{number}", "x" * 100)) for number in range(KEYS))
    samples = []
    for _ in range(0, count, KEYS * CONNECTIONS):
        write(cluster, [(content, KEYS)] * CONNECTIONS)
        samples.append([usage(each) for each in cluster.members.values()])
    halves = samples[: len(samples) // 2], samples[len(samples) // 2 :]
    for place, name in enumerate(("memory", "disk")):
        first, second = (max(each[place] for found in half for each in found) for half in halves)
        text = f"{name}: at most {first / 1e6:.1f} MB in the first half, then {second / 1e6:.1f} MB"
        yield second <= LEVEL * first, text
    leader = cluster.wait_for_leader()
    member = next(each for each in cluster.members.values() if each is not leader)
    member.kill()
    digest, start = leader.info()["digest"], time.monotonic()
    member.start()
    wait_for(lambda: (member.info() or {}).get("digest") == digest, "the restart")
    seconds = time.monotonic() - start
    yield seconds < 2, f"a killed server is up to date {seconds:.2f} s after its start"


def large_store(cluster, size):
    value = "x" * LARGE
    for first in range(0, size // LARGE + 1, 50):
        commands = (packed(("SET", f"key-{number}", value)) for number in range(first, first + 50))
        write(cluster, [(b"".join(commands), 50)])
    before, new = cluster.wait_for_leader().info(), cluster.new_member()
    start, longest = time.monotonic(), 0
    new.start()
    cluster.admin().add(new.number, new.address)
    with SessionClient(cluster.addresses) as client:

        def is_voter():
            nonlocal longest
            asked = time.monotonic()
            client.incr("counter")
            longest = max(longest, time.monotonic() - asked)
            return str(new.number) in (new.info() or {}).get("voters", "").split()

        wait_for(is_voter, "the promotion", 1800)
    seconds, leader = time.monotonic() - start, cluster.wait_for_leader()
    wait_for(
        lambda: (new.info() or {}).get("digest") == leader.info()["digest"], "its last entries"
    )
    after = new.info()
    yield (
        float(after["snapshots_received"]) > 0,
        f"S{new.number} has {after['keys']} keys and a vote after {seconds:.1f} s; the leader's "
        f"snapshot had {int(before['snapshot_size']) / 1e6:.0f} MB, and the slowest write took "
        f"{longest:.2f} s",
    )
    yield before["term"] == after["term"], f"the term was {before['term']}, and is {after['term']}"


def checks(directory, kind, amount):
    """For each check: whether it holds, and what was seen."""
    with LocalCluster(directory, 3, trace=False) as cluster:
        return list({"writes": many_writes, "store": large_store}[kind](cluster, amount))


def main():
    if len(sys.argv) != 3 or sys.argv[1] not in ("writes", "store"):
        sys.exit(__doc__)
    with tempfile.TemporaryDirectory(prefix="raft-ref-") as directory:
        found = checks(Path(directory), sys.argv[1], parse_size("the amount", sys.argv[2]))
    for holds, text in found:
        print(f"{'holds' if holds else 'violated'}: {text}")
    return 0 if all(holds for holds, _ in found) else 1


if __name__ == "__main__":
    sys.exit(main())
