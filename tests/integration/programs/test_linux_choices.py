"""A Linux program meets the one model of what Linux leaves open."""

import json
import re
from pathlib import Path

import pytest

from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import RunManner, run_and_check
from tests.support import linux_choices
from tests.support.edits import TextEdit
from tests.support.linux_choices import CHOICES, expected, items_of
from tests.support.linux_programs import program_harness, python

STEPS = f"""
import sys, time
sys.path.insert(0, {str(Path(linux_choices.__file__).parent)!r})
import linux_choices
linux_choices.serve(("", 9000))
if sys.argv[1] == "1":
    time.sleep(0.5)
    linux_choices.report(("10.0.0.2", 9000))
"""
THREE_SERVERS = [
    TextEdit("adapter.py", "servers = 1", "servers = 3"),
    TextEdit("adapter.py", "*words]", "*words, str(self.id)]"),
]


@pytest.fixture(scope="module")
def cluster(harness, tmp_path_factory):
    adapter = Path(__file__).with_name("adapter.py")
    return program_harness(tmp_path_factory.mktemp("cluster"), [adapter], edits=THREE_SERVERS)


@pytest.mark.parametrize("choice", CHOICES)
def test_each_step_has_the_result_of_the_model(cluster, tmp_path, choice):
    options = {"command": json.dumps(python(STEPS))}
    manner = RunManner(RunSchedule(3 * 10**9, items_of(choice), patience=1), is_detailed=True)
    run = run_and_check(cluster, 0, tmp_path, frozenset(), options, manner)
    lines = re.findall(r"(?m)^\[.*? server 1\] (.*)", run.files["harness"].read_text())
    assert lines == expected(choice)


def test_a_run_without_faults_has_the_order_of_ext4_and_the_buffer_that_is_set(supervised):
    steps = """
    import os, socket, tempfile
    os.chdir(tempfile.mkdtemp())
    for name in "abcdefghijkl":
        os.mkdir(name)
    print(os.listdir() == sorted(os.listdir()))
    listener = socket.create_server(("127.0.0.1", 0))
    listener.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 8192)
    for link in socket.create_connection(listener.getsockname()), listener.accept()[0]:
        print(link.send(bytes(100_000), socket.MSG_DONTWAIT))
    """
    assert supervised(*python(steps)).lines == ["False", "100000", "16384"]
