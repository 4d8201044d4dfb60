"""Each promise that the adapter of etcd raft checks is reported when the library breaks it."""

from __future__ import annotations

from contextlib import closing
from pathlib import Path

import pytest
from msgspec.structs import replace

from model_check.oracle.adapter.cluster import Adapter
from model_check.oracle.foreign.promises import promise_findings
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import LIBRARIES, adapter_command, played_on

NAME = "etcd-raft"
MUTANTS = read_edits(NAME, "mutants.toml")
BROKEN_IN_THE_RELEASE = {"status-auto-leave", "conf-state-not-nil"}
EVERY_CALL = LIBRARIES / "etcd_raft/every-call.txt"
LATE_READY = LIBRARIES / "etcd_raft/late-ready.txt"
OTHER_RUNS = {
    **dict.fromkeys(["calls-cancel", "stopped-node", "tick-returns"], "nil-after-stop"),
    **dict.fromkeys(["ready-ends", "ready-is-stable", "max-committed-size-per-ready"], LATE_READY),
    "writes-once": LIBRARIES / "etcd_raft/overlapping-writes.txt",
}
OPTIONS = {
    "calls-return": {"node": "true"},
    "one-ready": {"node": "true"},
    "committed-are-stored": {"async_storage_writes": "true"},
    "max-inflight-bytes": {"max_inflight_bytes": "1"},
}


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Path:
    """The release with all mutants, of which the variable PLANTED turns one on."""
    edits = [
        replace(edit, new=edit.new.replace("BUG", f'(planted == "{name}")'))
        for name, (edit,) in MUTANTS.items()
    ]
    root = edited_release(NAME, tmp_path_factory.mktemp("planted"), [edits])
    for folder in {Path(edit.file).parent for edit in edits}:
        switch = f'package {folder.name or "raft"}\nimport "os"\nvar planted = os.Getenv("PLANTED")'
        (root / folder / "planted.go").write_text(switch)
    return root


def test_each_promise_has_a_mutant():
    adapter = Adapter(command=adapter_command(NAME), servers=1, step_timeout=60)
    with closing(adapter.start()) as cluster:
        declared = {promise.name for promise in cluster.init.promises}
    assert declared == {*MUTANTS, *BROKEN_IN_THE_RELEASE}


@pytest.mark.parametrize("promise", MUTANTS)
def test_a_broken_promise_is_reported(promise, source, monkeypatch):
    monkeypatch.setenv("PLANTED", promise)
    run = OTHER_RUNS.get(promise, EVERY_CALL)
    replay = played_on(NAME, run, source, **OPTIONS.get(promise, {})).replay
    labels = {finding.label for finding in promise_findings(replay.run, replay.setup)}
    assert promise in {label.partition(": ")[2] for label in labels}
