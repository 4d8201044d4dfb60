"""No process of a run outlives its world, and no world its checker."""

import os
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path

import pytest

from tests.support.linux_programs import example_harness, needs_supervisor

pytestmark = needs_supervisor

CHECKER = "import subprocess, sys; subprocess.run(sys.argv[1:])"
ENDLESS = '{"end": 3000000000000000, "items": []}'


def running_in(session):
    """Return the command line of each process of a session, by its id. A zombie has none."""
    found = {}
    for folder in Path("/proc").glob("[0-9]*"):
        with suppress(OSError):
            if os.getsid(int(folder.name)) == session:
                found[int(folder.name)] = (folder / "cmdline").read_text().split("\0")
    return {pid: words for pid, words in found.items() if words[0]}


def await_that(holds):
    end = time.monotonic() + 300
    while not holds():
        assert time.monotonic() < end
        time.sleep(0.05)


@pytest.mark.parametrize("victim", ["world", "checker"])
def test_all_processes_end_after_a_kill_of_only_the(tmp_path, victim):
    command = example_harness(tmp_path / "example").command
    settings = {name: tmp_path / name for name in ("SCHEDULE", "WIRE", "NOTES", "SCRATCH")}
    settings["SCHEDULE"].write_text(ENDLESS)
    settings["SCRATCH"].mkdir()
    for name in "WIRE", "NOTES":
        settings[name].touch()
    variables = os.environ | {f"RAFT_REF_LAB_{name}": str(it) for name, it in settings.items()}
    words = [sys.executable, "-c", CHECKER, *command]
    with subprocess.Popen(words, env=variables, start_new_session=True) as checker:  # noqa: S603
        try:
            await_that(lambda: '"leader"' in settings["NOTES"].read_text())
            running = running_in(checker.pid)
            world = next(pid for pid, words in running.items() if words[0].endswith("/world"))
            os.kill(world if victim == "world" else checker.pid, signal.SIGKILL)
            await_that(lambda: not running_in(checker.pid))
        finally:
            with suppress(ProcessLookupError):
                os.killpg(checker.pid, signal.SIGKILL)
