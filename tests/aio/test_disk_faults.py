"""The errors, stops, lost changes and damage that `disk_faults` brings."""

import json

import pytest

from tests.aio.driver import AdapterError, driving_source

pytestmark = pytest.mark.expensive

SCRIPTED = """
import os, signal, sqlite3, sys, threading
from pathlib import Path
from raft_ref.aio import State, ThreadedServer
def put(path, text, mode="w", sync=True):
    with open(path, mode) as file:
        file.write(text); file.flush()
        if sync: os.fsync(file)
def sync_names():
    os.fsync(os.open(".", os.O_RDONLY))
def fails(function, *arguments):
    try:
        function(*arguments)
    except OSError as error:
        print(json.dumps(error.errno))
class Mine(Calls):
    disk_faults = ["write_errors", "sync_errors", "read_errors", "reordered_writes",
                   "torn_records", "bad_records"]
    async def start(self):
        print(json.dumps({name: Path(name).read_text() for name in os.listdir()}))
        await super().start()
    async def propose(self, command):
        if command.startswith("v"):
            self.try_write(); self.try_sync()
            return await super().propose(command)
        exec(command, globals() | {"self": self})
"""


class Scripted:
    """Server 1, which runs statements."""

    def __init__(self, driver, output):
        self.driver, self.output = driver, output
        self.declared = driver.init(output=str(output))

    def run(self, *steps, node=1):
        """Take the steps from a new disk, and return what the server has printed last."""
        self.driver.event("reset", node)
        for step in steps:
            if isinstance(step, tuple):
                self.reply = self.driver.custom(node, *step)
            elif step == "restart":
                self.reply = self.driver.event("restart", node)
            else:
                self.reply = self.driver.event("propose", node, command=step)
        self.state = self.reply["state"]
        return json.loads(self.output.read_text().splitlines()[-1])


@pytest.fixture(scope="module")
def server(tmp_path_factory):
    directory = tmp_path_factory.mktemp("disk")
    with driving_source(directory, SCRIPTED) as driver:
        yield Scripted(driver, directory / "output")


LOG = "put('log', 'a\\n', 'a')"
TWO_LINES = "fails(put, 'log', 'bbbb\\ncccc\\n', 'a')"
UNBUFFERED = "fails(os.write, os.open('log', os.O_WRONLY | os.O_APPEND), b'bbbb\\ncccc\\n')"


@pytest.mark.parametrize(
    ("node", "effect", "added"),
    [(2, 0, ""), (2, 1, "bbbb\ncccc\n"), (2, 2, "bbbb\nc"), (1, 2, "bbbb\nc")],
)
def test_a_short_write_counts_as_damage_only_at_the_minority(server, node, effect, added):
    steps = LOG, ("raft.write_error", 3 + effect), UNBUFFERED, "restart"
    assert server.run(*steps, node=node) == {"log": f"a\n{added}"}
    assert ("damaged_from" in server.state) == (node == 1)


@pytest.mark.parametrize("text", ["aa\nab\n", "{a\n[b\n", "\ta\n\1b\n", "abcdef"])
@pytest.mark.parametrize("fault", [("raft.write_error", 5), ("raft.sync_error", 2)])
def test_the_part_that_survives_does_not_depend_on_the_text(server, fault, text):
    append = f"fails(lambda: os.write(fd, {text.encode()!r}) and os.fsync(fd))"
    opened = f"fd = os.open('log', os.O_WRONLY | os.O_APPEND); {append}"
    assert server.run(LOG, fault, opened, "restart", node=2) == {"log": f"a\n{text[:4]}"}


@pytest.mark.parametrize("effect", [0, 1, 2])
def test_a_buffer_that_retries_writes_nothing_twice(server, effect):
    steps = LOG, ("raft.write_error", 3 + effect), TWO_LINES, "restart"
    assert server.run(*steps) == {"log": "a\nbbbb\ncccc\n"}


