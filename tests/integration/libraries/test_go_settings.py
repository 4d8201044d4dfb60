"""Settings that ``go env -w`` has stored for other projects do not reach a build."""

import subprocess
from pathlib import Path

import pytest

from model_check.building import catalogue
from model_check.building.build import built
from model_check.building.checkout import mirror
from model_check.building.errors import TargetError
from model_check.cli.main import run
from tests.support.labs import CHECKOUT
from tests.support.libraries import require_tools

MANIFEST = b"""
name = "toy"
language = "go"
package = "example.test/toy"
versions = ["1.0.0"]
has_threads = true
"""
FILES = {
    "toy/library.toml": MANIFEST,
    "toy/go.mod": b"module harness\ngo 1.19\n",
    "toy/main.go": b'package main\nimport "example.test/toy"\nfunc main() { print(toy.Name) }\n',
    "fork/go.mod": b"module example.test/toy\ngo 1.19\n",
    "fork/toy.go": b'//go:build !windows\n\npackage toy\nconst Name = "the fork"\n',
}


@pytest.fixture(autouse=True)
def _stored_settings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    require_tools("etcd-raft")
    go_cache = subprocess.check_output(["go", "env", "GOCACHE"], text=True)  # noqa: S607
    (tmp_path / "env").write_text(f"GOOS=windows\nGOARCH=386\nGOFLAGS=-race\nGOCACHE={go_cache}")
    monkeypatch.setenv("GOENV", str(tmp_path / "env"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))


def test_a_library_is_built_for_this_machine(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mirror(FILES, root := tmp_path / "files")
    (root / "no steering").mkdir()
    monkeypatch.setattr(catalogue, "SHIPPED", root)
    monkeypatch.setattr("model_check.building.go_runtime.STEERING", root / "no steering")
    command = built(catalogue.choose("toy", root / "fork"))
    assert b"the fork" in subprocess.check_output(command, stderr=subprocess.STDOUT)  # noqa: S603


@pytest.mark.parametrize("name", ["GOTMPDIR", "GOEXPERIMENT"])
def test_an_unusable_setting_is_not_blamed_on_the_checkout(
    name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    mirror(FILES, root := tmp_path / "files")
    monkeypatch.setattr(catalogue, "SHIPPED", root)
    monkeypatch.delenv(name, raising=False)
    (tmp_path / "env").write_text(f"{name}=gone\n")
    with pytest.raises(TargetError, match=r"its settings.*gone|gone.*its settings"):
        built(catalogue.choose("toy", root / "fork"))


def test_a_lab_is_built_for_this_machine() -> None:
    assert run(["lab", str(CHECKOUT), "--runs", "1", "--jobs", "1"]) == 0
