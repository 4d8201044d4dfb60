"""Scripts that use a server's directory, and checks of what a power cut leaves at each system call.

``python -m tests.support.cluster_power SCRIPT ROOT ...`` plays a script on each root, under strace.
After each part that it has made durable, it syncs the file ``ROOT.mark``, which is not on the disk.
"""

import os
import subprocess
import sys
from contextlib import closing
from dataclasses import replace
from functools import cache
from pathlib import Path
from random import Random
from tempfile import TemporaryDirectory

from raft_ref import Entry, Members
from raft_ref.cluster.io.durable import sync
from raft_ref.cluster.io.settings import read_settings
from raft_ref.cluster.io.snapshot_files import DirectoryFiles
from raft_ref.cluster.io.startup import open_directory
from raft_ref.cluster.server import jobs
from raft_ref.cluster.server.state_machine import StateMachine
from raft_ref.cluster.server.storage import Change, StoredBase
from raft_ref.cluster.simulation.files import SimulatedFiles
from raft_ref.cluster.torture.power import calls_in, under_strace, write_image
from tests.support.paths import ROOT

DATA = Path("above/data")
IN_MEMORY = Path("/dev/shm")  # noqa: S108 - only as the parent of temporary directories
SETTINGS = """id = {}
cluster = "/srv/raft"
directory = "."
client = "127.0.0.1:9"
servers = {{1 = "127.0.0.1:1", 2 = "127.0.0.1:2", 3 = "127.0.0.1:3"}}
"""
MEMBERS = Members.all_voting((1, 2, 3, 4))


@cache
def _settings():
    with TemporaryDirectory() as directory:
        path = Path(directory, "settings.toml")
        path.write_text(SETTINGS.format(1))
        return read_settings(path)


def start(root):
    """Open a directory as a server does."""
    (root / DATA).mkdir(parents=True, exist_ok=True)
    return open_directory(replace(_settings(), directory=root / DATA), Random(0))  # noqa: S311


def content(root):
    storage, snapshot = start(root)
    storage.close()
    return storage.persistent, snapshot and snapshot[1].store


def only_start(_storage, _files):
    yield from ()


def writes(storage, _files):
    last = storage.persistent.log.last_index
    yield storage.save_now(Change(7, 1, last + 1, (Entry(7, "a"), Entry(7, None, MEMBERS))), b"")
    yield storage.save_now(Change(8, None, last + 2, (Entry(8, "b" * 9000),)), b"note")


def snapshots(storage, files):
    """Take a snapshot, and then receive another."""
    yield storage.save_now(Change(1, 1, 1, (Entry(1, "a"), Entry(1, "b"))), b"")
    image = StateMachine(store={b"k": b"own"}).freeze()
    own = jobs.run_job(jobs.WriteSnapshot(1, image), files).result
    yield storage.save_now(Change(1, 1, 3, (), StoredBase(1, 1, MEMBERS, own)), b"")
    image, leader = StateMachine(store={b"k": b"received"}).freeze(), SimulatedFiles()
    sent = jobs.run_job(jobs.WriteSnapshot(9, image), leader).result
    file, data = jobs.received_file(9, sent.size, sent.checksum), leader.contents[sent.name]
    chunks = (jobs.AppendChunk(file, at, data[at : at + 50]) for at in range(0, len(data), 50))
    for job in (jobs.OpenDownload(file, own), *chunks, jobs.LoadDownload(file)):
        jobs.run_job(job, files)
    yield storage.save_now(Change(2, None, 10, (), StoredBase(9, 2, MEMBERS, file)), b"")
    jobs.run_job(jobs.RemoveOlder(file), files)


def play(script, root, after_each):
    storage, _ = start(root)
    with closing(storage):
        after_each()
        for _ in script(storage, DirectoryFiles(root / DATA)):
            after_each()


def recorded(script, roots):
    """By root: the system calls of a script, with None for each mark."""
    record = roots[0].with_name("calls")
    command = [sys.executable, "-m", __name__, script.__name__, *map(str, roots)]
    traced = [each for each in under_strace(command, record) if each != "-D"]
    subprocess.run(traced, check=True, cwd=ROOT)  # noqa: S603
    calls, ends = [[]], {f"{each}.{name}".encode() for each in roots for name in ("mark", "end")}
    for call in calls_in(record):
        if call.name != "fsync" or call.texts[0] not in ends:
            calls[-1].append(call)
        elif call.texts[0].endswith(b".mark"):
            calls[-1].append(None)
        else:
            calls.append([])
    return calls[:-1]


class Opener:
    """Opens each image of a disk once."""

    def __init__(self, scratch):
        # Each opening syncs several files, which takes long on a busy disk.
        self._scratch = IN_MEMORY if os.access(IN_MEMORY, os.W_OK) else scratch
        self._scratch.mkdir(exist_ok=True)
        self._contents = {}

    def __call__(self, image):
        key = frozenset(image.items())
        if key not in self._contents:
            with TemporaryDirectory(dir=self._scratch) as root:
                write_image(image, Path(root))
                self._contents[key] = content(Path(root))
        return self._contents[key]


def cuts(disk, torn):
    """What a power cut may leave now: nothing unsynced, and ``torn`` random parts of it."""
    yield disk.after_power_cut()
    for seed in range(torn):
        yield disk.after_power_cut(Random(seed))  # noqa: S311


if __name__ == "__main__":
    for name in sys.argv[2:]:
        for suffix in (".mark", ".end"):
            Path(name + suffix).touch()
        play(globals()[sys.argv[1]], Path(name), lambda name=name: sync(Path(name + ".mark")))
        sync(Path(name + ".end"))
