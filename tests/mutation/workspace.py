"""Runs tests in a copy of the project, which may have a fault."""

from __future__ import annotations

import json
import os
import re
import shutil
from collections.abc import Collection, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from contextlib import AbstractContextManager, contextmanager, suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory
from threading import Event
from typing import NamedTuple

import psutil
import pytest

from tests.known_answers.answers import RECORD
from tests.mutation import plugin
from tests.mutation.faults import Fault
from tests.mutation.forking import Fork, import_libraries
from tests.mutation.packages import COMPILED, SOURCE_FOLDERS

PATIENCE = 30
"""Seconds after which a test counts as one that never ends. The time in
which it waits for a processor is not counted, so the load of the machine kills no fault."""
COMPILING = 150
"""Further seconds for a test that may have to compile the engine."""
MOST_MEMORY = 4 << 30
"""Bytes above which a test counts as one that never ends."""

_NOT_COPIED = shutil.ignore_patterns(".*", "node_modules")
_HYPOTHESIS = "hypothesis-cache"
"""It has the constants of the source, which take seconds to collect. Copies keep it."""
_COMPILED_FILES = ("*.nbi", "*.nbc", "raft-ref-*")
_UNSET = ("NUMBA_CACHE_DIR", "PYTHONDONTWRITEBYTECODE", "HYPOTHESIS_PROFILE", RECORD)
_IMPORTED_EARLY = "-Wignore::pytest.PytestAssertRewriteWarning"
_POLL_INTERVAL = 0.5
_PREPARE = f"""
import compileall
for folder in {(*SOURCE_FOLDERS, "tests/support")}:
    compileall.compile_dir(folder, quiet=2)
from model_check.kernel.deadline import Deadline
from model_check.kernel.engine.prepared import prepare
prepare(Deadline())
import hypothesis.strategies, pytest
pytest.main(["--collect-only", "{_IMPORTED_EARLY}", *files])
hypothesis.find(hypothesis.strategies.text(), bool, settings=hypothesis.settings(database=None))
"""
_KEEP_COMPILED = "from model_check.kernel.engine.prepared import marker; marker().touch()"
"""Without this, the engine compiles itself again after an edit in any of its files."""

interrupted = Event()
"""Set to end the tests of all threads."""


@contextmanager
def threads(workers: int) -> Iterator[ThreadPoolExecutor]:
    """Threads that run tests. An exception ends the tests of all."""
    with ThreadPoolExecutor(workers) as pool:
        try:
            yield pool
        except BaseException:
            interrupted.set()
            pool.shutdown(cancel_futures=True)
            interrupted.clear()
            raise


@cache
def sources_of_compiled_code(root: Path) -> frozenset[str]:
    """The files below `COMPILED` that have compiled functions, those that they import, and those
    that choose what is compiled."""
    texts = {
        path.relative_to(root).as_posix(): path.read_text("utf-8")
        for folder in COMPILED
        for path in (root / folder).glob("*.py")
    }
    has_compiled_code = re.compile(r"^(@compiled|@inlined|\s*(import|from) numba)", re.MULTILINE)
    choosing = {file for file in texts if Path(file).stem in ("compiling", "prepared")}
    sources = [file for file in texts.keys() - choosing if has_compiled_code.search(texts[file])]
    for source in sources:  # which grows
        modules = re.findall(r"(?m)^from (\S+) import", texts[source])
        imported = {module.replace(".", "/") + ".py" for module in modules}
        sources += imported.intersection(texts).difference(sources)
    return frozenset({*sources, *choosing})


class CannotMeasure(Exception):
    """The tests cannot be run."""


class Failure(NamedTuple):
    """A test that did not pass."""

    test: str
    ended: bool = True
    """False if it took too much time or memory."""


