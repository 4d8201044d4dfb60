"""Findings have stable keys, and the baselines of 0.4.0 keep their meaning."""

import re
from pathlib import Path

import pytest

from model_check.building.known_bugs import harness_conditions
from model_check.findings import conditions, crashes
from model_check.findings.baseline_file import read_baseline
from model_check.findings.baseline_migration import key_of_detail, released_keys
from model_check.stepped.confirming.failures import failure_label

STORED = Path(__file__).with_name("baselines_0_4_0")


@pytest.mark.expensive
@pytest.mark.parametrize("kind", released_keys())
def test_no_released_text_is_taken_for_another(kind):
    violates = "Totality" if kind == "failures" else "any rule"
    for text, key in released_keys()[kind].items():
        detail, expected = (re.sub(r"\{(\w+)\}", r"<\1>", form) for form in (text, key))
        assert key_of_detail(violates, detail) == expected


@pytest.mark.parametrize("name", ["etcd-raft", "raft-rs", "hashicorp-raft", "toy"])
def test_each_stored_entry_gets_a_released_key(name):
    keys = {key for table in released_keys().values() for key in table.values()}
    entries = read_baseline(STORED / f"{name}.toml", harness_conditions()).entries
    assert entries
    for entry in entries:
        assert entry.key == entry.detail if entry.violates == "Totality" else entry.key in keys


@pytest.mark.parametrize(
    ("description", "stored"),
    [
        (f"{crashes.NO_ANSWER} 0.5 {crashes.SECONDS}", "no answer in s"),
        (f"{crashes.EXITED} 3", "the process ended with exit code"),
        (f"{crashes.KILLED} SIGSEGV", "the process was killed by SIGSEGV"),
        (f"{crashes.KILLED} SIGUSR1", "the process was killed by"),
        (crashes.OUTPUT_CLOSED, "the process closed its standard output"),
        ("404", "no message"),
        ("panic: a gap in the log", "panic a gap in the log"),
    ],
)
def test_a_failure_has_the_key_of_its_stored_entry(description, stored):
    words = failure_label(description).removeprefix("Totality: ")
    assert crashes.failure_key(words) == key_of_detail("Totality", stored)


def test_no_released_condition_is_renamed():
    released = (
        "restart, lost write, snapshot, truncation, transfer, read, follower read, learner, "
        "membership change, joint configuration, single voter, leader without a vote, old cluster, "
        "store error, concurrent heartbeat, deposed sender, torn write, stored commit index, "
        "conflicting snapshot, outdated snapshot, store error after truncation, "
        "store error in a change"
    )
    assert set(released.split(", ")) <= {*conditions.OF_RUNS, *harness_conditions()}
