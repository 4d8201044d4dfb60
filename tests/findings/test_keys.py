"""Findings have stable keys, and the baselines of 0.4.0 keep their meaning."""

import ast
import re
from pathlib import Path

import pytest

from model_check.findings import conditions, crashes
from model_check.findings.baseline_file import read_baseline
from model_check.findings.baseline_migration import key_of_detail, released_keys
from model_check.stepped.confirming.failures import failure_label
from model_check.targets.known_bugs import harness_conditions
from tests.support.paths import ROOT

STORED = Path(__file__).with_name("baselines_0_4_0")
SOURCES = {
    "rules": ["spec/rule*.py", "spec/rules/*.py", "spec/extensions/*/*.py", "spec/monitor/*.py"],
    "goals": ["model_check/runs/healing/*.py"],
    "wire": ["model_check/recorded/wire/*.py"],
    "harness": [
        "adapters/libraries/hashicorp_raft/*.go",
        "model_check/findings/replaced_keys.py",
        "model_check/recorded/threaded/*.py",
    ],
    "failures": ["model_check/findings/crashes.py", "model_check/recorded/threaded/*.py"],
}


def sources(kind):
    return [path.read_text("utf-8") for pattern in SOURCES[kind] for path in ROOT.glob(pattern)]


def test_every_mismatch_has_a_key():
    trees = [ast.parse(text) for text in sources("rules") if "Mismatch(" in text]
    calls = [node for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Call)]
    mismatches = [call for call in calls if getattr(call.func, "id", "") == "Mismatch"]
    assert len(mismatches) > 100
    keyless = [call for call in mismatches if "key" not in {word.arg for word in call.keywords}]
    assert [*map(ast.unparse, keyless)] == []


@pytest.mark.parametrize("kind", released_keys())
def test_no_released_key_is_renamed(kind):
    """A key may be put together from parts, so each fixed part must still stand in a string."""
    present = set(re.findall(r'(?<=["/}])[a-z-]+(?=["/])', "".join(sources(kind))))
    keys = (re.sub(r"\{\w+\}\.?", "", key) for key in released_keys()[kind].values())
    assert {part for key in keys for part in key.split("/") if part} - present == set()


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
