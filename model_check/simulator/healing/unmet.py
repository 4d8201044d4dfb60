"""A progress goal that a Raft cluster has not reached yet, such as "S2 applies entry 5".

A test run ends with a fault-free *healing phase*, in which the cluster must reach a list of
`goals`. Some need a request first, such as a client's command. `healer` sends the request of the
first unmet goal, and reports that goal if the time runs out.
"""

from typing import NamedTuple

from model_check.findings.promises import LibraryPromise
from model_check.findings.stall import GoalKey, StuckRead
from raft_ref import ChangeRequest, ClientRequest, NodeId, ReadRequest, TransferRequest


class UnmetGoal(NamedTuple):
    """A goal that is not reached."""

    key: GoalKey
    """The goal's stable name, by which a baseline refers to it."""
    words: str
    """The message for the user, such as "S2 does not apply entry 5"."""
    server: NodeId | None = None
    """The server that is to get `request`."""
    request: ClientRequest | ReadRequest | ChangeRequest | TransferRequest | None = None
    """The request that a client or an operator must send before the goal can be reached; None if
    the cluster must get there by itself."""
    read: StuckRead | None = None
    """The read that keeps the goal from being reached, if a read does."""
    member: NodeId | None = None
    """The server that lags behind the leader, if the goal is about one."""
    promise: LibraryPromise | None = None
    """The guarantee in the library's documentation, if the goal is that a call ends."""


class GoalMissed(Exception):
    """Ends a healing phase with a finding at once, since waiting cannot undo the miss, or would
    fill the memory."""

    def __init__(self, unmet: UnmetGoal) -> None:
        super().__init__(unmet)
        self.unmet = unmet
