"""The core's adapter for a comparison: without the capabilities that earlier releases refuse."""

from __future__ import annotations

import sys

import msgspec

from model_check.stepped.protocol.core import CoreHost
from raft_ref.event_kinds import EVENT_KINDS

COMMON_COMMAND = (sys.executable, "-m", "model_check.bench.adapter")

_KNOWN = {"applied", "redirect", "disk", "in_contact", "transferee", "members", *EVENT_KINDS}


def for_any_release(reply: bytes) -> bytes:
    """``reply`` without what later releases have added."""
    if b'"answers"' not in reply and b'"election_timer"' not in reply:  # ``init_ok`` has both
        return reply
    fields = msgspec.json.decode(reply)
    fields.pop("answers", None)
    fields.pop("election_timer", None)
    if "reports" in fields:
        fields["reports"] = sorted(_KNOWN.intersection(fields["reports"]))
    return msgspec.json.encode(fields)


if __name__ == "__main__":
    for line in map(CoreHost().reply, sys.stdin):
        print(for_any_release(line).decode(), flush=True)
