"""The large cases of `tests.integration.cluster.test_torture`."""

import json
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from spec import formats
from tests.support.untested import UNTESTED

pytestmark = pytest.mark.slow("cluster")


def test_a_short_run_holds_and_its_files_can_be_judged(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["--seconds", "4", "--seed", "1", UNTESTED, "--dir", str(tmp_path), "--json", "-"]
    assert run(["cluster", "torture", *arguments]) == 0
    report = json.loads(capsys.readouterr().out)
    schema = formats.schema("torture_report")
    Draft202012Validator(schema).validate(report)
    assert report["operations"]["ok"] > 0
    assert report["never_happened"] != []
    assert run(["linearizable", str(tmp_path / "history.ndjson")]) == 0
    assert run(["trace", UNTESTED, *map(str, sorted(tmp_path.glob("server-*/trace.ndjson")))]) == 0


@pytest.mark.parametrize(("servers", "seconds"), [(3, 150), (5, 90), (1, 30)])
def test_a_long_run_holds(servers: int, seconds: int, capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["--nodes", str(servers), "--seconds", str(seconds)]
    assert run(["cluster", "torture", *arguments]) == 0
    assert "warning" not in capsys.readouterr().out
