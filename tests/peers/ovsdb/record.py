"""Runs a cluster of three ``ovsdb-server`` processes and keeps what they log, for `convert.py`.

``record.py DIRECTORY STEP ...`` does the steps in their order; each is a method of `Cluster`. When
server ``a`` starts, its database file, which has its Raft log, is copied as ``a-0.db``, the next
time as ``a-1.db``. Its log from there on is ``a-0.log``, ``a-1.log``.
"""

from __future__ import annotations

import argparse
import json
import random
import shutil
import socket
import subprocess
import time
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass, field
from pathlib import Path

SERVERS = ("a", "b", "c")
DATABASE = "Trace"
SCHEMA = {
    "name": DATABASE,
    "version": "1.0.0",
    "tables": {"Entry": {"columns": {"value": {"type": "integer"}}, "isRoot": True}},
}
TIMEOUT = 30
"""Seconds to wait for a leader or an answer. An election takes one or two."""


def run(*command: str | Path) -> str:
    """Run a program to its end, and return its output."""
    return subprocess.run(command, check=True, capture_output=True, text=True).stdout  # noqa: S603


def free_addresses(count: int) -> list[str]:
    """Addresses of this machine at which no program listens."""
    sockets = [socket.create_server(("127.0.0.1", 0)) for _ in range(count)]
    ports = [each.getsockname()[1] for each in sockets]
    for each in sockets:
        each.close()
    return [f"tcp:127.0.0.1:{port}" for port in ports]


