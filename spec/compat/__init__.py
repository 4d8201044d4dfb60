"""Everything that `spec` keeps only for earlier releases.

Importing it keeps old Python programs working: `modules` has the table of what has moved, and
`signatures` that of what has changed. `raft_ref.compat.imports` applies them.
"""

from raft_ref.compat.imports import keep
from spec.compat.modules import MOVED
from spec.compat.signatures import CHANGED

keep("spec", MOVED, CHANGED)
