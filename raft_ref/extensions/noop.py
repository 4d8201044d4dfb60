"""The no-op entry: a new leader commits without waiting for a client (§8).

A leader commits only entries of its own term by counting replicas (§5.4.2). So in Figure 2, entries
of earlier terms stay uncommitted until the next client request, and a new leader does not know
which of its entries are committed. One thing is new:

1. A server that becomes leader appends an entry without a command. Its first AppendEntries carry
   that entry.

The entry is replicated, committed and applied like any other, and the state machine skips it. It is
safe because a leader may append an entry of its term at any time.
"""

from raft_ref.types import NOOP, Entry, NodeState


def append(state: NodeState) -> NodeState:
    """A new leader with a no-op entry of its term at the end of its log."""
    return state.with_log(state.log.append(Entry(state.current_term, NOOP)))
