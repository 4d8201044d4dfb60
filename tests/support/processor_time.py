"""A plugin of pytest that keeps each test of the README's command small.

If `LIMIT` is set in the environment, a test fails whose call, or whose fixtures, take more seconds
of processor time than that, with the processes that it has waited for. ``.ci/run`` sets it. Without
it nothing is timed, so a slow machine passes the same tests.
"""

from __future__ import annotations

import os
from collections.abc import Generator
from contextlib import contextmanager

import pytest

LIMIT = "RAFT_REF_TEST_SECONDS"


@contextmanager
def _limited() -> Generator[None]:
    before = sum(os.times()[:4])
    yield
    seconds = sum(os.times()[:4]) - before
    if (limit := os.environ.get(LIMIT)) and seconds > float(limit):
        words = f"took {seconds:.1f} s of processor time, more than {limit}; make the test smaller"
        pytest.fail(words, pytrace=False)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_setup() -> Generator[None, object, object]:
    with _limited():
        return (yield)


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call() -> Generator[None, object, object]:
    with _limited():
        return (yield)
