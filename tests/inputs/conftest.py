import sys

import pytest


@pytest.fixture(autouse=True)
def _usual_recursion_limit():
    """The prover raises it for its process, which no command shares with a reader of deep files."""
    limit = sys.getrecursionlimit()
    sys.setrecursionlimit(1000)
    yield
    sys.setrecursionlimit(limit)
