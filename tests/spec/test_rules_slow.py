"""The large cases of `tests.spec.test_rules`."""

import json

import pytest

from model_check.cli.main import run
from model_check.raft.bounds import Bounds
from model_check.raft.check import Means, Setup, check
from spec.rules import RULES
from tests.support.answers import flat

pytestmark = pytest.mark.slow("rules")


def test_the_core_obeys_every_rule_in_two_terms_with_restarts() -> None:
    setup = Setup(bounds=Bounds(max_term=2, values=1, restarts=True), rules=True)
    found = check(setup, means=Means(eager=True, forget=True)).exploration
    assert found.verdict == "holds"


def test_check_names_the_first_rule_that_a_mutant_breaks(
    capsys: pytest.CaptureFixture[str],
) -> None:
    arguments = ["check", "--mutant", "truncate-without-conflict", "--rules"]
    assert run([*arguments, "--json", "-"]) == 1
    report = json.loads(capsys.readouterr().out)
    assert report["rules"] is True
    assert report["violation"]["property"] == "FOLLOWER-SPLICE-CONFLICT"
    assert run(arguments) == 1
    out = flat(capsys.readouterr().out)
    assert "rule FOLLOWER-SPLICE-CONFLICT (§5.3): A non-leader that changes its log deletes" in out
    assert f"State Machine Safety, {len(RULES)} rules" in out
