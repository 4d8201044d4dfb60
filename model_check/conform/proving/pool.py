"""Runs a worker for each size of cluster, several at once, and returns their results in order.

A *worker* is a process of the user's Python in which the prover runs the adapter's code.
"""

import json
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import asdict
from pathlib import Path
from typing import IO, cast

import msgspec

from model_check.building.processes import kill_group
from model_check.conform.proving.launch import PythonLaunch, program_arguments
from model_check.conform.proving.messages import WorkerFailure, WorkerRequest, WorkerResult
from model_check.support.deadline import Deadline, interrupts_deferred
from raft_ref.entry import PROVER

SYMBOLIC_SLOWDOWN = 6
"""How many step timeouts one call of the user's code may take, including the solver's work."""
HUNG_SECONDS = 3_600.0
"""The wait after which a worker counts as hung, unless the user has set a budget."""
_POLL_SECONDS = 0.02
_KEPT_OUTPUT = 4000
"""The characters of a crashed worker's output that the answer quotes."""


class WorkerPool(ExitStack):
    """The workers for some ``sizes``, of which at most ``count`` run at once, the smallest first.

    Their files are in ``scratch``. Closing the pool kills them.
    """

    def __init__(
        self,
        launch: PythonLaunch,
        sizes: Sequence[int],
        options: Mapping[str, str],
        *,
        count: int,
        step_timeout: float,
        scratch: Path,
    ) -> None:
        super().__init__()
        self._launch = launch
        self._waiting = sorted(sizes)
        self._options = options
        self._count = count
        self._step_timeout = step_timeout
        self._scratch = scratch
        self._processes: dict[int, subprocess.Popen[bytes]] = {}
        self._hung: set[int] = set()

    def early_result(self, servers: int, deadline: Deadline) -> WorkerResult | None:
        """Start only the worker for this many ``servers``, and wait for the end of its survey.
        Return its result if it ends before that. Otherwise it waits for a call of `result`."""
        self._start(servers)
        process, surveyed = self._processes[servers], self._file(servers, "surveyed")
        if not _waited(lambda: surveyed.exists() or process.poll() is not None, deadline):
            _end(process)
            self._hung.add(servers)
        return None if surveyed.exists() else self._result_of(servers)

    def result(self, servers: int, deadline: Deadline) -> WorkerResult:
        """Return the result for this many ``servers``. Further workers start only during this call.

        Raises:
            KeyboardInterrupt: at Ctrl-C, or at the ``deadline``.
        """

        def has_ended() -> bool:
            running = sum(process.poll() is None for process in self._processes.values())
            if servers in self._processes and self._processes[servers].poll() is not None:
                return True
            if self._waiting and running < self._count:
                self._start(self._waiting[0])
            for process in self._processes.values():
                cast(IO[bytes], process.stdin).close()
            return False

        if not _waited(has_ended, deadline):
            self._hung.add(servers)
        return self._result_of(servers)

    def _result_of(self, servers: int) -> WorkerResult:
        if servers in self._hung:
            reason = f"the proof has not ended in {HUNG_SECONDS / 60:g} minutes"
            remedy = "Give it a larger budget, or fewer servers."
            return WorkerResult(
                failure=WorkerFailure(reason=reason, remedy=remedy, is_overdue=True)
            )
        exit_code = self._processes[servers].returncode
        file = self._file(servers, "result")
        if exit_code == 0 and file.exists():
            return msgspec.convert(json.loads(file.read_bytes()), WorkerResult)
        output = self._file(servers, "output").read_text("utf-8", "replace")
        return WorkerResult(failure=_crash(exit_code, output[:_KEPT_OUTPUT]))

    def _file(self, servers: int, kind: str) -> Path:
        return self._scratch / f"{kind}-{servers}"

    def _start(self, servers: int) -> None:
        self._waiting.remove(servers)
        launch = self._launch
        # The user's environment may lack the solver, so ours comes last.
        packages = [entry for entry in sys.path if entry.endswith("-packages")]
        request = WorkerRequest(
            arguments=program_arguments(launch.words),
            path=[*dict.fromkeys([*launch.path, *packages])],
            servers=servers,
            options={**self._options},
            constants=launch.constants,
            step_seconds=SYMBOLIC_SLOWDOWN * self._step_timeout,
            result_file=str(self._file(servers, "result")),
            survey_file=str(self._file(servers, "surveyed")),
        )
        request_file = self._file(servers, "request")
        request_file.write_text(json.dumps(asdict(request)), "ascii")
        flags = "-B", "-P", *["-O"] * launch.optimize
        with self._file(servers, "output").open("wb") as output, interrupts_deferred():
            process = subprocess.Popen(  # noqa: S603 - the user's interpreter
                [launch.executable, *flags, PROVER, request_file],
                cwd=launch.directory,
                env=launch.environment | {"PYTHONHASHSEED": "0"},
                stdin=subprocess.PIPE,
                stdout=output,
                stderr=output,
                process_group=0,  # so that Ctrl-C reaches only raft-ref
            )
            self.callback(_end, process)
        self._processes[servers] = process


def _waited(condition: Callable[[], bool], deadline: Deadline) -> bool:
    """Wait for ``condition``. Return False if that takes so long that a worker must be hung."""
    start = time.monotonic()
    while not condition():
        deadline.check()
        if deadline.left is None and time.monotonic() - start >= HUNG_SECONDS:
            return False
        time.sleep(_POLL_SECONDS)
    return True


def _end(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:  # afterwards, another group may have its id
        kill_group(process)
    cast(IO[bytes], process.stdin).close()
    process.wait()


def _crash(exit_code: int, output: str) -> WorkerFailure:
    """Return the failure of a worker that has ended without a result."""
    ending = f"has exited with code {exit_code}"
    remedy = "If your code does not end the process, please report this with the details."
    if exit_code < 0:
        ending = f"was killed by signal {-exit_code} ({signal.strsignal(-exit_code)})"
    if exit_code == -signal.SIGKILL:
        remedy = "It may have run out of memory: try it with one worker."
    return WorkerFailure(reason=f"the prover's process {ending}", remedy=remedy, output=output)
