"""The large cases of `tests.integration.cluster.test_cli`."""

import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from raft_ref.cluster.io.local_cluster import LocalCluster

pytestmark = pytest.mark.slow("cluster")


def test_a_cluster_runs_until_an_interrupt(tmp_path: Path) -> None:
    command = [sys.executable, "-m", "model_check", "cluster", "run", "--dir", str(tmp_path)]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as process:  # noqa: S603
        assert process.stdout is not None
        lines = iter(process.stdout.readline, "")
        assert re.search(r"S\d leads in term \d", next(line for line in lines if "leads" in line))
        process.send_signal(signal.SIGINT)
        assert "all servers have stopped" in process.stdout.read()
    assert process.returncode == 0
    assert not any(member.info() for member in LocalCluster(tmp_path, 3).members.values())
