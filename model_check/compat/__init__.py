"""Everything that `model_check` keeps only for earlier releases.

Importing it keeps old Python programs working: `modules` has the table of what has moved, and
`signatures` that of what has changed. `raft_ref.compat.imports` applies them.
"""

from model_check.compat.modules import MOVED
from model_check.compat.signatures import CHANGED
from raft_ref.compat.imports import keep

keep("model_check", MOVED, CHANGED)
