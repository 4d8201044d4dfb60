"""Each promise that the adapter of KRaft checks is reported when the library breaks it."""

from contextlib import closing
from pathlib import Path

import pytest
from msgspec.structs import replace

from model_check.building.catalogue import choose
from model_check.building.known_bugs import known_bugs_of
from model_check.stepped.confirming.promises import promise_findings
from model_check.stepped.protocol.cluster import Adapter
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import LIBRARIES, adapter_command, played_on

pytestmark = pytest.mark.slow("kafka_raft")


NAME = "kafka-raft"
FILES = LIBRARIES / "kafka_raft"
MUTANTS = read_edits(NAME, "mutants.toml")
PROMISE_OF = {name: name.partition("/")[0] for name in MUTANTS}
OPEN_CALLS = {"observes", "change-ends"}


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Path:
    """An unpacked sources jar with all mutants, of which the variable PLANTED turns one on."""
    edits = [
        replace(edit, new=edit.new.replace("BUG", f'"{name}".equals(System.getenv("PLANTED"))'))
        for name, (edit,) in MUTANTS.items()
    ]
    module = edited_release(f"{NAME}@4.3.1", tmp_path_factory.mktemp("planted"), [edits])
    return module / "src/main/java"


def test_each_promise_has_a_mutant_or_a_known_bug(source):
    adapter = Adapter(command=adapter_command(NAME, source), servers=1, step_timeout=60)
    with closing(adapter.start()) as cluster:
        declared = {promise.name for promise in cluster.init.promises}
    known = {entry.key for bug in known_bugs_of(choose(NAME).library) for entry in bug.signatures}
    assert declared == {*PROMISE_OF.values(), *(known & declared)}


@pytest.mark.parametrize("run", sorted(path.name for path in FILES.glob("*.txt")))
def test_without_a_mutant_nothing_is_reported(run, source):
    played = played_on(NAME, FILES / run, source)
    assert played.verdict == "played", played.reason


@pytest.mark.parametrize("name", sorted(MUTANTS.keys() - OPEN_CALLS))
def test_a_mutant_breaks_its_promise(name, source, monkeypatch):
    monkeypatch.setenv("PLANTED", name)
    replay = played_on(NAME, FILES / "every-call.txt", source).replay
    labels = [found.label for found in promise_findings(replay.run, replay.setup)]
    assert PROMISE_OF[name] in {label.partition(": ")[2] for label in labels}


@pytest.mark.parametrize("name", sorted(OPEN_CALLS))
def test_a_mutant_leaves_its_call_open(name, source, monkeypatch):
    monkeypatch.setenv("PLANTED", name)
    (finding,) = played_on(NAME, FILES / "join.txt", source).replay.findings
    assert name in repr(finding.violation)
