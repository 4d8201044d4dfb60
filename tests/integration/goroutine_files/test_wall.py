"""A server has private files, reads the real ones, and changes nothing outside."""

import subprocess
import sys

import pytest

from raft_ref.support import landlock
from tests.integration.goroutine_files.programs import run

STATE = "term=3"


@pytest.fixture
def real(tmp_path):
    """A file of the user's, which must stay as it is, and alone."""
    (path := tmp_path / "data" / "real").parent.mkdir()
    path.write_text(STATE)
    before = path.stat()
    yield path
    assert path.stat().st_ctime_ns == before.st_ctime_ns
    assert path.read_text() == STATE
    assert sorted(tmp_path.rglob("*")) == [path.parent, path]


@pytest.fixture
def said(program, tmp_path):
    def act(*arguments):
        lives = run(program, tmp_path, "run", *arguments)
        assert [(it["Ending"]["Kind"], it["Ending"]["Code"]) for it in lives] == [("exit", 0)] * 2
        return [life["Said"] for life in lives]

    return act


def refusal(program, directory, *arguments):
    ending = run(program, directory, "run", *arguments)[0]["Ending"]
    assert ending["Kind"] == "refused"
    assert any(frame["File"].endswith("program/actions.go") for frame in ending["Stack"])
    return ending["Message"]


def test_a_server_reads_real_files(said, real):
    assert said("read", real) == said("read", "data/real") == [[STATE], [STATE]]


@pytest.mark.parametrize("path", ["new", "data/real", "{}/fixed/raft-1/log", "data/../a/b"])
def test_a_written_path_is_private_starts_empty_and_outlasts_a_life(said, real, tmp_path, path):
    assert said("append", path.format(tmp_path)) == [["x"], ["xx"]]


def test_a_real_text_without_a_rafts_state_gets_a_private_copy(said, tmp_path):
    (peers := tmp_path / "peers.txt").write_text("a:1")
    assert said("extend", peers) == [["a:1x"], ["a:1xx"]]
    assert peers.read_text() == "a:1"


def test_bare_numbers_may_be_a_rafts_state(program, tmp_path):
    (numbers := tmp_path / "1.txt").write_text("3 -1\n")
    assert "which exists outside" in refusal(program, tmp_path, "extend", numbers)


def test_a_server_does_not_begin_from_a_real_snapshot(program, said, tmp_path):
    for name in "snapshot-1", "state.yaml":
        (tmp_path / name).write_text("a")
    assert "the state of a real server" in refusal(program, tmp_path, "resume", "snapshot-1")
    assert said("resume", "state.yaml") == [["a"], ["a"]]


def test_the_kernels_clocks_are_virtual_too(said):
    assert said("clock")[0] == ["1h0m0s", "2026-01-01"]


def test_a_removed_path_is_gone_only_for_the_server(said, real):
    assert said("clear", real) == [["true", "missing"], ["false", "missing"]]


def test_a_write_into_a_real_folder_hides_only_the_state_of_a_real_server(said, tmp_path):
    (tmp_path / "conf").mkdir()
    files = {"a.yaml": "a", "state.toml": "a", "removed": "", "raft.log": "1", "000001": "\0"}
    for name, text in files.items():
        (tmp_path / "conf" / name).write_text(text)
    assert said("list", "conf") == [["[conf/a.yaml conf/server.pid conf/state.toml]"]] * 2
    assert {path.name for path in (tmp_path / "conf").iterdir()} == {*files}


def test_a_unix_listener_has_a_file_until_it_is_closed(said, tmp_path):
    assert said("unix", "close") == [["<nil> <nil>"]] * 2
    in_use = "listen unix admin: bind: address already in use <nil>"
    assert said("unix", "crash") == [["<nil> <nil>"], [in_use]]
    assert not [*tmp_path.iterdir()]


def test_a_socket_for_the_journal_finds_none(program, said, tmp_path):
    assert said("journal")[0] == ["true true true <nil>"]
    assert "datagrams on the Unix socket peer" in refusal(program, tmp_path, "unixgram")


def test_a_link_does_not_lead_out(said, real):
    assert said("link", real)[0] == [str(real), "false"]


def test_names_times_and_order_repeat(said):
    first = said("tour")
    assert first[0][:3] == ["z", "[b copy link m z]", "2h0m0s"]
    assert first[0][3].startswith("/raft-ref/data /raft-ref/home /raft-ref/tmp/")
    assert said("tour") == first


def test_a_call_survives_a_move_of_the_stack(said):
    assert said("deep") == [None, None]


def test_a_signal_does_not_change_the_order_of_a_listing(said):
    assert said("often") == [["0"], ["0"]]


def test_devices_stay_writable(said):
    assert said("print")[0] == ["<nil>"]


@pytest.mark.parametrize(
    "action", ["rewrite", "update", "truncate", "rename", "hardlink", "chmod", "fchmod", "chtimes"]
)
def test_a_change_of_a_real_file_is_refused(program, tmp_path, real, action):
    assert f"changes {real}, which exists outside" in refusal(program, tmp_path, action, real)


@pytest.mark.parametrize(
    ("action", "message"),
    [
        ("by proc", "changes /proc/self/fd/"),
        ("exec", "starts the program /bin/rm"),
        ("socket", "opens a real socket"),
    ],
)
def test_other_ways_out_are_refused(program, tmp_path, real, action, message):
    assert message in refusal(program, tmp_path, action, real)


def test_a_signal_is_refused(program, tmp_path):
    with subprocess.Popen([sys.executable, "-c", "input()"], stdin=subprocess.PIPE) as other:
        assert "to another process" in refusal(program, tmp_path, "signal", other.pid)
        other.communicate(b"\n")
    assert other.returncode == 0


@pytest.mark.skipif(landlock.version() < 3, reason="needs Landlock")
def test_the_kernel_stops_what_the_hooks_do_not_see(said, real):
    assert said("unseen", real)[0] == ["permission denied"]
