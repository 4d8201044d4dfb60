"""The text of an exception in a Python adapter."""

import asyncio
import json
import subprocess
import sys

import pytest

from model_check.adapters.skeletons.python.adapter import ExampleServer
from model_check.explain.crashes import crash_line, crash_rows
from model_check.stepped.confirming.failures import failure_label
from model_check.stepped.protocol.step_failure import StepFailed
from raft_ref.adapter import _AdapterHost


def parse(*_):
    json.loads("")


PLACE = f"test_tracebacks.py:{parse.__code__.co_firstlineno + 1}"


def in_a_task(_):
    async def work():
        parse()

    async def main():
        async with asyncio.TaskGroup() as tasks:
            tasks.create_task(work())

    asyncio.run(main())


def error_with(**methods):
    host = _AdapterHost("failing", type("Failing", (ExampleServer,), methods))
    init = {"type": "init", "protocol_version": 1, "nodes": [1], "options": {}}
    requests = init, {"type": "restart", "node": 1}, {"type": "election_timeout", "node": 1}
    replies = (json.loads(host.reply(each | {"msg_id": 1})) for each in requests)
    return next(reply["text"] for reply in replies if reply["type"] == "error")


@pytest.mark.parametrize("method", [parse, in_a_task])
def test_a_traceback_has_only_the_users_frames(method):
    text = error_with(election_timeout=method)
    assert crash_line(text).startswith(f"at {PLACE}: ")
    frames = [row for label, row in crash_rows(text) if label == "traceback"]
    assert frames[0].endswith(f'{PLACE} in parse: json.loads("")')
    assert all("test_tracebacks.py" in frame for frame in frames)
    assert f"{crash_line(text)} {crash_rows(text)}".count("JSONDecodeError") == 1


def test_the_key_of_a_finding_has_no_place():
    label = failure_label(error_with(election_timeout=parse))
    assert label == "Totality: JSONDecodeError Expecting value line column char"


@pytest.mark.parametrize("method", ["__init__", "state"])
def test_a_fault_of_the_adapter_has_its_place(method):
    assert error_with(**{method: parse}).endswith(f"{PLACE})")


def test_an_uncaught_exception_is_placed_at_its_innermost_frame():
    frames = [line for at in (1, 2, 3) for line in (f'  File "a.py", line {at}, in f', "    f()")]
    stderr = "noise", "Traceback (most recent call last):", *frames, "KeyError: 4"
    failed = StepFailed(0, 1, "the process ended with exit code 1", True, False, stderr=stderr)
    assert crash_line(failed.description).startswith("at a.py:3: ")
    assert ("exception", "KeyError: 4") in crash_rows(failed.description)


def test_the_adapter_module_is_imported_in_a_deleted_directory(tmp_path):
    (tmp_path / "deleted").mkdir()

    done = subprocess.run(
        [sys.executable, "-c", "import os; os.rmdir(os.getcwd()); import raft_ref.adapter"],
        cwd=tmp_path / "deleted",
        capture_output=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr


def test_an_exception_of_several_lines_is_shown_on_one():
    frames = 'Traceback (most recent call last):\n  File "a.py", line 3, in call\nRpcError: ended'
    failure = f"RpcError: ended with:\n\tstatus = UNAVAILABLE\n{frames}"
    assert crash_line(failure) == "at a.py:3: RpcError: ended with: status = UNAVAILABLE"
