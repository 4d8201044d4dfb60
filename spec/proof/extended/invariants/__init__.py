"""The inductive invariants of the proof with disks and membership changes."""

from __future__ import annotations

from spec.proof.extended.invariants import completeness, disk, election, members, read
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.invariants.shared import SHARED
from spec.proof.invariants.invariant import defined_in

EXTENDED_INVARIANTS: tuple[ExtendedInvariant, ...] = (
    *SHARED,
    *defined_in(election, disk, completeness, members, read),
)
"""All invariants."""
