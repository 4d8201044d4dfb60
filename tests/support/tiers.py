"""A plugin of pytest that leaves the tests marked ``expensive`` out of a plain run.

A run that chooses its tests, by a path, ``-k``, ``-m`` or ``--last-failed``, gets all that it has
chosen. ``addopts = "-m 'not expensive'"`` would deselect even a test that is named.
"""

from __future__ import annotations

import pytest

_IS_PLAIN = pytest.StashKey[bool]()


def pytest_configure(config: pytest.Config) -> None:
    has_paths = config.args_source is not pytest.Config.ArgsSource.TESTPATHS
    has_filter = any(config.getoption(name, None) for name in ("keyword", "markexpr", "lf"))
    config.stash[_IS_PLAIN] = not has_paths and not has_filter
    if config.stash[_IS_PLAIN]:
        config.option.markexpr = "not expensive"


def pytest_terminal_summary(
    terminalreporter: pytest.TerminalReporter, config: pytest.Config
) -> None:
    if config.stash[_IS_PLAIN]:
        terminalreporter.line(
            "The tests marked `expensive` were left out. `pytest -n auto tests` runs them too."
        )
