"""Departures in a file: read, locked, and judged by exploration."""

from __future__ import annotations

import json
import sys
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator

from model_check.cli import rules
from model_check.cli.main import run
from model_check.studies import departures
from model_check.studies.departures import explore_departures
from model_check.studies.necessity import SearchScope
from raft_ref import HeartbeatTimeout
from spec import formats
from spec.monitor.checker import RuleChecker
from spec.monitor.conditions import QUANTITIES
from spec.monitor.profiles import BUILT_IN, PROFILES, lock_of, parse_profile, read_profile
from spec.rules.log import follower_splice_conflict
from spec.rules.rule import NotDecidable
from spec.rules.vote import vote_once
from tests.support.markdown import FENCED
from tests.support.observed_steps import LEADER, A, append, server, step
from tests.support.paths import PEERS, TESTS
from tests.support.schedules import played

((_, _, EXAMPLE),) = FENCED.findall(formats.page("departures"))
RA = (BUILT_IN / "ra.toml").read_text("utf-8")
TOY = (sys.executable, str(PEERS / "toy/adapter.py"))
ONE_ELECTION = SearchScope(max_term=1, max_log=0, restarts=False, reduced=True)


@pytest.mark.parametrize(
    ("old", "new", "words"),
    [
        ("departure.", "departures.", "tables such as"),
        ("reason", "why", "needs a rule and a reason"),
        ("keeps", "keep", "no key 'keep'"),
        ("VOTE-ONCE", "ElectionSafety", "no rule"),
        ("VOTE-ONCE", "ACK-TERM", "'before.role' cannot be used here"),
        ("after.vote == none", "after.term > 7", "'7' cannot be used"),
        ("after.vote == none", "after.vote", "two quantities"),
        ("== none", "< self", "cannot be compared"),
        ("== none", "== leader", "cannot be compared"),
        ("after.vote == none", "evidence.confirmed_index == 0", "upper bound"),
        ("keeps", 'promises = ["after.term > 0"]\nkeeps', "about a message"),
    ],
)
def test_a_wrong_file_is_refused(old: str, new: str, words: str) -> None:
    with pytest.raises(ValueError, match=words):
        parse_profile("", EXAMPLE.replace(old, new))


def test_every_quantity_is_on_the_page() -> None:
    names = (name.removeprefix("before.").removeprefix("after.") for name in QUANTITIES)
    assert [name for name in names if f"`{name}`" not in formats.page("departures")] == []


def test_a_file_counts_only_with_its_lock(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path, schedule = tmp_path / "raft-ref.toml", TESTS / "schedules/outdated-candidate.txt"
    command = ["schedule", str(schedule), "--profile", str(path), "--", *TOY]
    path.write_text(RA.replace("A follower stores", "It stores"))
    assert run(command) == 2
    assert "run raft-ref rules sufficient --departure" in capsys.readouterr().err
    lock_of(path).write_text(lock_of(BUILT_IN / "ra.toml").read_text())
    assert run(command) == 0
    out = capsys.readouterr().out
    assert "with departures from COMMIT-QUORUM, VOTE-ONCE" in out.splitlines()[0]
    assert "note: tolerates loser-forgets-its-vote" in out
    path.write_text(RA.replace("promises", "# promises"))
    assert run(command) == 2


@pytest.mark.parametrize(
    ("bug", "rule"), [("votes-twice", "VOTE-ONCE"), ("forgets-vote", "RESTART-VOTE")]
)
def test_a_departure_on_votes_hides_no_other_lost_vote(bug: str, rule: str) -> None:
    text = f"option bug={bug}\ntimeout 1\ntimeout 2\nsettle 1 3\ncrash 3\nsettle 2 3"
    (finding,) = played(text, TOY, PROFILES["ra"]).replay.findings
    assert finding.breach is not None
    assert (finding.violation.property, finding.breach.rule.id) == ("ElectionSafety", rule)


def test_a_broken_promise_is_a_violation() -> None:
    leader, checker = server(2, role=LEADER, log=(A,)), RuleChecker(PROFILES["ra"])
    early, at_end = (
        step(leader, HeartbeatTimeout(), leader, append(term=2, prev=prev, source=1))
        for prev in ((0, 0), (1, 1))
    )
    assert "the promise of" in str(checker.check(follower_splice_conflict, [early]))
    assert checker.check(follower_splice_conflict, [at_end]) is None


def test_a_condition_on_a_hidden_field_accuses_nobody() -> None:
    checker = RuleChecker(PROFILES["ra"], frozenset({"role"}))
    forgets = step(server(vote=1), append(), server())
    assert checker.check(vote_once, [forgets]) == NotDecidable(("role",))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("condition", "code"),
    [("before.role == candidate", 0), ("self == self", 1), ("before.role == leader", 4)],
)
def test_only_a_safe_departure_that_was_used_gets_a_lock(
    condition: str, code: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for module in (departures, rules):
        monkeypatch.setattr(module, "scopes_for", lambda _: (ONE_ELECTION,))
    path, report = tmp_path / "raft-ref.toml", tmp_path / "report.json"
    path.write_text(EXAMPLE.replace("before.role == candidate", condition))
    assert run(["rules", "sufficient", "--departure", str(path), "--json", str(report)]) == code
    assert read_profile(path).is_explored == (code == 0)
    Draft202012Validator(formats.schema("claims_report")).validate(json.loads(report.read_text()))


@pytest.mark.slow
@pytest.mark.parametrize(
    "text",
    [
        RA.replace("promises", "# promises"),
        RA.replace('"before.last_term', "# "),
        RA.replace("evidence.highest_commit", "after.last_index"),
        (BUILT_IN / "pysyncobj.toml").read_text("utf-8").partition("[departure.starts")[0],
    ],
    ids=["no promise", "no order", "any commit", "pysyncobj"],
)
def test_a_wider_departure_is_refuted(text: str) -> None:
    scope = SearchScope(restarts=False, candidates=(1, 2), reduced=True)
    assert explore_departures(parse_profile("", text), scope).exploration.verdict == "violated"


@pytest.mark.slow
@pytest.mark.parametrize("lock", sorted(BUILT_IN.glob("*.lock")), ids=lambda path: path.name)
def test_the_lock_of_a_built_in_profile_is_true(lock: Path, tmp_path: Path) -> None:
    path = tmp_path / lock.stem
    path.write_bytes(lock.with_suffix("").read_bytes())
    assert run(["rules", "sufficient", "--departure", str(path)]) == 0
    assert lock_of(path).read_text() == lock.read_text()
