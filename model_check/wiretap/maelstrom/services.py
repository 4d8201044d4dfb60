"""The services that Maelstrom offers to nodes: three key-value stores, and timestamps.

All stores are linearizable here, which is one of the behaviours that each of them may have.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import count

import msgspec

from model_check.wiretap.maelstrom.protocol import (
    NO_SUCH_KEY,
    NOT_SUPPORTED,
    PRECONDITION_FAILED,
    NodeMessage,
    answer,
)

SERVICES = ("lin-kv", "seq-kv", "lww-kv", "lin-tso")


class MaelstromServices:
    """The services of one run."""

    def __init__(self) -> None:
        self._stores: dict[str, dict[bytes, object]] = defaultdict(dict)
        self._timestamps = count()

    def reply_to(self, request: NodeMessage) -> NodeMessage:
        """Execute a request to one of the `SERVICES`."""
        body, store = request["body"], self._stores[request["dest"]]
        kind, key = body.get("type"), _text(body.get("key"))
        if kind not in (("ts",) if request["dest"] == "lin-tso" else ("read", "write", "cas")):
            return answer(request, "error", code=NOT_SUPPORTED, text="no such operation")
        if kind == "ts":
            return answer(request, "ts_ok", ts=next(self._timestamps))
        may_create = kind == "write" or (kind == "cas" and body.get("create_if_not_exists"))
        if key not in store and not may_create:
            return answer(request, "error", code=NO_SUCH_KEY, text="the key does not exist")
        if kind == "read":
            return answer(request, "read_ok", value=store[key])
        if kind == "cas" and key in store and _text(store[key]) != _text(body.get("from")):
            return answer(request, "error", code=PRECONDITION_FAILED, text="it has another value")
        store[key] = body.get("value" if kind == "write" else "to")
        return answer(request, f"{kind}_ok")


def _text(value: object) -> bytes:
    """For comparisons: Python would take true, 1 and 1.0 for equal, and Maelstrom does not."""
    return msgspec.json.encode(value, order="sorted")
