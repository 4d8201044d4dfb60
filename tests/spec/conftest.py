"""The searches of these tests are small, and a second worker would only cost time."""

from __future__ import annotations

import pytest


@pytest.fixture(autouse=True)
def one_worker_by_default(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("model_check.kernel.engine.search.cores", lambda: 1)
