"""The adapter for server.c. With ``ROLES`` set to "name" or "bool", it also tells the state."""

import socket

from raft_ref.program import Program, State

ROLES = ""


class Server(Program):
    election_timeout = 1.0
    without = ("snapshots",)

    def command(self):
        hosts = (self.hosts[it] for it in self.members)
        return ["./server", self.options.get("bug", "none"), self.id, self.dir, *hosts]

    def write(self, key, value):
        self.ask(f"{key} {value}")

    def read(self, key):
        return self.ask(key) or None

    if ROLES:

        def state(self):
            term, role, commit = self.ask("?").split()
            return State(int(term), role if ROLES == "name" else role == "leader", int(commit))

    def ask(self, request):
        with socket.create_connection((self.host, 8000)) as link, link.makefile() as lines:
            link.sendall(f"{request}\n".encode())
            answer = lines.readline()
        if not (answer.startswith("=") and answer.endswith("\n")):
            raise OSError(answer)
        return answer[1:-1]
