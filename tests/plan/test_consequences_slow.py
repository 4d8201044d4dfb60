"""The large cases of `tests.plan.test_consequences`."""

import json

import pytest

from model_check.cli.main import run
from model_check.plan.consequences import with_consequences
from model_check.plan.detection import HARMFUL_MUTANTS
from model_check.stepped.protocol.core import COMMAND
from model_check.support.deadline import Deadline
from tests.detection.consequences import is_shown, measured, read
from tests.plan.test_consequences import first_finding
from tests.support.surveys import assert_apart, causes_of, guided, with_bugs

pytestmark = pytest.mark.slow("ladder")


OF_NOTE = ["vote-requested-before-own-is-durable", "change-before-own-term-commit"]


@pytest.mark.parametrize("bug", HARMFUL_MUTANTS[::6])
def test_a_sample_has_its_recorded_consequence(bug):
    recorded = {each.bug: is_shown(each.bug, each.violated) for each in read()}
    assert is_shown(bug, measured(bug).violated) == recorded.get(bug, True)


@pytest.mark.parametrize("bug", OF_NOTE)
def test_the_plain_command_finds_the_lost_commit(bug, tmp_path):
    path = tmp_path / "report.json"
    options = ["--depth", "quick", "--option", f"mutant={bug}", "--json", str(path)]
    assert run(["conform", *options, "--fail-on", "safety", "--", *COMMAND]) == 1
    (cause,) = json.loads(path.read_text())["causes"]
    assert cause["consequence"] == "loses a committed entry"


def test_a_rule_that_serves_liveness_is_followed_to_a_stall():
    result = with_consequences(first_finding("transfer-blocks-forever", 3000), Deadline())
    assert [each.names[0] for each in result.findings] == ["Progress", "TRANSFER-TARGET"]
    assert result.consequences[0].worst_text == "can stop progress"


@pytest.mark.parametrize(
    "bugs",
    [
        ("term-not-persisted", "commit-old-term-by-counting", "heartbeat-truncates"),
        ("duplicate-vote-counted", "acknowledges-own-last-index", "follower-commit-falls"),
        ("vote-forgets-voted-for", "prev-log-term-not-checked", "last-entry-lost"),
        ("up-to-date-by-index-only", "term-restored-from-log", "commit-to-own-last-index"),
    ],
)
def test_three_bugs_have_three_causes_with_their_consequences(bugs, monkeypatch):
    searches = [guided("core", 10_000, name) for name in ("random-1", "random-2")]
    consequences = causes_of(with_bugs(monkeypatch, *bugs), *searches)
    assert_apart(consequences, bugs)
    assert [each.kind for each in consequences] == ["safety"] * 3
