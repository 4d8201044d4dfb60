"""A pytest plugin: ``pytest --raft-adapter "COMMAND"`` plays runs on an implementation of Raft.

Each run is a test. The runs are those of ``raft-ref conform play``, or with
``--raft-vectors DIR`` the traces that ``raft-ref vectors`` wrote. A failure is shown as by
``conform``, and its run is written to pytest's cache, for ``raft-ref conform replay``. A summary
says what all runs together reached. The session fails if all runs passed, but could not have found
a violation: a main property had no chance to fail, or most deliveries were skipped. It does
not fail for this reason if only a selection of the runs was played, as with ``-k``.

The adapter may use another environment: ``--raft-adapter ".venv/bin/python adapter.py"``. For a
supported library, give ``--raft-library`` and ``--raft-source`` instead. ``--raft-baseline FILE``
accepts listed findings; ``raft-ref conform play --baseline FILE --update-baseline`` writes it.
``--raft-github`` prints each failed test, such as one of `model_check.step_machine`, as an
annotation of GitHub Actions.

pytest loads this module in every environment in which raft-ref is installed. So it does not import
the checker: if there is an adapter, a separate process judges its runs (see `raft_ref.entry`).
"""

from __future__ import annotations

import json
import os
import shlex
import sys
import tempfile
from collections.abc import Generator
from contextlib import nullcontext
from functools import partial
from pathlib import Path
from typing import Any

import pytest

from raft_ref.entry.cli import EXIT_INTERNAL, this_version
from raft_ref.entry.github import annotation
from raft_ref.entry.installation import damage
from raft_ref.entry.judge import INTERNAL_ERROR, SESSION_OPTIONS, JudgeProcess, Session
from raft_ref.entry.systems import UnsupportedSystem, require

KINDS = ("mutants", "cover", "random", "partitions", "elections")
PASSED_ON = ("library", "source", "servers", "profile", "walks", "seed", "baseline")
"""The options that ``raft-ref conform`` has, too, without ``--raft-``."""
VERDICT = "raft_ref_verdict"
"""The property of a test, also in the JUnit file, that holds the verdict on its run."""
_SESSION = "raft-ref session"
COVERED = "raft_ref_covered"
"""The attribute of a test's report that says what its run reached, as JSON. Test reports also
travel between the processes of pytest-xdist."""


def pytest_addoption(parser: pytest.Parser) -> None:
    """Add the plugin's options."""
    group = parser.getgroup("raft-ref", "judging an implementation of Raft (raft-ref)")
    group.addoption("--raft-adapter", metavar="COMMAND", help="The adapter on which to play runs.")
    group.addoption(
        "--raft-library",
        metavar="NAME[@VERSION]",
        help="Instead of --raft-adapter: one of raft-ref conform --library list. The first use "
        "downloads the library and its dependencies, and builds its adapter.",
    )
    group.addoption("--raft-source", metavar="DIR", help="A checkout of that library to check.")
    group.addoption(
        "--raft-servers", type=int, default=3, metavar="N", help="The number of servers."
    )
    group.addoption(
        "--raft-network",
        choices=("replayable", "once", "fifo"),
        default="replayable",
        help="The kind of network: by default the library's, or replayable.",
    )
    group.addoption(
        "--raft-profile",
        metavar="NAME",
        help="One of raft-ref rules profiles, or a file of deviations. By default raft-ref.toml, "
        "if the current directory has one.",
    )
    group.addoption("--raft-baseline", metavar="FILE", help="Accept these findings.")
    group.addoption(
        "--raft-allow-untested",
        metavar="NAME,...",
        help="Pass even if these had no chance to fail: some of ElectionSafety, LogMatching, "
        "LeaderCompleteness.",
    )
    group.addoption(
        "--raft-option",
        action="append",
        default=[],
        metavar="NAME=VALUE",
        help="An option for the adapter; may be given several times.",
    )
    group.addoption(
        "--raft-schedules",
        action="append",
        default=[],
        choices=KINDS,
        help="Play only runs of this kind; may be given several times.",
    )
    group.addoption(
        "--raft-walks", type=int, default=500, metavar="N", help="The number of random walks."
    )
    group.addoption(
        "--raft-seed", type=int, default=0, metavar="N", help="The seed of the random walks."
    )
    group.addoption(
        "--raft-vectors",
        metavar="DIR",
        help="Play the traces in this directory that have this number of servers (see raft-ref "
        "vectors). Other runs are played only with --raft-schedules.",
    )
    group.addoption(
        "--raft-github", action="store_true", help="Also print failures as GitHub annotations."
    )


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter) -> None:
    """With ``--raft-github``, print an annotation for each test that has failed or cannot run."""
    if terminalreporter.config.getoption("raft_github"):
        stats = terminalreporter.stats
        for report in (*stats.get("failed", ()), *stats.get("error", ())):
            crash = getattr(report.longrepr, "reprcrash", None)
            text = f"{report.nodeid}: {crash.message if crash else report.longreprtext}"
            terminalreporter.write_line(annotation("test failed", text))


