"""A plugin of pytest that ends mutmut's process when one test is in an endless loop.

mutmut itself waits 15 times as long as all tests of the function take together, which is minutes.
The limit also applies to its runs without a mutant, so a test that is merely slow kills nothing.
"""

import os
import signal
from collections.abc import Generator

import pytest

SECONDS = 30
"""The processor time after which a test counts as endless; no test of the core comes near it."""
TIMEOUT = 36
"""The exit code that mutmut reports as a timeout."""


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol() -> Generator[None, object, object]:
    # No exception: hypothesis would catch it, and enter the loop again.
    signal.signal(signal.SIGPROF, lambda *_: os._exit(TIMEOUT))
    signal.setitimer(signal.ITIMER_PROF, SECONDS)
    try:
        return (yield)
    finally:
        signal.setitimer(signal.ITIMER_PROF, 0)
