"""Everything that `spec` keeps only for earlier releases.

Importing it keeps old import paths working: `modules` has the table of what has moved, for the
finder in `raft_ref.compat.imports`. A class declares its old forms where it is defined.
"""

from raft_ref.compat.imports import keep
from spec.compat.modules import MOVED

if __name__ == "spec.compat":  # or the name belongs to a user; see `raft_ref.entry.private_spec`
    keep("spec", MOVED)
