"""The checker finds every bug of the catalogue, and reports none in the controls."""

import inspect
import json
import re
from dataclasses import replace
from pathlib import Path

import pytest
from jsonschema import Draft202012Validator, ValidationError

from docs.site.gallery import kept_page
from model_check.cli import series
from model_check.cli.main import run
from model_check.pages.pages import found_page
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutant_run import MutantRun, run_mutant
from model_check.raft.mutants import MUTANTS, Mutant, catalogue
from model_check.raft.mutants.mutant import mutant
from raft_ref import NodeState, RequestVote, Term, election
from raft_ref.events import Transition
from spec import formats
from spec.properties import FIGURE_3, PROPERTY_NAMES
from spec.rules import RULES_BY_ID
from tests.support.interrupts import interrupting
from tests.support.sizes import sampled

BY_GROUP = {
    "acknowledgement": "entries-not-stored",
    "append": "entry-left-out",
    "apply": "apply-index-off-by-one",
    "client": "vote-named-as-leader",
    "commit": "joint-commit-by-new-voters",
    "disk": "vote-sent-before-it-is-durable",
    "election": "refusal-counted-as-vote",
    "log": "request-overwrites-uncommitted",
    "membership": "joint-left-before-committed",
    "read": "follower-answers-read",
    "restart": "vote-not-persisted",
    "snapshot": "compacted-before-applied",
    "term": "lower-term-adopted",
    "vote": "vote-not-recorded",
}
"""For each group of rules, a bug that breaks one of them and is found quickly."""

SEARCHED = [*BY_GROUP.values(), "votes-counted-as-follower"]
"""These and a control. `.ci/slow mutants` searches for all mutants, and
tests/stepped/test_campaign.py replays the kept run of each."""


SCRIPTS = {
    "entries-not-stored": ("timeout 1", "request 1", "timeout 2"),
}
"""For those with large bounds: the timeouts and requests that the search is limited to."""


def is_as_expected(run: MutantRun) -> bool:
    """Whether the result is the one that the catalogue predicts."""
    breach = run.first_breach
    if (None if breach is None else breach.rule.id) != run.mutant.breaks:
        return False
    if run.mutant.kind == "bug":
        return run.verdict == "killed" and run.killed_by in run.mutant.expected
    return run.verdict == run.mutant.kind and run.tripped == run.mutant.expected


def assert_expected_verdict(each: Mutant) -> None:
    found = run_mutant(each)
    said = (found.verdict, found.killed_by, found.tripped, found.first_breach)
    assert is_as_expected(found), said
    run_ = found.result.counterexample
    if found.verdict == "killed":
        assert run_ is not None
        assert run_.violation == found.result.exploration.violation
    # The site shows the kept run. Which of several runs a search finds may depend on timing.
    new, kept = found_page(found), kept_page(each)
    assert (kept.verdict, kept.is_auxiliary) == (new.verdict, new.is_auxiliary)
    if kept.run is not None and kept.is_shortest:
        assert new.is_shortest
        assert len(kept.run.moments) == found.result.exploration.depth


@pytest.mark.expensive
@pytest.mark.parametrize("name", sampled(SEARCHED, 2))
def test_the_checker_gives_the_expected_verdict(name: str) -> None:
    each = MUTANTS[name]
    if name in SCRIPTS:
        each = replace(each, bounds=replace(each.bounds, script=SCRIPTS[name]))
    assert_expected_verdict(each)


def test_a_bug_is_searched_for_in_each_group_of_rules_that_some_bug_breaks() -> None:
    groups = {name: RULES_BY_ID[each.breaks].group for name, each in MUTANTS.items() if each.breaks}
    assert {groups[name]: name for name in BY_GROUP.values()} == BY_GROUP
    assert BY_GROUP.keys() == {*groups.values()}


# --- the catalogue -------------------------------------------------------------------------------


def test_the_catalogue_has_every_mutant_under_an_id_of_its_own() -> None:
    modules = [value for value in vars(catalogue).values() if inspect.ismodule(value)]
    defined = [
        value.id
        for module in modules
        for value in vars(module).values()
        if isinstance(value, Mutant)
    ]
    assert sorted(defined) == sorted(catalogue.ALL_MUTANTS)


