"""The adapter for one server that runs the option ``command``, and then only listens."""

import json
import socket
import sys

from raft_ref.program import Program

LISTEN = "import socket, time; server = socket.create_server(('', 8000)); time.sleep(9999)"


class Script(Program):
    election_timeout = 1.0
    servers = 1

    def command(self):
        self.environment["LISTEN"] = LISTEN
        words = [it.replace("DIR", self.dir) for it in json.loads(self.options["command"])]
        return ["sh", "-ec", '"$@"; exec "$0" -Sc "$LISTEN"', sys.executable, *words]

    def write(self, key, value):
        socket.create_connection((self.host, 8000)).close()
