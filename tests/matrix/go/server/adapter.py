"""Connects the store to raft-ref as a Linux program, with only `write` and `read`."""

import socket

from raft_ref.program import Program


class Store(Program):
    election_timeout = 0.6
    without = ("snapshots",)

    def command(self):
        options = self.options.get("traits", ""), self.options.get("bug", "")
        return ["./store", *options, self.dir, self.id, *(self.hosts[it] for it in self.members)]

    def write(self, key, value):
        self.ask(f"set {key} {value}")

    def read(self, key):
        return self.ask(f"get {key}") or None

    def ask(self, request):
        with socket.create_connection((self.host, 8000)) as link, link.makefile() as lines:
            link.sendall(f"{request}\n".encode())
            answer = lines.readline()
        if not (answer.startswith("ok ") and answer.endswith("\n")):
            raise OSError(answer)
        return answer[3:-1]