def pytest_collection_modifyitems(session: pytest.Session, items: list[pytest.Item]) -> None:
    """Add a test for each run, if there is an adapter."""
    if _has_adapter(session.config):
        items += RaftRuns.from_parent(session, name="raft-ref").collect()
    elif session.config.getoption("raft_source"):
        raise pytest.UsageError("--raft-source belongs to --raft-library")
    else:
        for name in ("vectors", "option", "schedules"):
            if session.config.getoption(f"raft_{name}"):
                raise pytest.UsageError(f"--raft-{name} belongs to --raft-adapter")


def _gives_network(config: pytest.Config) -> bool:
    """Whether the user has set ``--raft-network``, if only to its default."""
    words = [*config.invocation_params.args, *config.getini("addopts"), os.getenv("PYTEST_ADDOPTS")]
    is_named = any("--raft-network" in str(each) for each in words)
    return is_named or config.getoption("raft_network") != "replayable"


def _has_adapter(config: pytest.Config) -> bool:
    return bool(config.getoption("raft_adapter")) or config.getoption("raft_library") is not None


def pytest_configure(config: pytest.Config) -> None:
    """If there is an adapter, register the hooks that set the exit code and print the summary."""
    for name in ("adapter", "library", "source", "vectors"):
        # An unset shell variable must not turn the check off.
        if (value := config.getoption(f"raft_{name}")) is not None and not value.strip():
            raise pytest.UsageError(f"--raft-{name} is empty: give it a value, or leave it out")
    SESSION_OPTIONS.clear()
    Session.root, Session.show_progress = os.getcwd(), partial(_show_progress, config)
    for name in ("seed", "profile", "baseline"):
        if value := config.getoption(f"raft_{name}"):
            SESSION_OPTIONS[name] = value
    if _has_adapter(config):
        try:
            require("adapters")
        except UnsupportedSystem as error:
            raise pytest.UsageError(f"--raft-adapter: {error}") from None
        config.pluginmanager.register(_PluginSession(config), _SESSION)


def _show_progress(config: pytest.Config, line: str) -> None:
    """Print a line past pytest's capture. Standard error also reaches the terminal from a worker of
    pytest-xdist."""
    if config.getoption("verbose", 0) < -1:
        return
    test = os.environ.get("PYTEST_CURRENT_TEST", "").rpartition("::")[2].removesuffix(" (call)")
    capture = config.pluginmanager.getplugin("capturemanager")
    with capture.global_and_fixture_disabled() if capture else nullcontext():
        print(f"\n{test} {line} ", end="", file=sys.stderr, flush=True)


def _session(config: pytest.Config) -> _PluginSession:
    """Not in ``config.stash``, which would break every run of a pytest before version 7."""
    session = config.pluginmanager.get_plugin(_SESSION)
    assert isinstance(session, _PluginSession)
    return session


def pytest_deselected(items: list[pytest.Item]) -> None:
    """Record that only a selection of the runs is played."""
    for item in items:
        if isinstance(item, RaftRun):
            _session(item.config).has_deselected = True


