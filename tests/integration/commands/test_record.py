"""``raft-ref record etcd`` as a command: its options, its end, and a small run of real etcd."""

import json
import os
import resource
import shutil
import signal
import socket
import subprocess
import sys
from random import Random
from unittest.mock import patch

import pytest

from model_check.cli.main import run
from model_check.wire.files import check_wire_file
from raft_ref.cluster.io.local_cluster import wait_for
from raft_ref.cluster.io.loopback import HOST, free_ports
from tests.support.etcd_cluster import FIRST, FLAGS, RecordedEtcd
from tests.support.etcd_runs import lose_writes

needs_etcd = pytest.mark.skipif(shutil.which("etcd") is None, reason="etcd is not installed")


@pytest.fixture
def ports():
    return free_ports(4)


@pytest.fixture
def refusal(tmp_path, monkeypatch, capsys, ports):
    """The complaint about a command line, in which {0} to {3} are free ports."""
    monkeypatch.chdir(tmp_path)

    def refusal(line):
        before = {*tmp_path.iterdir()}
        assert run(["record", "etcd", *line.format(*ports).split()]) == 2
        assert {*tmp_path.iterdir()} == before
        return capsys.readouterr().err

    return refusal


@pytest.mark.parametrize(
    ("line", "complaint"),
    [
        ("run", "Missing option '--member'"),
        ("- --member a {0} {1}", "the name of a new file"),
        ("no/run --member a {0} {1}", "cannot write no/run"),
        ("run --member a https://127.0.0.1:{0} {1}", "TLS cannot be recorded"),
        ("run --member a 65536 {1}", "a port from 1 to 65535"),
        ("run --member a,b {0} {1}", "a name has only letters"),
        ("run --member a {0} {1} --spare a {2} {3}", "two members are named a"),
        ("run --member a {0} {1} --member b {0} {3}", "two members have the PROXY port"),
        ("run --member a {0} {1} --member b {2} {1}", "two members have the PEER address"),
        ("run --member a {0} {1} --member b {2} localhost:{0}", "both a PROXY and the PEER of b"),
    ],
)
def test_a_usage_error_leaves_no_file(refusal, line, complaint):
    assert complaint in refusal(line)


def test_a_file_is_not_overwritten(refusal, tmp_path):
    (tmp_path / "run").write_text("earlier")
    assert "run exists: delete it" in refusal("run --member a {0} {1}")
    assert (tmp_path / "run").read_text() == "earlier"


def test_a_busy_port_is_named(refusal, ports):
    with socket.create_server((HOST, ports[0])):
        assert f"cannot listen on {HOST}:{ports[0]} for a" in refusal("run --member a {0} {1}")


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_it_prints_the_flags_and_ends_at_a_signal(tmp_path, ports, number):
    line = "record etcd run --spare d {2} {3} --member a {0} {1}".format(*ports)
    command = [sys.executable, "-m", "model_check", *line.split()]
    with subprocess.Popen(command, cwd=tmp_path, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603
        _, first, spare = (process.stdout.readline() for _ in range(3))
        process.send_signal(number)
        assert process.stdout.read().startswith("inconclusive: no message was recorded")
    assert process.returncode == 4
    a, peer, d, _ = (f"http://{HOST}:{port}" for port in ports)
    assert first == (
        f"a: --name=a --listen-peer-urls={peer} --initial-advertise-peer-urls={a} "
        f"--initial-cluster=a={a}\n"
    )
    assert spare.endswith(f"--initial-cluster=a={a},d={d} --initial-cluster-state=existing\n")


@pytest.fixture
def wire(tmp_path):
    return tmp_path / "run.ndjson"


def recorded_as_running(wire):
    records = map(json.loads, wire.read_text().split("\n")[:-1])
    last = {each["server"]: each["e"] for each in records if each["e"] in ("up", "down")}
    return {name for name, event in last.items() if event == "up"}


@pytest.fixture
def cluster(tmp_path, wire, monkeypatch):
    """Its kills wait for the proxy, which would miss a quick restart."""

    def kill(*names):
        RecordedEtcd.kill(cluster, *names)
        wait_for(lambda: recorded_as_running(wire).isdisjoint(names), "the record of a kill", 60)

    # With short timeouts, a proxy that gets little processor time causes endless elections.
    timing = "--heartbeat-interval=200", "--election-timeout=2000"
    monkeypatch.setattr("tests.support.etcd_cluster.FLAGS", (*FLAGS, *timing))
    with RecordedEtcd(["etcd"], tmp_path) as cluster:
        cluster.record(wire)
        cluster.start(*FIRST)
        cluster.put(1)
        cluster.await_caught_up(*FIRST)
        with patch.object(cluster, "kill", kill):
            yield cluster


@needs_etcd
def test_a_healthy_cluster_conforms_though_the_proxy_is_killed(cluster, wire):
    cluster.put(3)
    cluster.kill(cluster.leader())
    cluster.put(3)
    cluster.recorder.kill()
    cluster.recorder.wait()
    assert '"e":"down"' in wire.read_text()
    assert check_wire_file(wire).verdict == "conforms"


@needs_etcd
def test_lost_writes_are_a_violation(cluster, wire):
    lose_writes(cluster, Random(0))  # noqa: S311
    assert cluster.lost() > 0
    cluster.end_recording()
    assert check_wire_file(wire).verdict == "violates"


@needs_etcd
@pytest.mark.skipif(not hasattr(resource, "prlimit"), reason="only Linux limits another process")
def test_a_full_disk_ends_the_recording_but_not_the_traffic(cluster, wire):
    cluster.put(3)
    cluster.recorder.send_signal(signal.SIGSTOP)  # or the file might outgrow the limit meanwhile
    os.waitpid(cluster.recorder.pid, os.WUNTRACED)
    most = wire.stat().st_size + 3000
    resource.prlimit(cluster.recorder.pid, resource.RLIMIT_FSIZE, (most, most))
    cluster.recorder.send_signal(signal.SIGCONT)
    cluster.put(20)
    assert "the recording ends here with a gap" in cluster.end_recording(exit_code=4)
    assert wire.read_text().splitlines()[-1].startswith('{"e":"gap"')
    assert check_wire_file(wire).verdict == "inconclusive"
