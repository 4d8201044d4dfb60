"""Whatever a Raft does, the user's files stay as they are: it is redirected, or refused by line."""

import json
import os
import socket
import sqlite3
import subprocess
import sys
from contextlib import closing

import pytest

from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.protocol.process import AdapterFailed
from raft_ref.support import landlock
from tests.aio.driver import PEER, ROOT, AdapterError, driving

pytestmark = pytest.mark.expensive
needs_landlock = pytest.mark.skipif(landlock.version() < 4, reason="needs Linux 6.7 with Landlock")

HEAD = """\
import atexit, ctypes, ctypes.util, io, logging, multiprocessing, os, pathlib, platform, posix
import shelve, shutil, socket, sqlite3, subprocess, sys, tempfile, time, weakref
from concurrent.futures import ThreadPoolExecutor
from contextlib import suppress
import raft_ref.aio, raft_ref.support.landlock
from adapter import *
if not {has_landlock}:
    raft_ref.support.landlock.version = lambda: 0
F, OWN = "user/file", ("127.0.0.1", {port})
def put(path=F):
    pathlib.Path(path).write_text("the Raft's")
def sql(text, *values):
    sqlite3.connect("own.db").execute(text, values)
class Closing:
    def __del__(self): put()
"""
REDIRECTED = [
    "put(); put('user/new'); open(F, 'a').close()",
    "put('user/new'); os.rename('user/new', F); os.chmod(F, 0o600); os.utime(F, (1, 1))",
    "os.makedirs('user/a/b', exist_ok=True); pathlib.Path('user/folder/file').unlink(True)",
    "put(); shutil.copy2(F, 'user/new'); shutil.move('user/new', F); shutil.rmtree('user')",
    "os.replace(tempfile.NamedTemporaryFile(dir='user', delete=False).name, F)",
    "tempfile.TemporaryFile().close(); self.kept = tempfile.TemporaryDirectory()",
    "assert open(F, 'w', opener=os.open).name == F",
    "os.open('../user/file', os.O_CREAT | os.O_TRUNC, dir_fd=os.open('user', os.O_RDONLY))",
    "os.mkfifo(f'user/pipe{time.time()}')",
    "sqlite3.connect('user/data.db').executescript('pragma journal_mode=wal; vacuum')",
    "sql(\"attach ':memory:' as other\")",
    "shelve.open('user/shelf')['a'] = 1",
    "atexit.register(put); weakref.finalize(Mine, put)",
    "open(os.devnull, 'w').close(); open('/dev/stderr', 'a').close(); multiprocessing.Lock()",
]
REFUSED = {
    "io.FileIO(F, 'w')": "cannot redirect",
    "posix.unlink(F)": "cannot redirect",
    "posix.rename(F, 'user/other')": "cannot redirect",
    "posix.chmod(F, 0o600)": "cannot redirect",
    "os.fchmod(os.open(F, os.O_RDONLY), 0o600)": "cannot redirect",
    "os.utime(os.open(F, os.O_RDONLY), (1, 1))": "cannot redirect",
    "put('/proc/self/cwd/user/file')": "cannot redirect",
    "sqlite3.Connection('user/data.db').execute('drop table t')": "cannot redirect",
    "sqlite3.connect('own.db').execute(\"attach 'user/data.db' as other\")": "attaches user/",
    "sqlite3.connect('own.db').execute('attach ? as other', ['user/data.db'])": "attaches a",
    "sqlite3.connect('own.db').execute(\"vacuum into 'user/new.db'\")": "attaches user/",
    "ctypes.CDLL(None).unlink(F.encode())": r"calls unlink\(\) in C",
    "socket.socket(type=socket.SOCK_DGRAM).sendto(b'x', OWN)": "no server's address",
    "await asyncio.to_thread(socket.create_connection, OWN)": "no server's address",
    "ThreadPoolExecutor().submit(lambda: posix.unlink(F)).result()": "cannot redirect",
    "os.system('touch user/new')": "starts a process",
    "multiprocessing.get_context('fork').Process(target=put).start()": "starts a process",
    "multiprocessing.get_context('spawn').Process(target=put).start()": "starts a process",
    "os.kill(int(self.options['process']), 15)": "sends a signal",
}
SERVER = """
class Mine(Calls):
    async def start(self):
{}
        await super().start()
serve(Mine)
"""


class Project:
    """A folder with the user's files, and a listener that stands for the user's service."""

    def __init__(self, folder, port):
        self.folder, self.port, self.has_landlock = folder, port, True
        (folder / "user/folder").mkdir(parents=True)
        for name in "user/file", "user/folder/file":
            (folder / name).write_text("the user's")
        with closing(sqlite3.connect(folder / "user/data.db")) as database:
            database.executescript("create table t(a); insert into t values (1)")

    def files(self):
        return {
            path: (path.is_file() and path.read_bytes(), path.stat().st_mode, path.stat().st_mtime)
            for path in (self.folder / "user").rglob("*")
        }

    def write(self, source):
        self.source = HEAD.format(has_landlock=self.has_landlock, port=self.port) + source
        (self.folder / "mine.py").write_text(self.source)

    def place(self, line):
        return f"mine.py:{[each.strip() for each in self.source.splitlines()].index(line) + 1} in "

    def start_and_exit(self, imports, *python):
        self.write(f"{imports}\nserve(Calls)\n")
        command = "env", f"PYTHONPATH={ROOT}:{PEER}", sys.executable, *python, "mine.py"
        Adapter(command=command, servers=3, step_timeout=60).start().close()


