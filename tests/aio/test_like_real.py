"""The kit behaves as the real thing: calls give the same results in a server and outside."""

import json
import os
import subprocess
import sys

import pytest

from tests.aio.driver import ROOT, AdapterError, driving_source
from tests.aio.loop_calls import CALLS

pytestmark = pytest.mark.expensive

IN_A_SERVER = """
import json
from tests.aio.{module} import results

class Mine(Calls):
    async def propose(self, command):
        if command == "compare":
            try:
                found = [results(seed) for seed in {seeds!r}]
                found = [await each if asyncio.iscoroutine(each) else each for each in found]
            except Exception as error:
                found = repr(error)
            print(json.dumps(found), flush=True)
"""
OUTSIDE = """
import asyncio, json
from tests.aio.{module} import results

found = [results(seed) for seed in {seeds!r}]
print(json.dumps([asyncio.run(each) if asyncio.iscoroutine(each) else each for each in found]))
"""


def real_and_virtual(tmp_path, module, seeds):
    (real := tmp_path / "real").mkdir()
    (virtual := tmp_path / "virtual").mkdir()
    command = [sys.executable, "-c", OUTSIDE.format(module=module, seeds=seeds)]
    environment = os.environ | {"PYTHONPATH": str(ROOT)}
    expected = json.loads(subprocess.check_output(command, cwd=real, env=environment))  # noqa: S603
    output = tmp_path / "output"
    with driving_source(virtual, IN_A_SERVER.format(module=module, seeds=seeds)) as driver:
        driver.init(output=str(output))
        driver.event("propose", 1, command="compare")
        driver.finish(1)
    assert [path.name for path in virtual.iterdir()] == ["mine.py"]
    return expected, json.loads(output.read_text().splitlines()[-1])


def test_random_file_operations(tmp_path):
    expected, found = real_and_virtual(tmp_path, "file_operations", range(12))
    assert sum("Error" not in line for lines in expected for line in lines) > 600
    for real, virtual in zip(expected, found, strict=True):
        for real_line, virtual_line in zip(real, virtual, strict=True):
            assert virtual_line == real_line


def test_random_programs_and_single_calls_of_asyncio(tmp_path):
    expected, found = real_and_virtual(tmp_path, "loop_calls", [*range(30), *CALLS])
    assert sum(len(log) for log, _ in expected[:30]) > 500
    assert found == expected


def test_calls_of_grpc_and_http(tmp_path):
    names = ["statuses", "metadata_and_interceptors", "unawaited_call", "closed_connections"]
    expected, found = real_and_virtual(tmp_path, "rpc_calls", names)
    assert found == expected


@pytest.mark.parametrize(
    ("call", "missing"),
    [
        ("await asyncio.get_running_loop().getnameinfo(('a', 1), 0)", "VirtualLoop.getnameinfo"),
        ("(await asyncio.start_server(print, 'a', 1)).sockets[0].dup()", "SocketStandIn.dup"),
    ],
)
def test_a_function_that_the_kit_lacks_is_refused_by_name(tmp_path, call, missing):
    source = f"""
    class Mine(Calls):
        async def propose(self, command):
            if command == "try":
                {call}
    """
    with driving_source(tmp_path, source) as driver:
        driver.init()
        with pytest.raises(AdapterError, match=rf"10: mine.py:6 in propose: .* needs {missing}"):
            driver.event("propose", 1, command="try")
