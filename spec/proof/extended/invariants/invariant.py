"""The type of the invariants in the proof of Raft's safety with disks and membership changes.

An invariant is a named formula that holds in every reachable state of the cluster. The other
modules of this package define them. Each belongs to a *layer*, which limits the invariants that its
proof may assume.
"""

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.invariants.invariant import Invariant

ExtendedInvariant = Invariant[ExtendedClusterState]
"""Only the read layer is apart here. The others are one induction: which quorums intersect depends
on what is committed, so Election Safety rests on Leader Completeness."""
