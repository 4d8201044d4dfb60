"""The commands of ``raft-ref cluster``: their output and their exit codes."""

import re
import subprocess
import sys
from io import StringIO
from pathlib import Path

import pytest
from rich.console import Console

from model_check.cli.cluster import run as cluster_run
from model_check.cli.main import run
from model_check.cluster.status import table_of
from raft_ref.cluster.io.local_cluster import LocalCluster, wait_for
from raft_ref.cluster.io.server_process import ServiceError


def test_the_demo_runs_and_its_traces_conform(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["cluster", "demo"]) == 0
    out = " ".join(capsys.readouterr().out.split())
    titles = (
        "An election",
        "A write",
        "The leader dies",
        "Two of three",
        "It comes back",
        "is replaced",
    )
    assert sorted(titles, key=out.index) == list(titles)
    assert out.count(": blue.") == 3
    assert re.search(r"counted to (\d+), and GET counter at S4 gives \1:", out)
    assert re.search(r"the traces conform: Raft allows ([\d,]+) of \1 steps", out)


def test_the_reason_why_a_cluster_cannot_run_is_shown(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    (member,) = LocalCluster(tmp_path, 1).members.values()
    member.settings.database_path.write_bytes(b"x" * 5000)
    assert run(["cluster", "run", "--nodes", "1", "--dir", str(tmp_path)]) == 2
    complaint = capsys.readouterr().err
    assert "no server runs: " in complaint
    assert "is damaged" in complaint
    assert len(complaint.splitlines()) == 1


def end_the_run_when(is_so, monkeypatch: pytest.MonkeyPatch) -> None:
    """``cluster run`` shows its servers once, as soon as ``is_so`` holds of the cluster."""

    def infos(cluster, _end):
        wait_for(lambda: is_so(cluster), "the servers", 60)
        yield next(all_infos(cluster, None))

    all_infos = cluster_run._infos
    monkeypatch.setattr(cluster_run, "_infos", infos)


def test_a_server_that_ends_is_reported(tmp_path: Path, capsys, monkeypatch) -> None:
    member = LocalCluster(tmp_path, 3).members[2]
    member.settings.database_path.write_bytes(b"x" * 5000)
    end_the_run_when(lambda cluster: not cluster.members[2].is_running, monkeypatch)
    assert run(["cluster", "run", "--dir", str(tmp_path)]) == 0
    assert f"S2 has ended: {member.settings.database_path} is damaged" in capsys.readouterr().out


def test_waiting_for_a_leader_ends_if_no_server_runs(tmp_path: Path) -> None:
    cluster = LocalCluster(tmp_path, 3)
    with pytest.raises(ServiceError, match="no server runs: its log is empty"):
        cluster.wait_for_leader()


def test_the_command_alone_shows_its_help(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["cluster"]) == 0
    assert "torture" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["node"], "Missing option '--config'"),
        (["node", "--config", "/nowhere.toml"], "cannot read /nowhere.toml: No such file"),
        (["run"], "Missing option '--dir'"),
        (["run", "--nodes", "0", "--dir", "d"], "0 is not in the range"),
        (["run", "--dir", "/proc/nowhere"], "cannot write /proc/nowhere"),
        (["demo", "--dir", "/"], "/ is not empty; choose another directory"),
        (["demo", "--dir", "/proc/nowhere"], "cannot write /proc/nowhere"),
    ],
)
def test_a_usage_error_is_one_line(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["cluster", *arguments]) == 2
    found = capsys.readouterr()
    assert complaint in found.err
    assert len(found.err.splitlines()) == 1


def test_password_and_limits_can_be_set_on_the_command_line(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    settings = str(LocalCluster(tmp_path, 3).members[1].path)
    for arguments, complaint in {
        ("run", "--dir", str(tmp_path), "--maxclients", "0"): "maxclients must be at least 1",
        ("node", "--config", settings, "--timeout", "x"): "timeout must be a number, such as",
        ("node", "--config", settings, "--password", "/nowhere"): "password /nowhere",
    }.items():
        assert run(["cluster", *arguments]) == 2
        assert complaint in capsys.readouterr().err


def test_a_directory_with_a_cluster_of_another_size_is_refused(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    LocalCluster(tmp_path, 3)
    assert run(["cluster", "run", "--nodes", "5", "--dir", str(tmp_path)]) == 2
    assert f"{tmp_path} holds a cluster of 3 servers, not 5" in capsys.readouterr().err


def test_a_cluster_continues_with_its_own_size(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    second = LocalCluster(tmp_path, 2).members[2]
    end_the_run_when(LocalCluster.leader, monkeypatch)
    arguments = ["cluster", "run", "--dir", str(tmp_path)]
    assert run(arguments) == 0
    second.path.unlink()
    assert run(arguments) == 2
    assert "servers, not 2" in capsys.readouterr().err


@pytest.mark.parametrize("missing", ["hiredis", "prometheus_client"])
def test_a_missing_extra_is_reported(missing: str) -> None:
    program = (
        f"import sys; sys.modules[{missing!r}] = None; from model_check.cli.main import run; "
        "sys.exit(run(['cluster', 'node', '--config', '/nowhere.toml']))"
    )
    done = subprocess.run(  # noqa: S603
        [sys.executable, "-c", program], capture_output=True, text=True, check=False
    )
    assert done.returncode == 2
    assert done.stderr.startswith(
        f"raft-ref: {missing} is missing: in your clone, pip install '.[cluster]'"
    )


def test_the_table_has_a_row_for_each_server(tmp_path: Path) -> None:
    cluster = LocalCluster(tmp_path, 2)
    info = {"id": "1", "role": "leader", "term": "7", "leader": "1", "commit_index": "40"}
    info |= {"last_index": "41", "keys": "12", "open_requests": "3"}
    console = Console(file=StringIO(), width=80)
    console.print(table_of(cluster, {1: info, 2: None}))
    assert isinstance(console.file, StringIO)
    one, other = console.file.getvalue().splitlines()[2:4]
    ports = [str(member.settings.client.port) for member in cluster.members.values()]
    assert one.split() == ["S1", "ended", ports[0], "leader", "7", "1", "41", "40", "12", "3"]
    assert other.split() == ["S2", "ended", ports[1], *"-------"]
