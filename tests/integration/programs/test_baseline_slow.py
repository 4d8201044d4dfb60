"""A baseline for one missing sync still lets a check fail for a second one."""

from pathlib import Path

import pytest

from model_check.cli.main import run

pytestmark = pytest.mark.slow("programs")


CHECK = ["conform", "--baseline=baseline.toml", "--stop-at-first"]
OF_0_8_0 = """
version = 2

[[finding]]
violates = "ClientAnswers"
key = "lost-write"
step = {}
needs = ["lost write"]
"""


def test_a_second_file_without_a_sync_is_new(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "new", "--program"]) == 0
    example, baseline = Path("raft-check/example.py"), Path("baseline.toml")
    adapter = example.with_name("adapter.py")  # the baseline is of one that decodes nothing
    adapter.write_text(adapter.read_text().replace("def decode_messages(", "def _unused("))
    unsynced = example.read_text().replace("os.fsync(journal.fileno())", "")
    example.write_text(unsynced)
    baseline.write_text(OF_0_8_0)
    assert run(CHECK) == 0
    files = 'files = ["journal"]'
    assert files in "".join(capsys.readouterr())

    baseline.write_text(OF_0_8_0 + files)
    example.write_text(unsynced.replace("{DIR}/journal", "{DIR}/other"))
    assert run(CHECK) == 1
