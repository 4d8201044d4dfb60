"""The runtimes of Go, Java and Node.js act as on Linux, and need no call that is not modelled."""

import shutil
import subprocess
from pathlib import Path

import pytest

SOURCES = Path(__file__).with_name("runtimes")


def go(folder):
    subprocess.run(["go", "build", "-o", folder / "built", SOURCES / "runtime.go"], check=True)  # noqa: S603, S607
    return [folder / "built"]


def javac(folder):
    subprocess.run(["javac", "-d", folder, SOURCES / "Runtime.java"], check=True)  # noqa: S603, S607
    return ["java", "-XX:TieredStopAtLevel=1", "-cp", folder, "Runtime"]


def node(_):
    return ["node", SOURCES / "runtime.js"]


@pytest.mark.parametrize("tool", [go, javac, node])
def test_a_runtime_prints_what_it_does_on_linux(supervised, tmp_path, tool):
    if not shutil.which(tool.__name__):
        pytest.skip(f"needs {tool.__name__}")
    command = tool(tmp_path)
    (folder := tmp_path / "real").mkdir()
    real = subprocess.run([*command, folder], check=True, capture_output=True, text=True)  # noqa: S603
    lines, run = supervised(*command, "DIR")
    assert run.inconclusive_reason == ""
    assert lines == real.stdout.splitlines() != []
