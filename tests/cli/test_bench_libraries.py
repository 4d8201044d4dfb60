"""``raft-ref bench conform LIBRARY --against``. The checks are faked."""

import json
import re

import pytest

from model_check.bench import libraries
from model_check.bench.installations import TimedProcess
from model_check.cli.main import run

WORDS = ["bench", "conform", "etcd-raft", "--against=old", "--seed=1", "--seed=2"]


def test_the_installations_take_turns_and_builds_do_not_count(monkeypatch, capsys, tmp_path):
    turns = []

    def conform(words):
        if words[-1].startswith("--budget"):
            return TimedProcess(4, b"", "", 500, 500)
        turns.append((words[0] == "old", words[-1]))
        return TimedProcess(1, b"violates", "", 1, 80 if words[0] == "old" else 20)

    monkeypatch.setattr(libraries, "timed", conform)
    assert run([*WORDS, f"--json={tmp_path / 'report.json'}"]) == 0
    assert turns == [(is_old, f"--seed={seed}") for seed in (1, 2) for is_old in (False, True)]
    assert re.search(r"etcd-raft\W+2\W+20\W+80\W+0\.25", capsys.readouterr().out)
    checks = json.loads((tmp_path / "report.json").read_text())["checks"]
    assert [check["processor_seconds"] for check in checks] == [[20, 80]] * 2


@pytest.mark.parametrize(("code", "output"), [(4, b"inconclusive"), (2, b""), (1, b"")])
def test_a_check_without_a_verdict_has_no_time(code, output, monkeypatch, capsys):
    monkeypatch.setattr(libraries, "timed", lambda _: TimedProcess(code, output, "why", 1, 1))
    assert run(WORDS) == 2
    assert f"gave no verdict (exit code {code}: why)" in capsys.readouterr().err


def test_a_commit_is_sent_to_the_other_benchmark(capsys):
    assert run([*WORDS, "06c21e9"]) == 2
    assert "bench bugs --against" in capsys.readouterr().err
