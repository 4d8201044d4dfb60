"""Which tests execute a line, and in which order they are best tried.

To measure that takes longer than to run all tests. So a measurement keeps the source that it was
made on, and still serves after code and tests have moved. Only new tests are added.
"""

from __future__ import annotations

import json
import re
import shutil
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from functools import cache
from math import prod, sqrt
from pathlib import Path, PurePosixPath
from tempfile import TemporaryDirectory

import coverage
from msgspec.structs import replace

from tests.mutation import plugin
from tests.mutation.faults import Change, one_line
from tests.mutation.packages import SOURCE_FOLDERS
from tests.mutation.places import Project
from tests.mutation.workspace import CannotMeasure, Workspace

NOT_MEASURED = ("tests/cluster/", "tests/explorer/", "tests/mutation/", "tests/detection/")
"""Tests of other things than the code that judges. The last two read the source as text."""
FILE_SECONDS = 0.4
"""An estimate of the time to collect the tests of a file."""
_TEST = re.compile(r"^def (test_\w+)", re.MULTILINE)


class _Measurement:
    """The output of `measure` in one directory, with the present ids of the tests."""

    def __init__(self, directory: Path, now: Project) -> None:
        self._then, self._now = Project(directory), cache(now.test)
        self._data = coverage.CoverageData(directory / plugin.COVERAGE)
        self._data.read()
        lines = (directory / plugin.DURATIONS).read_text("utf-8").splitlines()
        timed = ((self._now(test), seconds) for test, seconds in map(json.loads, lines))
        self.seconds: dict[str, float] = {test: seconds for test, seconds in timed if test}
        asked = json.loads((directory / plugin.CHOSEN).read_bytes())
        self.functions = {*asked, *(test.partition("[")[0] for test in self.seconds)}
        self._by_line = cache(self._read_lines)

    def _read_lines(self, file: str) -> dict[int, set[str]]:
        paths = (each for each in self._data.measured_files() if each.endswith(f"/{file}"))
        return {
            line: {now for test in tests if test and (now := self._now(test)) in self.seconds}
            for path in paths
            for line, tests in self._data.contexts_by_lineno(path).items()
        }

    def around(self, change: Change) -> tuple[set[str], list[set[str]]]:
        """The tests that execute the changed code, and those of each line of its file.

        If the code is newer than this measurement, its function takes its place.
        """
        place = self._then.place_of(change) or self._then.place_of(replace(change, before=""))
        if place is None:
            return set(), []
        by_line = self._by_line(place.file)
        text = self._then.sources[place.file].splitlines()
        changed = [n for n in place.lines if (t := one_line(text[n - 1])) and t in change.before]
        reaching = (set().union(*(by_line.get(n, ()) for n in ns)) for ns in (changed, place.lines))
        return next(filter(None, reaching), set()), list(by_line.values())


