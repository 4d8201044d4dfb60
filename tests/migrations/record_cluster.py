"""Records what the live cluster of a release stores and answers, as a fixture.

    cd tests/migrations
    VENV_OF_RELEASE/bin/python -I record_cluster.py releases/COMMIT/cluster.zip

======================  ========================================================================
``run/``                the directory of ``cluster run``, with traces, and without its secret. One
                        follower was stopped, the other killed; then the leader was killed with
                        an uncommitted entry
``empty/``              the database of a server that has never voted
``sessions/``           a log with more sessions than are kept, and entries of unusual form
``expected.json``       each database as the release reads and applies it; its replies to
                        `REQUESTS`; the fields of ``INFO``; its metrics
======================  ========================================================================

Bytes are written as Latin-1.
"""

import json
import re
import shutil
import socket
import sys
import tempfile
import urllib.request
from importlib import import_module
from pathlib import Path

WRITES = [
    [b"RAFT.SESSION"],
    [b"SET", b"color", b"blue"],
    [b"set", "grüße".encode(), b'"\\\r\n\0'],
    [b"SET", b"\xff\xfe", bytes(range(256))],
    [b"SET", b"", b""],
    [b"SET", b"gone", b"1"],
    [b"DEL", b"gone", b"never"],
    [b"INCR", b"count"],
    [b"INCRBY", b"count", b"-43"],
    [b"INCR", b"color"],
    [b"CAS", b"color", b"blue", b"green"],
    [b"CAS", b"color", b"blue", b"red"],
    [b"RAFT.NOOP"],
]
REQUESTS = [
    *WRITES[1:],
    *(
        line.encode().split()
        for line in re.split(
            r",\s+",
            """GET color, GET never, GET, SET a, SET a b EX 1, INCRBY a x, FLUSHALL,
            INCRBY big 9223372036854775807, INCR big, RAFT.SESSION x, RAFT.CALL 0 0 GET a,
            RAFT.CALL x 0 GET a, RAFT.CALL 1 0 PING, RAFT.CALL {session} 7 INCR calls,
            RAFT.CALL {session} 7 INCR calls, RAFT.CALL {session} 6 INCR calls, PING, PING x,
            ECHO x, ECHO, COMMAND, COMMAND DOCS, CLIENT SETNAME x, CLIENT SETINFO LIB-NAME x,
            CLIENT GETNAME, CLIENT LIST, SELECT 0, SELECT 1, EXEC, DISCARD, MULTI, MULTI, SET a b,
            EXEC, MULTI, DISCARD, HELLO, HELLO 4, HELLO 3 AUTH a b, HELLO 3, GET a, HELLO 2""",
        )
    ),
    [b"DEL", *[b"k"] * 999],
    [b"DEL", *[b"k"] * 1000],
    [b"SET", b"k", b"x" * (65536 - len('["SET","k",""]'))],
    [b"SET", b"k", b"x" * (65537 - len('["SET","k",""]'))],
    [b"QUIT"],
]
"""For a new cluster, on one connection."""

