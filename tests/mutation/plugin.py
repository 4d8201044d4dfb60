"""A plugin of pytest that runs chosen tests in a given order, or measures what each test executes.

`tests.mutation.workspace` loads it. Both sides use files in one directory.
"""

from __future__ import annotations

import json
import os
import signal
import sys
from collections import defaultdict
from collections.abc import Generator
from pathlib import Path
from types import CodeType

import coverage
import pytest

CHOSEN = "chosen.json"
"""The ids of the tests to run, or the beginnings of ids, in order."""
IGNORED = "ignored.json"
"""The ids of tests that are not run, even if they are chosen."""
STARTED = "started.txt"
"""The ids of the tests that have started, one on each line."""
COVERAGE = "coverage"
"""The beginning of the names of the data files of coverage.py. Each test is a context."""
DURATIONS = "durations.jsonl"
MEASURED_SECONDS = 4
"""The processor time after which the measurement of a test ends, since it rarely reaches more."""
_MEASURED = ("model_check", "raft_ref", "spec")


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--chosen-in", type=Path, help=f"run the tests of {CHOSEN} in this directory")
    parser.addoption("--measure-into", type=Path, help="write coverage into this directory")


def pytest_configure(config: pytest.Config) -> None:
    if directory := config.getoption("chosen_in"):
        config.pluginmanager.register(_Selection(directory))
    if directory := config.getoption("measure_into"):
        config.pluginmanager.register(_Measurement(directory))


def _processor_seconds() -> float:
    return sum(os.times()[:4])


class _Selection:
    def __init__(self, directory: Path) -> None:
        self._directory = directory

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> None:
        named = defaultdict(list)  # by the id of a test, of its function, and of its file
        for item in items:
            for name in {item.nodeid, item.nodeid.split("[")[0], item.nodeid.split("::")[0]}:
                named[name].append(item)
        chosen = json.loads((self._directory / CHOSEN).read_text("utf-8"))
        ignored = json.loads((self._directory / IGNORED).read_text("utf-8"))
        found = dict.fromkeys(item for name in chosen for item in named[name])
        items[:] = [item for item in found if item.nodeid not in ignored]

    def pytest_collectreport(self, report: pytest.CollectReport) -> None:
        if report.failed:  # the fault breaks an import
            self.pytest_runtest_logstart(report.nodeid)

    def pytest_runtest_logstart(self, nodeid: str) -> None:
        with (self._directory / STARTED).open("a", encoding="utf-8") as file:
            print(nodeid, file=file)


class _MonitoredLines:
    """Records the lines of each context as `coverage.Coverage` does, but with `sys.monitoring`.

    That stops at a line only once in each context. coverage.py cannot use it with contexts.
    """

    def __init__(self, data_file: Path) -> None:
        self._data = coverage.CoverageData(data_file, suffix=True)
        self._folders = tuple(f"{Path(each).absolute()}{os.sep}" for each in _MEASURED)
        self._lines: defaultdict[str, set[int]] = defaultdict(set)

    def start(self) -> None:
        tool, line = sys.monitoring.COVERAGE_ID, sys.monitoring.events.LINE
        sys.monitoring.use_tool_id(tool, __name__)
        sys.monitoring.register_callback(tool, line, self._on_line)
        sys.monitoring.register_callback(tool, sys.monitoring.events.PY_START, self._on_call)
        sys.monitoring.set_events(tool, sys.monitoring.events.PY_START)

    def _on_call(self, code: CodeType, _offset: int) -> object:
        if code.co_filename.startswith(self._folders):
            tool, line = sys.monitoring.COVERAGE_ID, sys.monitoring.events.LINE
            sys.monitoring.set_local_events(tool, code, line)
        return sys.monitoring.DISABLE

    def _on_line(self, code: CodeType, line: int) -> object:
        self._lines[code.co_filename].add(line)
        return sys.monitoring.DISABLE

    def switch_context(self, context: str) -> None:
        self.save()
        self._data.set_context(context)
        sys.monitoring.restart_events()

    def stop(self) -> None:
        sys.monitoring.set_events(sys.monitoring.COVERAGE_ID, 0)

    def save(self) -> None:
        lines, self._lines = self._lines, defaultdict(set)
        self._data.add_lines(lines)


def _line_recorder(data_file: Path) -> coverage.Coverage | _MonitoredLines:
    if hasattr(sys, "monitoring"):  # since Python 3.12
        return _MonitoredLines(data_file)
    traced = coverage.Coverage(
        data_file, data_suffix=True, source_pkgs=_MEASURED, config_file=False
    )
    traced.set_option(
        "run:disable_warnings", ["module-not-measured", "no-data-collected", "trace-changed"]
    )
    return traced


class _Measurement:
    def __init__(self, directory: Path) -> None:
        self._durations = directory / DURATIONS
        self._coverage = _line_recorder(directory / COVERAGE)
        self._coverage.start()
        signal.signal(signal.SIGVTALRM, lambda *_: pytest.skip("measured long enough"))

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> Generator[None, object, object]:
        self._coverage.switch_context(item.nodeid)
        started = _processor_seconds()
        signal.setitimer(signal.ITIMER_VIRTUAL, MEASURED_SECONDS)
        try:
            return (yield)
        finally:
            signal.setitimer(signal.ITIMER_VIRTUAL, 0)
            with self._durations.open("a", encoding="utf-8") as file:
                print(json.dumps([item.nodeid, _processor_seconds() - started]), file=file)

    def pytest_unconfigure(self) -> None:
        self._coverage.stop()
        self._coverage.save()
