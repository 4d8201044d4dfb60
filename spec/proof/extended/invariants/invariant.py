"""The type of invariants on the extended state."""

from __future__ import annotations

from typing import TypeAlias

from spec.proof.extended.state import ExtendedClusterState
from spec.proof.invariants.invariant import Invariant

ExtendedInvariant: TypeAlias = Invariant[ExtendedClusterState]
"""Only the read layer is apart here. The others are one induction: which quorums intersect depends
on what is committed, so Election Safety rests on Leader Completeness."""
