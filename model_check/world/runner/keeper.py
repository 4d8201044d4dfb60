"""Starts many runs of the world from one process behind the `wall`, the *keeper*.

The runs of a keeper share what does not depend on their seeds: the description of the adapter, and
the Python process that has loaded a program's adapter. The world's ``keeper.go`` is the other side.

The first run is described by the keeper's own variables. Each further one is a request on a socket,
which brings open files, since the wall allows only the paths of the first. The keeper answers with
the run's exit code. If it ends instead, its own code counts.
"""

import atexit
import os
import shutil
import socket
import subprocess
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from threading import Lock
from typing import BinaryIO

from model_check.building.processes import kill_group
from model_check.world.runner.wall import behind_wall, scratch_directory
from raft_ref.support.scratch import delete_unclaimed

_LASTING = "kept", "lock", "start"
"""The entries of the scratch directory that outlast a run."""
_MOST_IDLE = 2
"""The number of keepers that wait in one process: enough for a Raft and its base."""
_FIRST_DESCRIPTOR = 3
_PATIENCE = 5
"""The seconds for which a keeper may tidy up before it is killed."""

type Launch = Callable[[Mapping[str, str], Path, Sequence[int]], subprocess.Popen[bytes]]
"""Starts a process with further variables, a default directory, and descriptors to inherit."""


class Keeper:
    """A keeper, whose process begins with its first run."""

    def __init__(self) -> None:
        self._stack = ExitStack()
        self._scratch = self._stack.enter_context(scratch_directory())
        self._socket, self._its_socket = map(
            self._stack.enter_context, socket.socketpair(type=socket.SOCK_SEQPACKET)
        )
        self._process: subprocess.Popen[bytes] | None = None
        self.returncode: int | None = None
        """The exit code of the latest run; None until `wait` has seen its end."""

    def start(
        self,
        launch: Launch,
        variables: Mapping[str, str],
        records: Mapping[str, Path],
        output: BinaryIO,
        writable: Sequence[Path],
    ) -> None:
        """Begin a run. ``records`` has the files that it writes, by their variables."""
        self.returncode = None
        variables = {**variables, "RAFT_REF_LAB_SCRATCH": str(self._scratch)}
        if self._process:
            self._request(variables, records, output)
            return
        (directory := self._scratch / "start").mkdir()
        with self._its_socket:
            number = self._its_socket.fileno()
            variables |= {name: str(path) for name, path in records.items()}
            variables |= {"RAFT_REF_LAB_KEEPER": str(number)}
            self._process = behind_wall(
                (self._scratch, *records.values(), *writable),
                lambda: launch(variables, directory, [number]),
            )

    def _request(
        self, variables: Mapping[str, str], records: Mapping[str, Path], output: BinaryIO
    ) -> None:
        numbers = enumerate(records, start=_FIRST_DESCRIPTOR)
        variables = {**variables, **{name: f"/dev/fd/{number}" for number, name in numbers}}
        request = os.fsencode("\0".join(map("=".join, variables.items())))
        # If the keeper has been killed, `wait` says so.
        with ExitStack() as stack, suppress(ConnectionError):
            files = [stack.enter_context(path.open("r+b")) for path in records.values()]
            socket.send_fds(self._socket, [request], [it.fileno() for it in (output, *files)])

    def wait(self) -> int:
        """Wait for the end of the run, and return its exit code."""
        assert self._process
        answer = b""
        with suppress(OSError):
            answer = self._socket.recv(64)
        self.returncode = int(answer) if answer else self._process.wait()
        return self.returncode

    def send_signal(self, number: int) -> None:
        """Send a signal to the keeper, with which its run ends."""
        assert self._process
        self._process.send_signal(number)

    @property
    def is_ready(self) -> bool:
        """Whether it can make a further run. After a failure, what it keeps may be broken."""
        return self.returncode == 0 and bool(self._process and self._process.poll() is None)

    def tidy_up(self) -> None:
        """Delete the files that a run has left."""
        for path in self._scratch.iterdir():
            if path.name in _LASTING:
                continue
            if path.is_dir():
                shutil.rmtree(path, ignore_errors=True)
            else:
                path.unlink()

    def close(self) -> None:
        """End all its processes, and delete its files."""
        with self._stack:
            if not self._process:
                return
            # Its children's processor time counts only if it has waited for them.
            if self.is_ready:
                self._socket.shutdown(socket.SHUT_WR)
                with suppress(subprocess.TimeoutExpired):
                    self._process.wait(_PATIENCE)
            kill_group(self._process)
            self._process.wait()


_idle: list[tuple[object, Keeper]] = []
"""The keepers without a run, the most recently used last."""
_lock = Lock()


@contextmanager
def keeper_for(key: object) -> Iterator[Keeper]:
    """Provide a keeper for one run: one that has made a run with an equal ``key``, or a new one."""
    with _lock:
        found = next((it for it in _idle if it[0] == key), None)
        if found:
            _idle.remove(found)
    if found and not found[1].is_ready:
        found[1].close()
        found = None
    keeper = found[1] if found else Keeper()
    with ExitStack() as stack:
        stack.callback(keeper.close)
        yield keeper
        if keeper.is_ready:
            keeper.tidy_up()
            stack.pop_all()
            with _lock:
                _idle.append((key, keeper))
    _close_oldest(_MOST_IDLE)


def _close_oldest(spared: int) -> None:
    with _lock:
        while len(_idle) > spared:
            _idle.pop(0)[1].close()


def close_keepers() -> None:
    """End the idle keepers of this process, and delete the files of those of killed workers."""
    _close_oldest(0)
    delete_unclaimed()


atexit.register(_close_oldest, 0)
