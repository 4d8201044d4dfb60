"""Real members of etcd on loopback behind ``raft-ref record etcd``.

Members get the flags that the command prints, and the command is told of no kill.
"""

import base64
import http.client
import json
import secrets
import shutil
import signal
import subprocess
import sys
import threading
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager, suppress
from pathlib import Path
from typing import Any, Self

from model_check.bench.etcd import EtcdLoadClient
from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.load import run_load
from raft_ref.cluster.io.local_cluster import wait_for
from raft_ref.cluster.io.loopback import HOST, free_ports
from raft_ref.cluster.io.settings import Address

FIRST, SPARES = "abc", "de"
FLAGS = (
    "--heartbeat-interval=30",
    "--election-timeout=300",
    "--snapshot-count=20",
    "--strict-reconfig-check=false",  # or a change waits until all have been connected for 5 s
)


class RecordedEtcd:
    def __init__(self, command: Sequence[str], home: Path) -> None:
        self._command, self._home = command, home
        ports = iter(free_ports(3 * len(FIRST + SPARES)))
        self._client, self._proxy, self._peer = (
            {name: next(ports) for name in FIRST + SPARES} for _ in range(3)
        )
        self._flags: dict[str, list[str]] = {}
        self.recorder: subprocess.Popen[str] | None = None
        self.running: dict[str, subprocess.Popen[bytes]] = {}
        self.acknowledged: list[str] = []

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.kill(*self.running)
        if self.recorder:
            self.recorder.kill()
            self.recorder.communicate()

    def record(self, path: Path) -> None:
        command = [sys.executable, "-m", "model_check", "record", "etcd", str(path)]
        for name in FIRST + SPARES:
            option = "--member" if name in FIRST else "--spare"
            command += [option, name, str(self._proxy[name]), str(self._peer[name])]
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        self.recorder = subprocess.Popen(command, text=True, **pipes)  # noqa: S603
        assert self.recorder.stdout.readline().startswith("recording")
        for _ in FIRST + SPARES:
            name, *flags = self.recorder.stdout.readline().split()
            self._flags.setdefault(name.removesuffix(":"), flags)

    def end_recording(self, exit_code: int = 0) -> str:
        """What the command has printed after the flags."""
        recorder, self.recorder = self.recorder, None
        recorder.terminate()
        said = recorder.communicate()[0]
        assert recorder.returncode == exit_code, said
        return said

    def start(self, *names: str) -> None:
        for name in names:
            url = f"http://{HOST}:{self._client[name]}"
            flags = [f"--listen-client-urls={url}", f"--advertise-client-urls={url}", *FLAGS]
            command = [*self._command, f"--data-dir={self._home / name}", *flags]
            with (self._home / f"{name}.log").open("ab") as log:
                self.running[name] = subprocess.Popen([*command, *self._flags[name]], stderr=log)  # noqa: S603

    def kill(self, *names: str) -> None:
        for name in names:
            self.running[name].kill()
            self.running.pop(name).wait()

    def stop(self, name: str) -> None:
        """A leader hands its leadership over first."""
        self.running[name].terminate()
        self.running[name].wait(60)
        del self.running[name]

    @contextmanager
    def paused(self, name: str) -> Iterator[None]:
        process = self.running.pop(name)
        process.send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            process.send_signal(signal.SIGCONT)
            self.running[name] = process

    def copy_directory(self, name: str) -> Path:
        return shutil.copytree(self._home / name, self._home / f"{name}.old")

    def restore_directory(self, name: str, copy: Path) -> None:
        shutil.rmtree(self._home / name)
        copy.rename(self._home / name)

    def attempt(self, name: str, path: str, **request: object) -> dict[str, Any] | None:
        connection = http.client.HTTPConnection(HOST, self._client[name], timeout=1.5)
        with suppress(OSError, http.client.HTTPException), closing(connection):
            connection.request("POST", f"/v3/{path}", json.dumps(request))
            with connection.getresponse() as response:
                return json.load(response) if response.status == 200 else None
        return None

    def ask(self, path: str, via: str | None = None, **request: object) -> dict[str, Any]:
        """A member's answer, by default the leader's. The request may take effect twice."""
        return wait_for(lambda: self.attempt(via or self.leader(), path, **request), path, 60)

    def leader(self) -> str:
        def leads(name: str) -> bool:
            status = self.attempt(name, "maintenance/status")
            return bool(status) and status.get("leader") == status["header"]["member_id"]

        return wait_for(lambda: next(filter(leads, self.running), None), "a leader", 60)

    def await_caught_up(self, *names: str) -> None:
        def applied(name: str) -> int:
            return int((self.attempt(name, "maintenance/status") or {}).get("raftAppliedIndex", 0))

        goal = int(self.ask("maintenance/status")["raftIndex"])
        wait_for(lambda: min(map(applied, names)) >= goal, f"{names} to catch up", 60)

    def put(self, count: int, via: str | None = None) -> None:
        for _ in range(count):
            key = base64.b64encode(b"secret-%d" % len(self.acknowledged)).decode()
            self.ask("kv/put", via, key=key, value=key)
            self.acknowledged.append(key)

    @contextmanager
    def writing(self) -> Iterator[None]:
        """Meanwhile, a client writes to each member."""
        done = threading.Event()

        def write(name: str) -> None:
            while not done.wait(0.02):
                key = base64.b64encode(secrets.token_bytes(8)).decode()
                if self.attempt(name, "kv/put", key=key):
                    self.acknowledged.append(key)

        with ThreadPoolExecutor(len(self.running)) as pool:
            writers = pool.map(write, [*self.running])
            try:
                yield
            finally:
                done.set()
            list(writers)  # raises their errors

    def put_many(self, count: int) -> None:
        """Writes that are not read back."""
        while count > 0:
            clients = [EtcdLoadClient(f"bulk-{n}", "x") for n in range(50)]
            with suppress(ClientError):  # the leader has changed
                count -= len(run_load(Address(HOST, self._client[self.leader()]), clients, 0.3))

    def lost(self, via: str | None = None) -> int:
        """How many acknowledged writes a linearizable read misses."""
        kept = self.ask("kv/range", via, key="AA==", range_end="AA==").get("kvs", [])
        return len(set(self.acknowledged) - {each["key"] for each in kept})

    def members(self) -> dict[str, dict[str, Any]]:
        names = {f"http://{HOST}:{port}": name for name, port in self._proxy.items()}
        listed = self.ask("cluster/member/list")["members"]
        return {names[each["peerURLs"][0]]: each for each in listed}

    def _change(self, path: str, is_done: Callable[[dict], bool], **request: object) -> None:
        def attempt() -> bool:
            self.attempt(self.leader(), f"cluster/member/{path}", **request)
            return is_done(self.members())

        wait_for(attempt, f"member {path}", 60)

    def add(self, name: str, *, is_learner: bool = True) -> None:
        """Add a member, and start it with an empty directory."""
        url = f"http://{HOST}:{self._proxy[name]}"
        self._change("add", lambda members: name in members, peerURLs=[url], isLearner=is_learner)
        self.await_caught_up(*self.running)  # it compares its flags with the list of any of them
        cluster = ",".join(f"{each}=http://{HOST}:{self._proxy[each]}" for each in self.members())
        self._flags[name] += [f"--initial-cluster={cluster}", "--initial-cluster-state=existing"]
        shutil.rmtree(self._home / name, ignore_errors=True)
        self.start(name)
        self.await_caught_up(name)

    def promote(self, name: str) -> None:
        member_id = self.members()[name]["ID"]
        self._change("promote", lambda members: not members[name].get("isLearner"), ID=member_id)

    def remove(self, name: str) -> None:
        self._change("remove", lambda members: name not in members, ID=self.members()[name]["ID"])
        if name in self.running:
            self.kill(name)

    def transfer(self, name: str) -> None:
        member_id = self.members()[name]["ID"]

        def attempt() -> bool:
            self.attempt(self.leader(), "maintenance/transfer-leadership", targetID=member_id)
            return self.leader() == name

        wait_for(attempt, f"{name} to lead", 60)

    def followers(self) -> list[str]:
        """Those that run, and are no learners."""
        voters = {name for name, each in self.members().items() if not each.get("isLearner")}
        return sorted(voters & {*self.running} - {self.leader()})
