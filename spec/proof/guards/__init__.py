"""The rules as formulas: the guard of a rule states that a step obeys it.

Each module and function has the name of its counterpart in `spec.rules`, so the two can be read
side by side. Tests compare them (`test_proof_guards.py`, `test_proof_random.py`): on all
steps within bounds, and on random ones, of servers that have a vote. The guards do not state that a
server without a vote never stands for election nor leads: the proof does not need it. Nor do they
allow messages about an initial entry of term 0: in the proof, all logs begin empty. They allow
every refusal to have term 0, which is more than the rules do, and so proves more.
A guard equals its rule only while the members are fixed: all servers count the same majorities.
Those of reads equal their rules only where no `ReadIndexReply` has arrived. No guard has
the conditions of `spec.extensions.pulling`: in the proof, no server fetches.

A `LastEntryReply` has no guard either. A run with such replies amounts to a run without them, in
which the servers have the same states. This argument is trusted, and its steps are tested in
`tests/spec/test_unusual_designs.py`:

- A reply to a server that does not lead the reply's term counts for nothing, like a rejection.
- A reply that names an entry of an earlier term amounts to an acknowledgement of index 0, since
  a leader commits only by counting an entry of its own term.
- Any other reply amounts to an acknowledgement of the entry that it names. The sender has that
  entry, or a snapshot that covers it, from the leader. So the leader could also have sent a
  heartbeat after that entry or snapshot, which arrives just before the reply, and confirms it.

The rules on asynchronous disks and on membership changes have their guards in
`spec.proof.extended.guards`. The others without a guard are never assumed: see `WITHOUT_GUARD`.

The modules are `term`, `vote`, `election` (becoming leader), `log` (its changes), `append` (sending
and acknowledging AppendEntries), `commit`, `apply`, `restart` and `message` (well-formedness).
`read` and `snapshot` have the rules of these two extensions.
"""

from collections.abc import Callable

from spec.proof.guards import (
    append,
    apply,
    commit,
    election,
    log,
    message,
    read,
    restart,
    snapshot,
    term,
    vote,
)
from spec.proof.logic.formulas import TRUE, Expr
from spec.proof.step import SymbolicStep

type Guard = Callable[[SymbolicStep], Expr]

READ_GUARDS: dict[str, Guard] = {
    "READ-LEADER": read.read_leader,
    "READ-OWN-TERM": read.read_own_term,
    "READ-INDEX": read.read_index,
    "READ-CONFIRMED": read.read_confirmed,
    "READ-ROUND": read.read_round,
    "READ-APPLIED": read.read_applied,
}
"""They bind only servers with the feature ``read_index``, so only the proof of LinearizableReads
assumes them."""

GUARDS: dict[str, Guard] = {
    "TERM-MONOTONIC": term.term_monotonic,
    "TERM-ADOPT": term.term_adopt,
    "TERM-STEP-DOWN": term.term_step_down,
    "VOTE-ONCE": vote.vote_once,
    "VOTE-SELF": vote.vote_self,
    "VOTE-REQUESTED": vote.vote_requested,
    "VOTE-UP-TO-DATE": vote.vote_up_to_date,
    "VOTE-TRUTHFUL": vote.vote_truthful,
    "VOTE-GRANT-TERM": vote.vote_grant_term,
    "VOTE-REQUEST-TRUTHFUL": vote.vote_request_truthful,
    "ELECT-QUORUM": election.elect_quorum,
    "ELECT-CANDIDATE": election.elect_candidate,
    "LEADER-APPEND-ONLY": log.leader_append_only,
    "LEADER-ENTRY-TERM": log.leader_entry_term,
    "LOG-SOURCE": log.log_source,
    "FOLLOWER-CURRENT-TERM": log.follower_current_term,
    "FOLLOWER-PREV-MATCH": log.follower_prev_match,
    "FOLLOWER-SPLICE-SOURCE": log.follower_splice_source,
    "FOLLOWER-SPLICE-CONFLICT": log.follower_splice_conflict,
    "APPEND-LEADER": append.append_leader,
    "APPEND-TRUTHFUL": append.append_truthful,
    "APPEND-COMMIT": append.append_commit,
    "ACK-TERM": append.ack_term,
    "ACK-CONFIRMED": append.ack_confirmed,
    "COMMIT-MONOTONIC": commit.commit_monotonic,
    "COMMIT-QUORUM": commit.commit_quorum,
    "COMMIT-CURRENT-TERM": commit.commit_current_term,
    "COMMIT-CONFIRMED": commit.commit_confirmed,
    "COMMIT-CLAIMED": commit.commit_claimed,
    "COMMIT-STABLE": commit.commit_stable,
    "APPLY-COMMITTED": apply.apply_committed,
    "RESTART-TERM": restart.restart_term,
    "RESTART-VOTE": restart.restart_vote,
    "RESTART-LOG": restart.restart_log,
    "MESSAGE-WELL-FORMED": message.message_well_formed,
    "SNAPSHOT-COMMITTED": snapshot.snapshot_committed,
    "SNAPSHOT-TRUTHFUL": snapshot.snapshot_truthful,
    "SNAPSHOT-SOURCE": snapshot.snapshot_source,
    "SNAPSHOT-AHEAD": snapshot.snapshot_ahead,
    "SNAPSHOT-KEEPS": snapshot.snapshot_keeps,
    **READ_GUARDS,
}
"""By rule, in the order of `spec.rules`."""

DERIVED = "COMMIT-STABLE"
"""The rule that follows from the others: never assumed, but proved as the property
CommitStability."""

_NO_CLOCKS = (
    "the proof has no clocks: LinearizableReads is proved of reads by index. Reads by lease are "
    "proved only of the core"
)

WITHOUT_GUARD = {
    "APPLY-ORDER": "the proof has no state machines. It records which entries were applied at "
    "which index, but not in which order: StateMachineSafety is proved of servers that apply "
    "committed entries in any order, any number of times. StateMachineOrder, which is about the "
    "order alone, is not proved",
    "REDIRECT-LEADER": "the proof has no clients. An answer to a client changes no server, and no "
    "server receives it, so no property of Figure 3 depends on what it says. ClientRedirection, "
    "which is about such answers alone, is not proved",
    "SNAPSHOT-APPLIED": "the proof has no state machines: its servers may compact any entry that "
    "they know to be committed. Only StateMachineOrder, which is not proved, needs more",
    "READ-REPLY": "the proof has no follower reads: LinearizableReads is proved of runs in which "
    "no server sends a ReadIndexReply. Follower reads are proved only of the core",
    "LEASE-GRANT": _NO_CLOCKS,
    "LEASE-KEPT": _NO_CLOCKS,
    "LEASE-TRANSFER": _NO_CLOCKS,
}
"""The rules that neither this proof nor the extended one assumes, each with the reason."""


def guards_of(step: SymbolicStep) -> dict[str, Expr]:
    """By rule, what a step must satisfy; rules that do not concern the step are left out."""
    formulas = {rule: guard(step) for rule, guard in GUARDS.items() if rule != DERIVED}
    return {rule: formula for rule, formula in formulas.items() if formula != TRUE}
