"""The inductive invariants, and their consequences."""

from __future__ import annotations

from spec.proof.invariants import commit, completeness, election, log_matching, read, snapshot
from spec.proof.invariants.invariant import Invariant

INVARIANTS: tuple[Invariant, ...] = tuple(
    value
    for module in (election, log_matching, completeness, commit, snapshot, read)
    for value in vars(module).values()
    if isinstance(value, Invariant)
)
"""All invariants."""