ENTRIES = [
    *[json.dumps([["RAFT.SESSION"]] * 2500)] * 4,
    '[["RAFT.CALL","1","0","INCR","n"],["RAFT.SESSION"]]',
    '[["RAFT.CALL","1","0","INCR","n"],["RAFT.CALL","2","0","INCR","n"]]',
    '[["RAFT.CALL","3","5","GET","n"],["RAFT.CALL","3","4","GET","n"]]',
    "[" + ",".join(['["GET",""]'] * (65536 // len('["GET",""]'))) + "]",  # the longest entry
    '[[],["NOTHING"],["GET"]]',
    "not commands",
]


def packed(words):
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def read_reply(reader):
    line = reader.readline()
    if line[:1] == b"$" and line != b"$-1\r\n":
        return line + reader.read(int(line[1:]) + 2)
    if line[:1] in (b"*", b"%"):
        count = int(line[1:]) * (2 if line[:1] == b"%" else 1)
        return line + b"".join(read_reply(reader) for _ in range(count))
    return line


def replies_to(address, requests):
    """The replies to requests that are sent at once; of an error, only its code."""
    with socket.create_connection(address, 20) as server, server.makefile("rb") as reader:
        server.sendall(b"".join(map(packed, requests)))
        replies = [read_reply(reader).decode("latin-1") for _ in requests]
    return [each.split()[0] if each.startswith("-") else each for each in replies]


def routes(settings):
    """The answers of a new cluster on all its routes."""
    (opened,) = replies_to(settings.client, [[b"RAFT.SESSION"]])
    session = opened[1:].strip().encode()
    requests = [[word.replace(b"{session}", session) for word in each] for each in REQUESTS]
    (info,) = replies_to(settings.client, [[b"INFO"]])
    _, metrics = scrape(settings.metrics)
    return {
        "replies": replies_to(settings.client, requests),
        "info": re.findall(r"^(\w+):", info, re.MULTILINE),
        "metrics": re.findall(r"^(# TYPE .*|raft_\S+)", metrics.decode(), re.MULTILINE),
    }


def scrape(address, target="/metrics", headers=()):
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    opener.addheaders = list(headers)
    with opener.open(f"http://{address}{target}", timeout=20) as answer:
        return answer.headers, answer.read()


def described(storage, machine):
    """All that a database holds, and the effects of its log on a new state machine."""
    state = storage.persistent
    entries = [
        [each.term, each.payload if hasattr(each, "payload") else each.command]
        for each in state.log.between(0, state.log.last_index)
    ]
    replies = [
        getattr(reply, "code", repr(reply))
        for _, text in entries
        for reply in machine.apply(text or "")
    ]
    return {
        "term": state.current_term,
        "vote": state.voted_for,
        "entries": entries,
        "note": storage.note.decode("latin-1"),
        "replies": replies,
        "store": {k.decode("latin-1"): v.decode("latin-1") for k, v in machine.store.items()},
    }


# --- with the release ----------------------------------------------------------------------------


def of_release(*names):
    """The first of these modules of the cluster that the release has."""
    try:
        return import_module(f"raft_ref.cluster.{names[0]}")
    except ModuleNotFoundError:
        return of_release(*names[1:])


def opened(path, server):
    storage = of_release("server.storage", "storage")
    has_identity = hasattr(storage, "Identity")
    owner = storage.Identity(server, "/srv/raft", (1, 2, 3)) if has_identity else server
    return of_release("io.sqlite", "sqlite").SqliteStorage(path, owner)


def new_cluster(directory, servers, more=""):
    """With a name that is no path of this machine, and ``more`` lines in its settings."""
    local = of_release("io.local_cluster", "processes")
    for member in local.LocalCluster(directory, servers).members.values():
        text = re.sub("cluster = .*", 'cluster = "/srv/raft"', member.path.read_text())
        member.path.write_text(more + text)
    return local.LocalCluster(directory, servers)


def record_run(directory):
    cluster, local = new_cluster(directory, 3), of_release("io.local_cluster", "processes")
    cluster.start()
    try:
        leader = cluster.wait_for_leader()
        stopped, killed = (each for each in cluster.members.values() if each is not leader)
        session = replies_to(leader.settings.client, WRITES)[0][1:].strip()
        stopped.stop()  # it lags behind from here on
        call = ["RAFT.CALL", session, "3", "INCR", "calls"]
        assert replies_to(leader.settings.client, [[w.encode() for w in call]]) == [":1\r\n"]
        killed.kill()
        with socket.create_connection(leader.settings.client) as server:
            server.sendall(packed([b"DEL", b"uncommitted"]))
            trace = leader.settings.trace_path  # written after the entry is durable
            local.wait_for(lambda: b"uncommitted" in trace.read_bytes(), "the entry")
            leader.kill()
    finally:
        cluster.stop()
    for path in [*directory.glob("*/log.ndjson"), *directory.glob("secret")]:
        path.unlink()
    return {"call": call, "leader": leader.number}


def record_routes(directory):
    (port,) = of_release("io.local_cluster", "processes").free_ports(1)
    cluster = new_cluster(directory, 1, f'metrics = "127.0.0.1:{port}"\n')
    cluster.start()
    try:
        return routes(cluster.wait_for_leader().settings)
    finally:
        cluster.stop()


def record(kept, scratch):
    expected = record_run(kept / "run") | record_routes(scratch / "routes")
    entries = tuple(import_module("raft_ref").Entry(2, text) for text in ENTRIES)
    for name in ("empty", "sessions"):
        (kept / name).mkdir()
        storage = opened(kept / name / "raft.db", 1)
        if name == "sessions":
            change = of_release("server.storage", "storage").Change(3, None, 1, entries)
            storage.save_now(change, b"")
        storage.close()
    copy, machines = shutil.copytree(kept, scratch / "copy"), {}
    module = of_release("server.state_machine", "machine")
    for path in sorted(copy.rglob("raft.db")):
        name = path.parent.relative_to(copy).as_posix()
        storage = opened(path, server_of(name))
        machines[name] = described(storage, (vars(module).get("StateMachine") or module.Machine)())
        storage.close()
    (kept / "expected.json").write_text(json.dumps(expected | {"databases": machines}))


def server_of(name):
    """The server of the database in this directory of the fixture."""
    return int(name[-1]) if name.startswith("run/") else 1


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as kept, tempfile.TemporaryDirectory() as scratch:
        record(Path(kept), Path(scratch))
        shutil.make_archive(sys.argv[1].removesuffix(".zip"), "zip", kept)
