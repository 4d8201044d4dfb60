"""The same calls have the same results under the supervisor as on Linux."""

import subprocess
import sys
from pathlib import Path

import pytest

CALLS = Path(__file__).with_name("random_calls.py")


@pytest.mark.parametrize("seed", range(int(__import__("os").environ.get("N", 4))))
@pytest.mark.parametrize("kind", ["files", "sockets"])
def test_random_calls_have_the_results_of_linux(supervised, tmp_path, kind, seed):
    (directory := tmp_path / "real").mkdir()
    command = [sys.executable, "-S", CALLS, kind, str(seed)]
    real = subprocess.run([*command, directory], check=True, capture_output=True, text=True)  # noqa: S603
    assert real.stdout.endswith("done\n")
    assert supervised(*command, "DIR").lines == real.stdout.splitlines()
