"""The part of ``raft-ref check`` that asks whether a variant's own rules imply Figure 3.

A search within small bounds may miss the harm of a lax rule. So a pass also needs that proof.
"""

from model_check.cli.status_line import live_status
from model_check.raft.setup import Setup
from model_check.support.deadline import Deadline


def doubt_about_rules(setup: Setup, deadline: Deadline) -> str:
    """Return why the rules that the variant replaces rule out a pass; empty if they do not."""
    stated = setup.additions.stated
    if not stated.rules:
        return ""
    from model_check.proof.own_rules import why_unproved  # few checks need the prover

    with live_status("proving the rules"):
        return why_unproved(stated, deadline)
