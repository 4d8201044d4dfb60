"""bbolt survives every power loss of the kit's disk, unless its syncs are off."""

import shutil
from pathlib import Path

import pytest

from tests.integration.goroutine_files.programs import build, run

pytestmark = pytest.mark.slow("goroutines")


def test_bolt_needs_only_its_defaults(tmp_path):
    shutil.copy(Path(__file__).with_name("bolt_store") / "bolt.go", tmp_path)
    program = build(tmp_path, "go.etcd.io/bbolt v1.4.3")
    result = run(program, tmp_path, "crash", "bbolt", "power", 500)
    assert not result["Failure"]
    assert any("torn" in life["Lost"] for life in result["Lives"])
    assert run(program, tmp_path, "crash", "bbolt without sync", "power", 500)["Failure"]
