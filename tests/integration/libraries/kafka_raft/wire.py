"""The few requests of Kafka's wire protocol that the tests send to a controller, in version 0."""

import base64
import socket
import struct
from typing import NamedTuple

LOOPBACK = "127.0.0.1"
FETCH, API_VERSIONS, ALTER_CLIENT_QUOTAS, VOTE = 1, 18, 49, 52
DESCRIBE_QUORUM, FETCH_SNAPSHOT, REMOVE_RAFT_VOTER = 55, 59, 81
UNKNOWN_SERVER_ERROR = -1
_ONE_ITEM, _NO_TAGS = b"\2", b"\0"


def directory_id(node: int) -> bytes:
    return bytes([17 * node]) * 16


def uuid_text(uuid: bytes) -> str:
    return base64.urlsafe_b64encode(uuid).decode().rstrip("=")


CLUSTER_ID = uuid_text(b"raft-ref cluster")


def send_frame(connection: socket.socket, frame: bytes) -> None:
    connection.sendall(struct.pack(">i", len(frame)) + frame)


def read_frame(connection: socket.socket) -> bytes:
    def read(size: int) -> bytes:
        data = b""
        while len(data) < size:
            if not (more := connection.recv(size - len(data))):
                raise ConnectionResetError
            data += more
        return data

    return read(int.from_bytes(read(4)))


def api_and_sender(request: bytes) -> tuple[int, int]:
    """Read the header of a controller's request, whose client id ends with its node id."""
    api, _version, _correlation, length = struct.unpack_from(">hhih", request)
    return api, int(request[10 : 10 + length][-1:])


def _string(text: str) -> bytes:
    return struct.pack(">h", len(text)) + text.encode()


def _compact(text: str) -> bytes:
    return bytes([len(text) + 1]) + text.encode()


_PARTITION = _ONE_ITEM + _compact("__cluster_metadata") + _ONE_ITEM + struct.pack(">i", 0)


class Leadership(NamedTuple):
    epoch: int
    high_watermark: int
    voters: set[int]


class Client(NamedTuple):
    """A client of one controller. A call raises `OSError` if it is not answered soon."""

    port: int

    def _call(self, api: int, body: bytes) -> bytes:
        tags = b"" if api == ALTER_CLIENT_QUOTAS else _NO_TAGS
        with socket.create_connection((LOOPBACK, self.port), timeout=5) as connection:
            send_frame(connection, struct.pack(">hhi", api, 0, 1) + _string("test") + tags + body)
            return read_frame(connection)[4 + len(tags) :]

    def leadership(self) -> Leadership | None:
        """Return the answer to DescribeQuorum, which only a leader gives."""
        response = self._call(DESCRIBE_QUORUM, _PARTITION + 3 * _NO_TAGS)
        partition = response.partition(_PARTITION)[2]
        if not partition.startswith(b"\0\0"):
            return None
        head, voter = struct.Struct(">6xiqb"), struct.Struct(">i9x")
        epoch, high_watermark, length = head.unpack_from(partition)
        voters = voter.iter_unpack(partition[head.size :][: voter.size * (length - 1)])
        return Leadership(epoch, high_watermark, {node for (node,) in voters})

    def set_quotas(self, *users: str) -> bool:
        """Write a record for each user, and return whether the write was acknowledged."""
        one = struct.pack(">i", 1)
        quota = one + _string("producer_byte_rate") + struct.pack(">d?", 1000, False)
        entries = b"".join(one + _string("user") + _string(user) + quota for user in users)
        response = self._call(ALTER_CLIENT_QUOTAS, struct.pack(">i", len(users)) + entries + b"\0")
        return struct.unpack_from(">4xih", response) == (len(users), 0)

    def remove_voter(self, node: int) -> None:
        voter = struct.pack(">i", node) + directory_id(node)
        self._call(REMOVE_RAFT_VOTER, _compact(CLUSTER_ID) + voter + _NO_TAGS)

    def fetch_missing_snapshot(self) -> int:
        """Return the top-level error of a FetchSnapshot that any controller must refuse."""
        replica_and_limit, snapshot = struct.pack(">ii", 9, 1000), struct.pack(">qi", 5, 0)
        part = struct.pack(">i", 0) + snapshot + _NO_TAGS + struct.pack(">q", 0)
        response = self._call(FETCH_SNAPSHOT, replica_and_limit + _PARTITION + part + 3 * _NO_TAGS)
        return struct.unpack_from(">4xh", response)[0]
