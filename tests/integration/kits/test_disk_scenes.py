"""The disk scenes find bugs in storage and recovery of a Raft behind the Go kit."""

from contextlib import closing

import pytest

from model_check.plan.adapter.subject import adapter_subject
from model_check.plan.search import DiskRuns
from model_check.raft.bounds import Bounds
from model_check.raft.check import Setup
from model_check.simulator.guided.disks import DiskSearch
from model_check.stepped.protocol.cluster import Adapter
from model_check.stepped.servers.adapter import AdapterServers
from model_check.stepped.setup import AdapterSetup
from model_check.support.deadline import Deadline


def setup_of(command, words):
    adapter = Adapter(command=(*command, "disks", *words.split()), servers=3, step_timeout=60)
    return AdapterSetup(adapter=adapter, space=Setup(bounds=Bounds(), rules=True))


def first_labels(command, words, steps):
    with closing(AdapterServers(setup_of(command, words), shortcuts=True)) as servers:
        return next(filter(None, DiskSearch(servers, "0", lambda: None).discoveries(steps)), [])


@pytest.mark.parametrize(
    ("words", "label"),
    [
        ("keys", "LogTermOrder"),
        ("write-errors ignores", "DURABLE"),
        ("bad-records abstains-until-restart", "LeaderCompleteness"),
        ("by-hand abstains still-votes", "LeaderCompleteness"),
        ("write-errors falls-silent recovers", "Progress"),
    ],
)
def test_a_bug_is_found(variants, words, label):
    assert label in " ".join(first_labels(variants, words, 3_000))


def test_a_server_that_stops_or_abstains_passes(variants):
    words = "write-errors sync-errors read-errors keys truncates-first bad-records abstains"
    assert not first_labels(variants, words, 600)


def test_quick_has_the_scenes_if_a_setting_splits_writes(variants, monkeypatch):
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 1)
    with adapter_subject(setup_of(variants, ""), Deadline()) as subject:
        assert any(isinstance(search, DiskRuns) for search in subject.plan("quick"))
