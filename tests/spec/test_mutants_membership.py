"""The bugs of membership changes: their page, their tests for pytest, and the fix of 2015."""

from __future__ import annotations

import re
from typing import Any

import pytest

from model_check.pages.pages import kept_page
from model_check.present.pytest_file import as_pytest
from model_check.raft.check import Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS, Mutant
from model_check.raft.mutants.catalogue import ALL_MUTANTS
from model_check.raft.runs.fixed import FIXED_RUNS
from model_check.raft.runs.kept import run_of_mutant
from raft_ref import ChangeRefused, election, role_name
from raft_ref.members import members
from spec.monitor.run import rule_violations
from tests.support.paths import ROOT

PAGE = ROOT / "docs/reference/bugs.md"
OF_2015 = "change-before-own-term-commit"
BUGS = [each for each in MUTANTS.values() if each.expected and each.bounds.membership != "none"]


def row(bug: Mutant) -> str:
    """The line of a bug in the tables of the page."""
    kept, bounds = kept_page(bug), bug.bounds
    assert kept.run is not None
    assert kept.run.violation is not None
    cells = (
        f"`{bug.id}`",
        f"{bounds.membership}, on {bounds.effective}",
        str(bug.breaks),
        kept.run.violation.property,
        f"{'' if kept.is_shortest else '≤ '}{len(kept.run.moments)}",
        "; ".join(each for each in bug.seen_in if not each.startswith("no report")),
    )
    return f"| {' | '.join(cells)} |"


def test_the_page_agrees_with_the_kept_runs() -> None:
    page = PAGE.read_text("utf-8")
    assert [line for line in map(row, BUGS) if line not in page] == []
    assert {*re.findall(r"`(\w+(?:-\w+){2,})`", page)} <= ALL_MUTANTS.keys()


def test_with_the_fix_both_changes_are_made_and_the_old_leader_is_not_elected() -> None:
    fix = FIXED_RUNS[OF_2015]
    fixed, broken = fix.taken(), run_of_mutant(MUTANTS[OF_2015])
    assert broken is not None
    assert (fixed.violation, fixed.not_enabled) == (None, None)
    steps = list(core_steps(fixed.moments))
    assert not any(rule_violations(fixed.initial, steps, fix.bounds.checker))
    outputs = [each.outcome.outputs for each in fixed.moments if each.outcome]
    assert (ChangeRefused("no_commit_in_term"),) in outputs
    config = fix.bounds.config(1)
    for one, other in zip(fixed.last, broken.last, strict=True):
        assert members(config, one) == members(config, other)
    assert [role_name(each.role) for each in fixed.last[:2]] == ["candidate", "leader"]


def test_a_generated_test_names_members() -> None:
    bug = MUTANTS["snapshot-drops-outgoing-voters"]
    kept = run_of_mutant(bug)
    assert kept is not None
    names: dict[str, Any] = {}
    exec(as_pytest(Setup(bounds=bug.bounds, mutant=bug.id), kept), names)  # noqa: S102 - ours
    with pytest.raises(AssertionError):
        names["test_leader_completeness"]()


def test_a_function_is_replaced_and_restored_where_the_core_imports_it() -> None:
    with MUTANTS["truncated-configuration-stays"].in_force():
        assert vars(election)["members"] is not members
    assert vars(election)["members"] is members
