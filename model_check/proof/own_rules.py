"""Asks whether the rules that a variant states in place of Raft's imply Figure 3.

A search or a test may miss the harm of a lax rule. So a pass of ``raft-ref check`` or of a stateful
test also needs that proof.
"""

from model_check.proof.solvers import missing
from model_check.proof.variant import prove_rules
from model_check.support.deadline import Deadline
from raft_ref.support.installation import how_to_add
from spec.proof.stated import StatedRules
from spec.proof.variant import VariantTheory


def why_unproved(stated: StatedRules, deadline: Deadline) -> str:
    """Return why the ``stated`` rules rule out a pass; empty if they are proved safe."""
    doubt = f"no violation was found, but your own {stated.names} is not proved safe"
    if missing(("z3",)):
        return f"{doubt}. That needs a solver: {how_to_add('proof')}"
    _, failure = prove_rules(VariantTheory(stated=stated), ("z3",), deadline, 0, lambda *_: None)
    if deadline.ended:
        return f"{doubt}: stopped by {deadline.ended}"
    return f"{doubt} for {stated.clusters}: raft-ref prove shows why" if failure else ""
