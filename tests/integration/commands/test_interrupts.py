"""Ctrl-C in a process of its own: on a terminal, and while the compiler is imported."""

import json
import os
import pty
import re
import signal
import subprocess
import sys
from pathlib import Path

from tests.cli.test_cli import valid


def test_progress_is_shown_on_a_terminal_and_an_interrupt_leaves_a_report(tmp_path: Path) -> None:
    path = tmp_path / "report.json"
    command = [sys.executable, "-m", "model_check", "check", "--max-term", "9", "--json", str(path)]
    terminal, its_end = pty.openpty()
    process = subprocess.Popen(  # noqa: S603
        command, stdout=subprocess.PIPE, stderr=its_end, env=os.environ | {"TERM": "xterm"}
    )
    os.close(its_end)
    shown = b""
    while not re.search(rb"depth ([5-9]|\d\d+):", shown):  # a redraw may skip a depth
        shown += os.read(terminal, 4096)
    assert b"to expand" in shown
    process.send_signal(signal.SIGINT)
    out, _ = process.communicate()
    os.close(terminal)
    assert process.returncode == 4
    assert out.startswith(b"inconclusive: stopped by an interrupt, with ")
    report = json.loads(path.read_text())
    assert valid(report, "check_report")
    assert (report["verdict"], report["stopped_by"]) == ("inconclusive", "an interrupt")
    assert report["states"] > report["frontier"] > 0


INTERRUPTED_IMPORT = """
import signal, sys
from model_check import Bounds, Setup, check
from model_check.kernel.engine import prepared

prepared.MOST_INTERPRETED = 0

def interrupt(event, arguments):
    if event == "import" and arguments[0] == "numba.core.ir" and not sent:
        sent.append(True)
        signal.raise_signal(signal.SIGINT)

sent = []
sys.addaudithook(interrupt)
for _ in range(2):
    print(check(Setup(bounds=Bounds(servers=1))).exploration.stopped_by)
"""


def test_a_search_works_after_another_was_interrupted_while_numba_was_imported() -> None:
    output = subprocess.check_output([sys.executable, "-c", INTERRUPTED_IMPORT], text=True)  # noqa: S603
    assert output.splitlines() == ["an interrupt", "None"]