@pytest.mark.parametrize(
    ("fault", "call", "code"),
    [
        ("raft.writes_fail", "put, 'log', 'b'", 28),
        ("raft.writes_fail", "os.replace, 'log', 'new'", 5),
        ("raft.writes_fail", "os.truncate, 'log', 0", 5),
        ("raft.writes_fail", "os.remove, 'log'", 5),
        ("raft.writes_fail", "self.try_write", 28),
        ("raft.syncs_fail", "sync_names", 5),
        ("raft.syncs_fail", "self.try_sync", 5),
        ("raft.reads_fail", "open, 'log'", 5),
        ("raft.reads_fail", "self.try_read", 5),
    ],
)
def test_a_long_fault_lasts_until_the_disk_recovers(server, fault, call, code):
    assert server.run(LOG, (fault,), f"fails({call})") == code
    assert server.state["disk_error"]
    assert server.state["due"] == [{"name": "raft.disk_recovers"}]
    recovery = ("raft.disk_recovers",), "restart"
    assert server.run(LOG, (fault,), f"fails({call})", *recovery) == {"log": "a\n"}
    assert "disk_error" not in server.state


@pytest.mark.parametrize(
    ("then", "left"),
    [
        ("put('log', '', 'a')", "a\n"),
        ("put('log', 'c\\n', 'a')", "a\n\0\0c\n"),
        ("put('log', 'a\\nb\\n', 'r+')", "a\nb\n"),
        ("os.truncate('log', 2); put('log', 'b\\n', 'a')", "a\nb\n"),
    ],
)
def test_only_a_rewrite_stores_what_a_failed_sync_has_dropped(server, then, left):
    failure = ("raft.sync_error", 0), "fails(put, 'log', 'b\\n', 'a')"
    assert server.run(LOG, *failure, then, "restart") == {"log": left}


REPLACE = "put('new', '2'); os.replace('new', 'a')"


@pytest.mark.parametrize(
    ("change", "left"),
    [
        (REPLACE, {"1 -", "2 -"}),
        (f"{REPLACE}; sync_names()", {"2 -"}),
        ("put('new', '2', sync=False); os.replace('new', 'a'); sync_names()", {" -", "2 -"}),
        (
            "put('b', ''); put('a', '2', 'a', False); put('b', '3', 'a', False)",
            {"1 ", "12 ", "1 3", "12 3"},
        ),
        (f"{REPLACE}; put('b', '3')", {"1 3", "2 3"}),
        ("os.rename('a', 'b'); put('a', '2', sync=False)", {"1 -", " 1", "2 1"}),
        ("os.remove('a')", {"1 -", "- -"}),
    ],
)
def test_unsynced_changes_are_lost_in_any_order(server, change, left):
    crashes = (server.run("put('a', '1')", change, ("raft.reorder_writes", n)) for n in range(4))
    assert {f"{files.get('a', '-')} {files.get('b', '-')}" for files in crashes} == left


def test_keys_of_the_disk_are_synced_one_by_one(server):
    write = "self.try_write(lambda: self.disk.update(a=1, b=2)); self.try_sync('a')"
    shown = "print(json.dumps([self.disk.get('a'), self.disk.get('b')]))"
    assert server.run(write, ("PowerLoss",), shown) == [1, None]
    assert server.run(write, "restart", shown) == [1, 2]


def test_a_crash_in_a_write_runs_no_finally_block(server):
    write = "try:\n put('a', '1'); put('b', '2')\nfinally:\n put('c', '3')"
    assert server.run(("raft.crash_in_write", 4), write, ("raft.start",)) == {"a": "1", "b": ""}


@pytest.mark.parametrize(
    "end",
    [
        "self.stop()",
        "sys.exit(1)",
        "os._exit(1)",
        "os.kill(os.getpid(), signal.SIGTERM)",
        "asyncio.get_running_loop().stop()",
        "threading.Thread(target=self.stop).start()",
    ],
)
def test_an_exit_after_an_error_is_a_stop(server, end):
    server.run(("raft.write_error", 0), f"fails(put, 'a', ''); {end}")
    assert server.state["shut_down"]
    assert server.state["due"] == [{"name": "raft.start"}]
    assert server.driver.event("election_timeout", 1)["messages"] == []
    assert "shut_down" not in server.driver.custom(1, "raft.start")["state"]


