"""The adapter for dqlite's demo server. The option ``preload`` names a library for LD_PRELOAD."""

from urllib.request import Request, urlopen

from raft_ref.program import Program


class Dqlite(Program):
    election_timeout = 6.0
    servers = 3
    without = ("dead_connections",)  # libraft never gives up on a connection

    def command(self):
        self.environment["LD_PRELOAD"] = self.options.get("preload", "")
        join = [f"--join={self.hosts[1]}:9001"] * (self.id > 1)
        addresses = f"--api={self.host}:8001", f"--db={self.host}:9001"
        return ["dqlite-demo", *addresses, f"--dir={self.dir}", *join]

    def ask(self, method, key, value=""):
        request = Request(f"http://{self.host}:8001/{key}", value.encode(), method=method)
        with urlopen(request) as answer:  # noqa: S310 - only HTTP
            text = answer.read().decode().strip()
        if text.startswith("Error") and "no rows" not in text:
            raise OSError(text)
        return None if text.startswith("Error") else text

    def write(self, key, value):
        self.ask("PUT", key, value)

    def read(self, key):
        return self.ask("GET", key)
