"""A bare ``raft-ref conform`` compares a user's project with its base, and names its known bugs."""

import json
import sys
from pathlib import Path

import pytest

from model_check.simulator.against import nearby
from raft_ref.examples import toy
from tests.support import projects
from tests.support.projects import commit, git, project_file, write
from tests.support.surveys import guided

repository, raft_ref = projects.repository, projects.raft_ref

TOY = Path(toy.__file__).read_text("utf-8")
FORGETFUL = TOY.replace('self.bug == "forgets-vote"', "True")
KEYS = {"adapter": f"{sys.executable} adapter.py", "workers": 1}
KNOWN = """
[[bug]]
name = "amnesia"
summary = "a restart loses the vote"
versions = ["v1"]
corrupts_state = true
finding = [{violates = "RESTART-VOTE", key = ""}]
"""


@pytest.fixture(autouse=True)
def _small_plan(repository, monkeypatch):
    monkeypatch.setattr("model_check.stepped.self_test.checks.RANDOM_RUNS", 1)
    monkeypatch.setattr(
        "model_check.plan.subject.Subject.plan", lambda *_: [guided("adapter", 400)]
    )
    monkeypatch.setattr("model_check.plan.execution.missed_situations", lambda *_: ())
    monkeypatch.setattr("model_check.plan.consequences.STEPS", {"quick": 20, "standard": 20})
    monkeypatch.setattr(nearby, "MOST_TRIES", 12)
    monkeypatch.setenv("RAFT_REF_VERBOSE", "0")


@pytest.mark.parametrize(("base", "expected"), [(TOY, 1), (FORGETFUL, 0)], ids=["new", "old"])
def test_only_a_new_bug_fails(raft_ref, base, expected):
    commit({"adapter.py": base} | project_file(**KEYS, against="HEAD"))
    write({"adapter.py": f"{FORGETFUL}# a change\n"})
    code, output = raft_ref("conform", "--json", "report.json")
    assert (code, "with raft-ref.toml" in output) == (expected, True), output
    assert json.loads(Path("report.json").read_text())["project_file"] == "raft-ref.toml"


def test_the_base_has_the_options_of_its_own_file(raft_ref):
    commit({"adapter.py": TOY} | project_file(**KEYS))
    write(project_file('options.bug = "forgets-vote"', **KEYS))
    assert raft_ref("conform", "--against", "HEAD")[0] == 1
    assert raft_ref("conform", "--against", "HEAD", "--option", "bug=forgets-vote")[0] == 0


def test_an_old_bug_stays_old_if_the_adapter_has_a_new_event(raft_ref):
    blind = FORGETFUL.replace('"unsupported": []', '"unsupported": ["propose"]')
    commit({"adapter.py": blind} | project_file(**KEYS))
    write({"adapter.py": FORGETFUL})
    code, output = raft_ref("conform", "--against", "HEAD")
    assert (code, "the base's adapter lacks propose" in output) == (0, True), output


@pytest.mark.parametrize("is_confirmed", [True, False])
def test_a_known_bug_is_confirmed_on_its_revision(raft_ref, is_confirmed):
    commit({"adapter.py": FORGETFUL if is_confirmed else TOY} | project_file(**KEYS))
    git("tag", "v1")
    write({"adapter.py": FORGETFUL, "known.toml": KNOWN})
    write(project_file(**KEYS, known_bugs="known.toml"))
    code, output = raft_ref("conform", "--stop-at-first")
    assert (code, "known bug amnesia" in output) == (1, True), output
    assert ("unconfirmed" not in output) == is_confirmed


@pytest.mark.parametrize(
    ("revision", "harm", "is_skipped"),
    [(FORGETFUL, "votes twice", True), (FORGETFUL, "", False), (TOY, "votes twice", False)],
    ids=["confirmed", "nothing on record", "new"],
)
def test_quick_shows_the_recorded_harm_of_a_confirmed_bug(raft_ref, revision, harm, is_skipped):
    commit({"adapter.py": revision} | project_file(**KEYS))
    git("tag", "v1")
    write({"adapter.py": FORGETFUL, "known.toml": f'{KNOWN}harm = "{harm}"\n'})
    write(project_file(**KEYS, known_bugs="known.toml") | {"amnesia.txt": "a damaged schedule"})
    code, output = raft_ref("conform", "--depth=quick", "--verbose")
    assert (code, "on record" in output) == (1, is_skipped), output