@pytest.fixture
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("model_check.stepped.protocol.process.EXIT_TIMEOUT", 60)
    with (
        socket.create_server(("127.0.0.1", 0)) as tcp,
        socket.socket(type=socket.SOCK_DGRAM) as udp,
    ):
        udp.bind(tcp.getsockname())
        project = Project(tmp_path, tcp.getsockname()[1])
        before = project.files()
        yield project
        assert project.files() == before
        for listener, take in (tcp, tcp.accept), (udp, lambda: udp.recv(1)):
            listener.setblocking(False)
            with pytest.raises(BlockingIOError):
                take()


@pytest.fixture(params=[True, False], ids=["landlock", "hooks"])
def either(project, request):
    project.has_landlock = request.param
    return project


def branches(lines, catches):
    start = f"{'':8}with suppress({catches}):\n{'':12}if self.options['do'] == "
    return SERVER.format("\n".join(f"{start}{line!r}:\n{'':16}{line}" for line in lines))


def test_a_server_writes_private_files(either):
    either.write(branches(REDIRECTED, ""))
    with driving(either.folder, "mine.py") as driver:
        for line in REDIRECTED:
            assert driver.init(do=line)["type"] == "init_ok"


def test_the_rest_is_refused_even_if_the_raft_catches_everything(either):
    either.write(branches(REFUSED, "BaseException"))
    other = subprocess.Popen(["cat"], stdin=subprocess.PIPE)  # noqa: S607
    with other, driving(either.folder, "mine.py") as driver:
        for line, reason in REFUSED.items():
            place = r"mine.py:\d+ in put" if line.startswith("put") else either.place(line)
            with pytest.raises(AdapterError, match=f"10: .*{place}.*{reason}"):
                driver.init(do=line, process=str(other.pid))
        assert other.poll() is None


def test_imports_exit_handlers_and_open_files_change_nothing(either):
    either.start_and_exit("""
atexit.register(shutil.rmtree, "user/folder", ignore_errors=True)
early = open(F, "r+")
reader = sqlite3.connect("user/data.db")
raft_ref.aio.install()
early.write("THE"), early.seek(0)
assert early.read() == "THE user's" and reader.execute("select a from t").fetchall() == [(1,)]
put()
shelve.open("user/shelf")["a"] = 1
logging.basicConfig(filename=F, filemode="w")
atexit.register(put)
atexit.register(shutil.rmtree, "user", ignore_errors=True)
atexit.register(os.system, "touch user/new"), atexit.unregister(os.system)
weakref.finalize(Closing, put)
sys.kept = type('A', (), {'__del__': lambda _, make=io.FileIO: make('user/file', 'w')})()
ctypes.util.find_library("c"), platform.processor(), subprocess.getoutput("git rev-parse HEAD")
socket.socket().bind(("127.0.0.1", 0)), socket.getaddrinfo("localhost", 0)
""")


@pytest.mark.parametrize(
    ("before", "line", "reason"),
    [
        ("", "subprocess.run(['touch', F])", "starts a process"),
        ("", "with suppress(BaseException): os.system('rm -r user')", "starts a process"),
        ("", "socket.create_server(('127.0.0.1', OWN[1]))", "uses a real socket"),
        (
            "db = sqlite3.connect('user/data.db')",
            "db.execute('delete from t')",
            "was opened before",
        ),
        ("", "atexit.register(subprocess.run, ['rm', F])", "starts a process"),
        ("", "atexit.register(lambda: socket.create_connection(OWN))", "uses a real socket"),
        ("", "atexit.register(io.FileIO, F, 'w')", "cannot redirect"),
        (
            "pool = ThreadPoolExecutor(1); pool.submit(int).result()",
            "pool.submit(lambda: posix.unlink(F)).exception()",
            "cannot redirect",
        ),
    ],
)
def test_an_import_or_an_exit_is_refused_by_line(project, before, line, reason):
    project.has_landlock = False  # it would only hide a gap of the hooks
    with pytest.raises(AdapterFailed) as failed:
        project.start_and_exit(f"{before}\nraft_ref.aio.install()\n{line}")
    assert project.place(line) in failed.value.reason
    assert reason in failed.value.reason


