"""The part of ``raft-ref check`` that asks whether a variant's own rules imply Figure 3.

A search within small bounds may miss the harm of a lax rule. So a pass also needs that proof.
"""

from model_check.cli.status_line import live_status
from model_check.raft.setup import Setup
from model_check.support.deadline import Deadline
from raft_ref.support.installation import how_to_add


def doubt_about_rules(setup: Setup, deadline: Deadline) -> str:
    """Return why the rules that the variant replaces rule out a pass; empty if they do not."""
    stated = setup.additions.stated
    if not stated.rules:
        return ""
    # Imported here, since few checks need the prover.
    from model_check.proof.solvers import missing
    from model_check.proof.variant import prove_rules
    from spec.proof.variant import VariantTheory

    doubt = f"no violation was found, but your own {stated.names} is not proved safe"
    if missing(("z3",)):
        return f"{doubt}. That needs a solver: {how_to_add('proof')}"
    with live_status("proving the rules"):
        _, failure = prove_rules(
            VariantTheory(stated=stated), ("z3",), deadline, 0, lambda *_: None
        )
    if deadline.ended:
        return f"{doubt}: stopped by {deadline.ended}"
    return f"{doubt} for {stated.clusters}: raft-ref prove shows why" if failure else ""
