"""Which tests execute a line, and in which order they are best tried."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from math import sqrt
from pathlib import Path
from tempfile import TemporaryDirectory

import coverage

from tests.mutation import plugin
from tests.mutation.faults import Fault
from tests.mutation.workspace import CannotMeasure, Workspace

MEASURED = ("kernel", "spec", "oracle", "studies", "core", "cli")
"""The directories of ``tests/`` that test something that judges."""
FILE_SECONDS = 0.4
"""An estimate of the time to collect the tests of a file."""


class Reach:
    """The lines that each test executes, and the seconds that it takes under measurement."""

    def __init__(self, directory: Path) -> None:
        """Read what `measure` has written into ``directory``."""
        self._data = coverage.CoverageData(directory / plugin.COVERAGE)
        self._data.read()
        lines = (directory / plugin.DURATIONS).read_text("utf-8").splitlines()
        self._seconds: dict[str, float] = dict(map(json.loads, lines))

    def batches(self, fault: Fault, seconds: float) -> Iterator[list[str]]:
        """Tests that may kill ``fault``, for ``seconds`` in all. The batches grow longer."""
        batch: list[str] = []
        files: set[str] = set()
        spent, limit = 0.0, 4.0
        for test in self._by_promise(fault):
            spent += self._seconds[test] + FILE_SECONDS * (_file(test) not in files)
            batch.append(test)
            files.add(_file(test))
            if spent >= min(limit, seconds):
                yield batch
                batch, files, limit = [], set(), 3 * limit
            if spent >= seconds:
                return
        if batch:
            yield batch

    def _by_promise(self, fault: Fault) -> list[str]:
        """The tests that execute the fault. Fast ones come first, and those of its subject."""
        (path,) = (
            each for each in self._data.measured_files() if each.endswith(f"/{fault.change.file}")
        )
        contexts = self._data.contexts_by_lineno(path)
        tests = {test for line in fault.lines for test in contexts.get(line, ())}
        if not tests & self._seconds.keys():  # compiled code, or code that runs on import
            tests = {test for each in contexts.values() for test in each}
        tests &= self._seconds.keys()
        if not tests and fault.change.file.startswith("model_check/kernel/"):
            tests = {test for test in self._seconds if test.startswith("tests/kernel/")}
        # A file of tests is about the source file if many of its tests execute much of it.
        lines = Counter(test for each in contexts.values() for test in each)
        covered = Counter(file for each in contexts.values() for file in set(map(_file, each)))
        most = max(covered.values(), default=1)

        def cost(test: str) -> float:
            share = max(covered[_file(test)], 1) / most
            return (self._seconds[test] + 0.05) / share**4 / sqrt(max(lines[test], 1))

        return sorted(tests, key=lambda test: (cost(test), test))


def measure(workspace: Workspace, directory: Path, workers: int) -> None:
    """Run the fast tests under coverage.py, and write the result into the new ``directory``.

    Raises:
        CannotMeasure: if no test was run.
    """
    directory.parent.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(dir=directory.parent) as partial:
        tests = [f"tests/{name}" for name in MEASURED]
        with workspace.pytest(f"-n={workers}", f"--measure-into={partial}", *tests) as process:
            process.wait()  # a test that fails here is slowed down too much, which does no harm
        if not Path(partial, plugin.DURATIONS).exists():
            raise CannotMeasure("pytest ran no test under coverage.py")
        combined = coverage.Coverage(data_file=Path(partial, plugin.COVERAGE), config_file=False)
        combined.combine()
        combined.save()
        Path(partial).rename(directory)


def _file(test: str) -> str:
    return test.split("::")[0]
