"""``raft-ref record etcd`` and ``raft-ref wire`` on Debian's etcd, and on that of the Go module."""

import json
import shutil
from pathlib import Path
from random import Random

import pytest

from model_check.wire.files import check_wire_file
from tests.integration.packaging.shell import succeed
from tests.support.etcd_cluster import FIRST, RecordedEtcd
from tests.support.etcd_runs import healthy_run, lossy_run, restart_leader
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("etcd")


SERVER = Path(__file__).with_name("server")
SEEDS = range(sized(4, full=10))


@pytest.fixture(scope="session", params=["debian", "module"])
def command(request, tmp_path_factory):
    if request.param == "debian":
        assert shutil.which("etcd"), "install Debian's etcd-server"
        return ["etcd"]
    program = tmp_path_factory.mktemp("build") / "etcd"
    succeed(f"CGO_ENABLED=0 go build -o {program}", SERVER)
    return [str(program)]


@pytest.fixture
def wire(tmp_path):
    return tmp_path / "run.ndjson"


@pytest.fixture
def seed():
    return 0


@pytest.fixture
def cluster(command, seed, tmp_path, wire):
    pre_vote = "--pre-vote=true" if seed % 2 else "--pre-vote=false"
    with RecordedEtcd([*command, pre_vote], tmp_path) as cluster:
        cluster.record(wire)
        cluster.start(*FIRST)
        yield cluster


def records_in(path):
    return [*map(json.loads, path.read_text().splitlines())]


def require_conforming(cluster, path):
    assert cluster.lost() == 0
    cluster.end_recording()
    verdict = check_wire_file(path)
    assert verdict.verdict == "conforms", verdict


@pytest.mark.parametrize("seed", SEEDS)
def test_a_healthy_run_conforms(cluster, wire, seed):
    healthy_run(cluster, Random(seed))  # noqa: S311
    require_conforming(cluster, wire)
    records = records_in(wire)
    assert any(each.get("method") == "MsgSnap" for each in records)
    assert any(each["e"] == "down" for each in records)
    entries = (entry for each in records for entry in each.get("v", {}).get("Entries", ()))
    assert {"AddLearnerNode", "AddNode", "RemoveNode"} <= {each.get("Change") for each in entries}


@pytest.mark.parametrize("seed", SEEDS)
def test_lost_writes_are_a_violation(cluster, wire, seed):
    lossy_run(cluster, Random(seed))  # noqa: S311
    assert cluster.lost() > 0
    cluster.end_recording()
    assert check_wire_file(wire).verdict == "violates"


@pytest.mark.parametrize("keeps_running", [False, True])
def test_a_recording_begins_with_the_members_that_the_directories_have(
    cluster, tmp_path, keeps_running
):
    cluster.add("d")
    cluster.promote("d")
    cluster.remove("a")
    cluster.add("e")
    cluster.await_caught_up(*cluster.running)
    cluster.end_recording()
    stopped = [] if keeps_running else [*cluster.running]
    cluster.kill(*stopped)
    cluster.record(later := tmp_path / "later.ndjson")
    cluster.start(*stopped)
    cluster.put(3)
    restart_leader(cluster, Random(1))  # noqa: S311
    require_conforming(cluster, later)
    first, *records = records_in(later)
    assert first == {"e": "cluster", "voters": ["b", "c", "d"], "changes": "on_apply"}
    assert [each["server"] for each in records if each.get("voter") is False] == ["e"]
    assert any(each.get("running") for each in records) == keeps_running


def test_the_server_passes_gofmt_and_go_vet():
    assert succeed("gofmt -l .", SERVER) == ""
    succeed("CGO_ENABLED=0 go vet", SERVER)