class Reach:
    """The lines that each test executes, and the processor seconds that it takes meanwhile."""

    def __init__(self, workspace: Workspace, directory: Path, workers: int) -> None:
        """Read the measurements in ``directory``, and add one for the tests that they lack."""
        self._project = Project(workspace.root)
        self._parts = [
            _Measurement(each, self._project) for each in sorted(directory.glob("[0-9]*"))
        ]
        known = {function for part in self._parts for function in part.functions}
        wanted = (
            f"{file}::{name}"
            for file, text in self._project.tests.items()
            if not file.startswith(NOT_MEASURED)
            for name in _TEST.findall(text)
        )
        if new := [function for function in wanted if function not in known]:
            added = directory / f"{len(self._parts):03}"
            with workspace.copy() as measured:
                measure(measured, new, added, workers)
            self._parts.append(_Measurement(added, self._project))
        self._seconds = {test: s for part in self._parts for test, s in part.seconds.items()}

    def batches(self, change: Change) -> Iterator[tuple[list[str], float]]:
        """All tests that may kill a fault, in batches that grow longer, each with its seconds."""
        batch: list[str] = []
        files: set[str] = set()
        spent, limit = 0.0, 5.0
        for test in self._by_promise(change):
            spent += self._seconds[test] + FILE_SECONDS * (_file(test) not in files)
            batch.append(test)
            files.add(_file(test))
            if spent >= limit:
                yield batch, spent
                batch, files, spent, limit = [], set(), 0.0, min(3 * limit, 30)
        if batch:
            yield batch, spent

    def _by_promise(self, change: Change) -> list[str]:
        """The tests that may execute the fault. Fast ones come first, and those of its subject."""
        reaching, lines = self._around([change])
        if not lines:  # a new function
            others = self._project.functions(change.file)
            _, lines = self._around(replace(change, function=each.function) for each in others)
        # Compiled code, and code that runs on import or in another process, is attributed to no
        # test. Then these are the tests that execute the file, or else its folder.
        if not any(lines):
            _, lines = self._around(self._neighbours(change))
        reaching = reaching or set().union(*lines)
        lines_of_test = Counter(test for tests in lines for test in tests)
        lines_of_file = Counter(file for tests in lines for file in {*map(_file, tests)})

        def cost(test: str) -> float:
            """Tests that execute much of the source file are probably about it."""
            relevance = max(lines_of_file[_file(test)], 1) ** 4 * sqrt(max(lines_of_test[test], 1))
            return (self._seconds[test] + 0.05) * (1 if test in reaching else 10) / relevance

        # Tests share fixtures and cached results, whose lines count only for the first of them.
        files = set(map(_file, reaching))
        tests = (test for test in self._seconds if _file(test) in files)
        return self._in_turns({test: cost(test) for test in tests})

    def _in_turns(self, costs: dict[str, float]) -> list[str]:
        """The cheapest first; but the longer a file or the cases of a test have passed, the less
        the others of them promise."""
        spent: Counter[str] = Counter()
        raised = {}
        for test in sorted(costs, key=lambda test: (costs[test], test)):
            groups = _file(test), test.partition("[")[0]
            raised[test] = costs[test] * prod((1 + spent[each]) ** 2 for each in groups)
            spent.update(dict.fromkeys(groups, self._seconds[test]))
        return sorted(raised, key=raised.__getitem__)

    def _around(self, changes: Iterable[Change]) -> tuple[set[str], list[set[str]]]:
        found = [part.around(change) for change in changes for part in self._parts]
        reaching = {test for tests, _ in found for test in tests}
        return reaching, [tests for _, lines in found for tests in lines]

    def _neighbours(self, change: Change) -> Iterator[Change]:
        """One function of each file in the folder of ``change``."""
        for file in self._project.sources:
            if PurePosixPath(file).parent == PurePosixPath(change.file).parent:
                for place in self._project.functions(file)[:1]:
                    yield Change(file, place.function, "", "")


def measure(workspace: Workspace, tests: Sequence[str], directory: Path, workers: int) -> None:
    """Run these tests under coverage.py; write the result into a new ``directory``.

    Raises:
        CannotMeasure: if no test was run.
    """
    directory.parent.mkdir(parents=True, exist_ok=True)
    with TemporaryDirectory(dir=directory.parent, prefix="partial") as partial:
        processes = [f"-n={workers}"] if workers > 1 else []
        options = f"--measure-into={partial}", "--continue-on-collection-errors"
        with workspace.chosen(Path(partial), tests, *processes, *options) as process:
            process.wait()  # a test that fails here is slowed down too much, which does no harm
        if not Path(partial, plugin.DURATIONS).exists():
            raise CannotMeasure("pytest ran no test under coverage.py; see that it collects them")
        combined = coverage.Coverage(data_file=Path(partial, plugin.COVERAGE), config_file=False)
        combined.combine()
        combined.save()
        for folder in SOURCE_FOLDERS:
            compiled = shutil.ignore_patterns("__pycache__")
            shutil.copytree(workspace.root / folder, Path(partial, folder), ignore=compiled)
        Path(partial).rename(directory)


def _file(test: str) -> str:
    return test.split("::")[0]