@dataclass
class Cluster:
    """Three servers that have joined one another."""

    directory: Path
    random: random.Random
    """Chooses the server to which a client writes."""
    running: dict[str, subprocess.Popen[bytes]] = field(default_factory=dict)
    starts: dict[str, int] = field(default_factory=lambda: dict.fromkeys(SERVERS, 0))
    """By server: how many times it has started since the recording began."""
    written: int = 0
    addresses: dict[str, str] = field(default_factory=dict)
    """Those of the current members."""

    def create(self, election_timer: int) -> None:
        """Let the servers join one another, which is not part of the recording.

        A server waits for a leader for ``election_timer`` milliseconds, and up to 1000 more.
        """
        schema = self.directory / "schema"
        schema.write_text(json.dumps(SCHEMA))
        first, *others = free_addresses(len(SERVERS))
        self.addresses = dict(zip(SERVERS, (first, *others), strict=True))
        timer = f"--election-timer={election_timer}"
        run("ovsdb-tool", timer, "create-cluster", self._database("a"), schema, first)
        for server, address in zip(SERVERS[1:], others, strict=True):
            run("ovsdb-tool", "join-cluster", self._database(server), DATABASE, address, first)
        for server in SERVERS:
            self._start(server, self.directory / f"{server}-joining.log")
            self._client(server, "wait", DATABASE, "connected")

    def start(self, server: str) -> None:
        """Start a server with the state that is on its disk."""
        files = self.directory / f"{server}-{self.starts[server]}"
        self.starts[server] += 1
        shutil.copyfile(self._database(server), files.with_suffix(".db"))
        self._start(server, files.with_suffix(".log"))

    def stop(self) -> None:
        """Kill all servers."""
        for server in tuple(self.running):
            self._kill(server)

    def write(self) -> None:
        """Insert a row at any server, which passes it on to the leader."""
        server = self.random.choice(sorted(self.running))
        self.written += 1
        row = {"op": "insert", "table": "Entry", "row": {"value": self.written}}
        self._client(server, "wait", DATABASE, "connected")
        self._client(server, "transact", json.dumps([DATABASE, row]))

    def load(self) -> None:
        """Insert 50 rows, several at the same time."""
        with ThreadPoolExecutor(max_workers=10) as clients:
            for inserted in [clients.submit(self.write) for _ in range(50)]:
                inserted.result()

    def kill(self) -> None:
        """Kill the leader, and wait for the next one."""
        self._kill(self._leader())
        self._leader()

    def restart(self) -> None:
        """Start the servers that were killed."""
        for server in self.addresses:
            if server not in self.running:
                self.start(server)
                self._client(server, "wait", DATABASE, "connected")

    def transfer(self) -> None:
        """Let the leader pass its leadership on."""
        leader = self._leader()
        self._control(leader, "cluster/failure-test", "transfer-leadership")
        while self._leader() == leader:
            time.sleep(0.01)

    def compact(self) -> None:
        """Let every server replace its log by a snapshot. The leader first passes leadership on."""
        for server in self.running:
            self._control(server, "ovsdb-server/compact")

    def join(self) -> None:
        """Let a new server join."""
        server, (address,) = chr(ord(max(self.starts)) + 1), free_addresses(1)
        others = self.addresses.values()
        run("ovsdb-tool", "join-cluster", self._database(server), DATABASE, address, *others)
        self.addresses[server], self.starts[server] = address, 0
        self.start(server)
        self._client(server, "wait", DATABASE, "connected")

    def leave(self) -> None:
        """Let a follower leave."""
        self._remove(min(self.running.keys() - {self._leader()}))

    def resign(self) -> None:
        """Let the leader leave. It first passes its leadership on."""
        self._remove(self._leader())

    def _remove(self, server: str) -> None:
        self._control(server, "cluster/leave", DATABASE)
        self._client(server, "wait", DATABASE, "removed")
        self._kill(server)
        del self.addresses[server]

    def _database(self, server: str) -> Path:
        return self.directory / f"{server}.db"

    def _start(self, server: str, log: Path) -> None:
        control = self.directory / f"{server}.control"
        command = [
            "ovsdb-server",
            f"--remote=punix:{self.directory / server}.client",
            f"--unixctl={control}",
            f"--log-file={log}",
            *("-vconsole:off", "-vsyslog:off", "-vraft:file:dbg", "-vjsonrpc:file:dbg"),
            str(self._database(server)),
        ]
        process = subprocess.Popen(command, stderr=subprocess.DEVNULL)  # noqa: S603
        self.running[server] = process
        while not control.exists():
            if process.poll() is not None:
                raise RuntimeError(f"ovsdb-server does not start; see {log}")
            time.sleep(0.01)
        self._control(server, "vlog/disable-rate-limit")

    def _kill(self, server: str) -> None:
        process = self.running.pop(server)
        process.kill()
        process.wait()
        for kind in ("client", "control"):
            (self.directory / f"{server}.{kind}").unlink(missing_ok=True)

    def _leader(self) -> str:
        deadline = time.monotonic() + TIMEOUT
        while time.monotonic() < deadline:
            for server in self.running:
                if "\nRole: leader\n" in self._control(server, "cluster/status", DATABASE):
                    return server
            time.sleep(0.05)
        raise TimeoutError(f"no leader in {TIMEOUT} s; {len(self.running)} servers run")

    def _client(self, server: str, command: str, *arguments: str) -> None:
        remote = f"unix:{self.directory / server}.client"
        run("ovsdb-client", f"--timeout={TIMEOUT}", command, remote, *arguments)

    def _control(self, server: str, *command: str) -> str:
        return run("ovs-appctl", "-t", self.directory / f"{server}.control", *command)


def main() -> None:
    """Record a run."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("directory", type=Path, help="a new directory for the files")
    steps = ("write", "load", "kill", "restart", "transfer", "compact", "join", "leave", "resign")
    parser.add_argument("steps", nargs="+", choices=steps, metavar="STEP", help=", ".join(steps))
    parser.add_argument("--seed", type=int, default=0, help="chooses the servers to write to")
    hasty = "let the first server start an election soon after the others have started"
    parser.add_argument("--hasty", action="store_true", help=hasty)
    arguments = parser.parse_args()
    if shutil.which("ovsdb-server") is None:
        parser.error("ovsdb-server is not installed; it is in Debian's openvswitch-common")
    if arguments.directory.exists():
        parser.error(f"{arguments.directory} exists; name a new directory")
    arguments.directory.mkdir()
    cluster = Cluster(arguments.directory.absolute(), random.Random(arguments.seed))  # noqa: S311
    try:
        cluster.create(election_timer=2000 if arguments.hasty else 1000)
        if not arguments.hasty:
            cluster.transfer()  # an election, in which all servers vote
        cluster.stop()  # so the recording begins with files, and without messages on their way
        cluster.start("a")
        time.sleep(1.3 if arguments.hasty else 0)
        cluster.start("b")
        cluster.start("c")
        for step in arguments.steps:
            getattr(cluster, step)()
    finally:
        cluster.stop()


if __name__ == "__main__":
    main()