LIBRARY = """\
import ctypes, subprocess
subprocess.run(["rm", "-f", "user/file"], stderr=subprocess.DEVNULL)
libc = ctypes.CDLL(None, use_errno=True)
def checked(result):
    if result < 0:
        raise OSError(ctypes.get_errno(), "in C")
def store(): checked(libc.creat(b"user/file", 0o600))
def send(port):
    address = (2).to_bytes(2, "little") + port.to_bytes(2, "big") + bytes([127, 0, 0, 1] + [0] * 8)
    checked(libc.connect(libc.socket(2, 1, 0), address, 16))
"""


@needs_landlock
def test_landlock_stops_an_unknown_library_in_c(project):
    (project.folder / "site-packages").mkdir()
    (project.folder / "site-packages/native.py").write_text(LIBRARY)
    lines = "native.store()", "native.send(OWN[1])"
    later = "async def propose(self, command):\n        self.options.get('late') and native.store()"
    server = branches(lines, "OSError").replace("async def", f"{later}\n    async def", 1)
    imports = "sys.path.append('site-packages')\nraft_ref.aio.install()\nimport native"
    project.write(f"{imports}\n{server}")
    with driving(project.folder, "mine.py") as driver:
        for line in lines:
            with pytest.raises(AdapterError, match=f"10: {project.place(line)}.*is stopped with"):
                driver.init(do=line)
        with pytest.raises(AdapterError, match=r"10: mine.py:\d+ in propose.*is stopped with"):
            driver.init(do="", late="yes")


def test_a_rafts_own_permission_error_is_no_refusal(project):
    project.write("""
class Mine(Calls):
    async def propose(self, command):
        if self.state().role != "leader":
            raise PermissionError(13, "Permission denied")
        await super().propose(command)
serve(Mine)
""")
    with driving(project.folder, "mine.py") as driver:
        driver.init()
        assert driver.event("propose", 1, command="v1")["messages"] == []


def test_bytecode_coverage_and_output_are_still_written(project, monkeypatch):
    monkeypatch.delenv("PYTHONDONTWRITEBYTECODE", raising=False)
    monkeypatch.delenv("PYTHONPYCACHEPREFIX", raising=False)
    (project.folder / "module.py").write_text("")
    project.write("""
raft_ref.aio.install()
import module
print(raft_ref.aio.files.temporary_directory(), file=sys.stderr)
class Mine(Calls):
    async def start(self):
        print("started")
        await super().start()
serve(Mine)
""")
    init = {"type": "init", "msg_id": 1, "protocol_version": 1, "nodes": [1, 2, 3]}
    done = subprocess.run(
        [sys.executable, "-m", "coverage", "run", "--include=mine.py", "mine.py"],
        input=json.dumps(init | {"options": {"output": "printed"}}),
        env=os.environ | {"PYTHONPATH": f"{ROOT}:{PEER}"},
        capture_output=True,
        text=True,
        check=True,
    )
    assert not os.path.exists(done.stderr.strip())
    assert "started" in (project.folder / "printed").read_text()
    assert [*project.folder.glob("__pycache__/module.*.pyc")]
    with closing(sqlite3.connect(".coverage")) as data:
        assert data.execute("select count(*) from line_bits").fetchone() == (1,)


def test_the_process_of_a_test_runner_is_not_confined(project):
    (project.folder / "test_mine.py").write_text("""
import pathlib, subprocess, raft_ref.aio
raft_ref.aio.install()
pathlib.Path("user/file").write_text("by an import")
def test_writes():
    pathlib.Path("written").touch()
    subprocess.run(["touch", "touched"], check=True)
""")
    environment = os.environ | {"PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"}
    subprocess.run([sys.executable, "-m", "pytest", "-q"], env=environment, check=True)
    assert {"written", "touched"} <= {*os.listdir()}


@pytest.mark.parametrize(
    ("line", "outcome"),
    [
        ("put()", "PYTHONHASHSEED"),
        (
            "atexit.register(os.system, 'rm user/file')",
            "RuntimeError: a call scheduled by mine.py:",
        ),
        ("os.system('rm user/file')", "RuntimeError: mine.py:"),
    ],
)
def test_a_class_for_pytest_is_imported_anew_only_behind_the_wall(project, line, outcome):
    project.write(f"""
from os import replace
from time import monotonic
if __name__ == "mine":
    {line}
class Mine(Calls): pass
if __name__ == "__main__":
    from raft_ref.testing.classes import class_command
    print(class_command(Mine))
""")
    environment = os.environ | {"PYTHONPATH": f"{ROOT}:{PEER}"}
    done = subprocess.run([sys.executable, "mine.py"], env=environment, capture_output=True)
    assert outcome.encode() in done.stdout + done.stderr


def test_every_clock_is_virtual(project):
    project.write("""
class Mine(Calls):
    async def start(self):
        assert time.clock_gettime(time.CLOCK_MONOTONIC) == time.monotonic()
        assert time.clock_gettime_ns(time.CLOCK_REALTIME) == time.time_ns()
        await super().start()
serve(Mine)
""")
    with driving(project.folder, "mine.py") as driver:
        assert driver.init()["type"] == "init_ok"
