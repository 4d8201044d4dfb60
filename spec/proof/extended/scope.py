"""Says which Raft clusters the proofs of safety cover, and what the extended proof assumes.

The extended proof adds asynchronous disks and membership changes to the basic one. ``raft-ref
prove`` reports these lists with its result, so that a user knows the limits of "proved".
"""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Literal


@dataclass(frozen=True, slots=True)
class ProvedCluster:
    """A kind of cluster of which the properties are proved."""

    disks: Literal["synchronous", "asynchronous"]
    membership: Literal["fixed", "changes_on_append", "changes_on_apply"]
    """`changes_on_append`: single-server and joint changes that take effect when they are appended,
    with learners. `changes_on_apply`: the same, when they are applied."""

    def __str__(self) -> str:
        changes = f"single-server and joint {self.membership.replace('_', ' ')}"
        members = "a fixed membership" if self.membership == "fixed" else changes
        return f"{self.disks} disks, {members}"


BASIC_CLUSTERS = (ProvedCluster("synchronous", "fixed"),)
"""The clusters of `spec.proof`."""

EXTENDED_CLUSTERS = (
    ProvedCluster("asynchronous", "fixed"),
    ProvedCluster("synchronous", "changes_on_append"),
    ProvedCluster("asynchronous", "changes_on_append"),
    ProvedCluster("synchronous", "changes_on_apply"),
    ProvedCluster("asynchronous", "changes_on_apply"),
)

EXTENDED_ASSUMPTIONS: Mapping[str, str] = {
    "writes-are-in-order": "an asynchronous disk completes its writes in order; each stores the "
    "whole log that the server has when it is submitted, or leaves the log as it is; none returns "
    "to the state of an earlier one; and a message waits with the state in which it was made",
    "log-is-stored-with-term": "a write stores no term that the server has not reached, and a log "
    "only together with the server's term",
    "sole-voter-waits": "a server that is a quorum by itself becomes leader only once its own vote "
    "is durable",
    "commits-are-lost-with-term": "a server that loses its term in a crash also forgets the "
    "commits that it has learnt of since it submitted its durable log",
    "members-are-named": "all servers begin with the same members, and an InstallSnapshot that "
    "names no members stands for these",
    "changes-take-effect-alike": "all servers agree on when a change takes effect: on append or "
    "on apply",
    "commits-are-separate-steps": "with changes on apply, a leader commits nothing in the step in "
    "which it is elected or compacts its log; monitors split such a step",
}
"""By name: what the proof assumes although no rule demands it. The first four are about
asynchronous disks. Without the fourth, servers can obey every rule and still break a property of
Figure 3 (`tests/proof/test_proof_extended_needed.py`). The theorem about the core needs none of the
four, since it reduces `raft_ref.disk` to a synchronous disk. The fourth is no rule, because it
would wrongly report servers with a durable state machine, which remember their commits."""
