"""Unchanged servers in Go, C and Java show only true bugs, and lose writes without syncs."""

import re
import shutil
from pathlib import Path
from typing import NamedTuple

import pytest

from model_check.cli.main import run
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_seed
from tests.support.answers import flat
from tests.support.linux_programs import program_harness, runs_of

pytestmark = pytest.mark.slow("programs")


HERE = Path(__file__).parent


class Server(NamedTuple):
    needs: str
    build: str = ""
    without_syncs: str = ""
    """The option that switches its syncs off."""
    runs: int = 0


SERVERS = {
    "etcd": Server("etcd", "", "flags=--unsafe-no-fsync", 40),
    "dqlite": Server(
        "dqlite-demo",
        "gcc -shared -fPIC -o without_syncs.so without_syncs.c",
        "preload=./without_syncs.so",
        10,
    ),
    "ratis": Server(
        "mvn",
        "sh build.sh",
        "raft.server.log.unsafe-flush.enabled=true",
        4,
    ),
}


def built(name, server, tmp_path):
    if not shutil.which(server.needs):
        pytest.skip(f"needs {server.needs}")
    files = *(HERE / name).glob("*.*"), HERE / "line_protocol.py"
    return program_harness(tmp_path / name, files, server.build)


@pytest.mark.parametrize("name", SERVERS)
def test_a_server_passes_with_safe_settings(name, tmp_path):
    harness = built(name, SERVERS[name], tmp_path)
    for made in runs_of(harness, tmp_path, SERVERS[name].runs):
        assert (made.findings, made.inconclusive_reason) == ([], ""), made.seed


@pytest.mark.parametrize("name", SERVERS)
def test_a_server_without_syncs_loses_a_write_in_a_short_story(name, tmp_path, monkeypatch, capsys):
    option = SERVERS[name].without_syncs
    built(name, SERVERS[name], tmp_path)
    monkeypatch.chdir(tmp_path / name)
    assert run(["conform", "--stop-at-first", "--budget=6m", f"--option={option}"]) == 1
    answer = flat(capsys.readouterr().out)
    assert re.search("SAFETY BUG: .*acknowledged writes? (is|are) lost", answer)
    assert re.search(r"story 3 servers, [123] faults?", answer)


def test_etcd_passes_with_members_that_are_added_one_by_one(tmp_path, monkeypatch, capsys):
    harness = built("etcd", SERVERS["etcd"], tmp_path)
    for made in runs_of(harness, tmp_path, 40, {"join": "yes"}):
        assert (made.findings, made.inconclusive_reason) == ([], ""), made.seed
    monkeypatch.chdir(tmp_path / "etcd")
    assert run(["adapter", "test", "--option=join=yes"]) == 0
    assert "on purpose: a lost entry" in flat(capsys.readouterr().out)


def test_ratis_reads_at_a_deposed_leader_that_has_confirmed_its_commit_index_before(tmp_path):
    """A true bug of 3.1.3: ``ReadIndexHeartbeats`` sends none for an index that it has seen."""
    harness = built("ratis", SERVERS["ratis"], tmp_path)
    seeds = (scene_seed("deposed-leader", 1, timing) for timing in range(10))
    runs = (run_and_check(harness, seed, tmp_path, frozenset()) for seed in seeds)
    assert "LinearizableReads" in (it.rule for made in runs for it in made.findings)


def test_ratis_elects_two_leaders_after_it_has_lost_a_rename(tmp_path):
    """A true bug of 3.1.3: see docs/findings/ratis-loses-its-vote.md."""
    harness = built("ratis", SERVERS["ratis"], tmp_path)
    seeds = (scene_seed("restarted-voter", 0, timing) for timing in range(20))
    options = {"durable_renames": "no"}
    runs = (run_and_check(harness, seed, tmp_path, frozenset(), options) for seed in seeds)
    made = next(it for it in runs if "ElectionSafety" in (found.rule for found in it.findings))
    assert any(loss.file.endswith("/raft-meta") for loss in made.world.losses)


def test_libraft_commits_an_entry_that_a_later_leader_lacks(tmp_path, monkeypatch):
    """Both of its known bugs in docs/findings/ end so, and libraft then stops itself."""
    if not Path("/usr/include/raft/uv.h").exists():
        pytest.skip("needs libraft-dev")
    server = Server("gcc", "gcc -O1 -o server server.c -lraft -luv")
    harness = built("libraft", server, tmp_path)
    monkeypatch.setenv("LIBRAFT_TRACE", "1")

    def printed(seed):
        made = run_and_check(
            harness, seed, tmp_path, frozenset(), None, RunManner(is_detailed=True)
        )
        return made.files["harness"].read_text() if made.findings else ""

    conflict = re.compile(
        r"conflicting terms \d+ and \d+ for entry \d+ \(commit index \d+\) -> shutdown"
    )
    assert any(map(conflict.search, map(printed, range(150))))
