"""A baseline, a saved run, and adapters in Python and Go, all written by 0.5.0."""

import sys

from model_check.cli.main import run
from raft_ref.examples import toy
from tests.integration.packaging.shell import succeed
from tests.integration.simulation.test_simulation import searched, setup_of
from tests.migrations.record_files import RELEASES
from tests.support.libraries import require_tools, run_on

STORED = RELEASES / "ed56409/stored"


def test_the_baseline_accepts_its_bug():
    options = "--schedules=mutants", "--option=bug=votes-twice", f"--baseline={STORED}/toy.toml"
    assert (
        run(["conform", "play", *options, "--workers=1", "--", sys.executable, toy.__file__]) == 0
    )


def test_the_saved_run_shows_its_violation():
    done = run_on("etcd-raft@3.7.0", "conform", "replay", STORED / "etcd-raft.txt")
    assert (done.returncode, "LogMatching" in done.stdout.splitlines()[0]) == (1, True)


def test_the_python_adapter_passes():
    assert run(["adapter", "test", "--", sys.executable, f"{STORED}/python-adapter.py.txt"]) == 0


def test_the_go_adapter_passes_and_simulates(tmp_path):
    require_tools("etcd-raft")
    succeed(["tar", "-xf", STORED / "go-adapter.tar.xz"], tmp_path)
    succeed("go build -trimpath -o adapter go-adapter/*.go", tmp_path)
    assert run(["adapter", "test", "--", str(tmp_path / "adapter")]) == 0
    search = searched(setup_of(tmp_path / "adapter"))
    assert (search.witnesses, search.coverage.steps > 100) == ({}, True)
