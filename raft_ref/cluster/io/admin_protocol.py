"""The messages between an operator's command, such as ``raft-ref cluster status``, and a live
server.

The operator connects to the port for servers, and is authenticated by the `handshake`. It then
sends one request as JSON, and gets one answer. A request asks for the server's status, or is an
*order*, such as to add a member. `admin` is the operator's side.
"""

import msgspec
from msgspec import Struct

from raft_ref.cluster.server.frames import Malformed
from raft_ref.cluster.server.orders import AdminAnswer, AdminOrder
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Index, NodeId, Term

MAX_REQUEST = 1024
MAX_ANSWER = 2**20
"""In bytes."""


class StatusRequest(Struct, frozen=True, tag="status", forbid_unknown_fields=True):
    """Asks any server for its `ServerStatus`."""


class MemberStatus(Struct, frozen=True):
    """A member, as one server sees it."""

    server: NodeId
    address: str | None
    is_voter: bool
    match_index: Index | None = None
    """At the leader: the last entry that it has acknowledged."""
    silent_for: Seconds | None = None
    """At the leader: the time since its last answer; None if it has given none."""


class ServerStatus(Struct, frozen=True, tag="server"):
    """The state of one server."""

    server: NodeId
    role: str
    term: Term
    leader: NodeId | None
    commit_index: Index
    last_index: Index
    snapshot_index: Index
    client: str
    members: tuple[MemberStatus, ...]
    receiving: float | None
    """The share that has arrived of a snapshot on its way here."""


AdminRequest = AdminOrder | StatusRequest
AdminResponse = AdminAnswer | ServerStatus

_UNREADABLE = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)
_requests: msgspec.json.Decoder[AdminRequest] = msgspec.json.Decoder(AdminRequest)
_responses: msgspec.json.Decoder[AdminResponse] = msgspec.json.Decoder(AdminResponse)


def decode_request(content: bytes) -> AdminRequest:
    """The request in a frame. Raises `Malformed`."""
    try:
        return _requests.decode(content)
    except _UNREADABLE as error:
        raise Malformed(f"not a request of an operator: {error}") from None


def decode_response(content: bytes) -> AdminResponse:
    """The answer in a frame. Raises `Malformed`."""
    try:
        return _responses.decode(content)
    except _UNREADABLE as error:
        raise Malformed(f"not an answer of a server: {error}") from None
