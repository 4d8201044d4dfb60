"""A search that is stopped and resumed finds what an undisturbed one finds."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from tests.kernel.test_engine_checkpoints import RAFT, TWO, _small_batches, kill_and_resume
from tests.kernel.test_engine_labelling import Pointers, pointers

__all__ = ["_small_batches"]  # fixtures

CASES = {
    "once": replace(RAFT, network="once").system(),
    "fifo": replace(RAFT, network="fifo", max_in_flight=1).system(),
    "labelled": pointers(Pointers(6)),
}


@pytest.mark.parametrize("name", CASES)
def test_a_search_that_is_killed_while_it_saves_is_resumed(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    kill_and_resume(CASES[name], TWO, tmp_path, monkeypatch)
