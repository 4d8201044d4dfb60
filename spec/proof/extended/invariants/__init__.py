"""The inductive invariants of the proof with disks and membership changes."""

from __future__ import annotations

from spec.proof.extended.invariants import completeness, disk, election, members, read
from spec.proof.extended.invariants.invariant import ExtendedInvariant
from spec.proof.extended.invariants.shared import SHARED

EXTENDED_INVARIANTS: tuple[ExtendedInvariant, ...] = (
    *SHARED,
    *(
        value
        for module in (election, disk, completeness, members, read)
        for value in vars(module).values()
        if isinstance(value, ExtendedInvariant)
    ),
)
"""All invariants."""
