"""Runs tests in a copy of the project, which may have a fault."""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event

import psutil
import pytest

from tests.mutation import plugin
from tests.mutation.faults import Fault
from tests.mutation.packages import COMPILED
from tests.support.processor_time import LIMIT

PATIENCE = 180
"""Seconds after which a test counts as one that never ends. The tests take a minute at most."""
MOST_MEMORY = 4 << 30
"""Bytes above which a test counts as one that never ends."""

_NOT_COPIED = shutil.ignore_patterns(".*", "node_modules")
_COMPILED_FILES = ("*.nbi", "*.nbc", "raft-ref-*")
_POLL_INTERVAL = 0.2

interrupted = Event()
"""Set to end the tests of all threads."""


class CannotMeasure(Exception):
    """The tests fail without a fault, or cannot be run."""


@dataclass(frozen=True)
class Workspace:
    """A copy of the project."""

    root: Path

    @contextmanager
    def copy(self, fault: Fault | None = None) -> Iterator[Workspace]:
        """A temporary copy of this one. It keeps what was compiled, unless ``fault`` changes it."""
        with TemporaryDirectory(prefix="raft-ref-mutation-") as directory:
            copy = Workspace(Path(directory, "project"))
            shutil.copytree(self.root, copy.root, ignore=_NOT_COPIED)
            if fault is not None:
                copy._plant(fault)
            yield copy

    def _plant(self, fault: Fault) -> None:
        path = self.root / fault.change.file
        path.write_text(fault.applied_to(path.read_text("utf-8")), "utf-8")
        # Python does not notice an edit within a second that keeps the size. Numba does not notice
        # an edit in the file of a function that it has inlined.
        stale = list(path.parent.glob(f"__pycache__/{path.stem}.*.pyc"))
        if fault.change.file.startswith(COMPILED):
            stale += [each for pattern in _COMPILED_FILES for each in self.root.rglob(pattern)]
        for each in stale:
            each.unlink()

    def first_failure(self, tests: Sequence[str]) -> str | None:
        """The first of ``tests`` that fails, crashes or never ends; None if they all pass."""
        named = dict.fromkeys(test.split("::")[0] for test in tests)
        files = [file for file in named if (self.root / file).exists()]
        if not files:
            return None
        with TemporaryDirectory() as name:
            directory = Path(name)
            (directory / plugin.CHOSEN).write_text(json.dumps(list(tests)), "utf-8")
            started = directory / plugin.STARTED
            started.touch()
            arguments = ["-x", f"--chosen-in={directory}", *files]
            with self.pytest(*arguments, f"--basetemp={directory / 'tmp'}") as process:
                code = _wait(process, started)
            if code in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
                return None
            last = started.read_text("utf-8").splitlines()[-1:]
        if not last:  # the fault breaks an import of pytest's configuration
            return tests[0]
        return next((test for test in tests if test.startswith(f"{last[0]}::")), last[0])

    @contextmanager
    def pytest(self, *arguments: str) -> Iterator[psutil.Popen]:
        """Start pytest. It and its descendants end with the context."""
        environment = os.environ | {"PYTHONPATH": str(self.root)}
        for name in ("NUMBA_CACHE_DIR", "PYTHONDONTWRITEBYTECODE", "HYPOTHESIS_PROFILE", LIMIT):
            environment.pop(name, None)
        command = [sys.executable, "-m", "pytest", "-q", "--tb=no", "-p", plugin.__name__]
        process = psutil.Popen(
            [*command, *arguments],
            cwd=self.root,
            env=environment,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            start_new_session=True,  # Ctrl-C must not look like a test that fails
        )
        try:
            yield process
        finally:
            for each in _family(process):
                with suppress(psutil.NoSuchProcess):
                    each.kill()
            process.wait()


def _wait(process: psutil.Popen, progress: Path) -> int | None:
    """The exit code, or None if one test takes too much time or memory."""
    while time.time() - progress.stat().st_mtime < PATIENCE and _memory(process) < MOST_MEMORY:
        if interrupted.is_set():
            raise KeyboardInterrupt
        with suppress(psutil.TimeoutExpired):
            return process.wait(_POLL_INTERVAL)
    return None


def _family(process: psutil.Process) -> list[psutil.Process]:
    with suppress(psutil.NoSuchProcess):
        return [process, *process.children(recursive=True)]
    return []


def _memory(process: psutil.Process) -> int:
    with suppress(psutil.NoSuchProcess):
        return int(process.memory_info().rss)
    return 0
