"""The large cases of `tests.proof.test_proof_guards`."""

from collections import defaultdict
from itertools import product

import pytest

from raft_ref import Entry
from spec.proof.guards import GUARDS
from spec.proof.logic.formulas import FALSE, TRUE, Expr
from spec.rule_forms import Rule
from tests.proof.test_proof_guards import ALONE
from tests.support.guard_comparison import (
    BASIC,
    PAIR,
    THREE,
    Bounds,
    StepSpace,
    disagreement,
    first_disagreement,
)
from tests.support.guards import UNDEFINED

pytestmark = pytest.mark.slow("guards")


WIDE = Bounds(
    terms=(1, 2), entries=(Entry(1, "a"), Entry(1, "b"), Entry(2, "a")), most_steps=50_000
)
"""`THREE` has all steps with one command; these are a sample with two."""


def shared_spaces(**named_bounds: Bounds) -> list[object]:
    """Test parameters: each distinct space of steps, with its rules and their guards."""
    rules_by_space = defaultdict(list)
    for (name, bounds), rule in product(named_bounds.items(), BASIC):
        rules_by_space[name, StepSpace.of(rule, bounds)].append(rule)
    return [
        pytest.param(
            space,
            [(rule, GUARDS[rule.id]) for rule in rules],
            id=f"{name}-{'+'.join(rule.id for rule in rules)}",
        )
        for (name, space), rules in rules_by_space.items()
    ]


@pytest.mark.parametrize(("space", "pairs"), shared_spaces(three=THREE, two_values=WIDE))
def test_a_guard_is_equivalent_to_its_rule_with_longer_logs(space: StepSpace, pairs) -> None:
    assert first_disagreement(pairs, space.steps(), space.bounds, UNDEFINED[:2]) is None


@pytest.mark.parametrize(("space", "pairs"), shared_spaces(one=ALONE, two=PAIR))
def test_a_guard_does_not_depend_on_undefined_values(space: StepSpace, pairs) -> None:
    assert first_disagreement(pairs, space.steps(), space.bounds, UNDEFINED) is None


@pytest.mark.parametrize("wrong", [TRUE, FALSE], ids=["nothing", "everything"])
@pytest.mark.parametrize("rule", BASIC, ids=lambda rule: rule.id)
def test_a_guard_that_forbids_nothing_or_everything_is_found(rule: Rule, wrong: Expr) -> None:
    assert disagreement(rule, lambda _: wrong, PAIR) is not None
