"""The formulas of the extended proof. The unit tests prove only a sample of its obligations, so
run ``raft-ref prove`` before recording a change."""

from collections import defaultdict

import pytest

from spec.proof.extended.obligations import ExtendedTheory
from spec.proof.logic.smtlib import Printer
from tests.known_answers.answers import digest


@pytest.mark.expensive
def test_the_obligations_of_the_extended_proof(known):
    formulas = defaultdict(dict)
    for obligation in ExtendedTheory().obligations():
        formulas[f"{obligation.kind} {obligation.action}".strip()][obligation.name] = (
            obligation.goal
        )
        formulas["hypotheses"] |= {id(it): it for it in obligation.hypotheses.values()}
    known(
        *(
            f"{name}: {digest(sorted({Printer().text(it) for it in group.values()}))}"
            for name, group in formulas.items()
        )
    )