@pytest.mark.expensive
@pytest.mark.parametrize("each", MUTANTS.values(), ids=list(MUTANTS))
def test_each_mutant_is_described_and_has_the_signature_it_replaces(each: Mutant) -> None:
    assert each.title.endswith((".", ":"))
    assert all(each.seen_in)
    assert each.explanation
    assert set(each.expected) <= set(PROPERTY_NAMES)
    assert each.kind != "bug" or each.expected
    assert each.breaks in RULES_BY_ID if each.expected else each.breaks is None
    for substitution in each.substitutions:
        original = inspect.signature(substitution.original)
        replacement = inspect.signature(substitution.replacement)
        assert list(original.parameters) == list(replacement.parameters)
        assert substitution.where.startswith("raft_ref.")
    diffs = [*each.diffs()]
    assert all(diff.startswith(("+", "-", "def crash_leaves")) for diff in diffs)
    assert not any(re.search("^[-+ ]def ", diff, re.MULTILINE) for diff in diffs)
    assert not any('"""' in line for diff in diffs for line in diff.splitlines() if line[0] == "+")


def test_each_rule_of_snapshots_reads_and_membership_is_the_first_that_some_bug_breaks() -> None:
    groups = "snapshot", "read", "membership"
    rules = (each for each in RULES_BY_ID.values() if each.group in groups)
    assert [each.id for each in rules if not catalogue.breaking(each)] == []


def test_the_core_is_restored_after_a_step() -> None:
    original = election.adopt_term
    each = MUTANTS["lower-term-adopted"]
    with each.in_force():
        assert election.adopt_term is not original
    assert election.adopt_term is original
    with pytest.raises(ZeroDivisionError), each.in_force():
        raise ZeroDivisionError
    assert election.adopt_term is original


@pytest.mark.expensive
def test_the_extra_state_of_a_mutant_is_renamed_under_symmetry() -> None:
    each = MUTANTS["acknowledged-before-sync"]
    means = Means(symmetry=True), Means(symmetry=False)
    bounds = Bounds(servers=2, max_log=1, values=1, restarts=True)
    found = [
        check(Setup(bounds=bounds, properties=(), mutant=each.id), means=way).exploration
        for way in means
    ]
    assert found[0].states == found[1].states
    assert found[0].renamings > 1


# --- the command ---------------------------------------------------------------------------------


@mutant(
    election.adopt_term,
    rule="none",
    seen_in="nowhere",
    bounds=Bounds(servers=2, max_log=0),
    expected="ElectionSafety",
)
def no_mutant_at_all(state: NodeState, term: Term) -> Transition:
    """The core's own behaviour, written differently."""
    return _ADOPT_TERM(state, term)


_ADOPT_TERM = election.adopt_term


@mutant(
    election.may_grant_vote,
    kind="control",
    rule="none",
    seen_in="nowhere",
    bounds=Bounds(servers=2, max_log=0),
    expected=(),
)
def no_control_at_all(state: NodeState, request: RequestVote) -> bool:
    """A voter votes for every candidate that asks."""
    return True


@pytest.fixture
def wrong_catalogue(monkeypatch: pytest.MonkeyPatch) -> None:
    wrong = {each.id: each for each in (no_mutant_at_all, no_control_at_all)}
    monkeypatch.setattr("model_check.raft.own_core.ALL_MUTANTS", wrong)
    monkeypatch.setattr("model_check.cli.mutants.MUTANTS", wrong)


@pytest.mark.expensive
@pytest.mark.usefixtures("wrong_catalogue")
@pytest.mark.parametrize(
    ("name", "verdict"), [("no-mutant-at-all", "survived"), ("no-control-at-all", "killed")]
)
def test_an_unexpected_verdict_is_a_failure(
    name: str, verdict: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["mutants", "--id", name, "--json", "-"]) == 1
    (row,) = valid(capsys.readouterr().out)
    assert row["verdict"] == verdict
    assert run(["mutants", "--id", name]) == 1
    out = capsys.readouterr().out
    assert out.startswith(f"failed: an unexpected result for {name}\n")
    assert f"1 mutant: 1 {verdict}" in out


