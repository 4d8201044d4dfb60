"""A thread or a task of a program that dies is a finding, in the words of its own runtime."""

import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.world.examples.saved import SavedFinding, SavedRun
from model_check.world.judges.notes import RunSchedule
from model_check.world.runs import RunManner, run_and_check
from tests.support.answers import flat
from tests.support.linux_programs import example_harness, needs_supervisor, python

pytestmark = needs_supervisor

SOURCES = Path(__file__).with_name("dead_threads")
SECOND = 10**9
PRELUDE = """
import asyncio, json, logging, os, socket, sys, threading, time, traceback, _thread
def fail(*_): raise ValueError("bad term 7")
async def fail_later(): fail()
def in_thread(work): (thread := threading.Thread(target=work)).start(); thread.join()
"""
DEATHS = {
    "thread": "in_thread(fail)",
    "bare-thread": "_thread.start_new_thread(fail, ()); time.sleep(0.01)",
    "own-hook": """
threading.excepthook = lambda it: logging.error("oops", exc_info=it.exc_value)
in_thread(fail)""",
    "into-a-file": "os.dup2(os.open(sys.argv[1] + '/log', os.O_CREAT | 1), 2); in_thread(fail)",
    "after-a-caught-one": """
def work():
    try: {}[1]
    except KeyError: traceback.print_exc(); fail()
in_thread(work)""",
    "task": """
async def main(): asyncio.create_task(fail_later()); await asyncio.sleep(0.01)
asyncio.run(main())""",
    "task-group": """
async def both():
    async with asyncio.TaskGroup() as group: group.create_task(fail_later())
async def main(): asyncio.create_task(both()); await asyncio.sleep(0.01)
asyncio.run(main())""",
    "callback": """
async def main(): asyncio.get_running_loop().call_soon(fail); await asyncio.sleep(0.01)
asyncio.run(main())""",
}
LEGAL = {
    "ends": "in_thread(print); in_thread(sys.exit)",
    "logged": """
def work():
    try: fail()
    except ValueError: logging.exception("Exception in thread %s:", "worker")
in_thread(work)""",
    "logged-at-top-level": "try: fail()\nexcept ValueError: traceback.print_exc()",
    "awaited-task": """
async def main():
    try: await asyncio.create_task(fail_later())
    except ValueError: logging.exception("the task has failed")
asyncio.run(main())""",
}
WITH_A_CONNECTION = {
    "refused": "in_thread(lambda: socket.create_connection(('127.0.0.1', 9)))",
    "closed": """
near, far = socket.socketpair(); far.close()
in_thread(lambda: json.loads(near.recv(9)))""",
}


def summaries(made):
    return [it.summary for it in made.findings]


@pytest.mark.parametrize("name", DEATHS)
def test_an_exception_that_python_has_to_catch_is_a_finding(supervised, name):
    _, made = supervised(*python(PRELUDE + DEATHS[name]), "DIR")
    assert summaries(made) == ["server 1 has a thread or task that dies: ValueError: bad term 7"]
    assert made.findings[0].signature.key == "dead-thread: ValueError: bad term #"


def test_a_normal_end_and_a_caught_exception_pass(supervised):
    lines, made = supervised(*python(PRELUDE + "\n".join(LEGAL.values())))
    assert lines.count("ValueError: bad term 7") == 3
    assert (made.findings, made.inconclusive_reason, made.world.warnings) == ([], "", {})


@pytest.mark.parametrize("name", WITH_A_CONNECTION)
def test_a_thread_that_ends_with_its_connection_is_only_a_warning(supervised, name):
    _, made = supervised(*python(PRELUDE + WITH_A_CONNECTION[name]))
    assert (made.findings, [*made.world.warnings]) == ([], ["dead thread"])


def test_the_end_of_a_connection_does_not_excuse_a_later_death(supervised):
    later = "near, far = socket.socketpair(); far.close()\n"
    later += "in_thread(lambda: (near.recv(9), time.sleep(0.01), fail()))"
    assert supervised(*python(PRELUDE + later)).run.findings


def rustc(folder):
    command = ["rustc", "-o", folder / "built", SOURCES / "dies.rs"]
    subprocess.run(command, check=True)  # noqa: S603
    return [folder / "built"], "dies.rs:5:27: bad term 7"


