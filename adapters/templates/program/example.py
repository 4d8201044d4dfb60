"""A small key-value server on Raft, which stands in for your program: example.py ID DIR HOST...

A client sends a line such as `set KEY VALUE`, `get KEY` or `state`, and gets `ok [RESULT]`.
"""

import json
import operator
import os
import random
import socket
import sys
import threading
from contextlib import suppress

from raft_ref.examples.toy import ToyRaft

PORT, TIMEOUT = 7000, 0.5  # a follower waits for a leader for one or two such times
ID, DIR, HOSTS = int(sys.argv[1]), sys.argv[2], dict(enumerate(sys.argv[3:], 1))
raft, changed = ToyRaft(ID, [*HOSTS], {}, None), threading.Condition()
journal = open(f"{DIR}/journal", "ab+", buffering=0)  # noqa: SIM115 - until the server ends


def store() -> None:
    """End each step of the Raft. No message leaves before its changes are on the disk."""
    if (state := {"term": raft.term, "vote": raft.vote, "log": raft.log}) != raft.disk:
        kept = sum(
            map(operator.eq, raft.disk.get("log", []), raft.log, strict=False)
        )  # a prefix (§5.3)
        journal.write(json.dumps({**state, "kept": kept, "log": raft.log[kept:]}).encode() + b"\n")
        os.fsync(journal.fileno())
        raft.save()
    changed.notify_all()


def answer(line: str) -> str:
    """Return the reply to a client or a peer. A read goes through the log, as a write does."""
    match line.split():
        case ["state"]:
            return f"ok {raft.term} {raft.role} {raft.commit}"
        case ["set" | "get", key, *_] if raft.role == "leader":
            index, term = raft.propose(line)["index"], raft.term
            store()
            changed.wait_for(lambda: raft.commit >= index or raft.term > term, 4 * TIMEOUT)
            if raft.commit < index or raft.log[index - 1][0] != term:
                return "error: not committed in time"
            writes = (it for _, it in reversed(raft.log[:index]) if it.startswith(f"set {key} "))
            return "ok " + next(writes, "").removeprefix(f"set {key} ")
        case _ if line.startswith("{"):
            raft.receive(json.loads(line))
            store()
            return json.dumps(raft.outbox.pop())
        case _:
            return "error: not the leader"


def serve(connection: socket.socket) -> None:
    """Answer each whole line of a connection."""
    with suppress(OSError), connection, connection.makefile() as lines:
        while (line := lines.readline()).endswith("\n"):
            with changed:
                reply = answer(line.strip())
            connection.sendall(f"{reply}\n".encode())


def call(peer: int) -> None:
    """Send the newest request for a peer, take its reply, and dial again after any error."""
    while True:
        with suppress(OSError, ValueError), socket.socket() as link:
            link.settimeout(2 * TIMEOUT)
            lines = None
            while True:
                with changed:
                    own = changed.wait_for(lambda: [it for it in raft.outbox if it["to"] == peer])
                    raft.outbox = [it for it in raft.outbox if it["to"] != peer]
                if lines is None:
                    link.connect((HOSTS[peer], PORT))
                    lines = link.makefile()
                link.sendall(json.dumps(own[-1]).encode() + b"\n")
                reply = json.loads(lines.readline())
                with changed:
                    raft.receive(reply)
                    store()


def keep_time() -> None:
    """Send heartbeats as a leader, and otherwise start an election after a silence."""
    with changed:
        while True:
            raft.timer, wait = "kept", random.uniform(1, 2) * TIMEOUT  # noqa: S311
            if raft.role == "leader":
                raft.heartbeat()
                store()
                changed.wait_for(lambda: raft.role != "leader", TIMEOUT / 3)
            elif not changed.wait_for(lambda: raft.timer != "kept" or raft.role == "leader", wait):
                raft.timeout()
                store()


journal.seek(0)
records = journal.read().split(b"\n")
journal.truncate(journal.tell() - len(records.pop()))  # a power loss may have torn the last one
for record in map(json.loads, records):
    raft.term, raft.vote, raft.log[record["kept"] :] = record["term"], record["vote"], record["log"]
os.fsync(os.open(DIR, os.O_RDONLY))
with changed:
    store()
threading.excepthook = lambda it: (sys.excepthook(*it[:3]), os._exit(1))
threading.Thread(target=keep_time).start()
for each in raft.peers:
    threading.Thread(target=call, args=(each,)).start()
with socket.create_server((HOSTS[ID], PORT)) as listener:
    while True:
        threading.Thread(target=serve, args=(listener.accept()[0],)).start()
