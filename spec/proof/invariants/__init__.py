"""The inductive invariants, and their consequences.

`invariant` defines the type. Each layer has a module: `election` for Election Safety,
`log_matching`, `completeness` for Leader Completeness, `commit` for State Machine Safety, and
`read` for linearizable reads. `snapshot` shows that snapshots are committed prefixes.
`consequences` has what follows from them all in one state.
"""

from spec.proof.invariants import commit, completeness, election, log_matching, read, snapshot
from spec.proof.invariants.invariant import Invariant, defined_in
from spec.proof.state import ClusterState

INVARIANTS: tuple[Invariant[ClusterState], ...] = defined_in(
    election, log_matching, completeness, commit, snapshot, read
)
"""All invariants."""
