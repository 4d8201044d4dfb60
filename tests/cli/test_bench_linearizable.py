"""`raft-ref bench linearizable`, on programs that stand in for installations."""

import json
import shlex
import sys

import pytest
from jsonschema import Draft202012Validator

from model_check.bench.histories import SHAPES, served
from model_check.cli.main import run
from model_check.cli.options import bench
from model_check.linearizability.stores.check import OrderedLines, RefutedLines, check_lines
from spec import formats
from tests.support.recorded_histories import decoded


def release(code):
    return [sys.executable, "-S", "-c", f"raise SystemExit({code})"]


@pytest.mark.parametrize("shape", SHAPES, ids=lambda each: each.name)
def test_each_history_has_the_verdict_that_is_expected_of_it(shape):
    found = check_lines(decoded(served(shape, 100)))
    assert isinstance(found, RefutedLines if shape.is_stale else OrderedLines)


@pytest.mark.expensive
def test_an_installation_that_gives_up_is_marked(tmp_path, capsys, monkeypatch):
    monkeypatch.setattr(bench, "THIS", release(4))
    path = tmp_path / "report.json"
    options = ["--operations", "300", "--against", shlex.join(release(4)), "--json", str(path)]
    assert run(["bench", "linearizable", *options]) == 0
    report = json.loads(path.read_text("utf-8"))
    Draft202012Validator(formats.schema("bench_linearizable_report")).validate(report)
    assert [each["operations"] for each in report["histories"]] == [100, 300, 100, 100]
    assert capsys.readouterr().out.count("> 0.") == 2 * len(SHAPES)


def test_a_wrong_verdict_is_an_error(capsys, monkeypatch):
    monkeypatch.setattr(bench, "THIS", release(1))
    assert run(["bench", "linearizable", "--operations", "1"]) == 2
    assert "did not find the history 'small' linearizable" in capsys.readouterr().err
