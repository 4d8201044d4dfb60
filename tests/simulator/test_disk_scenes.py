"""The scenes that aim faults at storage operations."""

import pytest

from model_check.simulator.choosers.disks import is_torn
from model_check.simulator.guided.disks import DiskSearch
from raft_ref import Entry, Log, Restart
from raft_ref.types import PersistentState
from spec.observation.extensions.disk import disk_of
from tests.simulator.test_backlogs import servers_with


def stored(term, *terms, snapshot=(0, 0)):
    index, last_term = snapshot
    entries = tuple(Entry(each, f"v{each}") for each in terms)
    log = Log(entries, snapshot_index=index, snapshot_term=last_term)
    return PersistentState(current_term=term, log=log)


@pytest.mark.parametrize(
    ("disk", "torn"),
    [
        (stored(1, 1, 1, 1), False),
        (stored(2, 1), False),
        (stored(2, 1, 2), False),
        (stored(2, 1, 2, 1), True),
        (stored(1, 1, 2), True),
        (stored(2, 1, snapshot=(2, 2)), True),
    ],
    ids=["old", "truncated", "new", "old tail", "entries before the term", "snapshot and old tail"],
)
def test_a_disk_is_torn_if_it_fits_neither_the_old_state_nor_the_new(disk, torn):
    assert is_torn(disk, stored(1, 1, 1, 1), stored(2, 1, 2)) == torn


def test_servers_without_disk_faults_get_no_scenes():
    search = DiskSearch(servers_with("async_disk"), "0", lambda: None)
    assert not [*search.discoveries(100)]
    assert search.coverage.steps == 0


@pytest.mark.expensive
def test_a_correct_server_survives_crashes_with_outstanding_writes(monkeypatch):
    servers = servers_with("async_disk", "snapshots")
    servers.splits_writes = True
    monkeypatch.setattr(servers, "drawn", lambda _: servers)
    lost, occur = [], servers.occur

    def noting(node, state, event):
        if event == Restart():
            lost.extend(disk_of(state).writes)
        return occur(node, state, event)

    monkeypatch.setattr(servers, "occur", noting)
    search = DiskSearch(servers, "0", lambda: None)
    assert not any(search.discoveries(600))
    assert search.coverage.steps == 600
    assert len(lost) > 10
