"""A pytest plugin: ``pytest --raft-adapter "COMMAND"`` adds one test, ``raft-ref conform``.

Each option ``--raft-NAME`` is that command's ``--NAME``. The test passes if the command does, and
otherwise fails with the command's answer. It saves the run to a bug in ``raft-ref-findings/``.

raft-ref's packages may clash with a project's. This recipe gives the plugin its own environment,
and its empty ``pytest.ini`` keeps the project's settings out::

    python3 -m venv .raft-venv
    .raft-venv/bin/pip install pytest git+https://github.com/OWNER/raft-ref
    mkdir -p raft-tests && touch raft-tests/pytest.ini
    .raft-venv/bin/pytest raft-tests --raft-adapter "./adapter" --raft-depth quick

pytest loads this module in every environment in which raft-ref is installed. So it does not import
the checker, which runs in a process of its own (see `raft_ref.entry.checker`).
"""

import os
import shlex
import sys
from contextlib import nullcontext
from functools import partial

import pytest

from raft_ref.entry import FINDINGS_DIRECTORY, FROM_PLUGIN
from raft_ref.entry.checker import Session, message_of, run_command
from raft_ref.entry.cli import EXIT_INTERNAL, EXIT_USAGE
from raft_ref.entry.findings import findings_directory
from raft_ref.support.github import annotation
from raft_ref.support.systems import UnsupportedSystem, require

DEFAULTS = ("seed", "profile", "baseline")
"""The options of ``raft-ref conform`` that also apply to each call of `assert_conforms`."""
PASSED_ON = (
    *DEFAULTS,
    "library",
    "source",
    "option",
    "servers",
    "network",
    "depth",
    "budget",
    "schedules",
    "vectors",
    "allow-untested",
)
"""The options of ``raft-ref conform`` that pytest takes as ``--raft-NAME``."""

_EXIT_CODE = "raft_ref_exit_code"
"""A property of the test's report, since reports also travel between pytest-xdist's processes."""
_WITHOUT_VERDICT = {EXIT_USAGE: pytest.ExitCode.USAGE_ERROR, EXIT_INTERNAL: EXIT_INTERNAL}
"""The exit code of pytest for each one of raft-ref that must not look like a bug of the Raft."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the plugin's options."""
    group = parser.getgroup("raft-ref", "checking an implementation of Raft (raft-ref)")
    group.addoption(
        "--raft-adapter", metavar="COMMAND", help="Add a test: raft-ref conform -- COMMAND."
    )
    for name in PASSED_ON:
        group.addoption(
            f"--raft-{name}",
            action="append",
            default=[],
            metavar="VALUE",
            help=f"As raft-ref conform --{name}.",
        )
    group.addoption(
        "--raft-github", action="store_true", help="Also print failures as GitHub annotations."
    )


def pytest_configure(config: pytest.Config) -> None:
    """Set the defaults of `assert_conforms`, and prepare the test of an adapter, if there is one.

    Raises:
        pytest.UsageError: if an option is empty, or would have no effect.
    """
    given = [(name, value) for name in PASSED_ON for value in config.getoption(f"--raft-{name}")]
    adapter = config.getoption("--raft-adapter")
    for name, value in (*given, ("adapter", adapter)):
        # An unset shell variable must not turn the check off.
        if value is not None and not value.strip():
            raise pytest.UsageError(f"--raft-{name} is empty: give it a value, or leave it out")
    Session.root = os.getcwd()
    Session.options = {name: value for name, value in given if name in DEFAULTS}
    Session.show_progress = partial(_show_progress, config)
    if adapter or config.getoption("--raft-library"):
        options = [f"--{name}={value}" for name, value in given]
        config.pluginmanager.register(_AdapterCheck([*options, *_adapter_arguments(adapter)]))
    elif unused := [name for name, _ in given if name not in DEFAULTS]:
        raise pytest.UsageError(f"--raft-{unused[0]} belongs to --raft-adapter or --raft-library")


def _adapter_arguments(adapter: str | None) -> list[str]:
    try:
        require("adapters")
        return ["--", *shlex.split(adapter)] if adapter else []
    except (UnsupportedSystem, ValueError) as error:
        raise pytest.UsageError(f"--raft-adapter: {error}") from None


def _show_progress(config: pytest.Config, line: str) -> None:
    """Print a line past pytest's capture. Standard error also reaches the terminal from a worker of
    pytest-xdist."""
    if config.getoption("verbose", 0) < -1:
        print(line, file=sys.stderr)
        return
    test = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition("::")[2].removesuffix(" (call)")
    capture = config.pluginmanager.getplugin("capturemanager")
    with capture.global_and_fixture_disabled() if capture else nullcontext():
        print(f"\n{test} {line} ", end="", file=sys.stderr, flush=True)


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """With ``--raft-github``, print an annotation for each test that has failed or cannot run."""
    if terminalreporter.config.getoption("--raft-github"):
        stats = terminalreporter.stats
        for report in (*stats.get("failed", ()), *stats.get("error", ())):
            crash = getattr(report.longrepr, "reprcrash", None)
            text = f"{report.nodeid}: {crash.message if crash else report.longreprtext}"
            terminalreporter.write_line(annotation("test failed", text))


class ConformTest(pytest.Item):
    """A call of ``raft-ref conform`` as a test."""

    def __init__(self, name: str, parent: pytest.Collector, *, arguments: list[str]) -> None:
        super().__init__(name, parent, nodeid=f"raft-ref::{name}")
        self._arguments = ["conform", *arguments]

    def runtest(self) -> None:
        """Run the command, and fail unless it passes."""
        with findings_directory("adapter") as findings:
            variables = {FINDINGS_DIRECTORY: findings, FROM_PLUGIN: "1"}
            done = run_command(*self._arguments, environment=variables)
        self.user_properties.append((_EXIT_CODE, done.returncode))
        # The answer names options of the command, so it needs the command beside it.
        text = f"{message_of(done)}\n\nthe check was: raft-ref {shlex.join(self._arguments)}"
        if done.returncode:
            pytest.fail(text, pytrace=False)
        print(text)

    def reportinfo(self) -> tuple[str, None, str]:
        """The location and name that pytest reports."""
        return "raft-ref", None, self.name


class _AdapterCheck:
    """The hooks of a session that checks an adapter."""

    def __init__(self, arguments: list[str]) -> None:
        self._arguments = arguments
        self._exit_code = 0
        self._passed_answer = ""

    @pytest.hookimpl(tryfirst=True)  # so that -k and --deselect see the test
    def pytest_collection_modifyitems(
        self, session: pytest.Session, items: list[pytest.Item]
    ) -> None:
        """Add the test."""
        items.append(ConformTest.from_parent(session, name="conform", arguments=self._arguments))

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Note the command's exit code, and its answer if it has passed."""
        code = dict(report.user_properties).get(_EXIT_CODE)
        if isinstance(code, int) and report.when == "call":
            self._exit_code = code
            self._passed_answer = report.capstdout if report.passed else ""

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Set pytest's exit code if the command has ended without a verdict."""
        session.exitstatus = _WITHOUT_VERDICT.get(self._exit_code, session.exitstatus)

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print the answer of a pass, since it says what the pass does not cover."""
        if self._passed_answer:
            terminalreporter.section("raft-ref")
            terminalreporter.write(self._passed_answer)
