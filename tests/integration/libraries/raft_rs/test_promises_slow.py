"""Each promise that the adapter of raft-rs checks is reported when the library breaks it."""

from contextlib import closing
from pathlib import Path

import pytest
from msgspec.structs import replace

from model_check.stepped.confirming.promises import promise_findings
from model_check.stepped.protocol.cluster import Adapter
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import LIBRARIES, adapter_command, played_on

pytestmark = pytest.mark.slow("raft_rs")


NAME = "raft-rs"
MUTANTS = read_edits(NAME, "mutants.toml")
KNOWN_BREACHES = [
    *("read-in-a-joint-of-one", "empty-change", "priority-defeats-a-transfer"),
    *("next-below-matched", "probed-for-ever", "read-without-context", "oversized-batch"),
]
RUNS = [
    LIBRARIES / "raft_rs" / name
    for name in ("every-call.txt", "slow-storage.txt", "change-and-transfer.txt", "batch.txt")
]


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Path:
    """The release with all mutants, of which the variable PLANTED turns one on."""
    switch = 'std::env::var_os("PLANTED").is_some_and(|name| name == "{}")'
    edits = [
        replace(edit, new=edit.new.replace("BUG", switch.format(name)))
        for name, (edit,) in MUTANTS.items()
    ]
    return edited_release(NAME, tmp_path_factory.mktemp("planted"), [edits])


def broken_in(run: str | Path, source: Path) -> set[str]:
    replay = played_on(NAME, run, source).replay
    return {found.label.partition(": ")[2] for found in promise_findings(replay.run, replay.setup)}


def test_each_promise_has_a_mutant_or_a_known_bug(source):
    adapter = Adapter(command=adapter_command(NAME, source), servers=1, step_timeout=60)
    with closing(adapter.start()) as cluster:
        declared = {promise.name for promise in cluster.init.promises}
    assert declared == {*MUTANTS}.union(*(broken_in(name, source) for name in KNOWN_BREACHES))


def test_without_a_mutant_no_promise_is_broken(source):
    assert not any(broken_in(run, source) for run in RUNS)


@pytest.mark.parametrize("promise", MUTANTS)
def test_a_broken_promise_is_reported(promise, source, monkeypatch):
    monkeypatch.setenv("PLANTED", promise)
    assert any(promise in broken_in(run, source) for run in RUNS)
