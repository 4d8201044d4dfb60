"""A step of a user's core that never returns ends the command, which names the loop."""

import gc
import signal
import time

import pytest

from model_check.cli.main import run
from model_check.plan import watchdog
from model_check.raft.bounds import Bounds
from model_check.raft.system import RaftNode
from raft_ref import ElectionTimeout

pytestmark = pytest.mark.expensive

ENDLESS = """\
def is_up_to_date(*arguments):
    while helper():
        pass

def helper():
    return sum(range(100))
"""


@pytest.fixture(autouse=True)
def _short_limit(monkeypatch):
    monkeypatch.setattr(watchdog, "STEP_SECONDS", 0.1)
    gc.disable()  # one collection may take longer
    yield
    gc.enable()


@pytest.mark.parametrize("options", [["--workers", "1"], ["--engine", "reference"]])
def test_an_endless_loop_is_named(options, tmp_path, capsys):
    (tmp_path / "mine.py").write_text(ENDLESS)
    assert run(["check", "--mutant", f"{tmp_path}/mine.py:is_up_to_date", *options]) == 4
    assert "an endless loop in is_up_to_date (" in " ".join("".join(capsys.readouterr()).split())


def test_many_short_steps_are_not_interrupted_and_no_timer_is_left():
    node, end = RaftNode(Bounds()), time.process_time() + 3 * watchdog.STEP_SECONDS
    state = node.initial(1)
    with watchdog.watchdog():
        while time.process_time() < end:
            assert node.step(1, state, ElectionTimeout()).messages
    assert signal.getitimer(signal.ITIMER_VIRTUAL) == (0, 0)
