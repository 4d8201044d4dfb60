"""The large cases of `tests.integration.cluster.test_bench`."""

import json
import shutil
from typing import Any

import pytest
from jsonschema import Draft202012Validator

from model_check.bench import cluster as bench
from model_check.bench.catch_up import Backlog
from model_check.cli.main import run
from spec import formats

pytestmark = pytest.mark.slow("cluster")


SCHEMA = formats.schema("bench_cluster_report")


def report_of(capsys: pytest.CaptureFixture[str], *arguments: str) -> Any:
    assert run(["bench", "cluster", "--json", "-", *arguments]) == 0
    report = json.loads(capsys.readouterr().out)
    Draft202012Validator(SCHEMA).validate(report)
    return report


def test_raft_ref_is_measured(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bench, "BACKLOG", Backlog(tiny=5, large=2, conflicting=3))
    report = report_of(capsys, "--clients", "1", "--clients", "8", "--seconds", "0.5")
    assert report["catch_up"]["entries"] > 7
    assert [each["clients"] for each in report["measurements"]] == [1, 8]
    found = report["measurements"][1]
    assert 0 < found["saves"] <= found["operations"] + 20, "each save has at least one write"
    assert found["latency_seconds"]["p50"] <= found["latency_seconds"]["p99"]
    assert sum(found["shares"].values()) > 0


@pytest.mark.skipif(shutil.which("etcd") is None, reason="etcd is not installed")
def test_etcd_is_measured_beside_it(
    capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(bench, "BACKLOG", Backlog(tiny=5, large=2, conflicting=3))
    report = report_of(capsys, "--clients", "4", "--seconds", "0.5", "--against-etcd")
    assert [each["kind"] for each in report["etcd"]["loads"]] == ["writes", "reads"]
    for each in report["etcd"]["loads"]:
        ours, etcd = (each[name]["operations_per_second"] for name in ("ours", "etcd"))
        assert each["rate_ratio"] == pytest.approx(ours / etcd)
    (cost,) = report["etcd"]["recording"]
    recorded, direct = (cost[name]["operations_per_second"] for name in ("recorded", "direct"))
    assert cost["rate_ratio"] == pytest.approx(recorded / direct)
