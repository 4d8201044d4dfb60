"""The bugs of membership changes: their tests for pytest, and the fix of 2015."""

from typing import Any

import pytest

from model_check.explain.pytest_file import as_pytest
from model_check.raft.check import Setup
from model_check.raft.monitored import core_steps
from model_check.raft.mutants import MUTANTS
from model_check.raft.runs.replays import FIXED_RUNS, run_of_mutant
from raft_ref import ChangeRefused, election, role_name
from raft_ref.members import members
from spec.monitor.run import rule_violations

OF_2015 = "change-before-own-term-commit"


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
