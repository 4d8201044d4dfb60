"""Builds the Go skeleton with the faults of ``faults.go``, once for all tests."""

import shutil
from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.oracle.skeletons import SKELETONS
from tests.integration.packaging.shell import succeed
from tests.support.libraries import require_tools


@pytest.fixture(scope="session")
def faulty(tmp_path_factory):
    """The executable, in the directory of its sources."""
    require_tools("etcd-raft")
    folder = tmp_path_factory.mktemp("skeleton")
    assert run(["adapter", "new", "--lang=go", str(folder)]) == 0
    text = (folder / "adapter.go").read_text("utf-8")
    (folder / "adapter.go").write_text(text.replace("func main()", "func unusedMain()"), "utf-8")
    shutil.copy(Path(__file__).with_name("faults.go"), folder)
    build = SKELETONS["go"].build.replace("build", "build -gcflags=-lang=go1.19")
    succeed(f"{build} faults.go", folder)
    return folder / "adapter"
