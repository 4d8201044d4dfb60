"""The kit behaves as the real thing: the same calls give the same results in a server and outside."""

import json
import os
import subprocess
import sys

import pytest

from tests.aio.driver import ROOT, driving_source

pytestmark = pytest.mark.expensive

IN_A_SERVER = """
import json
from tests.aio.{module} import results

class Mine(Calls):
    async def propose(self, command):
        if command == "compare":
            found = [results(seed) for seed in {seeds!r}]
            found = [await each if asyncio.iscoroutine(each) else each for each in found]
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
        for _ in range(10_000):
            driver.finish(1)
            if output.read_text():
                break
            driver.event("election_timeout", 1)  # time passes
    assert [path.name for path in virtual.iterdir()] == ["mine.py"]
    return expected, json.loads(output.read_text())


def test_random_file_operations(tmp_path):
    expected, found = real_and_virtual(tmp_path, "file_operations", range(12))
    assert sum("Error" not in line for lines in expected for line in lines) > 600
    for real, virtual in zip(expected, found, strict=True):
        for real_line, virtual_line in zip(real, virtual, strict=True):
            assert virtual_line == real_line
