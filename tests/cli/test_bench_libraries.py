"""``raft-ref bench conform NAME --against``. The checks are faked."""

import json
import re
from pathlib import Path

import pytest

from model_check.bench import libraries
from model_check.bench.installations import TimedProcess
from model_check.cli.main import run
from model_check.cli.options import bench

WORDS = ["bench", "conform", "etcd-raft", "--against=old", "--seed=1", "--seed=2"]
STEPPED = b'{"command": "conform ladder", "runs": {"random": 400}}'
"""A report of 0.8.0 on a stepped Raft."""


def test_the_installations_take_turns_and_builds_do_not_count(monkeypatch, capsys, tmp_path):
    turns = []

    def conform(words):
        if words[-1].startswith("--budget"):
            return TimedProcess(4, b"", "", 500, 500)
        turns.append((words[0] == "old", words[-3]))
        return TimedProcess(1, STEPPED, "", 1, 80 if words[0] == "old" else 20)

    monkeypatch.setattr(libraries, "timed", conform)
    assert run([*WORDS, f"--json={tmp_path / 'report.json'}"]) == 0
    assert turns == [(is_old, f"--seed={seed}") for seed in (1, 2) for is_old in (False, True)]
    assert re.search(r"etcd-raft\W+2\W+20\W+80\W+0\.25", capsys.readouterr().out)
    checks = json.loads((tmp_path / "report.json").read_text())["checks"]
    assert [check["processor_seconds"] for check in checks] == [[20, 80]] * 2
    assert [check["runs"] for check in checks] == [[0, 0]] * 2


@pytest.mark.parametrize(("code", "output"), [(4, b"inconclusive"), (2, b""), (1, b"")])
def test_a_check_without_a_verdict_has_no_time(code, output, monkeypatch, capsys):
    monkeypatch.setattr(libraries, "timed", lambda _: TimedProcess(code, output, "why", 1, 1))
    assert run(WORDS) == 2
    assert f"gave no verdict (exit code {code}: why)" in capsys.readouterr().err


def test_a_check_without_a_report_has_no_time(monkeypatch, capsys):
    monkeypatch.setattr(libraries, "timed", lambda _: TimedProcess(0, b"conforms", "", 1, 1))
    assert run(WORDS) == 2
    assert "gave no report" in capsys.readouterr().err


def test_a_commit_is_sent_to_the_other_benchmark(capsys):
    assert run([*WORDS, "06c21e9"]) == 2
    assert "bench bugs --against" in capsys.readouterr().err


@pytest.mark.parametrize(
    ("other", "complaint"),
    [("./no-such-program", "cannot start ./no-such-program"), ("'", "No closing quotation")],
)
def test_an_installation_that_cannot_start_is_an_error(other, complaint, monkeypatch, capsys):
    monkeypatch.setattr(bench, "THIS", ["sh", "-c", 'echo "$0"', STEPPED.decode()])
    assert run(["bench", "conform", "etcd-raft", "--against", other]) == 2
    assert complaint in capsys.readouterr().err


def test_a_project_is_timed_beside_the_example_of_a_program(tmp_path, monkeypatch, capsys):
    (tmp_path / "raft-ref.toml").touch()
    calls = []

    def record(words):
        calls.append((Path.cwd() == tmp_path, words[-1]))
        return TimedProcess(0, b'{"command": "conform threads", "runs": 35}', "", 1, 30)

    monkeypatch.setattr(libraries, "timed", record)
    assert run(["bench", "conform", str(tmp_path), "--seed=1"]) == 0
    assert calls == [
        *((True, word) for word in ("--budget=0.1s", "--json=-")),
        *((False, word) for word in ("--program", "--budget=0.1s", "--json=-")),
    ]
    assert re.search(r"MiB\W+1\.17\W+1\.17\W+1\.00", capsys.readouterr().out)


def test_two_installations_are_compared_by_their_runs_in_a_project(tmp_path, monkeypatch, capsys):
    (tmp_path / "raft-ref.toml").touch()

    def conform(words):
        assert Path.cwd() == tmp_path
        assert not any(word.startswith("--library") for word in words)
        runs, seconds = (80, 40) if words[0] == "old" else (300, 60)
        report = json.dumps({"command": "conform threads", "runs": runs})
        return TimedProcess(0, report.encode(), "", 1, seconds)

    monkeypatch.setattr(libraries, "timed", conform)
    assert run(["bench", "conform", str(tmp_path), "--against=old", "--seed=1"]) == 0
    assert re.search(r"60\W+40\W+1\.50\W.*MiB\W+5\W+2\W+2\.50", capsys.readouterr().out)
