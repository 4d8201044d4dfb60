"""The adapter for one Redis, whose log is synced as the option ``sync`` says."""

import socket

from raft_ref.program import Program


class Redis(Program):
    election_timeout = 1.0
    servers = 1
    without = ("snapshots",)

    def command(self):
        settings = {
            "dir": self.dir,
            "protected-mode": "no",
            "appendonly": "yes",
            "appendfsync": self.options["sync"],
            "auto-aof-rewrite-min-size": 1 if self.options["sync"] == "always" else "1gb",
        }
        return ["redis-server", *(it for name in settings for it in (f"--{name}", settings[name]))]

    def ask(self, *words):
        request = f"*{len(words)}\r\n" + "".join(f"${len(it)}\r\n{it}\r\n" for it in words)
        with socket.create_connection((self.host, 6379)) as link, link.makefile("rb") as lines:
            link.sendall(request.encode())
            head = lines.readline()
            if head in (b"+OK\r\n", b"$-1\r\n"):
                return None
            if head.startswith(b"$") and (value := lines.readline()).endswith(b"\r\n"):
                return value[:-2]
            raise OSError(head)

    def write(self, key, value):
        self.ask("SET", key, value)

    def read(self, key):
        return self.ask("GET", key)
