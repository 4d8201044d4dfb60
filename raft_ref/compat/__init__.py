"""Everything that `raft_ref` keeps only for earlier releases.

Importing it keeps old Python programs working: `modules` has the table of what has moved, and
`signatures` that of what has changed. `raft_ref.compat.imports` applies them.
"""

from raft_ref.compat.imports import keep
from raft_ref.compat.modules import MOVED
from raft_ref.compat.signatures import CHANGED

keep("raft_ref", MOVED, CHANGED)
