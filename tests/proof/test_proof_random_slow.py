"""The large cases of `tests.proof.test_proof_random`."""

import pytest

from spec.proof.guards import GUARDS
from tests.proof.test_proof_random import disagreement
from tests.support.guards import GUARDED
from tests.support.random_steps import random_steps

pytestmark = pytest.mark.slow("proofs")


@pytest.mark.parametrize("seed", range(1, 4))
def test_guards_are_equivalent_to_rules_on_many_random_steps(seed: int) -> None:
    steps = list(random_steps(seed, 10_000))
    for rule in GUARDED:
        assert disagreement(rule, GUARDS[rule.id], steps) is None
