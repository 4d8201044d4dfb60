"""A baseline for one missing sync still lets a check fail for a second one."""

import re
from pathlib import Path

from model_check.cli.main import run

CHECK = ["conform", "--baseline=baseline.toml"]


def test_a_second_file_without_a_sync_is_new(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "new", "--program"]) == 0
    example, baseline = Path("raft-check/example.py"), Path("baseline.toml")
    unsynced = example.read_text().replace("os.fsync(journal.fileno())", "")
    example.write_text(unsynced)
    assert run([*CHECK, "--update-baseline"]) == 0

    example.write_text(unsynced.replace("{DIR}/journal", "{DIR}/other"))
    assert run([*CHECK, "--stop-at-first"]) == 1

    example.write_text(unsynced)
    without_files, count = re.subn(r"(?m)^files = .*\n", "", baseline.read_text())
    assert count
    baseline.write_text(without_files)
    assert run(CHECK) == 0
