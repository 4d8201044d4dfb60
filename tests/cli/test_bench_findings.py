"""``raft-ref bench conform DIR --finding``. Small programs stand in for the installations."""

import json
import shlex
import sys

import pytest

from model_check.bench import findings
from model_check.cli.main import run
from model_check.cli.options import bench

pytestmark = pytest.mark.expensive


def installation(steps, says="found a violation of Progress", code=1):
    report = json.dumps({"causes": [{"steps": ["a step"] * steps}]})
    lines = f"print({says!r}, file=sys.stderr)", f"print({report!r})", f"sys.exit({code})"
    return [sys.executable, "-c", "; ".join(["import sys", *lines])]


@pytest.fixture
def words(tmp_path, monkeypatch):
    (tmp_path / "raft-ref.toml").touch()
    monkeypatch.setattr(bench, "THIS", installation(3))
    return ["bench", "conform", str(tmp_path), "--finding", "--seed=0"]


def test_only_the_time_after_the_first_sight_counts(words, tmp_path, monkeypatch, capsys):
    monkeypatch.setattr(findings, "_seconds_of_children", iter([50, 52, 70, 78]).__next__)
    against = shlex.join(installation(5))
    assert run([*words, "--against", against, f"--json={tmp_path / 'report.json'}"]) == 0
    assert "0.25" in capsys.readouterr().out
    (cost,) = json.loads((tmp_path / "report.json").read_text())["findings"]
    assert (cost["processor_seconds"], cost["steps"]) == ([2, 8], [3, 5])


@pytest.mark.parametrize(
    ("other", "complaint"),
    [
        (installation(1, says="inconclusive", code=4), "gave no finding"),
        (["./nothing"], "cannot start"),
    ],
)
def test_a_check_without_a_finding_has_no_time(other, complaint, words, capsys):
    assert run([*words, "--against", shlex.join(other)]) == 2
    assert complaint in capsys.readouterr().err


def test_a_missed_bug_counts_for_neither_installation(words, capsys):
    assert run([*words, "--against", shlex.join(installation(0, says="", code=0))]) == 0
    assert "bug missed" in capsys.readouterr().out


def test_a_library_is_refused(words, capsys):
    assert run([*words, "etcd-raft"]) == 2
    assert "has no raft-ref.toml" in capsys.readouterr().err