def valid(text: str) -> list[dict[str, object]]:
    report = json.loads(text)
    Draft202012Validator(formats.schema("mutants_report")).validate(report)
    rows: list[dict[str, object]] = report["mutants"]
    return rows


@pytest.fixture
def small_catalogue(monkeypatch: pytest.MonkeyPatch) -> None:
    """Mutants that violate only auxiliary properties, in bounds that are soon searched whole."""
    bounds = {
        "candidate-clears-its-vote": Bounds(max_log=0, only_timeout=(1, 2)),
        "follower-commit-falls": Bounds(servers=2, max_log=2, values=1, only_timeout=(1,)),
    }
    small = {**MUTANTS, **{name: replace(MUTANTS[name], bounds=bounds[name]) for name in bounds}}
    monkeypatch.setattr("model_check.cli.mutants.MUTANTS", small)


@pytest.mark.expensive
@pytest.mark.usefixtures("small_catalogue")
def test_the_report(capsys: pytest.CaptureFixture[str]) -> None:
    ids = ["vote-not-recorded", "follower-commit-falls", "candidate-clears-its-vote"]
    assert run(["mutants", *(f"--id={name}" for name in ids), "--json", "-"]) == 0
    rows = valid(capsys.readouterr().out)
    assert [row["id"] for row in rows] == ids
    assert [row["verdict"] for row in rows] == ["killed", "killed", "control"]
    assert [row["property"] for row in rows] == [
        "ElectionSafety",
        "CommitStability",
        "VoteOncePerTerm",
    ]
    assert [row["tripped"] for row in rows] == [[], ["CommitStability"], ["VoteOncePerTerm"]]
    assert [row["shortest"] for row in rows] == [True, True, False]


def test_an_interrupt_reports_what_was_done_so_far(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(series, "live_progress", interrupting)
    ids = ["--id", "vote-not-recorded", "--id", "follower-commit-falls"]
    assert run(["mutants", *ids, "--json", "-"]) == 4
    assert [row["verdict"] for row in valid(capsys.readouterr().out)] == ["inconclusive"]


@pytest.mark.expensive
@pytest.mark.usefixtures("small_catalogue")
def test_the_table(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["mutants", "--id", "vote-not-recorded", "--id", "follower-commit-falls"]) == 0
    out = capsys.readouterr().out
    assert out.startswith("passed: ")
    assert "│ vote-not-recorded" in out
    assert "CommitStability (auxiliary alone)" in out
    assert "2 mutants: 2 killed" in out


@pytest.mark.expensive
def test_the_list(capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["mutants", "list"]) == 0
    out = capsys.readouterr().out
    assert all(name in out for name in MUTANTS)


@pytest.mark.expensive
def test_the_list_as_json(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert run(["mutants", "list", "--json", "-"]) == 0
    rows = valid(capsys.readouterr().out)
    assert [row["id"] for row in rows] == list(MUTANTS)
    first = MUTANTS["vote-not-persisted"]
    path = tmp_path / "list.json"
    assert run(["mutants", "list", "--id", first.id, "--json", str(path)]) == 0
    assert first.id in capsys.readouterr().out
    (row,) = valid(path.read_text())
    assert (row["title"], row["rule"], row["kind"]) == (first.title, first.rule, "bug")
    with pytest.raises(ValidationError):
        valid(path.read_text().replace('"rule"', '"role"'))


@pytest.mark.usefixtures("counted_budgets")
def test_a_budget_that_runs_out_is_inconclusive(capsys: pytest.CaptureFixture[str]) -> None:
    arguments = ["mutants", "--id", "commit-old-term-by-counting", "--budget", "0.01"]
    assert run([*arguments, "--json", "-"]) == 4
    (row,) = valid(capsys.readouterr().out)
    assert row["verdict"] == "inconclusive"
    assert str(row["stopped_by"]).startswith("the budget of 0.01 seconds")


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("name", "without", "code", "violated"),
    [
        ("vote-not-recorded", "ElectionSafety", 1, None),
        ("vote-not-persisted", "VoteOncePerTerm", 0, "ElectionSafety"),
    ],
)
def test_a_mutant_can_be_run_without_a_property(
    name: str, without: str, code: int, violated: str | None, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(["mutants", "--id", name, "--without", without, "--json", "-"]) == code
    (row,) = valid(capsys.readouterr().out)
    assert (row["verdict"], row["property"]) == ("killed" if violated else "survived", violated)


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (["mutants", "--id", "nothing"], "there is no mutant 'nothing'"),
        (["mutants", "--without", "nothing"], "'nothing' is not one of"),
        (["mutants", "list", "--budget", "1"], "No such option '--budget'"),
        (["mutants", "--budget", "1", "list"], "--budget must come after the subcommand"),
        (["check", "--mutant", "nothing"], "there is no mutant 'nothing'"),
    ],
)
def test_a_usage_error_is_one_line(
    arguments: list[str], complaint: str, capsys: pytest.CaptureFixture[str]
) -> None:
    assert run(arguments) == 2
    captured = capsys.readouterr()
    assert captured.out == ""
    assert complaint in captured.err
    assert len(captured.err.splitlines()) == 1


