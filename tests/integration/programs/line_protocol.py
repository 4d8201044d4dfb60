"""The client of the servers in these tests, which send and answer lines at port 8000.

A request is ``KEY VALUE``, ``KEY``, or ``?`` for the state. An answer without an error begins
with ``=``.
"""

import socket

from raft_ref.program import Program, State


class LineProgram(Program):
    exact_states = True

    def __init__(self):
        self.idle = []

    def ask(self, request):
        try:
            lines = self.idle.pop()
        except IndexError:
            lines = socket.create_connection((self.host, 8000)).makefile("rw")
        lines.write(f"{request}\n")
        lines.flush()
        if answer := lines.readline():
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
