"""How to recognise a slow test. `tests.support.tiers` says when it runs."""

import pytest

SLOW_FILES = "test_*_slow.py"


def is_slow(request: pytest.FixtureRequest) -> bool:
    """Whether a fixture serves slow tests, which run without the shortcuts of their folder."""
    return request.node.get_closest_marker("slow") is not None
