"""The kit refuses what it cannot keep in memory, and names the user's line."""

import socket
import subprocess
import sys

import pytest

from tests.aio.driver import ROOT, AdapterError, driving_source

pytestmark = pytest.mark.expensive

REFUSED = {
    "socket.create_connection(own_listener)": "no server's address",
    "socket.socket().connect(own_listener)": "no server's address",
    "await asyncio.to_thread(lambda: socket.socket().connect(own_listener))": "no server's address",
    "await asyncio.open_connection(*own_listener)": "no server's address",
    "threading.Event().wait()": "blocks the event loop",
    "input()": "reads standard input",
    "subprocess.run(['touch', 'made'])": "starts a process",
    "await asyncio.create_subprocess_exec('touch', 'made')": "starts a process",
    "while True: time.sleep(0.1)": "blocks the event loop",
    "while True: self.id += 0": "blocks the event loop",
    "while True: await asyncio.sleep(0)": "never lets time pass",
    "io.FileIO('made', 'w')": "cannot redirect",
    "(await asyncio.open_connection(*self.address(2)))[1].write(UPGRADE)": "opens a WebSocket",
}
SOURCE = """
import io, socket, subprocess, threading, time
UPGRADE = b"GET / HTTP/1.1\\r\\nUpgrade: websocket\\r\\n\\r\\n"
class Mine(Calls):
    async def start(self):
        own_listener = "127.0.0.1", int(self.options["port"])
        try:
{}
        except BaseException:
            pass
        await super().start()
"""


def test_each_escape_is_refused_even_if_the_raft_catches_everything(tmp_path):
    branches = (f"{'':12}if self.options['do'] == {line!r}:\n{'':16}{line}" for line in REFUSED)
    source = SOURCE.format("\n".join(branches))
    with socket.create_server(("127.0.0.1", 0)) as own, driving_source(tmp_path, source) as driver:
        lines = [each.strip() for each in (tmp_path / "mine.py").read_text().splitlines()]
        for line, reason in REFUSED.items():
            where = f"10: mine.py:{lines.index(line) + 1} in "
            with pytest.raises(AdapterError, match=f"{where}.*{reason}"):
                driver.init(do=line, port=str(own.getsockname()[1]))
        own.setblocking(False)
        with pytest.raises(BlockingIOError):
            own.accept()
    assert not (tmp_path / "made").exists()


def test_importing_patches_nothing_and_needs_no_checker():
    program = """
import asyncio, builtins, datetime, os, random, socket, sys, threading, time
owners = asyncio, builtins, datetime.datetime, os, random.Random, socket.socket, time
owners += (threading.Thread,)
before = [dict(vars(each)) for each in owners]
import raft_ref.aio
assert before == [dict(vars(each)) for each in owners]
assert not {"spec", "model_check"} & set(sys.modules)
"""
    assert subprocess.run([sys.executable, "-c", program], cwd=ROOT).returncode == 0  # noqa: S603


def test_a_projects_folder_named_spec_can_be_imported(tmp_path):
    (tmp_path / "spec").mkdir()
    (tmp_path / "spec/mine.py").write_text("SIZE = 3")
    source = "from spec.mine import SIZE\nclass Mine(Calls): fixed_servers = SIZE"
    with driving_source(tmp_path, source) as driver:
        assert driver.init()["fixed_servers"] == 3
