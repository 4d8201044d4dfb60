"""``--against`` on real edits of etcd raft, and the names of all libraries' shipped schedules."""

import pytest

from model_check.building.catalogue import choose, libraries
from model_check.building.known_bugs import known_bugs_of, matching_bugs, without_consequences
from model_check.stepped.confirming.signatures import signatures_of
from tests.support.edits import TextEdit, edited_release
from tests.support.libraries import played_on, report_on

pytestmark = pytest.mark.slow("libraries")


SMALL_BATCHES = TextEdit("raft.go", "entries(pr.Next, r.maxMsgSize)", "entries(pr.Next, 0)")
TWO_VOTERS_READ_ALONE = TextEdit("raft.go", "r.trk.IsSingleton()", "len(r.trk.Voters[0]) <= 2")
"""It breaks the same rules, with the same keys, as two bugs of the release."""


def checked(directory, edit):
    source = edited_release("etcd-raft@3.6.0", directory, [[edit]])
    options = "--against=3.6.0", "--depth=quick", "--stop-at-first"
    return report_on("etcd-raft", "conform", "--source", source, *options)


def test_a_change_of_batching_adds_nothing(tmp_path):
    report = checked(tmp_path, SMALL_BATCHES)
    assert (report["verdict"], report["findings"]) == ("violates", [])
    assert "VOTE-REQUEST-DURABLE" in [old["violates"] for old in report["against"]["old"]]


def test_a_further_cause_of_a_broken_rule_is_new(tmp_path):
    rules = [
        rule
        for cause in checked(tmp_path, TWO_VOTERS_READ_ALONE)["causes"]
        for rule in cause["rules"]
    ]
    assert {rule.partition("-")[0] for rule in rules} == {"READ"}


@pytest.mark.parametrize(
    ("release", "name"),
    [
        (f"{library.name}@{bug.versions[0]}", bug.name)
        for library in libraries().values()
        if not library.has_threads
        for bug in known_bugs_of(library)
    ],
)
def test_the_schedule_of_a_known_bug_gets_its_name(release, name):
    choice = choose(release)
    result = played_on(release, name).replay
    (finding,), settings = result.findings, result.run.initial[0].settings
    values = settings.values if settings else ()
    run = signatures_of(finding, result.setup.checker(result.hidden))
    bugs = [bug for bug in known_bugs_of(choice.library) if choice.version in bug.versions]
    signatures = without_consequences(bugs, run, values)
    matches = {bug.name: bug for bug in matching_bugs(bugs, [(it, values) for it in signatures])}
    assert name in matches
    declared = {setting.name or setting.option for setting in values}
    assert {text.partition("=")[0] for text in matches[name].settings} <= declared
