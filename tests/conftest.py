"""Hypothesis profiles: ``ci``, unless HYPOTHESIS_PROFILE names another. How the processes of
pytest-xdist, and those of the tests, are started.
"""

import gc
import os
import signal
from collections.abc import Iterator
from itertools import count
from pathlib import Path
from typing import Any

import pytest
from hypothesis import HealthCheck, settings

from tests.support.paths import TESTS
from tests.support.sizes import IS_FULL_SIZE, surplus_combinations
from tests.support.slow import is_slow

pytest_plugins = ["tests.support.answers", "tests.support.tiers"]

# The same examples in every run, and no verdict that depends on how fast the machine is.
settings.register_profile(
    "ci",
    max_examples=75,
    derandomize=True,
    deadline=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow],
)
# New examples in every run; what fails is remembered and tried first the next time.
settings.register_profile(
    "deep",
    max_examples=1000,
    deadline=None,
    print_blob=True,
    suppress_health_check=[HealthCheck.too_slow],
)
settings.load_profile(os.environ.get("HYPOTHESIS_PROFILE", "ci"))

# In the background of a shell, Ctrl-C is ignored, and so it would be by the processes of the tests.
if signal.getsignal(signal.SIGINT) is signal.SIG_IGN:
    signal.signal(signal.SIGINT, signal.default_int_handler)

# pytest-xdist gives it to its processes; tables would be as wide as the terminal it was started in.
os.environ.pop("COLUMNS", None)

# These options are for this run, not for the runs of pytest that tests start.
os.environ.pop("PYTEST_ADDOPTS", None)

# Most tests read figures and whole runs. tests/support/answers.py turns it off for the others.
os.environ["RAFT_REF_VERBOSE"] = "1"

# Tests start hundreds of processes. Without bytecode, each would compile its sources again, which
# doubles the time to start pytest or raft-ref.
os.environ.pop("PYTHONDONTWRITEBYTECODE", None)


# Searches allocate many objects, and hardly any cycles.
gc.set_threshold(50_000)


@pytest.hookimpl(tryfirst=True)
def pytest_sessionstart(session: pytest.Session) -> None:
    """If the whole folder is run, compile the engine first. Otherwise each process would compile
    it, and say so in the output that some test reads."""
    config = session.config
    is_all = TESTS in (Path(argument).resolve() for argument in config.args)
    if is_all and not hasattr(config, "workerinput") and not config.getoption("collectonly"):
        from model_check.kernel.engine.prepared import prepare
        from model_check.support.deadline import Deadline

        prepare(Deadline())


@pytest.fixture(scope="session", autouse=True)
def _own_temporary_root(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Or a pytest that a test starts would spend seconds on deleting the files of earlier runs."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTEST_DEBUG_TEMPROOT", str(tmp_path_factory.mktemp("pytest")))
        yield


@pytest.fixture(scope="session", autouse=True)
def _findings_outside_the_clone(tmp_path_factory: pytest.TempPathFactory) -> None:
    """`assert_conforms` saves a finding where pytest was started."""
    from raft_ref.entry.checker import Session

    Session.root = str(tmp_path_factory.mktemp("findings"))


@pytest.fixture(scope="session", autouse=True)
def _long_time_limits() -> Iterator[None]:
    """On a slow machine, these limits would add lines of progress, or end a search early."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("model_check.cli.status_line.STATUS_SECONDS", 600)
        patch.setattr("model_check.conform.replay.SIMPLIFYING_SECONDS", 600)
        patch.setattr("model_check.stateful.failure.SHORTENING_SECONDS", 600)
        yield


@pytest.fixture
def counted_budgets(monkeypatch: pytest.MonkeyPatch) -> None:
    """A budget from 1 ms to 1 s ends at the tenth reading of its clock, and never by an alarm."""
    from model_check.support.deadline import Deadline

    create = Deadline.__init__

    def create_counted(deadline: Deadline, seconds: float | None = None, **options: Any) -> None:
        if seconds and 0.001 <= seconds < 1:
            options |= {"started": None, "clock": count(step=seconds / 10).__next__}
        create(deadline, seconds, **options)

    monkeypatch.setattr(Deadline, "__init__", create_counted)
    monkeypatch.setattr("model_check.support.deadline.GRACE", 600)


@pytest.fixture(scope="module", autouse=True)
def _frozen_caches() -> Iterator[None]:
    """Spare later garbage collections the objects that outlive a module's tests, such as caches."""
    yield
    gc.collect()
    gc.freeze()


@pytest.fixture(scope="module", autouse=True)
def _one_worker_by_default(request: pytest.FixtureRequest) -> Iterator[None]:
    """In a small search that does not test the engine, a second thread would only cost time."""
    with pytest.MonkeyPatch.context() as patch:
        tests_engine = request.node.nodeid.startswith(("tests/integration/", "tests/kernel/"))
        if not (tests_engine or is_slow(request)):
            patch.setattr("model_check.kernel.engine.search.cores", lambda: 1)
        yield


@pytest.fixture(scope="module", autouse=True)
def _few_repeated_steps(request: pytest.FixtureRequest) -> Iterator[None]:
    """A small search would take each of its steps twice, to see that the node is pure."""
    tests_purity = request.node.nodeid.startswith(
        ("tests/core/", "tests/integration/", "tests/kernel/test_contracts")
    )
    with pytest.MonkeyPatch.context() as patch:
        if not (IS_FULL_SIZE or tests_purity or is_slow(request)):
            for module in ("engine.steps", "interning", "system"):
                patch.setattr(f"model_check.kernel.{module}.REPEATED_CALLS", 16)
        yield


@pytest.hookimpl(tryfirst=True)
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Deselect the combinations of parameters that only the full size has."""
    surplus = set(surplus_combinations(items))
    config.hook.pytest_deselected(items=[*surplus])
    items[:] = [item for item in items if item not in surplus]


def pytest_collection_finish() -> None:
    """Import the commands, and spare each garbage collection what lives to the end anyway."""
    from model_check.cli.main import cli

    # A command that is first imported during a test would keep the functions that the test patches.
    list(cli.commands.values())
    gc.freeze()


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_make_scheduler(config: pytest.Config, log: object) -> object:
    """By default, neighbouring tests run in one process, and share what they have computed."""
    from xdist.scheduler import WorkStealingScheduling  # type: ignore[import-untyped]

    return WorkStealingScheduling(config, log) if config.getoption("dist") == "load" else None
