from __future__ import annotations

import pytest

pytest.register_assert_rewrite("tests.known_answers.answers")

from tests.known_answers.answers import compare  # noqa: E402
from tests.support.conversations import conversations  # noqa: E402, F401


@pytest.fixture
def known(request):
    """Compares lines with this test's answer, in the JSON file beside its module."""
    path = request.path.with_name(request.path.stem.removeprefix("test_") + ".json")
    return lambda *lines: compare(path, request.node.name.removeprefix("test_"), [*lines])