@pytest.hookimpl(hookwrapper=True)
def pytest_runtest_makereport(item: pytest.Item) -> Generator[None, Any, None]:
    """Attach what a run reached to its report, for the process that sums it up."""
    outcome = yield
    report: pytest.TestReport = outcome.get_result()
    if isinstance(item, RaftRun) and report.when == "call" and item.covered is not None:
        setattr(report, COVERED, json.dumps(item.covered))


class RaftRuns(pytest.Collector):
    """Collects the runs to play."""

    def collect(self) -> list[RaftRun]:
        """One test for each run.

        Raises:
            pytest.UsageError: if an option is invalid.
        """
        judge = _session(self.config).judge = JudgeProcess()
        option = self.config.getoption
        others = [
            *(
                f"--{each}={option(f'raft_{each}')}"
                for each in PASSED_ON
                if option(f"raft_{each}") is not None
            ),
            *(f"--option={each}" for each in option("raft_option")),
            *(f"--schedules={each}" for each in option("raft_schedules")),
        ]
        if untested := option("raft_allow_untested"):
            others.append(f"--allow-untested={untested}")
        if not option("raft_library") or _gives_network(self.config):
            others.append(f"--network={option('raft_network')}")
        own = {"adapter": option("raft_adapter"), "vectors": option("raft_vectors")}
        answer = judge.ask({"ask": "runs", **own, "others": others})
        if "complaint" in answer:
            raise pytest.UsageError(answer["complaint"])
        if "names" not in answer:
            if (damaged := damage()) is not None:
                raise pytest.UsageError(damaged)
            pytest.exit(_internal_error(answer["text"]), EXIT_INTERNAL)
        print(judge.printed(), end="", file=sys.stderr)  # what a build has downloaded
        if answer.get("notice"):
            print(answer["notice"], file=sys.stderr)
        return [
            RaftRun.from_parent(self, name=name, number=number, judge=judge)
            for number, name in enumerate(answer["names"])
        ]


class RaftRun(pytest.Item):
    """A run as a test."""

    def __init__(
        self, name: str, parent: pytest.Collector, *, number: int, judge: JudgeProcess
    ) -> None:
        super().__init__(name, parent)
        self._number = number
        self._judge = judge
        self.covered: dict[str, Any] | None = None
        """The milestones that the run reached; None unless it was played and found no violation."""

    def runtest(self) -> None:
        """Play the run; skip it if the judge can no longer play runs."""
        if self._judge.ended_by:
            pytest.skip(f"not played, since {self._judge.ended_by}")
        answer = self._judge.ask({"ask": "play", "number": self._number})
        verdict = answer["verdict"]
        is_known = (answer.get("covered") or {}).get("known")
        self.user_properties.append((VERDICT, "violates" if is_known else verdict))
        if verdict == "adapter-failed":
            self._judge.ended_by = f"the adapter failed in {self.name}"
        if verdict == INTERNAL_ERROR:
            self._judge.ended_by = f"raft-ref had an internal error in {self.name}"
        if answer.get("covered") is not None:
            is_selection = _session(self.config).has_deselected
            covered = {name: answer[name] for name in ("covered", "hidden", "features", "profile")}
            self.covered = {**covered, "is_selection": is_selection}
        if verdict != "conforms":
            raise NotConforming(self._described(answer))

    def repr_failure(
        self, excinfo: pytest.ExceptionInfo[BaseException], style: object = None
    ) -> str:
        """The finding, and how to replay it."""
        return str(excinfo.value)

    def _described(self, answer: dict[str, Any]) -> str:
        text: str = answer["text"]
        if answer["verdict"] == INTERNAL_ERROR:
            return _internal_error(text)
        if not answer["schedule"]:
            return text
        try:
            path = self._write(answer["schedule"])
        except OSError as error:
            return f"{text}\nthe run could not be written: {error}\n{answer['schedule']}"
        replay = ("raft-ref", "conform", "replay", str(path), *answer["replay_options"])
        return f"{text}\nto do it again: {shlex.join(replay)}"

    def _write(self, schedule: str) -> Path:
        """Write the run to pytest's cache; if that is not possible, to a temporary directory.

        Raises:
            OSError: if neither can be written.
        """
        name = f"{self.name.replace('[', '-').rstrip(']')}.txt"
        cache: pytest.Cache | None = getattr(self.config, "cache", None)
        if cache is not None:
            try:
                path = cache.mkdir("raft-ref") / name
                path.write_text(schedule, "utf-8")
            except OSError:  # for example, a read-only directory
                pass
            else:
                return path
        path = Path(tempfile.mkdtemp(prefix="raft-ref-")) / name
        path.write_text(schedule, "utf-8")
        return path

    def reportinfo(self) -> tuple[str, None, str]:
        """The location and name that pytest reports."""
        return "raft-ref", None, self.name


