"""`raft-ref bench`: all explorers must find the same figures. Their speed is not tested."""

import json

import pytest
from jsonschema import Draft202012Validator

from model_check.cli.main import run
from spec import formats
from tests.cli.test_bench import _tiny

pytestmark = pytest.mark.slow("commands")


__all__ = ["_tiny"]  # fixtures


def test_tlc_is_measured_beside_ours(capsys: pytest.CaptureFixture[str]) -> None:
    code = run(["bench", "--size", "small", "--against-tlc", "--json", "-"])
    captured = capsys.readouterr()
    if code == 2:
        pytest.skip(captured.err)
    report = json.loads(captured.out)
    Draft202012Validator(formats.schema("bench_report")).validate(report)
    assert [each["configuration"] for each in report["against_tlc"]] == ["complete"]
    assert all(each["ratio"] > 0 for each in report["against_tlc"])
