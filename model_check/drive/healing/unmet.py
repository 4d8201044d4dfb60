"""A goal of a healing phase that is not reached."""

from __future__ import annotations

from typing import NamedTuple

from model_check.findings.stall import GoalKey
from raft_ref import ChangeRequest, ClientRequest, NodeId, ReadRequest, TransferRequest


class UnmetGoal(NamedTuple):
    """The first goal that is not reached."""

    key: GoalKey
    words: str
    server: NodeId | None = None
    request: ClientRequest | ReadRequest | ChangeRequest | TransferRequest | None = None
    """A client or an operator must send this to that server before the goal can be reached."""
