"""The adapter for a small Raft in Go with snapshots."""

import json
import socket
import struct

from raft_ref.program import Program, State


class Store(Program):
    election_timeout = 1.0
    servers = 3
    without = ("large_commands",)
    exact_states = True

    def __init__(self):
        self.idle = []

    def command(self):
        way = self.options.get("way", "usual")
        return [
            "./server",
            self.id,
            self.dir,
            self.snapshot_threshold(),
            way,
            *(self.hosts[it] for it in self.members),
        ]

    def ask(self, **request):
        link = (
            self.idle.pop()
            if self.idle
            else socket.create_connection((self.host, 7000)).makefile("rwb")
        )
        head = json.dumps(request).encode()
        link.write(struct.pack(">I", len(head)) + head)
        link.flush()
        reply = json.loads(link.read(*struct.unpack(">I", link.read(4))))
        self.idle.append(link)
        if not reply["OK"]:
            raise OSError("not the leader, or not committed")
        return reply["Value"]

    def write(self, key, value):
        self.ask(Kind="client", Key=key, Value=value)

    def read(self, key):
        return self.ask(Kind="client", Key=key) or None

    def state(self):
        term, role, commit, vote, log, first = json.loads(self.ask(Kind="state"))
        return State(term, role, commit, vote, log or [], first, applied=commit)
