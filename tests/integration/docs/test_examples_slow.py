"""The guide's examples build, find undone fixes, and pass a harmless edit."""

import json
import subprocess
from functools import cache
from pathlib import Path

import pytest

from model_check.bench.real_bugs.corpus import LineEdit, apply_edits
from model_check.bench.real_bugs.project import OwnAdapter
from model_check.building.checkout import read_files
from model_check.building.release import release_files
from model_check.cli.main import run
from tests.integration.packaging.shell import succeed
from tests.support.paths import ROOT
from tests.support.sizes import sized

pytestmark = pytest.mark.slow("examples")


EXAMPLES = ROOT / "docs/examples"
SEEDS = range(sized(1, full=5))


def edit(file, first, last, new):
    return LineEdit(file=f"internal/raft/{file}", lines=(first, last), new=new)


UNDONE = {
    # A snapshot promotes this server if any of its voters was known as an observer.
    "ac6a472": [edit("raft.go", 483, 483, "if r.observers[id] != nil {")],
    # Entries may be applied before they are saved.
    "15b4c40": [edit("peer.go", 213, 222, "")],
    # A removed leader drops commands, but keeps leading and serves reads.
    "31f4122": [
        edit("raft.go", 1201, 1204, ""),
        edit("raft.go", 1618, 1618, "if r.selfRemoved() || r.leaderTransfering() {"),
    ],
}
# A leader that has removed a member replicates at once, even if nothing more is committed.
HARMLESS = [edit("raft.go", 1209, 1211, "r.tryCommit()\nr.broadcastReplicateMessage()")]


@cache
def release(name):
    if name != "dragonboat":
        return release_files(name, {"etcd-raft": "3.6.0", "raft-rs": "0.7.0"}[name])
    command = ["go", "mod", "download", "-json", "github.com/lni/dragonboat/v3@v3.3.8"]
    return read_files(Path(json.loads(subprocess.check_output(command))["Dir"]))  # noqa: S603


@pytest.mark.parametrize("name", ["dragonboat", "etcd-raft", "raft-rs"])
def test_an_example_passes_the_self_test_and_its_linters(name, tmp_path, monkeypatch):
    OwnAdapter(EXAMPLES / name).checkout(release(name), tmp_path)
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "test"]) == 0
    if name == "raft-rs":
        succeed("cargo clippy --release --no-deps -- -D warnings", tmp_path / "raft-check")
        succeed("rustfmt --check --edition 2024 adapter.rs", EXAMPLES / name / "raft-check")
    else:
        assert succeed("go vet . && gofmt -l .", tmp_path / "raft-check") == ""


@pytest.fixture(scope="module")
def check_dragonboat(tmp_path_factory):
    own, work = OwnAdapter(EXAMPLES / "dragonboat"), tmp_path_factory.mktemp("dragonboat")
    own.checkout(release("dragonboat"), work / "base")

    def check(edits, monkeypatch, *options):
        own.checkout(apply_edits(release("dragonboat"), edits), work / "changed")
        monkeypatch.chdir(work / "changed")
        return run(["conform", "--against", "../base", "--stop-at-first", *options])

    return check


@pytest.mark.parametrize("fix", UNDONE)
def test_an_undone_fix_of_dragonboat_is_new(fix, check_dragonboat, monkeypatch):
    assert check_dragonboat(UNDONE[fix], monkeypatch) == 1


@pytest.mark.parametrize("seed", SEEDS)
def test_a_harmless_edit_of_dragonboat_passes(seed, check_dragonboat, monkeypatch):
    assert check_dragonboat(HARMLESS, monkeypatch, f"--seed={seed}") == 0
