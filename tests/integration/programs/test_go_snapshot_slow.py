"""A correct server in Go passes, although its ``io.CopyN`` of a snapshot is a ``splice``.

Its state has all parts, so this also judges polled logs that are compacted.
"""

from pathlib import Path

import pytest

from tests.support.linux_programs import program_harness, runs_of

pytestmark = pytest.mark.slow("programs")


FILES = [*Path(__file__).with_name("go_snapshot").glob("*.*")]


def test_a_server_that_splices_its_snapshots_passes(tmp_path):
    harness = program_harness(tmp_path / "project", FILES, "CGO_ENABLED=0 go build -o server .")
    for run in runs_of(harness, tmp_path, 41):
        assert (run.findings, run.inconclusive_reason) == ([], ""), run.seed
