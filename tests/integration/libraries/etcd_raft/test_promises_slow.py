"""Each promise that the adapter of etcd raft checks is reported when the library breaks it, and
none when it only changes its timing or batching."""

from contextlib import closing
from pathlib import Path

import pytest
from msgspec.structs import replace

from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.stepped.confirming.promises import promise_findings
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.stepped.simulation.search import SimulationSearch
from tests.integration.libraries.etcd_raft import ATOMIC_SNAPSHOTS
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import LIBRARIES, adapter_command, played_on
from tests.support.targets import library_target

pytestmark = pytest.mark.slow("etcd_raft")


NAME = "etcd-raft"
MUTANTS = read_edits(NAME, "mutants.toml")
TIMER_BUGS = read_edits(NAME, "timers.toml")
TIMING = read_edits(NAME, "timing.toml")
BROKEN_IN_THE_RELEASE = {
    "status-auto-leave",
    "conf-state-not-nil",
    "empty-acknowledgement",
    "joint-of-one",
    "leaves-joint",
    "term-errors",
}
EVERY_CALL = LIBRARIES / "etcd_raft/every-call.txt"
LATE_READY = LIBRARIES / "etcd_raft/late-ready.txt"
OTHER_RUNS = {
    **dict.fromkeys(["calls-cancel", "stopped-node", "tick-returns"], "nil-after-stop"),
    **dict.fromkeys(["ready-ends", "ready-is-stable", "max-committed-size-per-ready"], LATE_READY),
    "restores-snapshot/while-applying": "apply-after-snapshot",
    "writes-once": LIBRARIES / "etcd_raft/overlapping-writes.txt",
}
OPTIONS = {
    "calls-return": {"node": "true"},
    "answers-votes/in-term-0": {"pre_vote": "true"},
    "one-ready": {"node": "true"},
    "committed-are-stored": {"async_storage_writes": "true"},
    "max-inflight-bytes": {"max_inflight_bytes": "1"},
}


def with_switches(directory: Path, changes, switch: str, always=()) -> Path:
    """The release with all ``changes``, of which the variable PLANTED turns one on."""
    edits = [
        replace(edit, new=edit.new.replace(switch, f'(planted == "{name}")'))
        for name, change in changes.items()
        for edit in change
    ]
    root = edited_release(NAME, directory, [*always, edits])
    for folder in {Path(edit.file).parent for edit in edits}:
        text = f'package {folder.name or "raft"}\nimport "os"\nvar planted = os.Getenv("PLANTED")'
        (root / folder / "planted.go").write_text(text)
    return root


@pytest.fixture(scope="module")
def source(tmp_path_factory) -> Path:
    return with_switches(tmp_path_factory.mktemp("planted"), MUTANTS | TIMER_BUGS, "BUG")


@pytest.fixture(scope="module")
def retimed(tmp_path_factory) -> tuple[str, ...]:
    directory, fixes = tmp_path_factory.mktemp("retimed"), read_edits(NAME).values()
    return adapter_command(NAME, with_switches(directory, TIMING, "ON", fixes))


def setup_of(command):
    return AdapterSetup(
        adapter=Adapter(
            command=command, servers=4, voters=3, options=ATOMIC_SNAPSHOTS, step_timeout=60
        ),
        space=Setup(bounds=Bounds(servers=4, voters=3), rules=True),
        profile=library_target(NAME).first_profile(),
    )


@pytest.mark.parametrize("change", TIMING)
def test_a_change_of_timing_is_not_reported(change, retimed, monkeypatch):
    monkeypatch.setenv("PLANTED", change)
    with closing(AdapterServers(setup_of(retimed))) as servers:
        search = SimulationSearch(servers, "0", lambda: None, simulated=60_000)
        assert not next(filter(None, search.discoveries(500)), None)


@pytest.mark.parametrize("bug", TIMER_BUGS)
def test_a_bug_of_the_timer_breaks_its_rule(bug, source, monkeypatch):
    monkeypatch.setenv("PLANTED", bug)
    setup = setup_of(adapter_command(NAME, source))
    with closing(AdapterServers(setup)) as servers:
        search = SimulationSearch(servers, "0", lambda: None, simulated=60_000)
        assert any(bug.partition("/")[0] in labels for labels in search.discoveries(2000))


def test_each_promise_has_a_mutant():
    adapter = Adapter(command=adapter_command(NAME), servers=1, step_timeout=60)
    with closing(adapter.start()) as cluster:
        declared = {promise.name for promise in cluster.init.promises}
    assert declared == {name.partition("/")[0] for name in MUTANTS} | BROKEN_IN_THE_RELEASE


@pytest.mark.parametrize("promise", MUTANTS)
def test_a_broken_promise_is_reported(promise, source, monkeypatch):
    monkeypatch.setenv("PLANTED", promise)
    run = OTHER_RUNS.get(promise, EVERY_CALL)
    replay = played_on(NAME, run, source, **OPTIONS.get(promise, {})).replay
    labels = {finding.label for finding in promise_findings(replay.run, replay.setup)}
    assert promise.partition("/")[0] in {label.partition(": ")[2] for label in labels}
