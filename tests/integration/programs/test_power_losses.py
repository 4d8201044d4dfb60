"""Each way to make a write durable counts, and a write without any is lost."""

import json
import re
from dataclasses import replace

import pytest

from model_check.world.judges.notes import RunSchedule, RunSettings
from model_check.world.runs import RunManner, run_and_check
from tests.support.linux_programs import python

SECOND = 10**9
POWER_LOSS = RunSchedule(
    2 * SECOND,
    ({"at": SECOND, "kind": "power", "servers": [1]},),
    settings=RunSettings(3, 5, hard_disks=True),
)
"""A schedule whose power loss takes all unsynced data."""
PROGRAM = """
import ctypes, mmap, os, struct, sys
if os.path.exists("/tmp/file"):
    sys.exit(print("kept", open("/tmp/file").read()))
file = os.open("/tmp/file", os.O_RDWR | os.O_CREAT)
os.write(file, b"old"), os.fsync(file), os.lseek(file, 0, 0)
data = ctypes.create_string_buffer(b"new")
address, RWF_DSYNC = ctypes.addressof(data), 2  # which not every Python has

def call(*given):
    words = (ctypes.c_long(it) if type(it) is int else it for it in given)
    assert ctypes.CDLL(None).syscall(*words) >= 0

def submit(flags):
    call(206, 1, ctypes.byref(context := ctypes.c_long()))  # io_setup
    fields = 0, 0, flags, 1, 0, file, address, 3, 0, 0, 0, 0
    request = ctypes.create_string_buffer(struct.pack("QIIHhIQQqQII", *fields))
    call(209, context, 1, ctypes.byref(ctypes.pointer(request)))  # io_submit
    call(208, context, 1, 1, ctypes.create_string_buffer(32), None)  # io_getevents
"""
MAPPED = "(memory := mmap.mmap(file, 3)).write(b'new')"
RENAMED = (
    "os.write(other := os.open('/tmp/new', os.O_WRONLY | os.O_CREAT), b'new'); os.fsync(other); "
    "os.rename('/tmp/new', '/tmp/file')"
)
WAYS = {
    RENAMED: "old",
    f"{RENAMED}; os.fsync(os.open('/tmp', os.O_RDONLY))": "new",
    "os.write(file, b'new')": "old",
    "os.write(file, b'new'); os.fdatasync(file)": "new",
    "os.write(file, b'new'); os.system('sync')": "new",
    "os.write(os.open('/tmp/file', os.O_WRONLY | os.O_DSYNC), b'new')": "new",
    "call(328, file, struct.pack('QQ', address, 3), 1, 0, 0, RWF_DSYNC)": "new",  # pwritev2
    MAPPED: "old",
    f"{MAPPED}; memory.flush()": "new",
    f"{MAPPED}; os.fsync(file)": "new",
    "submit(0)": "old",
    "submit(RWF_DSYNC)": "new",
}


@pytest.mark.parametrize("way", WAYS)
def test_a_power_loss_takes_what_is_not_synced(harness, tmp_path, way):
    options = {"command": json.dumps(python(f"{PROGRAM}{way}; print('kept running')"))}
    manner = RunManner(POWER_LOSS, is_detailed=True)
    run = run_and_check(harness, 0, tmp_path, frozenset(), options, manner)
    assert re.findall(r"kept (\w+)", run.files["harness"].read_text()) == ["running", WAYS[way]]


def test_a_power_loss_takes_synced_files_in_memory(harness, tmp_path):
    program = PROGRAM.replace("/tmp/", "/dev/shm/")  # noqa: S108 - both are simulated
    options = {"command": json.dumps(python(f"{program}os.sync(); print('kept running')"))}
    manner = RunManner(POWER_LOSS, is_detailed=True)
    run = run_and_check(harness, 0, tmp_path, frozenset(), options, manner)
    assert re.findall(r"kept (\w+)", run.files["harness"].read_text()) == ["running", "running"]


SQLITE = """
import sqlite3, sys, time
database = sqlite3.connect("/tmp/db", isolation_level=None)
database.execute("create table if not exists t(x)")
if rows := database.execute("select x from t").fetchall():
    sys.exit(print("kept", rows[-1][0]))
database.executescript("pragma journal_mode = {}")
database.execute("pragma synchronous = extra")
database.execute("insert into t values ('old')")
database.execute("pragma synchronous = {}")
database.execute("insert into t values ('new')")
print("kept running", flush=True)
time.sleep(10)
"""


@pytest.mark.parametrize(
    ("journal_mode", "synchronous", "kept"),
    [
        ("delete", "extra", "new"),
        ("delete", "full", "old"),
        ("delete; pragma locking_mode = exclusive", "full", "new"),
        ("persist", "normal", "new"),
        ("truncate", "full", "new"),
        ("delete", "off", "old"),
        ("truncate", "normal", "old"),
        ("wal", "full", "new"),
        ("wal", "normal", "old"),
    ],
)
def test_sqlite_keeps_what_its_settings_promise(harness, tmp_path, journal_mode, synchronous, kept):
    found, losses = kept_by_sqlite(harness, tmp_path, journal_mode, synchronous)
    assert found == ["running", kept]
    assert any(loss.sqlite for loss in losses) or kept == "new"


def test_a_run_of_0_9_0_keeps_the_default_commit_of_sqlite(harness, tmp_path):
    found, _ = kept_by_sqlite(replace(harness, disk_model=3), tmp_path, "delete", "full")
    assert found == ["running", "new"]


def kept_by_sqlite(harness, directory, journal_mode, synchronous):
    options = {"command": json.dumps(python(SQLITE.format(journal_mode, synchronous)))}
    manner = RunManner(POWER_LOSS, is_detailed=True)
    run = run_and_check(harness, 0, directory, frozenset(), options, manner)
    return re.findall(r"kept (\w+)", run.files["harness"].read_text()), run.world.losses
