"""The large cases of `tests.spec.test_proof_guards`."""

from __future__ import annotations

import pytest

from raft_ref import (
    Entry,
)
from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import FALSE, TRUE, Expr
from spec.rule_forms import Rule
from tests.spec.test_proof_guards import ALONE, BASIC, PAIR, THREE, Bounds, disagreement
from tests.support.guards import UNDEFINED

WIDE = Bounds(
    terms=(1, 2), entries=(Entry(1, "a"), Entry(1, "b"), Entry(2, "a")), most_steps=50_000
)
"""`THREE` has all steps with one command; these are a sample with two."""


@pytest.mark.parametrize("bounds", [ALONE, PAIR], ids=["one", "two"])
@pytest.mark.parametrize("rule", BASIC, ids=lambda rule: rule.id)
def test_a_guard_does_not_depend_on_undefined_values(rule: Rule, bounds: Bounds) -> None:
    assert disagreement(rule, GUARDS[rule.id], bounds) is None


@pytest.mark.parametrize("bounds", [THREE, WIDE], ids=["three", "two-values"])
@pytest.mark.parametrize("rule", BASIC, ids=lambda rule: rule.id)
def test_a_guard_is_equivalent_to_its_rule_with_longer_logs(rule: Rule, bounds: Bounds) -> None:
    assert disagreement(rule, GUARDS[rule.id], bounds, UNDEFINED[:2]) is None


@pytest.mark.parametrize("wrong", [TRUE, FALSE], ids=["nothing", "everything"])
@pytest.mark.parametrize("rule", BASIC, ids=lambda rule: rule.id)
def test_a_guard_that_forbids_nothing_or_everything_is_found(rule: Rule, wrong: Expr) -> None:
    assert disagreement(rule, lambda _: wrong, PAIR) is not None
