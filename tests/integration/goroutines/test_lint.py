"""The kit and its example pass Go's linters, without the overlay, as an editor sees them."""

import shutil

import pytest

from model_check.cli.main import run
from tests.integration.packaging.shell import succeed

LINTERS = (
    "gofmt -l . .raft-ref/kit; cd raft-check; GOWORK=off go vet -trimpath . raftref/goroutines/..."
)


@pytest.mark.skipif(not shutil.which("go"), reason="needs go")
def test_the_linters_find_nothing_in_the_kit_and_the_example(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert run(["adapter", "new", "--lang", "go", "--threads"]) == 0
    assert succeed(LINTERS, tmp_path) == ""