def javac(folder):
    subprocess.run(["javac", "-d", folder, SOURCES / "Dies.java"], check=True)  # noqa: S603, S607
    command = ["java", "-XX:TieredStopAtLevel=1", "-cp", folder, "Dies"]
    return command, "dies: java.lang.IllegalStateException: bad term 7"


@pytest.mark.parametrize("tool", [rustc, javac])
def test_only_the_uncaught_failure_of_another_runtime_is_a_finding(supervised, tmp_path, tool):
    if not shutil.which(tool.__name__):
        pytest.skip(f"needs {tool.__name__}")
    command, message = tool(tmp_path)
    (summary,) = summaries(supervised(*command).run)
    assert summary.endswith(message)


HOOK = "threading.excepthook = lambda it: (sys.excepthook(*it[:3]), os._exit(1))\n"
STOPS_AT_AN_ERROR = """def write(data):
    try:
        while data:
            data = data[journal.write(data) :]
    except OSError:
        changed.acquire()
        raise RuntimeError("the disk has failed") from None


"""
REPLAY = "conform replay run.json"
RESTARTS = RunSchedule(
    3 * SECOND,
    tuple({"at": 2 * SECOND, "kind": "kill", "text": "", "servers": [it]} for it in (1, 2, 3)),
    patience=10,
)


def dying(error):
    """Return the edit by which a restarted server has a thread that dies with the Raft's lock."""
    thread = f"lambda: (changed.acquire(), exec({f'raise {error}'!r}))"
    return "example.py", HOOK, f"records and threading.Thread(target={thread}).start()\n"


def test_the_answer_has_the_exception_and_a_run_that_replays(tmp_path, monkeypatch, capsys):
    example_harness(tmp_path, dying("RuntimeError('not for a follower')"), "undecoded")
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("model_check.world.examples.keeping.SHORTENING_RUNS", (0,))
    monkeypatch.setattr("model_check.world.calm.CALM_RUNS", 1)
    for command in "conform --stop-at-first --workers=1 --save-schedule=run.json", REPLAY:
        assert run(command.split()) == 1
        answer = flat(capsys.readouterr().out)
        assert "has a thread or task that dies: RuntimeError: not for a follower" in answer
        assert "fails in" not in answer  # the printer of the traceback looks for many files


def test_a_run_that_was_saved_for_the_stall_after_a_death_still_gets_that_far(tmp_path):
    harness = example_harness(tmp_path / "project", dying("RuntimeError()"), "undecoded")
    stall = SavedFinding(violates="Progress", key="no-commit", summary="")
    saved = SavedRun(format="raft-ref run 1", finding=stall, seed=0, disk_model=3, end=0, items=())
    manner = RunManner(RESTARTS)
    made = run_and_check(saved.harness_from(harness), 0, tmp_path, frozenset(), {}, manner)
    assert saved.is_shown_by(made)


def test_a_stall_names_a_death_that_a_lost_peer_might_explain(tmp_path):
    harness = example_harness(tmp_path / "project", dying("ConnectionResetError()"), "undecoded")
    (stall,) = run_and_check(harness, 0, tmp_path, frozenset(), {}, RunManner(RESTARTS)).findings
    assert stall.rule == "Progress"
    assert "has died of ConnectionResetError" in stall.summary


def test_a_death_after_an_error_of_the_disk_is_no_finding(tmp_path):
    harness = example_harness(
        tmp_path / "project",
        "undecoded",
        ("example.py", HOOK, ""),
        ("example.py", "journal.write(", "write("),
        ("example.py", "def store()", STOPS_AT_AN_ERROR + "def store()"),
        ("adapter.py", "    without = ", '    disk_faults = ("write_errors",)\n    without = '),
    )
    error = {"at": 2 * SECOND, "kind": "write-error", "text": "", "servers": [1], "lasts": SECOND}
    write = {"at": 2 * SECOND + 1, "kind": "write", "text": "", "key": "a", "value": "v0001"}
    items = error, *(write | {"servers": [it], "value": f"v000{it}"} for it in (1, 2, 3))
    manner = RunManner(RunSchedule(4 * SECOND, items), is_detailed=True)
    made = run_and_check(replace(harness, servers=3), 0, tmp_path, frozenset(), {}, manner)
    assert "RuntimeError: the disk has failed" in made.files["harness"].read_text()
    assert (made.findings, made.inconclusive_reason) == ([], "")
