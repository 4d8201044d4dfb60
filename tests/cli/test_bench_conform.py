"""`raft-ref bench conform`, on programs that stand in for installations."""

from __future__ import annotations

import inspect
import json
import shlex
import sys
from dataclasses import replace
from itertools import count
from types import SimpleNamespace

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import conform
from model_check.bench.conform import ONE_LINE_BUGS, OracleSpeed
from model_check.bench.installations import timed
from model_check.cli.main import run
from model_check.cli.options import bench
from model_check.raft.own_core import mutant_named
from spec import formats

RELEASE = """
import json, sys
steps, finds = int(sys.argv[1]), sys.argv[2]
has_bug = any("mutant=" in word and word.endswith(finds) for word in sys.argv[3:])
played = {"bounds": None, "size": steps // (1 + ("--workers=1" in sys.argv)), "seconds": 2}
explored = {"bounds": {}, "size": 10**6, "seconds": 1}
print(json.dumps({"verdict": "violates" if has_bug else "conforms", "rungs": [played, explored]}))
"""


def release(steps, finds=""):
    return [sys.executable, "-S", "-c", RELEASE, str(steps), finds]


@pytest.fixture(autouse=True)
def _this(monkeypatch):
    monkeypatch.setattr(bench, "THIS", release(600))
    monkeypatch.setattr(conform, "time", SimpleNamespace(monotonic=count(step=3).__next__))
    monkeypatch.setattr(
        conform, "timed", lambda words: replace(timed(words), seconds=8, processor_seconds=4)
    )


@pytest.mark.parametrize("bug", ONE_LINE_BUGS, ids=lambda each: each.function)
def test_each_bug_changes_one_line_of_the_core(bug, tmp_path):
    (change,) = mutant_named(bug.written(tmp_path)).substitutions
    right = inspect.getsource(change.original).splitlines()
    wrong = (tmp_path / f"{bug.function}.py").read_text("utf-8").splitlines()[1:]
    assert sum(old != new for old, new in zip(right, wrong, strict=True)) == 1


@pytest.mark.expensive
def test_two_installations_are_compared_by_their_reports(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr("model_check.cli.bench_conform.ONE_LINE_BUGS", ONE_LINE_BUGS[:3])
    other, path = shlex.join(release(200, ONE_LINE_BUGS[1].function)), tmp_path / "report.json"
    words = ["--against", other]
    assert run(["bench", "conform", *words, "--json", str(path)]) == 0
    report = json.loads(path.read_text("utf-8"))
    Draft202012Validator(formats.schema("bench_conform_report")).validate(report)
    assert [(each["steps_per_second"], each["found"]) for each in report["installations"]] == [
        (300, [True, True, True]),
        (100, [False, True, False]),
    ]
    assert [each["steps_per_second_of_one"] for each in report["installations"]] == [150, 50]
    assert [each["core_steps_per_second"] for each in report["installations"]] == [300, 100]
    (line,) = (each for each in capsys.readouterr().out.splitlines() if "judged steps" in each)
    assert [word for word in line.split() if word.isdigit()] == ["300", "100", "3"]


@pytest.mark.parametrize(
    ("found", "expected"), [((True, True, True), 2), ((False, True, True), 9), ((1, 0, 0), None)]
)
def test_a_bug_that_was_not_found_counts_as_the_slowest(found, expected):
    assert OracleSpeed((), 1, 1, (1, 2, 9), (1, 1, 1), found).median_seconds == expected


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("other", "complaint"),
    [
        ("./no-such-program", "cannot start ./no-such-program"),
        ("'", "No closing quotation"),
        (shlex.join([sys.executable, "-c", "raise SystemExit('too old')"]), "code 1: too old"),
        (shlex.join(release(0)), "finished no runs in 30 s"),
    ],
    ids=["missing", "quoted", "no report", "no steps"],
)
def test_an_installation_without_figures_is_an_error(other, complaint, capsys):
    assert run(["bench", "conform", "--against", other]) == 2
    assert complaint in " ".join(capsys.readouterr().err.split())
