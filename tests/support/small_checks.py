"""Fixtures that shorten the parts of a check that a test is not about."""

from functools import cache

import pytest

from model_check.stepped.exploring import exploration
from model_check.stepped.self_test import checks
from tests.support import in_process
from tests.support.paths import PEERS
from tests.support.slow import is_slow


def shorten_checks(patch):
    """Explorations and self-tests make one random run, and findings are located with few steps."""
    random_runs = exploration._random_runs
    patch.setattr(exploration, "_random_runs", lambda system, n: random_runs(system, min(n, 1)))
    patch.setattr(checks, "RANDOM_RUNS", 1)
    patch.setattr("model_check.locating.recording.PASSING_STEPS", 50)


@pytest.fixture(scope="module", autouse=True)
def small_checks(request):
    """Applies `shorten_checks` to each module of the folder whose ``conftest.py`` imports this."""
    with pytest.MonkeyPatch.context() as patch:
        if not is_slow(request):
            shorten_checks(patch)
        yield


@cache
def _self_test(adapter):
    return checks.self_test(adapter, is_brief=True, start=in_process.start)


@pytest.fixture
def shared_self_tests(monkeypatch):
    """Plans of ``conform`` on the toy share its self-test. Not for tests that patch a step."""

    def self_test(adapter, *others, **options):
        if adapter.command[-1] == str(PEERS / "toy/adapter.py"):
            return _self_test(adapter)
        return checks.self_test(adapter, *others, **options)

    monkeypatch.setattr("model_check.plan.adapter.subject.self_test", self_test)
