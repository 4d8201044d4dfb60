"""The services that Jepsen's Maelstrom offers to nodes: three key-value stores, and timestamps.

``raft-ref maelstrom`` takes Maelstrom's place, so it must answer the nodes that use them. All
stores are linearizable here, which also satisfies the weaker guarantees of ``seq-kv`` and
``lww-kv``.
"""

from collections import defaultdict
from itertools import count

import msgspec

from model_check.maelstrom.protocol import (
    NO_SUCH_KEY,
    NOT_SUPPORTED,
    PRECONDITION_FAILED,
    NodeMessage,
    answer,
)

SERVICES = ("lin-kv", "seq-kv", "lww-kv", "lin-tso")
"""The linearizable, sequential and last-write-wins stores, and the timestamp oracle."""


class MaelstromServices:
    """The services of one run."""

    def __init__(self) -> None:
        self._stores: dict[str, dict[bytes, object]] = defaultdict(dict)
        self._timestamps = count()

    def reply_to(self, request: NodeMessage) -> NodeMessage:
        """Execute a request to one of the `SERVICES`."""
        body = request["body"]
        store = self._stores[request["dest"]]
        kind = body.get("type")
        key = _canonical_json(body.get("key"))
        supported = ("ts",) if request["dest"] == "lin-tso" else ("read", "write", "cas")
        if kind not in supported:
            return answer(request, "error", code=NOT_SUPPORTED, text="no such operation")
        if kind == "ts":
            return answer(request, "ts_ok", ts=next(self._timestamps))
        may_create = kind == "write" or (kind == "cas" and body.get("create_if_not_exists"))
        if key not in store and not may_create:
            return answer(request, "error", code=NO_SUCH_KEY, text="the key does not exist")
        if kind == "read":
            return answer(request, "read_ok", value=store[key])
        if (
            kind == "cas"
            and key in store
            and _canonical_json(store[key]) != _canonical_json(body.get("from"))
        ):
            return answer(request, "error", code=PRECONDITION_FAILED, text="it has another value")
        store[key] = body.get("value" if kind == "write" else "to")
        return answer(request, f"{kind}_ok")


def _canonical_json(value: object) -> bytes:
    """Return a value as JSON, for comparisons: Python takes true, 1 and 1.0 for equal, and
    Maelstrom does not."""
    return msgspec.json.encode(value, order="sorted")
