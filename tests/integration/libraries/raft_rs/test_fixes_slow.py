"""The diagnoses of raft-rs's known bugs are right: a small fix removes each, and no other."""

import pytest

from model_check.building.catalogue import choose
from model_check.building.known_bugs import known_bugs_of
from tests.support.edits import TextEdit, edited_release, read_edits
from tests.support.libraries import played_on, report_on

pytestmark = pytest.mark.slow("raft_rs")


NAME = "raft-rs"
KNOWN = {bug.name: bug for bug in known_bugs_of(choose(NAME).library)}
FIXES = read_edits(NAME)
ALSO_PREVENTS = {
    "priority-in-term-0": ["entries-without-term"],
    "requested-snapshot-never-comes": ["old-snapshot-meets-a-request"],
    "leads-in-memory": [
        "leads-a-term-twice",
        "sole-voter-with-unwritten-entry",
        "sole-voter-with-unwritten-snapshot",
    ],
}
"""The fixes that also remove the step with which other bugs begin."""


@pytest.mark.parametrize("name", KNOWN)
def test_a_fix_removes_only_its_own_finding(name, tmp_path):
    source = edited_release(NAME, tmp_path, [FIXES[name]])
    for schedule in (name, *KNOWN[name].more_schedules):
        assert played_on(NAME, schedule).replay.findings, schedule
        assert not played_on(NAME, schedule, source).replay.findings, schedule
    for other in KNOWN.keys() - {name, *ALSO_PREVENTS.get(name, ())}:
        assert played_on(NAME, other, source).replay.findings, other


def test_an_empty_probe_is_a_fix_only_if_its_answer_ends_probing(tmp_path, monkeypatch):
    lacks, is_news = "pr.matched < self.r.raft_log.last_index() ||", "if !pr.maybe_update(m.index)"
    is_probed = "pr.state == ProgressState::Probe"
    ends = f'{is_probed} && pr.matched == m.index && std::env::var("IGNORES_ANSWER").is_err()'
    edits = [
        TextEdit("src/raft.rs", lacks, f"{lacks} {is_probed} ||"),
        TextEdit("src/raft.rs", is_news, f"{is_news} && !({ends})"),
    ]
    source = edited_release(NAME, tmp_path, [edits])
    assert not played_on(NAME, "probed-for-ever", source).replay.findings
    monkeypatch.setenv("IGNORES_ANSWER", "1")
    (found,) = played_on(NAME, "probed-for-ever", source).replay.findings
    assert found.label.endswith("probing-ends")


def test_with_all_fixes_the_library_conforms(tmp_path):
    source = edited_release(NAME, tmp_path, FIXES.values())
    assert report_on(NAME, "conform", "--source", source, "--depth=quick")["verdict"] == "conforms"
