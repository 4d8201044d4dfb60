"""Runs parts in a new virtual environment, and records their results.

Many parts leave processors idle: they wait for servers, build on one core, or end with one long
test. So the ``background`` parts, which only compute, run beside them at the lowest priority.
"""

from __future__ import annotations

import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
from pathlib import Path
from tempfile import TemporaryDirectory, TemporaryFile
from threading import Event, Lock
from typing import IO

from slow_checks.changes import clean_commit
from slow_checks.parts import PARTS, Part
from slow_checks.record import Record

_POLL_SECONDS = 0.1
_TUNING = {"OPENBLAS_NUM_THREADS": "1", "GLIBC_TUNABLES": "glibc.malloc.hugetlb=1"}
"""Saves processor time, as in ``.ci/run``. Only for the background, since huge pages would change
the memory and the speeds that other parts measure."""


def run(root: Path, parts: Sequence[Part], record: Record | None) -> bool:
    """Run ``parts``, print a line for each, and return whether all have passed."""
    with TemporaryDirectory(prefix="raft-ref-slow-") as venv:
        runner = _Runner(root, venv, record)
        extras = ",".join(sorted({"dev", *(extra for part in parts for extra in part.extras)}))
        create = shlex.join([sys.executable, "-m", "venv", venv])
        if not runner.passes(f"{create} && pip install --quiet --no-compile -e '.[{extras}]'"):
            return False
        runner.run_all(parts)
    print("\n== results", *(runner.lines[part] for part in parts), sep="\n")
    return runner.all_passed


class _Runner:
    """Runs parts with the programs of a virtual environment, and collects their results."""

    def __init__(self, root: Path, venv: str, record: Record | None) -> None:
        self._root, self._record = root, record
        path = os.pathsep.join([f"{venv}/bin", f"{venv}/toolchains/bin", os.environ["PATH"]])
        self._environment = os.environ | {"PATH": path, "RAFT_REF_TOOLCHAINS": f"{venv}/toolchains"}
        self._environment.pop("PYTHONDONTWRITEBYTECODE", None)  # or each process would compile anew
        self._interrupted, self._recording = Event(), Lock()
        self.lines: dict[Part, str] = {}
        self.all_passed = True

    def run_all(self, parts: Sequence[Part]) -> None:
        """Run the checks in a foreground and a background queue, and then the benchmarks alone."""
        checks = [part for part in parts if not part.benchmark]
        foreground = [part for part in checks if not part.background] or checks
        background = [part for part in checks if part not in foreground]
        with ThreadPoolExecutor(1) as queue:
            try:
                queued = [queue.submit(self._run_in_background, part) for part in background]
                for part in foreground:
                    self._run_in_foreground(part)
                for part, output in zip(background, queued, strict=True):
                    print(f"\n== {part.name}, in the background: {part.what}", flush=True)
                    print(output.result(), end="", flush=True)
            finally:
                self._interrupted.set()
                queue.shutdown(cancel_futures=True)
        for part in parts:
            if part.benchmark:
                self._run_in_foreground(part)

    def passes(self, command: str, *, in_venv: bool = True) -> bool:
        """Run a shell command, and return whether it has succeeded."""
        print(f"$ {command}", flush=True)
        environment = self._environment if in_venv else None
        return subprocess.call(["bash", "-c", command], cwd=self._root, env=environment) == 0

    def _run_in_foreground(self, part: Part) -> None:
        print(f"\n== {part.name}: {part.what}", flush=True)
        commit, began = self._begin(part), time.monotonic()
        steps = part.steps(self._root)
        failed = [step for step in steps if not self.passes(step, in_venv=not part.own_environment)]
        self._finish(part, commit, failed, time.monotonic() - began)

    def _run_in_background(self, part: Part) -> str:
        """Run a part at the lowest priority, and return its output.

        Its duration is its processor time per core, which is about the time that it takes alone.
        """
        commit = self._begin(part)
        with TemporaryFile("w+", errors="replace") as log:
            ends = {step: self._call_nicely(step, log) for step in part.steps(self._root)}
            failed = [step for step, (code, _) in ends.items() if code != 0]
            self._finish(part, commit, failed, sum(used for _, used in ends.values()) / _cores())
            log.seek(0)
            return log.read()

    def _call_nicely(self, command: str, log: IO[str]) -> tuple[int, float]:
        """The exit code and the processor seconds of a shell command at the lowest priority."""
        print(f"$ {command}", file=log, flush=True)
        with subprocess.Popen(
            ["nice", "-n", "19", "bash", "-c", command],
            cwd=self._root,
            env=_TUNING | self._environment,
            stdin=subprocess.DEVNULL,
            stdout=log,
            stderr=log,
        ) as process:
            while not self._interrupted.wait(_POLL_SECONDS):
                has_ended, status, usage = os.wait4(process.pid, os.WNOHANG)
                if has_ended:
                    process.returncode = os.waitstatus_to_exitcode(status)
                    return process.returncode, usage.ru_utime + usage.ru_stime
            process.send_signal(signal.SIGINT)
            with suppress(subprocess.TimeoutExpired):
                process.wait(10 * _POLL_SECONDS)
            process.kill()
        raise KeyboardInterrupt

    def _begin(self, part: Part) -> str | None:
        """Record that ``part`` has begun. Return the commit, or None if it is not recorded."""
        if self._record is None:
            return None
        with self._recording:
            if commit := clean_commit(self._root, "HEAD"):
                self._record.write(part.name, commit, "unfinished")
            else:
                print(f"{part.name} is not recorded: the working tree is not a clean commit.")
        return commit

    def _finish(self, part: Part, commit: str | None, failed: list[str], seconds: float) -> None:
        """Record the result of ``part``, in which the steps ``failed`` have failed."""
        minutes = seconds / 60
        result = f"FAILED: {failed[0]}" if failed else "passed"
        with self._recording:
            if self._record and commit and clean_commit(self._root, commit):
                self._record.write(part.name, commit, "failed" if failed else "passed", minutes)
                if part.estimate is not None and not failed:
                    result += f" (this replaces its estimate in {PARTS})"
            elif self._record:
                reason = "files changed meanwhile" if commit else "no clean commit"
                result += f" (not recorded: {reason})"
            self.lines[part] = f"{part.name:18}{minutes:5.1f} min  {result}"
            self.all_passed &= not failed


def _cores() -> int:
    """The number of processors that this process may use."""
    return len(os.sched_getaffinity(0)) if sys.platform == "linux" else os.cpu_count() or 1