@dataclass(frozen=True)
class Workspace:
    """A copy of the project."""

    root: Path
    compiles: bool = False
    """Whether a fault has made what was compiled useless."""

    @contextmanager
    def copy(self, fault: Fault | None = None) -> Iterator[Workspace]:
        """A temporary copy of this one. It keeps what was compiled, unless ``fault`` changes it."""
        with TemporaryDirectory(prefix="raft-ref-mutation-") as directory:
            compiles = fault is not None and fault.change.file.startswith(COMPILED)
            copy = Workspace(Path(directory, "project"), compiles)
            shutil.copytree(self.root, copy.root, ignore=_NOT_COPIED)
            if fault is not None:
                copy._plant(fault)
            yield copy

    @contextmanager
    def planted(self, fault: Fault) -> Iterator[Workspace]:
        """This copy with ``fault``, which is removed afterwards. No other thread may use it.

        That saves a copy, except for a fault that may change the compiled code, and discards it.
        """
        if fault.change.file in sources_of_compiled_code(self.root):
            with self.copy(fault) as faulty:
                yield faulty
            return
        path = self.root / fault.change.file
        original = path.read_text("utf-8")
        self._plant(fault)
        try:
            if fault.change.file.startswith(COMPILED):
                with self._python(_KEEP_COMPILED) as process:
                    process.wait()
            yield self
        finally:
            self._rewrite(path, original)

    def _plant(self, fault: Fault) -> None:
        path = self.root / fault.change.file
        self._rewrite(path, fault.applied_to(path.read_text("utf-8")))

    def _rewrite(self, path: Path, source: str) -> None:
        path.write_text(source, "utf-8")
        # Python does not notice an edit within a second that keeps the size. Numba does not notice
        # an edit in the file of a function that it has inlined.
        stale = list(path.parent.glob(f"__pycache__/{path.stem}.*.pyc"))
        if self.compiles:
            stale += [each for pattern in _COMPILED_FILES for each in self.root.rglob(pattern)]
        for each in stale:
            each.unlink()

    def prepare(self, tests: Sequence[str] = ()) -> None:
        """Compile the source, the engine and ``tests`` (by default all), so that no copy has to."""
        import_libraries()
        with self._python(f"files = {self._files(tests)!r}{_PREPARE}") as process:
            process.wait()

    def first_failure(self, tests: Sequence[str], ignored: Collection[str] = ()) -> Failure | None:
        """The first of ``tests`` that fails, crashes or never ends; None if they all pass."""
        if not self._files(tests):
            return None
        with TemporaryDirectory() as name:
            directory = Path(name)
            started = directory / plugin.STARTED
            started.touch()
            options = "-x", f"--basetemp={directory / 'tmp'}"
            with self.chosen(directory, tests, *options, ignored=ignored) as process:
                code = _wait(process, started, PATIENCE + COMPILING * self.compiles)
            if code in (pytest.ExitCode.OK, pytest.ExitCode.NO_TESTS_COLLECTED):
                return None
            last = started.read_text("utf-8").splitlines()[-1:]
        if not last:  # the fault breaks an import of pytest's configuration
            return Failure(tests[0], code is not None)
        test = next((test for test in tests if test.startswith(f"{last[0]}::")), last[0])
        return Failure(test, code is not None)

    def chosen(
        self, directory: Path, tests: Sequence[str], *options: str, ignored: Collection[str] = ()
    ) -> AbstractContextManager[Fork]:
        """Start pytest on ``tests``, which `plugin` reads from ``directory``. It and its
        descendants end with the context."""
        (directory / plugin.CHOSEN).write_text(json.dumps(list(tests)), "utf-8")
        (directory / plugin.IGNORED).write_text(json.dumps(list(ignored)), "utf-8")
        quiet = "-q", "--tb=no", "-p", plugin.__name__, f"--chosen-in={directory}"
        arguments = [*quiet, _IMPORTED_EARLY, *options, *self._files(tests)]
        return self._python(f"import pytest; raise SystemExit(int(pytest.main({arguments!r})))")

    def _files(self, tests: Sequence[str]) -> list[str]:
        named = dict.fromkeys(test.split("::")[0] for test in tests)
        return [file for file in named if (self.root / file).exists()]

    @contextmanager
    def _python(self, code: str) -> Iterator[Fork]:
        environment = os.environ | {
            "PYTHONPATH": str(self.root),
            "HYPOTHESIS_STORAGE_DIRECTORY": str(self.root / _HYPOTHESIS),
        }
        for name in _UNSET:
            environment.pop(name, None)
        process = Fork(code, self.root, environment)
        try:
            yield process
        finally:
            for each in _family(process):
                with suppress(psutil.NoSuchProcess):
                    each.kill()
            process.wait()


def _wait(process: Fork, progress: Path, patience: float) -> int | None:
    """The exit code, or None if one test takes too much time or memory."""
    size, began, slept = 0, 0.0, 0.0
    while True:
        if interrupted.is_set():
            raise KeyboardInterrupt
        with suppress(psutil.TimeoutExpired):
            return process.wait(_POLL_INTERVAL)
        with suppress(psutil.NoSuchProcess):
            family = _family(process)
            if all(each.status() == psutil.STATUS_SLEEPING for each in family if _lives(each)):
                slept += _POLL_INTERVAL
            seconds = slept + sum(sum(each.cpu_times()[:4]) for each in family)
            if size != (size := progress.stat().st_size):
                began = seconds
            if seconds - began > patience or process.memory_info().rss > MOST_MEMORY:
                return None


def _lives(process: psutil.Process) -> bool:
    return process.status() != psutil.STATUS_ZOMBIE


def _family(process: psutil.Process) -> list[psutil.Process]:
    with suppress(psutil.NoSuchProcess):
        return [process, *process.children(recursive=True)]
    return []