# --- raft-ref check --mutant ---------------------------------------------------------------------


@pytest.mark.expensive
def test_a_beam_on_a_mutant_without_one_has_the_usual_width(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "--mutant", "vote-not-persisted", "--search", "beam", "--json", "-"]) == 1
    assert json.loads(capsys.readouterr().out)["beam"] == {"width": 100, "seed": 0}


@pytest.mark.expensive
def test_check_uses_the_bounds_of_a_mutant_by_default(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "--mutant", "quorum-is-half", "--json", "-"]) == 1
    report = json.loads(capsys.readouterr().out)
    assert (report["mutant"], report["bounds"]["servers"]) == ("quorum-is-half", 4)
    assert report["bounds"]["only_timeout"] == [1, 2]
    assert report["properties"] == list(FIGURE_3)
    narrowed = ["--servers=3", f"--max-term={report['bounds']['max_term']}"]
    assert run(["check", "--mutant", "quorum-is-half", *narrowed, "--json", "-"]) == 0
    assert json.loads(capsys.readouterr().out)["bounds"]["servers"] == 3


@pytest.mark.expensive
@pytest.mark.parametrize("elsewhere", [["--network", "fifo"], ["--engine", "symbolic"]])
def test_eager_sends_are_off_where_they_are_not_supported(
    elsewhere: list[str], capsys: pytest.CaptureFixture[str]
) -> None:
    arguments = ["check", "--mutant", "applied-before-committed", "--json", "-"]
    arguments += ["--servers", "2", "--max-term", "1", "--max-log", "0"]
    for options, is_reduced in (([], True), (elsewhere, False)):
        assert run([*arguments, *options]) == 0
        assert json.loads(capsys.readouterr().out)["reduced"] is is_reduced


@pytest.mark.expensive
def test_a_run_of_a_mutant_is_replayed_on_the_mutant(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    path = tmp_path / "report.json"
    assert run(["check", "--mutant", "vote-not-persisted", "--json", str(path)]) == 1
    assert run(["check", "replay", str(path)]) == 1
    report = json.loads(path.read_text())
    path.write_text(json.dumps(report | {"mutant": None}))
    assert run(["check", "replay", str(path)]) == 0
    path.write_text(json.dumps(report | {"mutant": "nothing"}))
    capsys.readouterr()
    assert run(["check", "replay", str(path)]) == 2
    assert "no mutant 'nothing'" in capsys.readouterr().err


@pytest.mark.expensive
def test_the_generated_test_fails_on_the_mutant(
    capsys: pytest.CaptureFixture[str],
) -> None:
    assert run(["check", "--mutant", "vote-not-persisted", "--show", "pytest"]) == 1
    out = capsys.readouterr().out
    code = out[out.index("from model_check.raft.check") :]
    assert "mutant='vote-not-persisted'" in code
    names: dict[str, object] = {}
    exec(code, names)  # noqa: S102 - it is a test to paste
    (test,) = (value for name, value in names.items() if name.startswith("test_"))
    assert callable(test)
    with pytest.raises(AssertionError):
        test()
