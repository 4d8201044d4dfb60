"""The effect of a crash on a server whose code is a step function.

The step function then gets `Restart`, with a state whose field ``persistent`` is what the disk
holds. The rest of that state is one of two things, and code must be safe with both:

- It is as before the crash (`crashed`). So code that fails to reset a field shows its bug.
- It is that of a new server (`cold`), as with a real driver. So code that relies on a volatile
  field shows its bug.

The two differ for the core only in the fields that it resets. So the second is an event of its own,
`COLD_RESTART`, only for code that has volatile fields of its own. The proof of a core shows that
the result of a restart is the same for any volatile state, which covers both.
"""

from collections.abc import Iterable
from dataclasses import replace

from raft_ref import NodeState, PersistentState, Role

COLD_RESTART = "raft.cold_restart"
"""The name of the event by which a server restarts from its `cold` state."""


def crashed(state: NodeState, durable: PersistentState) -> NodeState:
    """``state`` without the writes that its disk, which holds ``durable``, has not completed."""
    return replace(state, persistent=durable)


def cold(state: NodeState, first: NodeState | None) -> NodeState:
    """``state`` with the volatile fields of a new server, whose state is ``first``."""
    # A driver must see to it that a follower never reuses the number of a forwarded read.
    return replace(first or NodeState(), persistent=state.persistent, forwarding=state.forwarding)


def has_volatile_fields(classes: Iterable[type]) -> bool:
    """Whether one of a user's ``classes`` can hold fields that a crash takes."""
    own = (each for each in classes if not each.__module__.startswith("raft_ref."))
    return any(issubclass(each, NodeState | Role) for each in own)
