"""Starts, kills and queries a cluster of real server processes on this machine, over loopback.

The demo, the benchmarks and the fault-injection tests all use it. A `LocalCluster` gives each
server a directory with its settings (`local_settings`), and a `Member` controls one server's
process.
"""

import json
import os
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterable
from dataclasses import replace
from functools import partial
from pathlib import Path
from types import MappingProxyType
from typing import Self

from raft_ref.cluster.io.admin import Admin
from raft_ref.cluster.io.client import Client, ClientError
from raft_ref.cluster.io.local_settings import (
    LOG,
    SETTINGS,
    Links,
    require_unused,
    write_founder_settings,
    write_settings,
)
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.secret import read_password
from raft_ref.cluster.io.server_process import PARENT, ServiceError
from raft_ref.cluster.io.settings import (
    Address,
    Options,
    Settings,
    SettingsError,
    check_limits,
    read_settings,
)
from raft_ref.cluster.server.timers import Seconds
from raft_ref.support.documents import read_toml
from raft_ref.support.systems import require
from raft_ref.types import NodeId

POLL_TIMEOUT: Seconds = 1.0
"""How long to wait for a reply to ``INFO``, if the server will be asked again."""
FOLLOWERS_TIMEOUT: Seconds = 10.0
"""How long to wait for the other servers once a majority has elected a leader."""


class Member:
    """One server of a local cluster."""

    def __init__(self, path: Path, options: Options = MappingProxyType({})) -> None:
        self.path = path
        self.settings: Settings = read_settings(path, options)
        self._options = [f"--{name}={value}" for name, value in options.items()]
        self.launch: Callable[..., subprocess.Popen[bytes]] = subprocess.Popen
        """Starts its process."""
        self._process: subprocess.Popen[bytes] | None = None
        self._is_suspended = False

    @property
    def number(self) -> NodeId:
        """The number of the server."""
        return self.settings.config.id

    @property
    def address(self) -> Address:
        """The address on which it listens for other servers."""
        return self.settings.servers[self.number]

    def __str__(self) -> str:
        return f"S{self.number}"

    @property
    def pid(self) -> int | None:
        """The ID of its process; None if it does not run."""
        return self._process.pid if self.is_running and self._process else None

    @property
    def is_running(self) -> bool:
        """Whether its process runs."""
        return self._process is not None and self._process.poll() is None

    @property
    def is_active(self) -> bool:
        """Whether its process runs, and `signal` has not suspended it."""
        return self.is_running and not self._is_suspended

    def start(self) -> None:
        """Start the process, unless it runs. It stops when this process ends."""
        if self.is_running:
            return
        self._is_suspended = False
        with open(self.path.parent / LOG, "ab", opener=partial(os.open, mode=0o600)) as log:
            # In a session of its own, it does not get Ctrl-C: this process does, and then stops it.
            self._process = self.launch(
                [sys.executable, "-m", "raft_ref.cluster", str(self.path), *self._options],
                env=os.environ | {PARENT: str(os.getpid())},
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )

    def signal(self, number: signal.Signals) -> None:
        """Send a signal, such as SIGKILL, SIGSTOP or SIGCONT."""
        if self._process is not None and self.is_running:
            self._process.send_signal(number)
            if number in (signal.SIGSTOP, signal.SIGCONT):
                self._is_suspended = number == signal.SIGSTOP

    def kill(self) -> None:
        """End the process at once (``kill -9``)."""
        self.signal(signal.SIGKILL)
        self.wait()

    def ask_to_stop(self) -> None:
        """Send SIGTERM, also to a suspended process. A second one could interrupt its shutdown."""
        self.signal(signal.SIGCONT)
        self.signal(signal.SIGTERM)

    def stop(self) -> None:
        """Ask the process to stop, and wait until it has ended."""
        self.ask_to_stop()
        self.wait_or_kill()

    def wait_or_kill(self) -> None:
        """Wait until the process has ended; kill it if that takes more than 10 seconds."""
        try:
            self.wait()
        except subprocess.TimeoutExpired:
            self.kill()

    def wait(self) -> int | None:
        """Wait up to 10 seconds; returns the exit code, or None if it was never started."""
        return None if self._process is None else self._process.wait(10)

    def connect(self, timeout: Seconds = 10.0) -> Client:
        """Connect a client to this server. Raises `ClientError`."""
        file = self.settings.password
        password = None if file is None else read_password(file)
        return Client(self.settings.client, timeout, password=password)

    def info(self, timeout: Seconds | None = None) -> dict[str, str] | None:
        """The fields of its reply to ``INFO``; None if it does not reply in time.

        By default, an active server has 10 seconds, since it may only be slow.
        """
        if timeout is None:
            timeout = 10.0 if self.is_active else POLL_TIMEOUT
        try:
            with self.connect(timeout) as client:
                return client.info()
        except ClientError:
            return None

    def last_log_message(self) -> str:
        """The problem or the event in the last line of its log."""
        log = self.path.parent / LOG
        lines = log.read_text("utf-8", "replace").splitlines() if log.exists() else []
        if not lines:
            return "its log is empty"
        try:
            line = json.loads(lines[-1])
            return str(line.get("problem", line["event"]))
        except ValueError, TypeError, KeyError:
            return lines[-1]