def _internal_error(text: str) -> str:
    return (
        f"{text}\ninternal error: this is a bug in raft-ref, not a verdict on the adapter. Please "
        f"report it with all of this: {this_version()}"
    )


class NotConforming(Exception):
    """A run did not conform. The message is the whole report on it."""


class _PluginSession:
    """The result of all runs of a session, even if several processes played them."""

    def __init__(self, config: pytest.Config) -> None:
        self._is_worker = hasattr(config, "workerinput")
        self._baseline = config.getoption("raft_baseline")
        self._servers = config.getoption("raft_servers")
        self._untested: str = config.getoption("raft_allow_untested") or ""
        self._is_internal_error = False
        self._covered: list[dict[str, Any]] = []
        self._summed: dict[str, Any] = {}
        self.judge: JudgeProcess | None = None
        self.has_deselected = False
        """Whether some runs were deselected in this process."""

    def pytest_unconfigure(self) -> None:
        """End the judge's process, which ends the adapter."""
        if self.judge is not None:
            self.judge.close()

    @property
    def _is_selection(self) -> bool:
        return any(each["is_selection"] for each in self._covered)

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        """Collect what each run reached, and whether there was an internal error."""
        if (VERDICT, INTERNAL_ERROR) in map(tuple, report.user_properties):
            self._is_internal_error = True
        covered = getattr(report, COVERED, None)
        if covered is not None:
            self._covered.append(json.loads(covered))

    def pytest_sessionfinish(self, session: pytest.Session) -> None:
        """Set the exit code if there was an internal error, or if the result is inconclusive."""
        if self._is_internal_error:
            session.exitstatus = EXIT_INTERNAL
        elif self._covered and not self._is_worker:
            self._summed = self._sum(is_complete=session.exitstatus == pytest.ExitCode.OK)
            is_known = not self._summed.get("inconclusive") or self._is_selection
            if self._summed.get("verdict") == INTERNAL_ERROR:
                session.exitstatus = EXIT_INTERNAL
            elif session.exitstatus == pytest.ExitCode.OK and not is_known:
                session.exitstatus = pytest.ExitCode.TESTS_FAILED

    def _sum(self, *, is_complete: bool) -> dict[str, Any]:
        judge = JudgeProcess()
        try:
            return judge.ask(
                {
                    "ask": "sum",
                    "baseline": self._baseline,
                    "servers": self._servers,
                    "allow_untested": [name.strip() for name in self._untested.split(",")],
                    "is_complete": is_complete and not self._is_selection,
                    "covered": [each["covered"] for each in self._covered],
                    "hidden": self._covered[0]["hidden"],
                    "features": self._covered[0]["features"],
                    "profiles": sorted({each["profile"] for each in self._covered}),
                }
            )
        finally:
            judge.close()

    def pytest_terminal_summary(self, terminalreporter: pytest.TerminalReporter) -> None:
        """Print what was reached, and which rules and properties could not have been violated."""
        if not self._summed:
            return
        terminalreporter.section("raft-ref")
        what = "a new finding" if self._baseline else "a violation"
        terminalreporter.write_line(f"{len(self._covered)} runs without {what}")
        terminalreporter.write_line(self._summed["text"])
        if self._summed.get("inconclusive"):
            consequence = (
                "not a failure, since only a selection of the runs was played"
                if self._is_selection
                else "so the session fails, although no test did"
            )
            terminalreporter.write_line(
                f"inconclusive: {self._summed['inconclusive']} ({consequence})", red=True
            )
