"""The line of progress names a run that takes long."""

from queue import Queue

import pytest

from model_check.world.runner import activity
from model_check.world.runner.activity import naming_long_runs

GUARD = 60


@pytest.fixture(autouse=True)
def _fast_polls(monkeypatch):
    monkeypatch.setattr(activity, "POLL_SECONDS", 0.001)


def test_the_oldest_run_is_named_until_it_ends(tmp_path):
    lines, older, newer = Queue(), tmp_path / "seed-9.activity", tmp_path / "a" / "calm-1.activity"
    newer.parent.mkdir()
    with naming_long_runs(tmp_path, lines.put) as show:
        show("3 of 9 runs")
        assert lines.get(timeout=GUARD) == "3 of 9 runs"
        (tmp_path / "new").write_text("at 2.0 s, faults: server 1 computes    ")
        (tmp_path / "new").rename(older)
        named = "seed 9 at 2.0 s, faults: server 1 computes"
        assert lines.get(timeout=GUARD) == f"3 of 9 runs; {named}"
        newer.touch()
        show("shortening: run 2")
        assert lines.get(timeout=GUARD) == f"shortening; {named}"
        older.unlink()
        while (line := lines.get(timeout=GUARD)) == "shortening: run 2":
            pass
        assert line == "shortening; calm 1 is running"
        newer.unlink()
        assert lines.get(timeout=GUARD) == "shortening: run 2"
