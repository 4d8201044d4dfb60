"""The rules on disks and members as formulas, and the assumptions that go beyond the rules.

As in `spec.proof.guards`, each function has the name of its rule. Tests compare them
(`tests/proof/test_proof_extended_guards.py`). The guards of `spec.proof.guards` apply, too, with
the quorums of `ExtendedStep`.

The guards leave out three clauses of the rules that the proof does not need: a server that never
votes does not stand (VOTE-SELF, ELECT-QUORUM), and two on what a disk stores (RESTART-TERM,
SNAPSHOT-KEEPS), which `log_is_stored_with_term` implies. They read an InstallSnapshot that names no
members as naming the initial ones, where the rules would accept any.
"""

from collections.abc import Callable

from spec.proof.extended.guards import disk, membership
from spec.proof.extended.step import ExtendedStep
from spec.proof.guards import DERIVED, GUARDS
from spec.proof.logic.formulas import Expr

type ExtendedGuard = Callable[[ExtendedStep], Expr]

ADDED_GUARDS: dict[str, ExtendedGuard] = {
    "VOTE-DURABLE": disk.vote_durable,
    "VOTE-REQUEST-DURABLE": disk.vote_request_durable,
    "ACK-DURABLE": disk.ack_durable,
    "VOTE-STORED-WITH-TERM": disk.vote_stored_with_term,
    "CANDIDATE-NEW-TERM": disk.candidate_new_term,
    "MEMBERS-ADJACENT": membership.members_adjacent,
    "MEMBERS-ONE": membership.members_one,
    "MEMBERS-OWN-TERM": membership.members_own_term,
    "MEMBERS-CANDIDATE": membership.members_candidate,
    "MEMBERS-KNOWN-COMMITTED": membership.members_known_committed,
    "CAMPAIGN-APPLIED": membership.campaign_applied,
    "SNAPSHOT-MEMBERS": membership.snapshot_members,
}
"""By rule: the guards that only this proof has. Each holds trivially if its switch is off."""

EXTENDED_GUARDS: dict[str, ExtendedGuard] = {
    **{rule: guard for rule, guard in GUARDS.items() if rule != DERIVED},
    "RESTART-LOG": membership.restart_log,
    **ADDED_GUARDS,
}
"""By rule: all guards that this proof may assume."""

STEP_ASSUMPTIONS: dict[str, ExtendedGuard] = {
    "synchronous-is-durable": disk.synchronous_is_durable,
    "log-is-stored-with-term": disk.log_is_stored_with_term,
    "sole-voter-waits": disk.sole_voter_waits,
    "commits-are-separate-steps": membership.commits_are_separate_steps,
}
"""By name: what the proof assumes of each step, although no rule demands it. For what it assumes
of a crash, see `spec.proof.extended.actions.crash`."""

STEP_CONDITIONS: dict[str, ExtendedGuard] = {**EXTENDED_GUARDS, **STEP_ASSUMPTIONS}
"""All that a step must satisfy."""
