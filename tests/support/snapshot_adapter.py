"""An adapter for the core with snapshots and reads. ``--option sends=`` says how snapshots travel:

- ``opaque``: as one message of an unknown kind.
- ``chunks``: in chunks, each sent once the one before it is answered.
- ``stream``: in chunks that are sent at once, and may arrive in any order.

``--option mistake=`` makes the adapter report something wrongly.
``--option lazy=true`` adds transfers, and sends nothing for them or for reads until a heartbeat.
"""

import json

from raft_ref import Event, HeartbeatTimeout, Leader, ReadRequest, TransferRequest
from raft_ref.adapter import Json, sent, serve
from raft_ref.codec import decode_message, parse
from raft_ref.tracing import message_part
from tests.peers.reference.adapter import ReferenceServer

CHUNKS = 3


class ChunkingServer(ReferenceServer):
    def __init__(self, node: int, nodes: list[int], options: dict[str, str]) -> None:
        self._is_lazy = "lazy" in options
        self._held: list[Json] = []
        settings = {"snapshots": "true", "read_index": "true", "max_entries": "3"}
        super().__init__(node, nodes, settings | ({"transfer": "true"} if self._is_lazy else {}))
        self._sends, self._mistake = options.get("sends"), options.get("mistake")
        self._received: dict[str, list[int]] = {}

    def deliver(self, source: int, payload: str) -> list[Json]:
        match json.loads(payload):
            case ["chunk", number, whole]:
                self._received[whole] = sorted({*self._received.get(whole, ()), number})
                if len(self._received[whole]) == CHUNKS:
                    return super().deliver(source, whole)
                answer = sent(source, "NextChunk", json.dumps(["next", number + 1, whole]))
                return [answer] if self._sends == "chunks" and number + 1 < CHUNKS else []
            case ["next", number, whole]:
                return [_chunk(number, whole)] if self._is_current(whole) else []
            case _:
                return super().deliver(source, payload)

    def _is_current(self, whole: str) -> bool:
        """A transfer goes on even if the leader has compacted further."""
        term = decode_message(parse(whole)).term
        return isinstance(self._state.role, Leader) and term == self._state.current_term

    def harmless_kinds(self) -> list[str]:
        return ["Snapshot"] if self._mistake == "harmless-snapshots" else []

    def compact(self, index: int) -> list[Json]:
        return [] if self._mistake == "never-compacts" else super().compact(index)

    def read(self, read: int) -> list[Json]:
        if self._mistake == "never-reads":
            return []
        return super().read(read + 1 if self._mistake == "renumbers" else read)

    def read_ready(self) -> list[Json]:
        return super().read_ready() * (2 if self._mistake == "answers-twice" else 1)

    def state(self) -> Json:
        state = super().state()
        if self._mistake == "uncounted-rounds":
            state["reads"]["round"] = 0
        if self._mistake == "no-reads-in-state":
            del state["reads"]
        return state

    def fingerprint(self) -> str:
        return super().fingerprint() + json.dumps([self._received, self._held], sort_keys=True)

    def _step(self, event: Event) -> list[Json]:
        parts = [part for each in super()._step(event) for part in self._parts(each)]
        if self._is_lazy and isinstance(event, ReadRequest | TransferRequest):
            self._held = parts
            return []
        held, self._held = self._held, []
        return held + parts if isinstance(event, HeartbeatTimeout) else parts

    def _parts(self, message: Json) -> list[Json]:
        if self._mistake == "no-rounds":
            message["fields"].pop("round", None)
        if message["kind"] != "raft.InstallSnapshot" or self._sends is None:
            return [message]
        if self._sends == "opaque":
            return [sent(message["to"], "Snapshot", message["payload"])]
        count = CHUNKS if self._sends == "stream" else 1
        return [_chunk(number, message["payload"]) for number in range(count)]


def _chunk(number: int, whole: str) -> Json:
    part = message_part(decode_message(parse(whole)))
    return {**part, "payload": json.dumps(["chunk", number, whole])}


if __name__ == "__main__":
    serve("the core with snapshots in chunks", ChunkingServer)
