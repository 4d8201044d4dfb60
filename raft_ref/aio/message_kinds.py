"""A message between two servers of a user's Raft, in the form in which the checker carries it.

Its ``kind`` and ``fields`` are those of the paper, such as RequestVote and its term, and are what
the rules of Raft are checked on. `messages` derives them. Its ``packet`` has the Raft's own data,
which the receiver gets unchanged.
"""

import json
from collections.abc import Hashable
from dataclasses import dataclass, field
from typing import Any

from raft_ref.adapter import Json
from raft_ref.aio.values import first

VOTE = "RequestVote"
PRE_VOTE = "raft.PreVote"
APPEND = "AppendEntries"
OTHER = "Other"
SNAPSHOT = "raft.InstallSnapshot"
LEADER_REQUESTS = APPEND, SNAPSHOT
REQUESTS = VOTE, PRE_VOTE, *LEADER_REQUESTS
VOTE_REPLY, PRE_VOTE_REPLY, APPEND_REPLY = REPLIES = tuple(f"{kind}Reply" for kind in REQUESTS[:3])
_COMPACT = json.JSONEncoder(separators=(",", ":"), check_circular=False)


@dataclass(eq=False)
class Message:
    """A message to or from ``peer``."""

    peer: int
    kind: str
    fields: Json
    tag: Any = None
    """The Raft's own number for a call."""
    packet: Json = field(default_factory=dict)
    """The data that the receiver's transport needs."""
    channel: Hashable = None
    """The call or connection by which it arrived."""
    request: Message | None = None
    """The request that it answers."""
    is_late: bool = False
    is_lost: bool = False
    """Whether a dead connection has swallowed it."""

    @property
    def agrees(self) -> bool:
        """Whether it grants a real vote, or acknowledges entries."""
        return self.kind != PRE_VOTE_REPLY and bool(first(self.fields, ("success", "vote_granted")))

    @property
    def last_index(self) -> int:
        """The index at which the entries of an AppendEntries, or a snapshot, end."""
        if self.kind == SNAPSHOT:
            return int(self.fields["last_included_index"])
        return int(self.fields["prev_log_index"]) + len(self.fields["entries"])

    def payload(self) -> str:
        """The message as a string."""
        return _COMPACT.encode([self.kind, self.fields, self.tag, self.packet])

    @staticmethod
    def parse(source: int, payload: str) -> Message:
        """The inverse of `payload`."""
        return Message(source, *json.loads(payload))
