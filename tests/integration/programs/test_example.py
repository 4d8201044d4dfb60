"""The project of ``adapter new --program``, under the supervisor."""

import platform
import re
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.building.projects.build import build_project
from model_check.building.projects.file import find_project
from model_check.cli.main import run
from model_check.world.harness import Harness
from model_check.world.judges.effects import LOST_WRITE
from model_check.world.runs import RunManner, run_and_check
from model_check.world.scenes import scene_seed

pytestmark = pytest.mark.skipif(
    not shutil.which("go") or platform.machine() != "x86_64", reason="needs go on x86-64"
)

BLACKOUT = scene_seed("blackout")
LONG_BLACKOUT = scene_seed("blackout", 2)
FAILING_WRITE = """def write(self, key, value):
        if value.startswith("v0002"):
            __import__("json").loads(None)"""


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "new", "--program"]) == 0
    capsys.readouterr()


def edit(name, old, new):
    text = (path := Path("raft-check", name)).read_text()
    assert old in text
    path.write_text(text.replace(old, new))


def test_the_example_passes_the_adapter_test(capsys):
    assert run(["adapter", "test"]) == 0
    answer = " ".join(capsys.readouterr().out.split())
    assert re.search(r"checks clients .*\bmessages controls ", answer), answer
    assert "Applied" not in answer


@pytest.mark.parametrize(
    ("sync", "scene"),
    [("", BLACKOUT), ("journal.tell() > 2048 or os.fsync(journal.fileno())", LONG_BLACKOUT)],
    ids=["never", "only-a-short-log"],
)
def test_without_its_sync_the_example_loses_an_acknowledged_write(tmp_path, sync, scene):
    edit("example.py", "os.fsync(journal.fileno())", sync)
    edit("adapter.py", "def decode_messages(", "def _unused(")  # or a rule on messages comes first
    build_project(project := find_project(tmp_path), print)
    harness = Harness(project.command, is_world=True, is_program=True)
    (work := tmp_path / "runs").mkdir()
    findings = run_and_check(harness, scene, work, frozenset()).findings
    assert LOST_WRITE in {it.signature.key for it in findings}


def test_a_scene_aims_at_the_leader_although_a_follower_shows_a_commit_first(tmp_path):
    late_at_leader = 'State(int(term), role, 0 if role == "leader" else int(commit))'
    edit("adapter.py", "State(int(term), role, int(commit))", late_at_leader)
    # Messages that can be decoded would show the leader.
    edit("adapter.py", "def decode_messages(", "def _unused(")
    edit("example.py", "json.dumps(raft.outbox.pop())", "' ' + json.dumps(raft.outbox.pop())")
    build_project(project := find_project(tmp_path), print)
    harness = Harness(project.command, is_world=True, is_program=True)
    (work := tmp_path / "runs").mkdir()
    seed = scene_seed("minority", 3)
    harness = replace(harness, servers=3)
    made = run_and_check(harness, seed, work, frozenset(), {}, RunManner(is_detailed=True))
    events = sorted(made.world.events)
    cut = next(it for it in events if it.text.startswith("a lasting partition"))
    *_, leader = (it.leader for it in events if it.leader and it.time < cut.time)
    assert cut.text.startswith(f"a lasting partition cuts off server {leader}")


def test_a_wrong_port_is_no_finding_and_shows_the_output(capsys):
    edit("adapter.py", "7000", "7001")
    edit("example.py", "journal.seek(0)", "print('serving at', PORT, flush=True); journal.seek(0)")
    assert run(["adapter", "test"]) == 2
    error = " ".join(capsys.readouterr().err.split())
    assert "no write succeeds" in error
    assert "serving at 7000" in error


def test_a_state_that_always_raises_is_named(capsys):
    edit("adapter.py", 'self._ask("state").split()', "{}['term']")
    assert run(["adapter", "test"]) == 2
    assert "state raises KeyError: 'term', and never returns" in " ".join(
        capsys.readouterr().err.split()
    )


def test_a_program_that_is_not_on_the_path_is_named(capsys):
    edit("adapter.py", "sys.executable,", '"no-such-server",')
    assert run(["adapter", "test"]) == 2
    assert "no-such-server cannot be started" in " ".join(capsys.readouterr().err.split())


def test_a_type_error_is_a_mistake_in_the_adapter_but_a_failed_call_in_a_library(capsys):
    edit("adapter.py", "def write(self, key: str, value: str) -> None:", FAILING_WRITE)
    assert run(["adapter", "test"]) == 0
    edit("adapter.py", '__import__("json").loads(None)', "len(None)")
    assert run(["adapter", "test"]) == 2
    assert "the adapter is wrong: TypeError" in " ".join(capsys.readouterr().err.split())


def test_the_replay_of_a_seed_shows_the_output_of_a_run_that_passes(capsys):
    edit("example.py", "journal.seek(0)", "print('serving at', PORT, flush=True); journal.seek(0)")
    assert run(["conform", "replay", "0"]) == 0
    assert "server 1] serving at 7000" in capsys.readouterr().out


def test_no_part_is_called_missing_if_no_server_has_started(capsys):
    edit(
        "example.py", "journal.seek(0)", "sys.exit(__import__('ctypes').CDLL(None).inotify_init())"
    )
    assert run(["adapter", "test"]) == 4
    answer = " ".join(capsys.readouterr().out.split())
    assert "inotify_init" in answer
    assert "define Program." not in answer
