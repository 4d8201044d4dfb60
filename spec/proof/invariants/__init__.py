"""The inductive invariants, and their consequences."""

from __future__ import annotations

from spec.proof.invariants import commit, completeness, election, log_matching, read, snapshot
from spec.proof.invariants.invariant import Invariant, defined_in
from spec.proof.state import ClusterState

INVARIANTS: tuple[Invariant[ClusterState], ...] = defined_in(
    election, log_matching, completeness, commit, snapshot, read
)
"""All invariants."""
