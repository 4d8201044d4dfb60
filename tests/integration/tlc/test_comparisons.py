"""Each comparison agrees on fixed cases, and finds and shrinks a fault on one of its sides."""

import pytest

from tests.differential import tlc
from tests.differential.test_comparisons import _java, assert_agrees

__all__ = ["_java"]  # fixtures


@pytest.mark.usefixtures("_java")
def test_tlc_agrees(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(tlc, "MOST_STATES", 2000)
    assert_agrees(tlc.COMPARISON, 8)
