"""The diagnoses of raft-rs's known bugs are right: a small fix removes each, and no other."""

from __future__ import annotations

import pytest

from model_check.targets.catalogue import choose
from model_check.targets.known_bugs import known_bugs_of
from tests.support.edits import edited_release, read_edits
from tests.support.libraries import played_on, report_on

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


def test_with_all_fixes_the_library_conforms(tmp_path):
    source = edited_release(NAME, tmp_path, FIXES.values())
    assert report_on(NAME, "conform", "--source", source, "--depth=quick")["verdict"] == "conforms"