@pytest.mark.parametrize(
    "end", ["self.stop()", "threading.Thread(target=self.stop).start()", "[][0]"]
)
def test_the_same_on_a_healthy_disk_is_a_crash(server, end):
    with pytest.raises(AdapterError, match=r"^13"):
        server.run(("raft.write_error", 0), "fails(put, 'a', '')", "restart", end)


def test_the_server_outlives_a_task_that_an_error_ends(server):
    server.run(("raft.write_error", 0), "asyncio.create_task(asyncio.to_thread(put, 'a', ''))")
    (reply,) = server.driver.finish(1)
    assert "the server goes on" in reply["notes"][-1]
    assert server.driver.event("election_timeout", 1)["messages"]


def test_a_start_may_fail_again_and_again(server):
    server.run(LOG, ("raft.reads_fail",), "restart", "restart")
    assert server.state["shut_down"]
    assert server.state["due"] == [{"name": "raft.disk_recovers"}]


def test_a_torn_record_follows_the_synced_ones(server):
    steps = "put('log', 'abcdef\\n', 'a')", ("raft.torn_record",)
    assert server.run(*steps) == {"log": "abcdef\nabc"}
    assert server.state["damaged_from"] == 1
    assert server.run(*steps, node=2) == {"log": "abcdef\n"}


def test_damage_goes_to_state_whatever_the_names(server):
    state = "put('data', 'abcdef\\n', 'a')"
    chatter = "put('wal', 'v1 is here\\n', 'a', sync=False)"
    files = server.run(state, chatter, ("raft.torn_record",))
    assert files == {"data": "abcdef\nabc", "wal": "v1 is here\n"}


@pytest.mark.parametrize("reads_back", [False, True])
def test_a_file_of_logging_is_state_if_it_is_read_back(tmp_path, reads_back):
    source = f"""
    import logging, os
    class Mine(Calls):
        async def start(self):
            if os.path.exists("notes"):
                print(len(open("notes").read()) if {reads_back} else os.path.getsize("notes"))
            self.notes = logging.Logger("notes")
            self.notes.addHandler(logging.FileHandler("notes"))
            os.fsync(os.open(".", os.O_RDONLY))
            self.notes.error("1")
            await super().start()
    """
    with driving_source(tmp_path, source) as driver:
        events = str(driver.init(output=str(output := tmp_path / "output"))["events"])
        driver.custom(1, "PowerLoss") if "PowerLoss" in events else driver.event("restart", 1)
    assert output.read_text().splitlines()[-1] == ("0" if reads_back else "2")


def test_a_pass_names_the_stores_without_faults(tmp_path):
    source = """
    import sqlite3
    class Mine(Calls):
        disk_faults = ["write_errors", "bad_records"]
        async def start(self):
            sqlite3.connect("raft.db")
            await super().start()
    """
    with driving_source(tmp_path, source) as driver:
        assert driver.init()["left_out"][-3:] == [
            "disk faults in SQLite (call try_write)",
            "write errors, as the trial shows no write (call try_write)",
            "bad records, as the log is in no plain file (add damage_record)",
        ]


def test_a_misspelt_fault_is_refused(tmp_path):
    with (
        driving_source(tmp_path, "class Mine(Calls):\n    disk_faults = ['writes']") as driver,
        pytest.raises(AdapterError, match=r"^10: Mine.disk_faults must be a list of some of"),
    ):
        driver.init()


def test_a_misspelt_setting_is_refused(tmp_path):
    source = "class Mine(Calls):\n    disk_fault = ['write_errors']"
    with (
        driving_source(tmp_path, source) as driver,
        pytest.raises(AdapterError, match=r"Mine.disk_fault has no effect: rename it disk_faults"),
    ):
        driver.init()
