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


def test_the_installations_take_turns_and_builds_do_not_count(monkeypatch, capsys, tmp_path):
    turns = []

    def conform(words):
        if words[-1].startswith("--budget"):
            return TimedProcess(4, b"", "", 500, 500)
        turns.append((words[0] == "old", words[-2]))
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


@pytest.mark.expensive
def test_each_installation_checks_a_script_with_its_own_python(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    for installation in "new", "old":
        (programs := tmp_path / installation).mkdir()
        (programs / "raft-ref").write_text('#!/bin/sh\necho "$@" | tee -a calls\n')
        (programs / "raft-ref").chmod(0o755)
    monkeypatch.setattr(bench, "THIS", ["new/raft-ref"])
    words = [
        "bench",
        "conform",
        "a.py x",
        "--seed=3",
        "--json=report.json",
        "--against=old/raft-ref",
    ]
    for missing, complaint in ("a.py", "no file"), ("new/python", "no /"), ("old/python", "no /"):
        assert run(words) == 2
        assert f"there is {complaint}" in capsys.readouterr().err
        (tmp_path / missing).touch()
    assert (run(words[:-1]), run(words)) == (2, 0)
    assert (tmp_path / "calls").read_text().splitlines() == [
        f"conform --depth=quick --seed=3 -- {tmp_path / each / 'python'} a.py x"
        for each in ("new", "old")
    ]
    (check,) = json.loads((tmp_path / "report.json").read_text())["checks"]
    assert (check["library"], len(check["processor_seconds"])) == ("a.py x", 2)


def test_each_installation_checks_its_own_go_example(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    calls = []

    def record(words):
        calls.append((Path.cwd(), words[0], " ".join(words[-2:])))
        return TimedProcess(0, b"conforms", "", 1, 1)

    monkeypatch.setattr(libraries, "timed", record)
    words = ["bench", "conform", "go", "--seed=1", "--against=old/raft-ref"]
    assert (run(words[:-1]), run(words)) == (2, 0)
    directories, programs, endings = zip(*calls, strict=True)
    assert endings == ("new --lang=go", "--seed=1 --budget=0.1s", "--depth=quick --seed=1") * 2
    assert programs[3:] == (str(tmp_path / "old/raft-ref"),) * 3
    assert len({*directories[:3]}) == len({*directories[3:]}) == len({*directories}) - 1
