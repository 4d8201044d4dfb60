"""The adapter for the Go example as an ordinary program."""

import socket

from raft_ref.program import Program, State


class Example(Program):
    election_timeout = 0.5
    disk_faults = ("write_errors", "sync_errors", "read_errors", "reordered_writes")
    exact_states = True

    def command(self):
        self.idle = []
        return ["./server", self.id, self.dir, *(f"{self.hosts[it]}:7000" for it in self.members)]

    def ask(self, request):
        lines = (
            self.idle.pop()
            if self.idle
            else socket.create_connection((self.host, 8000)).makefile("rw")
        )
        print(request, file=lines, flush=True)
        answer = lines.readline()
        self.idle.append(lines)
        if not answer.startswith("="):
            raise OSError(answer)
        return answer[1:].strip()

    def write(self, key, value):
        self.ask(f"{key} {value}")

    def read(self, key):
        return self.ask(key)

    def state(self):
        term, role, commit = self.ask("?").split()
        return State(int(term), role, int(commit))
