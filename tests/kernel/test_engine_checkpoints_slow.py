"""The large cases of `tests.kernel.test_engine_checkpoints`."""

from pathlib import Path

import pytest

from tests.kernel.test_engine_checkpoints import CASES, _small_batches, kill_and_resume

pytestmark = pytest.mark.slow("kernel")


__all__ = ["_small_batches"]  # fixtures


@pytest.mark.parametrize("name", CASES)
def test_a_search_that_is_killed_while_it_saves_is_resumed(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    kill_and_resume(*CASES[name], tmp_path, monkeypatch, resumes=name != "asymmetric")
