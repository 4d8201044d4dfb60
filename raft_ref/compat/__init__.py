"""Everything that `raft_ref` keeps only for earlier releases.

Importing it keeps old import paths working: `modules` has the table of what has moved, and
`imports` the finder. It changes no function or class. Each of those declares its old forms where it
is defined, with a decorator from `changes`, `deprecation` or `signatures`.
"""

from raft_ref.compat.imports import keep
from raft_ref.compat.modules import MOVED

keep("raft_ref", MOVED)
