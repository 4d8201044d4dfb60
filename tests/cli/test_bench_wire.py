"""``raft-ref bench wire --against``."""

import json

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import installations
from model_check.bench.installations import TimedProcess
from model_check.cli.main import run
from spec import formats

WORDS = ["bench", "wire", "--lines", "1000", "--against", "old"]


@pytest.fixture
def old(monkeypatch):
    """The results of the other installation, in their order."""
    old = [TimedProcess(0, b"conforms\n4096\n", "", 9, seconds) for seconds in (3, 1.5, 2) * 2]
    own = TimedProcess(0, b"conforms\n2048\n", "", 9, 2.0)
    monkeypatch.setattr(installations, "timed", lambda words: old.pop(0) if "old" in words else own)
    return old


@pytest.mark.usefixtures("old")
def test_the_ratio_is_that_of_the_fastest_turns(tmp_path, capsys):
    path = tmp_path / "report.json"
    assert run([*WORDS, "--json", str(path)]) == 0
    report = json.loads(path.read_text("utf-8"))
    Draft202012Validator(formats.schema("bench_wire_report")).validate(report)
    for each in report["wires"]:
        assert each["against"] == {
            "processor_seconds": 1.5,
            "memory_bytes": 2 * each["memory_bytes"],
        }
    assert capsys.readouterr().out.count("0.75") == 2


def test_another_verdict_is_no_measurement(old, capsys):
    old[0] = TimedProcess(4, b"inconclusive\n4096\n", "", 9, 1.5)
    assert run(WORDS) == 2
    assert "old wire has exit code 4: inconclusive" in capsys.readouterr().err
