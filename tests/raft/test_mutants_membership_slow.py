"""The large cases of `tests.raft.test_mutants_membership`."""

from pathlib import Path

import pytest

from model_check.cli.main import run
from model_check.raft.check import Means, Setup, check
from model_check.raft.mutants import MUTANTS
from tests.raft.test_mutants_membership import OF_2015

pytestmark = pytest.mark.slow("mutants")


BUGS = [each for each in MUTANTS.values() if each.expected and each.bounds.membership != "none"]


def test_the_page_of_the_bug_draws_the_fix(tmp_path: Path) -> None:
    assert run(["mutants", "--id", OF_2015, "--html", str(tmp_path)]) == 0
    bug, _, fix = (tmp_path / f"{OF_2015}.html").read_text("utf-8").partition('id="fix"')
    assert "violates LeaderCompleteness" in bug
    assert "vote refused in term 3" in fix
    assert "violates" not in fix


@pytest.mark.parametrize("name", [each.id for each in BUGS if each.bounds.servers == 3])
def test_the_core_breaks_no_rule_where_a_bug_does(name: str) -> None:
    setup = Setup(bounds=MUTANTS[name].bounds, rules=True)
    found = check(setup, means=Means(eager=True, workers=1)).exploration
    assert found.verdict == "holds", found.violation
