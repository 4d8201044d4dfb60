"""Planted bugs in storage and recovery are found, and their corrections conform.

Most tests run only the search ``disk-faults``, which takes a fifth of the time of ``quick``.
"""

import subprocess
import sys

import pytest

from tests.support.peers import PEERS
from tests.support.sizes import SEEDS
from tests.support.untested import UNREPORTED

pytestmark = pytest.mark.slow("aio")


ONLY_DISKS = """
from model_check.cli.main import main
from model_check.plan.adapter.declared import DeclaredSubject
from model_check.plan.search import DiskRuns
plan = DeclaredSubject.plan
DeclaredSubject.plan = lambda *given: tuple(it for it in plan(*given) if isinstance(it, DiskRuns))
main()
"""
BUGS = [
    "bug=error-ignored faults=errors",
    "bug=handler-dies faults=errors runs=executor",
    "bug=sync-retried faults=errors runs=threads",
    "bug=sync-retried faults=errors store=keys",
    "bug=read-error-is-empty faults=errors",
    "bug=refused-write-stays faults=errors error=refuse",
    "bug=snapshot-error-ignored faults=errors compacts=yes",
    "error=silent faults=errors recovers=yes",
    "bug=state-after-entries faults=reordered_writes",
    "bug=commit-before-entries faults=reordered_writes commit=stored",
    "bug=log-cut-before-snapshot faults=reordered_writes compacts=yes",
    "bug=rename-not-synced faults=reordered_writes",
    "bug=state-not-ordered faults=reordered_writes store=keys",
    "bug=tail-deleted-last faults=reordered_writes store=keys",
    "bug=index-stored-late faults=reordered_writes machine=durable",
    "bug=index-stored-early faults=reordered_writes machine=durable",
    "bug=torn-tail-stays faults=torn_records",
    "bug=damage-is-the-end faults=damage",
    "workers=4 faults=reordered_completions",
    "workers=4 faults=reordered_completions runs=threads",
]
CORRECTIONS = [
    "runs=executor error=refuse compacts=yes machine=durable damage=abstain",
    "runs=executor error=refuse store=keys",
    "error=step-down compacts=yes damage=abstain",
    "runs=threads error=retry store=keys commit=stored recovers=yes",
    "runs=threads error=exit workers=1",
    "error=silent faults=errors",
]


def check(directory, settings, program=ONLY_DISKS, seed=0):
    flags = ["conform", "--depth=quick", "--stop-at-first", "--workers=1", "--step-timeout=120"]
    adapter = sys.executable, PEERS / "failing_disk/check.py", *settings.split()
    command = [sys.executable, "-c", program, *flags, UNREPORTED, f"--seed={seed}", "--", *adapter]
    return subprocess.run(command, cwd=directory, capture_output=True, text=True)  # noqa: S603


@pytest.mark.parametrize("settings", BUGS)
def test_a_planted_bug_is_found(tmp_path, settings):
    result = check(tmp_path, settings)
    assert result.returncode == 1, result.stdout + result.stderr
    assert result.stdout.startswith("violated"), result.stdout + result.stderr


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("settings", CORRECTIONS)
def test_a_correction_conforms(tmp_path, settings, seed):
    result = check(tmp_path, settings, seed=seed)
    assert result.returncode == 0, result.stdout + result.stderr


def test_a_correction_conforms_in_all_searches(tmp_path):
    whole = "from model_check.cli.main import main; main()"
    result = check(tmp_path, "runs=threads error=step-down damage=abstain", whole)
    assert result.returncode == 0, result.stdout + result.stderr
