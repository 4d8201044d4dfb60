"""Which tests execute a line, and in which order they are best tried."""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator, Mapping
from math import sqrt
from pathlib import Path
from tempfile import TemporaryDirectory

import coverage

from tests.mutation import plugin
from tests.mutation.faults import Fault
from tests.mutation.workspace import CannotMeasure, Workspace

MEASURED = (
    "kernel",
    "spec",
    "oracle",
    "ladder",
    "liveness",
    "rules",
    "core",
    "cli",
    "compatibility",
)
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
        """The tests that may execute the fault. Fast ones come first, and those of its subject."""
        (path,) = (
            each for each in self._data.measured_files() if each.endswith(f"/{fault.change.file}")
        )
        by_line = self._data.contexts_by_lineno(path)
        reaching = self._reaching(fault, by_line)
        # Tests share fixtures and cached results, whose lines count only for the first of them.
        files = set(map(_file, reaching))
        neighbours = [test for test in self._seconds if _file(test) in files]
        lines_of_test = Counter(test for tests in by_line.values() for test in tests)
        lines_of_file = Counter(file for tests in by_line.values() for file in {*map(_file, tests)})

        def cost(test: str) -> float:
            """Tests that execute much of the source file are probably about it."""
            relevance = max(lines_of_file[_file(test)], 1) ** 4 * sqrt(max(lines_of_test[test], 1))
            return (self._seconds[test] + 0.05) * (1 if test in reaching else 10) / relevance

        return sorted(neighbours, key=lambda test: (cost(test), test))

    def _reaching(self, fault: Fault, by_line: Mapping[int, list[str]]) -> set[str]:
        """The tests that execute the changed lines.

        Compiled code, and code that runs on import or in another process, is not attributed to any
        test. Then these are the tests that execute the file, or else those of the kernel.
        """
        for lines in (fault.lines, by_line):
            if tests := {test for line in lines for test in by_line.get(line, ()) if test}:
                return tests
        return {test for test in self._seconds if test.startswith("tests/kernel/")}


def measure(workspace: Workspace, directory: Path, workers: int) -> None:
    """Run the tests in `MEASURED` under coverage.py; write the result into a new ``directory``.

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
