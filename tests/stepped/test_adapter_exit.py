"""An adapter ends by the end of its input, so that its own coverage tool can write its data."""

import pytest

from model_check.stepped.protocol import process
from model_check.stepped.protocol.process import AdapterProcess


def test_an_idle_adapter_runs_to_its_end(tmp_path, monkeypatch):
    monkeypatch.setattr(process, "EXIT_TIMEOUT", 60)
    script = 'cat; head -c 200000 /dev/zero >&2; echo written >"$0"'
    adapter = AdapterProcess(["sh", "-c", script, str(tmp_path / "counters")])
    adapter.close()
    adapter.close()
    assert (tmp_path / "counters").read_text() == "written\n"


def test_an_adapter_that_does_not_exit_is_no_longer_waited_for(monkeypatch):
    monkeypatch.setattr(process, "EXIT_TIMEOUT", 0.01)
    monkeypatch.setattr(process, "MOST_MISSED_EXITS", 1)
    for _ in range(2):
        adapter = AdapterProcess(["sleep", "600"])
        adapter.close()
        assert adapter._process.returncode == -9
        monkeypatch.setattr(AdapterProcess, "_end_input", lambda _: pytest.fail("waits again"))
