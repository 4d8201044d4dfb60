"""A plugin of pytest that leaves out the tests that cost too much for the run at hand.

A plain run leaves out the tests marked ``expensive``. A run that chooses its tests, by a path,
``-k``, ``-m`` or ``--last-failed``, gets them. ``addopts = "-m 'not expensive'"`` would deselect
even a test that is named.

Slow tests are in files named ``test_*_slow.py``, each marked ``slow`` with the part of ``.ci/slow``
that runs it. Such a file is not even imported, unless the command line names it or has ``-m slow``.
"""

import gc
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.support.slow import SLOW_FILES, is_slow

_IS_PLAIN = pytest.StashKey[bool]()


def pytest_configure(config: pytest.Config) -> None:
    has_paths = config.args_source is not pytest.Config.ArgsSource.TESTPATHS
    has_filter = any(config.getoption(name, None) for name in ("keyword", "markexpr", "lf"))
    config.stash[_IS_PLAIN] = not has_paths and not has_filter
    if config.stash[_IS_PLAIN]:
        config.option.markexpr = "not expensive"


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Leave out slow files. pytest does not ask about a file that the command line names."""
    if collection_path.match(SLOW_FILES) and "slow" not in config.option.markexpr:
        return True
    return None


@pytest.fixture(autouse=True)
def _rare_garbage_collection(request: pytest.FixtureRequest) -> Iterator[None]:
    """The long searches of slow tests would spend up to a fifth of their time on it."""
    if not is_slow(request):
        yield
        return
    usual = gc.get_threshold()
    gc.set_threshold(500_000)
    yield
    gc.collect(0)  # the test's last cycles may hold large arrays
    gc.set_threshold(*usual)


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if config.stash[_IS_PLAIN]:
        terminalreporter.line(
            "The tests marked `expensive` were left out. `pytest -n auto tests` runs them too."
        )
