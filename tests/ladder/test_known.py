"""A known bug is shown by its stored run, and hides no new bug. All builds are edits of the toy."""

from dataclasses import replace
from types import SimpleNamespace as Fake

import pytest

from model_check.kernel.deadline import Deadline
from model_check.ladder.execution import run_plan
from model_check.ladder.known import BugsOfRelease
from model_check.ladder.notes import plan_notes
from model_check.libraries.known_bugs import KnownBug
from tests.ladder.test_base import CRASHES, subject_of
from tests.ladder.test_ladder import rung_named
from tests.support.conversations import conversations

__all__ = ["conversations", "subject_of"]  # fixtures
pytestmark = pytest.mark.usefixtures("conversations")

STORED = "option settings=default\ntimeout 3 x4\ndeliver newest RequestVote 3 -> 1\n"


@pytest.fixture
def check(subject_of, tmp_path):
    def check(*, release=None, names=("old",), stored=STORED, needs=()):
        subject = subject_of(release or [], [CRASHES])
        subject.base, subject.given = None, replace(subject.given, base=None)
        (tmp_path / "old.txt").write_text(stored)
        entry = {"violates": "Totality", "key": "", "needs": [*needs]}
        command = subject.given.adapter.command[0], str(tmp_path / "base/adapter.py")
        subject.known_bugs = BugsOfRelease(
            Fake(known_bugs_file=tmp_path / "known.toml"),
            [KnownBug(name=name, summary="", finding=[entry]) for name in names],
            release=() if release is None else command,
        )
        rung = replace(rung_named("adapter", "random-1"), steps=200)
        result = run_plan(subject, [rung], Deadline())
        (found,) = result.findings
        is_noted = any("stored runs" in note.text for note in plan_notes(result))
        assert is_noted == (found.stored_run is not None)
        return found.stored_run, found.actions, subject.is_known(found, Deadline())

    return check


@pytest.mark.parametrize("release", [None, [CRASHES]])
def test_the_stored_run_stands_in_and_is_not_shortened(check, release):
    assert check(release=release) == ("old", 5, True)


@pytest.mark.parametrize("case", [{"release": []}, {"needs": ["snapshot"]}])
def test_a_new_bug_that_looks_like_a_known_bug_keeps_its_own_run(check, case):
    assert check(**case) == (None, 2, False)


@pytest.mark.parametrize("case", [{"names": ("old", "twin")}, {"stored": "timeout 1\n"}])
def test_a_known_bug_is_shortened_unless_one_stored_run_fits(check, case):
    assert check(**case) == (None, 2, True)


def test_a_damaged_stored_run_is_named(tmp_path):
    runs = {"good": STORED.encode(), "typo": b"timeot 1\n", "binary": b"\xff"}
    for name, content in runs.items():
        (tmp_path / f"{name}.txt").write_bytes(content)
    entry = {"violates": "Totality", "key": ""}
    bugs = [KnownBug(name=name, summary="", finding=[entry]) for name in (*runs, "no-run")]
    known = BugsOfRelease(Fake(known_bugs_file=tmp_path / "known.toml"), bugs)
    assert [path.stem for path, _ in known.damaged_runs()] == ["typo", "binary"]
