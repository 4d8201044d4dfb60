"""The basic types for testing Raft nodes that speak the protocol of Jepsen's Maelstrom.

These are its JSON messages and error codes, the interface to a group of running nodes, and the log
in which a run keeps every message for the checks that follow.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any, Literal, Protocol

import msgspec
from msgspec import Struct

type NodeMessage = dict[str, Any]
"""A message, with ``src``, ``dest`` and ``body``."""

NODE_NOT_FOUND = 1
NOT_SUPPORTED = 10
NO_SUCH_KEY = 20
PRECONDITION_FAILED = 22
DEFINITE = frozenset({1, 10, 11, 12, 14, 20, 21, 22, 30})
"""The error codes which say that an operation has not happened, and never will."""


class NodeFailed(Exception):
    """A node does not start, ends, or breaks the protocol. This says nothing about its Raft."""

    def __init__(self, node: str, reason: str, output: str = "") -> None:
        super().__init__(node, reason, output)
        self.node = node
        self.reason = reason
        self.output = output


class NodeGroup(Protocol):
    """The running nodes of a cluster, and their clock."""

    names: Sequence[str]

    def now(self) -> float:
        """Return the seconds since the nodes were started."""

    def write(self, node: str, message: NodeMessage) -> None:
        """Give a message to a node, without waiting for it."""

    def read(self, until: float) -> Iterator[tuple[str, NodeMessage]]:
        """Yield each new message with the name of its node. If there is none, wait at most until
        the time ``until``.

        Raises:
            NodeFailed: after the messages that came before the failure.
        """

    def unfinished_line(self, node: str) -> str:
        """The beginning of what a node has written since its last line feed."""


class LoggedMessage(Struct, omit_defaults=True):
    """A line of ``messages.ndjson``. A message has a line when it is sent, and a second line with
    the same ``id`` and no content if it is delivered to a node."""

    t: float
    """The milliseconds since the nodes were started."""
    e: Literal["sent", "delivered"]
    id: int
    by: str = ""
    """The real sender. A node that forwards a request may leave the client in ``src``."""
    message: NodeMessage | None = None


def logged_in(path: Path) -> Iterator[LoggedMessage]:
    """Yield the lines of a message log."""
    with path.open("rb") as file:
        yield from map(msgspec.json.Decoder(LoggedMessage).decode, file)


def answer(request: NodeMessage, kind: str, **fields: object) -> NodeMessage:
    """Return a reply to ``request`` with the type ``kind`` and these fields."""
    body = {"type": kind, "in_reply_to": request["body"].get("msg_id"), **fields}
    return {"src": request["dest"], "dest": request["src"], "body": body}
