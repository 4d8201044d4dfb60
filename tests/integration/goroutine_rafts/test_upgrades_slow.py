"""Changes of the example that work alone, checked with ``rolling_upgrades`` against the example."""

import json
from pathlib import Path

import pytest

from model_check.cli.main import run
from tests.integration.goroutine_rafts.test_project_slow import edit
from tests.support.projects import commit, git

pytestmark = pytest.mark.slow("goroutines")


CHECK = "conform", "--against=HEAD", "--depth=quick", "--workers=1", "--json=report.json"
WITH_VERSION = {
    "Entries              []Entry\n": "Entries              []Entry\n\tVersion int\n",
    "from, n.log[from:]}": "from, n.log[from:], 2}",
}
STOPS_AT_AN_OLD_RECORD = {
    **WITH_VERSION,
    "\t\tn.term, n.votedFor, n.log =": "if r.Version != 2 { break }\nn.term, n.votedFor, n.log =",
}
"""As in nomad#24412, the restore ends without an error."""
MARKS_READS = {
    "struct{ Key, Value string }": "struct{ Key, Value string; IsRead bool }",
    "\tindex, term, done :=": (
        'if operation.Value == "" { operation.Value, operation.IsRead = "linearizable", true }\n'
        "index, term, done :="
    ),
    'if entry.Command.Value != "" {': "if !entry.Command.IsRead {",
}
"""The old version takes such an entry for a write."""
PREFIXES_KEYS = {
    "\tindex, term, done :=": 'operation.Key = "kv/" + operation.Key\nindex, term, done :=',
    "entry := n.log[index]\n": (
        "entry := n.log[index]\n"
        'entry.Command.Key = string(bytes.TrimPrefix([]byte(entry.Command.Key), []byte("kv/")))\n'
    ),
}
"""The old version takes such a key for another."""
COMPATIBLE = {**WITH_VERSION, "= 100 * time.Millisecond": "= 80 * time.Millisecond"}
NO_SYNC = {"err := n.file.Sync()": "err := error(nil)"}


@pytest.fixture(autouse=True)
def project(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    git("init")
    assert run(["adapter", "new", "--lang", "go", "--threads"]) == 0
    edit("raft-ref.toml", "# rolling_upgrades", "rolling_upgrades")
    commit({})


def change(edits):
    for old, new in edits.items():
        edit("raft-check/example.go", old, new)


def report_of(code, *flags):
    assert run([*CHECK, *flags]) == code
    return json.loads(Path("report.json").read_text())


@pytest.mark.parametrize(
    "edits", [STOPS_AT_AN_OLD_RECORD, PREFIXES_KEYS, MARKS_READS], ids=["record", "key", "read"]
)
def test_an_incompatible_change_needs_both_versions(edits):
    change(edits)
    report = report_of(1, "--stop-at-first")
    cause = report["causes"][0]
    assert cause["why_new"].startswith("it needs both versions")
    assert report["locations"]
    commit({})  # HEAD is no longer the base
    assert run(cause["replay"][1:]) == 1


def test_a_compatible_change_passes():
    change(COMPATIBLE)
    report = report_of(0)
    assert 5 * report["reached"]["runs with upgrade"] > report["runs"]


def test_the_fix_of_a_bug_is_no_regression():
    change(NO_SYNC)
    commit({})
    change({new: old for old, new in NO_SYNC.items()})
    assert report_of(0)["against"]["old"]
