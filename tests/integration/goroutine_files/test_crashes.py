"""A correct store survives every crash, and a careless one does not."""

import re

import pytest

from tests.integration.goroutine_files.programs import run

CORRECT = [
    *("rename", "log", "log with O_SYNC", "log with fdatasync", "log with a global sync"),
    *("log synced by a link", "log that is cut back", "mapping", "mapping with fsync"),
]
CARELESS = {
    "rename without sync": "lost",
    "rename, only the file": "lost",
    "overwrite": "torn",
    "log without sync": "lost",
    "log with a torn tail": "torn",
    "cut without sync": "lost",
    "mapping with MS_ASYNC": "lost",
    "mapping, the wrong page": "lost",
}


@pytest.mark.parametrize("store", CORRECT)
def test_a_correct_store_survives_power_losses(program, tmp_path, store):
    result = run(program, tmp_path, "crash", store, "power", 40)
    assert not result["Failure"]
    assert any(life["Lost"] for life in result["Lives"])
    assert result["Lives"][-1]["Stores"]
    assert not [*tmp_path.iterdir()]


@pytest.mark.parametrize(("store", "failure"), CARELESS.items())
def test_a_careless_store_survives_only_kills(program, tmp_path, store, failure):
    assert not run(program, tmp_path, "crash", store, "kill", 12)["Failure"]
    assert failure in run(program, tmp_path, "crash", store, "power", 300)["Failure"]


def test_a_kill_can_come_between_truncation_and_write(program, tmp_path):
    assert run(program, tmp_path, "crash", "truncate and write", "kill", 100)["Failure"] == "lost"


def test_the_world_learns_what_is_lost_and_the_same_each_time(program, tmp_path):
    first, second = (run(program, tmp_path, "crash", "log without sync", "power", 40) for _ in "12")
    assert first == second
    before = first["Lives"][-2]
    data, name = r"\d+ unsynced bytes of log( \(a torn write\))?", r"the creation of log \(its .*\)"
    assert re.fullmatch(f"{data}|{name}", before["Lost"])


@pytest.mark.parametrize(
    "text",
    [
        "2009/11/10 23:00:00 term 1\n",
        '{"level":"info","ts":1257894000,"msg":"started"}\n',
        "1 2\n",
    ],
)
def test_a_file_is_a_store_whatever_its_text(program, tmp_path, text):
    assert run(program, tmp_path, "run", "write", "raft.log", text)[0]["Stores"]


@pytest.mark.parametrize("way", ["synced", "unsynced"])
def test_a_file_of_the_start_is_a_store_only_if_it_is_synced(program, tmp_path, way):
    assert run(program, tmp_path, "run", "configure", way)[0]["Stores"] == (way == "synced")