def number_of_founders(directory: Path, options: Options) -> int | None:
    """The number of servers that founded the cluster in a directory; None if none of them is there.

    Raises:
        SettingsError: if the settings of a server cannot be read.
    """
    found = (
        read_settings(each, options) for each in sorted(directory.glob(f"server-*/{SETTINGS}"))
    )
    return next((len(each.servers) for each in found if not each.joins), None)


class LocalCluster:
    """The servers of a cluster, each with a directory of its own.

    The first time, the settings of all servers are written. ``links`` has addresses at which one
    server reaches another, if these are not the addresses on which the others listen. ``trace`` is
    whether the servers write traces, and ``is_trace_limited`` whether these end at the usual size.
    ``options`` are passed to all servers on their command line. ``more`` is text for the end of the
    settings, such as a table ``[snapshots]``.

    Raises:
        SettingsError: if the directory holds a cluster of another size, or cannot be used.
    """

    def __init__(
        self,
        directory: Path,
        servers: int,
        links: Links | None = None,
        *,
        trace: bool = True,
        is_trace_limited: bool = True,
        options: Options = MappingProxyType({}),
        more: str = "",
    ) -> None:
        require("cluster")
        self.directory = directory
        paths = [directory / f"server-{number}" / SETTINGS for number in range(1, servers + 1)]
        if not any(directory.glob(f"server-*/{SETTINGS}")):
            require_unused(directory, paths)
            check_limits(options)
            limit = {} if is_trace_limited else {"max_trace_bytes": 0}
            write_founder_settings(paths, links or {}, {"trace": trace, **limit}, more)
        self._options = options
        self.members: dict[NodeId, Member] = {}
        """All servers that have a directory, also those that were removed."""
        found = self.discover()
        # Once a server has joined, the directories need no longer match the first size.
        has_grown = any(member.settings.joins for member in found)
        if not has_grown and {member.path for member in found} != set(paths):
            raise SettingsError(
                f"{directory} holds a cluster of {len(found)} servers, not {servers}"
            )

    @classmethod
    def in_directory(cls, directory: Path) -> Self:
        """The cluster that a directory holds. Raises `SettingsError` if there is none."""
        count = len([*directory.glob(f"server-*/{SETTINGS}")])
        if not count:
            raise SettingsError(f"{directory} holds no cluster: it has no server-N/{SETTINGS}")
        return cls(directory, count)

    def discover(self) -> list[Member]:
        """Take up the servers whose settings were written since; returns these."""
        known = {member.path for member in self.members.values()}
        paths = set(self.directory.glob(f"server-*/{SETTINGS}")) - known
        new = sorted((Member(path, self._options) for path in paths), key=lambda each: each.number)
        self.members = self.members | {member.number: member for member in new}
        return new

    def admin(self, timeout: Seconds = 15.0) -> Admin:
        """An operator's client. Raises `SettingsError`."""
        settings = self.members[max(self.members)].settings
        servers = {number: each.address for number, each in self.members.items()}
        return Admin(replace(settings, servers=servers), timeout)

    def new_member(
        self,
        number: NodeId | None = None,
        address: Address | None = None,
        links: Links | None = None,
        beside: Iterable[Member] = (),
    ) -> Member:
        """Write the settings of a server that joins, like those of the last one.

        It is neither started nor added. By default it gets the next number, and a free port. Its
        settings name the servers ``beside`` it, by default all.

        Raises:
            SettingsError: if they cannot be written.
        """
        model = self.members[max(self.members)]
        (port, client) = self.unused_ports(2)
        number = model.number + 1 if number is None else number
        path = self.directory / f"server-{number}" / SETTINGS
        if path.exists():
            raise SettingsError(f"{path} exists: choose another number")
        reached = {
            each.number: (links or {}).get((number, each.number), each.address)
            for each in beside or self.members.values()
        }
        content = read_toml(model.path)
        content.pop("metrics", None)
        content |= {"id": number, "join": True, "directory": ".", "client": f"{HOST}:{client}"}
        content["servers"] = reached | {number: address or Address(HOST, port)}
        write_settings(path, content)
        self.discover()
        return self.members[number]

    def unused_ports(self, count: int) -> list[int]:
        """Ports that are free, and not those of a server that is only down."""
        used = [(each.address, each.settings.client) for each in self.members.values()]
        # Draw again until no port is that of a member.
        while {address.port for both in used for address in both} & {*(ports := free_ports(count))}:
            pass
        return ports

    @property
    def traces(self) -> list[Path]:
        """The trace files of all servers."""
        return [member.settings.trace_path for member in self.members.values()]

    @property
    def addresses(self) -> list[Address]:
        """The addresses of all servers for clients."""
        return [member.settings.client for member in self.members.values()]

    def start(self) -> None:
        """Start all servers."""
        for member in self.members.values():
            member.start()

    def stop(self) -> None:
        """Stop all servers, also suspended ones."""
        for member in self.members.values():
            member.ask_to_stop()
        for member in self.members.values():
            member.wait_or_kill()

    def __enter__(self) -> Self:
        """Start all servers, which run while the context lasts."""
        try:
            self.start()
        except BaseException:
            self.stop()
            raise
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def leader(self) -> Member | None:
        """The leader of the latest term, as far as the servers report one."""
        infos = {number: member.info(POLL_TIMEOUT) for number, member in self.members.items()}
        terms = {
            number: int(info["term"])
            for number, info in infos.items()
            if info is not None and info["role"] == "leader"
        }
        return self.members[max(terms, key=lambda each: terms[each])] if terms else None

    def wait_for_leader(self, within: Seconds = 30.0) -> Member:
        """The leader, as soon as there is one and all active servers follow it.

        A majority can elect a leader while another server is still starting. That server may also
        be cut off, so the wait for it ends after `FOLLOWERS_TIMEOUT`, without an error.

        Raises:
            TimeoutError: if there is none ``within`` this many seconds.
            ServiceError: if no server runs any more.
        """
        end = time.monotonic() + within

        def followed_leader() -> Member | None:
            nonlocal end
            self.require_any()
            if (leader := self.leader()) is None:
                return None
            end = min(end, time.monotonic() + FOLLOWERS_TIMEOUT)
            return leader if self._all_follow(leader) or time.monotonic() >= end else None

        return wait_for(followed_leader, "a leader", within)

    def _all_follow(self, leader: Member) -> bool:
        """Whether all active servers in the configuration of ``leader`` report it as the leader."""
        if (info := leader.info(POLL_TIMEOUT)) is None:
            return False
        listed = f"{info['voters']} {info['learners']}".split()
        return all(
            (member.info(POLL_TIMEOUT) or {}).get("leader") == str(leader.number)
            for number, member in self.members.items()
            if member.is_active and str(number) in listed
        )

    def require_any(self) -> None:
        """Check that at least one server runs.

        Raises:
            ServiceError: if none does; with the last line in the log of the first one.
        """
        members = list(self.members.values())
        if not any(member.is_running for member in members):
            raise ServiceError(f"no server runs: {members[0].last_log_message()}")


def wait_for[T](poll: Callable[[], T | None], what: str, within: Seconds = 30.0) -> T:
    """Call ``poll`` until it returns a true value, and return that. Raises `TimeoutError`."""
    end = time.monotonic() + within
    while not (found := poll()):
        if time.monotonic() > end:
            raise TimeoutError(f"waited {within:g} s in vain for {what}")
        time.sleep(0.05)
    return found
