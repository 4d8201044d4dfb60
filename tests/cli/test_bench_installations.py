"""The timing of a command line, on which every benchmark of a whole check rests."""

import sys

import psutil
import pytest

from model_check.bench import orphans
from model_check.bench.installations import timed

pytestmark = [
    pytest.mark.expensive,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux lets a process adopt orphans"),
]

ABANDONS_A_CHILD = """
import os, time
done, working = os.pipe()
if os.fork():
    os.close(working)
    os.read(done, 1)
else:
    while time.process_time() < 0.3:
        pass
"""
LEAVES_A_DAEMON = """
from subprocess import DEVNULL, Popen
print(Popen(["sleep", "600"], stdout=DEVNULL, stderr=DEVNULL).pid)
"""


def test_a_process_counts_although_its_parent_does_not_wait_for_it(monkeypatch):
    monkeypatch.setattr(orphans, "EXIT_TIMEOUT", 60)
    assert timed([sys.executable, "-S", "-c", ABANDONS_A_CHILD]).processor_seconds > 0.25


def test_a_daemon_is_neither_awaited_nor_killed(monkeypatch):
    monkeypatch.setattr(orphans, "EXIT_TIMEOUT", 0)
    daemon = psutil.Process(int(timed([sys.executable, "-S", "-c", LEAVES_A_DAEMON]).output))
    try:
        assert daemon.status() != psutil.STATUS_ZOMBIE
    finally:
        daemon.kill()
        daemon.wait()
