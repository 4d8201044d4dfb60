"""Gives a Python adapter the protocol's request ``repeat``, with checkpoints.

``repeat`` causes many events at a server, and reads its state only at the end. A *checkpoint* is a
pickled server, filed under a hash of its *history*: all its events since the last reset. A request
starts from the last checkpoint on its way. A server that cannot be pickled takes all events.
"""

import pickle
from contextlib import suppress
from itertools import accumulate
from time import process_time
from typing import Any

Json = dict[str, Any]

LEAST_SECONDS = 0.005
"""The work that a checkpoint must save, at least."""
LEAST_GAIN = 3
"""It must also save this multiple of the time that the last checkpoint took to make."""
MOST_BYTES = 1 << 27
"""The size of all checkpoints at which they are discarded."""
_ENVELOPE = "msg_id", "node"


def extended(host: Any) -> Any:
    """Return ``host``, which now also answers ``repeat``."""
    repeater = _Repeater(host)
    host._init, host._event = repeater.init, repeater.event
    return host


def _after(history: int, event: Json) -> int:
    return hash((history, *(str(value) for name, value in event.items() if name not in _ENVELOPE)))


class _Repeater:
    """Takes the place of two methods of ``host``."""

    def __init__(self, host: Any) -> None:
        self._host = host
        self._plain_init = host._init
        self._plain_event = host._event
        self._histories: dict[int, int] = {}
        self._unsaved_seconds: dict[int, float] = {}
        """By server: the time of its repeated events since its last checkpoint."""
        self._checkpoints: dict[int, bytes] = {}
        self._bytes = 0
        self._saving_seconds = 0.0

    def init(self, request: Json) -> Json:
        """Start the servers."""
        reply: Json = self._plain_init(request)
        self._checkpoints.clear()
        self._histories = {node: node for node in request["nodes"]}
        self._unsaved_seconds = dict.fromkeys(request["nodes"], 0)
        return reply | {"reports": [*reply["reports"], "repeat"]}

    def event(self, request: Json) -> Json:
        """Cause an event, or those of a ``repeat``, and return the reply without the state."""
        kind, node = request["type"], request["node"]
        if kind == "repeat":
            self._repeat(node, request["events"])
            return {"messages": []}
        if kind == "reset":
            self._histories[node] = _after(node, request)
            self._unsaved_seconds[node] = 0
        elif kind != "crash":  # a repeated restart has none
            self._histories[node] = _after(self._histories[node], request)
        reply: Json = self._plain_event(request)
        return reply

    def _repeat(self, node: int, events: list[Json]) -> None:
        histories = [*accumulate(events, _after, initial=self._histories[node])]
        saved = (count for count, it in enumerate(histories) if it in self._checkpoints)
        if done := max(saved, default=0):
            self._host._servers[node] = pickle.loads(self._checkpoints[histories[done]])  # noqa: S301
            self._unsaved_seconds[node] = 0
        self._histories[node] = histories[-1]
        for event, history in zip(events[done:], histories[done + 1 :], strict=True):
            start = process_time()
            self._plain_event(event | {"node": node})
            self._unsaved_seconds[node] += process_time() - start
            if self._unsaved_seconds[node] > max(LEAST_SECONDS, LEAST_GAIN * self._saving_seconds):
                self._save(node, history)

    def _save(self, node: int, history: int) -> None:
        server = self._host._servers[node]
        self._unsaved_seconds[node] = 0
        # One that releases resources, such as files, has state that no copy has.
        if server.close.__qualname__ != "AdapterServer.close":
            return
        if self._bytes > MOST_BYTES:
            self._checkpoints.clear()
            self._bytes = 0
        start = process_time()
        with suppress(Exception):  # pickling may raise anything
            self._checkpoints[history] = pickle.dumps(server)
            self._bytes += len(self._checkpoints[history])
        self._saving_seconds = process_time() - start
