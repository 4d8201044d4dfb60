"""The clients with which ``raft-ref maelstrom`` tests a Raft written for Jepsen's Maelstrom.

They generate requests, and record their history for a linearizability check.

The workload is Maelstrom's lin-kv: read, write and compare-and-set (cas) on a key-value store. No
value is written twice to a key, so a read identifies its write. A key takes only a few dozen
writes, since the time to check it grows with the number of writes of unknown outcome. A *definite*
error says that an operation has not happened and never will.
"""

import json
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count, takewhile
from random import Random
from typing import Any

from model_check.linearizability.format import AnyOperationLine, CompareAndSetLine, GetLine, SetLine
from model_check.maelstrom.protocol import DEFINITE, NO_SUCH_KEY, PRECONDITION_FAILED, NodeMessage
from raft_ref.support.text import shortened

TIMEOUT = 1.0
"""Seconds after which a client is replaced, as in Maelstrom. Its answer still counts later."""
WRITES_PER_KEY = 30
OPEN_PER_NODE = 3
"""The maximum number of pending reads at a node, and separately of pending updates. Writes that
hang at a deposed leader must not prevent the reads that could be stale."""
_UNWRITTEN = 0
"""A key that never gets a value."""
_FIRST_KEY = 101
"""The first key to be written. It is above the usual terms, so that a key and a term can be told
apart in a log entry that is an array."""


@dataclass(slots=True, eq=False)
class _ClientCall:
    """One operation of a client. ``responded`` is set only once its result is known."""

    client: str
    node: str
    body: dict[str, Any]
    invoked: float
    responded: float | None = None
    result: Any = None
    refusal: int | None = None
    """The code of the definite error with which it was refused, if any."""
    is_answered: bool = False


class LinKvClients:
    """A pool of clients that each wait for one answer at a time. It grows when none is idle."""

    def __init__(self, random: Random) -> None:
        self._random = random
        self._names = (f"c{number}" for number in count(1))
        self._calls: dict[tuple[str, int], _ClientCall] = {}
        self._waiting: list[_ClientCall] = []
        self._idle: list[str] = []
        self._last_id: Counter[str] = Counter()
        self._writes = 0
        self._latest: dict[int, int] = {}
        """The last value whose write was acknowledged, for each key."""
        self.writes_done = 0
        self.last_success = 0.0
        self._last_key = _FIRST_KEY
        self.only_reads = False
        """Whether each request is a read of the key that was written last."""
        self.last_invoked: dict[str, float] = {}
        """By type, when the latest operation that has got a result was invoked."""
        self.errors: Counter[str] = Counter()
        """The number of errors by code and text, except missing keys and failed comparisons."""
        self.oddities: dict[str, str] = {}
        """The first example of each kind of malformed answer."""

    def __contains__(self, name: object) -> bool:
        return name in self._last_id

    def request(self, node: str, now: float) -> NodeMessage | None:
        """Return a new random request to a node; None if too many of its kind are pending there."""
        self._waiting = [pending for pending in self._waiting if now < pending.invoked + TIMEOUT]
        is_read = self.only_reads or self._random.random() < 0.4
        alike = (
            pending for pending in self._waiting if (pending.body["type"] == "read") == is_read
        )
        if sum(pending.node == node for pending in alike) >= OPEN_PER_NODE:
            return None
        client = self._idle.pop() if self._idle else next(self._names)
        self._last_id[client] += 1
        body = self._random_read() if is_read else self._random_update()
        body["msg_id"] = self._last_id[client]
        call = self._calls[client, body["msg_id"]] = _ClientCall(client, node, body, now)
        self._waiting.append(call)
        return {"src": client, "dest": node, "body": body}

    def _random_read(self) -> dict[str, Any]:
        """Return a read, mostly of the two newest keys, sometimes of any key or a missing key."""
        keys = list(self._latest)
        chance = self._random.random()
        if self.only_reads:
            return {"type": "read", "key": self._last_key}
        if not keys or chance < 0.05:
            return {"type": "read", "key": _UNWRITTEN}
        return {"type": "read", "key": self._random.choice(keys[-2:] if chance < 0.85 else keys)}

    def _random_update(self) -> dict[str, Any]:
        """Return a write or a cas. Most cas expect the last acknowledged value, and can succeed."""
        key, value = divmod(self._writes, WRITES_PER_KEY)
        key = _FIRST_KEY + key
        chance = self._random.random()
        self._writes += 1
        # 3% are a cas on a missing key, 57% a write, 30% a cas that expects the last value, and 10%
        # a cas that expects a random one.
        if chance < 0.03:
            return {"type": "cas", "key": _UNWRITTEN, "from": value, "to": value + 1}
        if chance < 0.6 or key not in self._latest:
            return {"type": "write", "key": key, "value": value}
        expected = self._latest[key] if chance < 0.9 else self._random.randint(0, value)
        return {"type": "cas", "key": key, "from": expected, "to": value}

    def receive(self, message: NodeMessage, now: float) -> None:
        """Handle a message to a client. Of several answers to a request, the first counts."""
        body = message["body"]
        number = message["body"].get("in_reply_to")
        call = self._calls.get((message["dest"], number)) if type(number) is int else None
        if call is None:
            self._note_malformed("a message to a client has no in_reply_to of its requests", body)
        elif not call.is_answered:
            self._record_answer(call, body, now)
            call.is_answered = True
            if call.responded is not None:
                kind = call.body["type"]
                self.last_invoked[kind] = max(call.invoked, self.last_invoked.get(kind, 0))
            if call in self._waiting:
                self._waiting.remove(call)
                # A client whose operation may still happen is not used again.
                if call.responded is not None or call.refusal:
                    self._idle.append(call.client)

    def _record_answer(self, call: _ClientCall, body: dict[str, Any], now: float) -> None:
        """Record an operation's result: the value read, "OK" for a write, 1 or 0 for a cas, or None
        for a missing key."""
        kind = call.body["type"]
        code = body.get("code")
        if body.get("type") == "error":
            code = code if type(code) is int else None
            if kind != "write" and code == NO_SUCH_KEY:
                call.responded = now
            elif kind == "cas" and code == PRECONDITION_FAILED:
                call.responded = now
                call.result = 0
            else:
                call.refusal = code if code in DEFINITE else None
                self.errors[f"{code} {shortened(str(body.get('text', '')), 60)}".strip()] += 1
        elif body.get("type") != f"{kind}_ok":
            self._note_malformed(f"an answer to a {kind} is neither {kind}_ok nor error", body)
        elif kind != "read":
            call.responded = now
            call.result = "OK" if kind == "write" else 1
            self._last_key = call.body["key"]
            self._latest[self._last_key] = _written_value(call)
            self.writes_done = self.writes_done + 1
            self.last_success = now
        elif "value" in body:
            # Only integers are written. A history would take "1" and 1.0 for 1.
            is_plain = type(body["value"]) in (int, type(None))
            call.responded = now
            call.result = body["value"] if is_plain else json.dumps(body["value"])
        else:
            self._note_malformed("a read_ok has no value", body)

    def _note_malformed(self, what: str, body: object) -> None:
        self.oddities.setdefault(what, shortened(json.dumps(body), 200))

    def writes_at(self, node: str, since: float) -> list[bool]:
        """Return, for each write that a node has got after ``since``, whether it has succeeded."""
        calls = takewhile(lambda call: call.invoked > since, reversed(self._calls.values()))
        return [
            call.responded is not None
            for call in calls
            if call.node == node and call.body["type"] == "write"
        ]

    def outcomes(self) -> dict[str, int]:
        """How many operations had each outcome."""
        calls = self._calls.values()
        answered = sum(call.responded is not None for call in calls)
        refused = sum(call.refusal is not None for call in calls)
        return {
            "answered": answered,
            "refused": refused,
            "of unknown outcome": len(calls) - answered - refused,
        }

    def history(self) -> Iterator[AnyOperationLine]:
        """Yield the operations that have, or may have had, an effect or a result; times are in ms.

        A cas with error 20 (no such key) becomes a read of nil. A cas with error 22 (another value)
        also shows that the key exists, which a second failed cas, from nil, expresses.
        """
        for call in self._calls.values():
            body = call.body
            line = {"client": call.client, "key": body["key"], "invoked": _ms(call.invoked)}
            if call.responded is not None:
                line |= {"responded": _ms(call.responded), "result": call.result}
            elif call.refusal is not None or body["type"] == "read":
                continue
            if body["type"] == "read" or (call.responded is not None and call.result is None):
                yield GetLine(**line)
            elif body["type"] == "write":
                yield SetLine(**line, value=body["value"])
            else:
                yield CompareAndSetLine(**line, expected=body["from"], value=body["to"])
                if call.result == 0:
                    yield CompareAndSetLine(**line, expected=None, value=body["to"])

    @property
    def has_failed_cas(self) -> bool:
        """Whether a cas has failed on a missing key or on another value."""
        answered = (call for call in self._calls.values() if call.responded is not None)
        return any(call.body["type"] == "cas" and not call.result for call in answered)

    @property
    def has_read_value(self) -> bool:
        """Whether a read has got a value."""
        calls = self._calls.values()
        return any(call.body["type"] == "read" and call.result is not None for call in calls)

    def refused_but_read(self) -> str:
        """Return a hint if a write got a definite error, yet its value was read; else ""."""
        calls = self._calls.values()
        read = {(call.body["key"], call.result) for call in calls if call.body["type"] == "read"}
        for call in calls:
            body = call.body
            if (
                call.refusal
                and body["type"] != "read"
                and (body["key"], _written_value(call)) in read
            ):
                return (
                    f"the {body['type']} of {_written_value(call)} to key {body['key']} got the "
                    f"definite error {call.refusal} from {call.node}, but that value was read. If "
                    "an operation may still happen, answer with an indefinite error, such as "
                    "0 or 13"
                )
        return ""


def _written_value(call: _ClientCall) -> int:
    return int(call.body["value" if call.body["type"] == "write" else "to"])


def _ms(seconds: float) -> float:
    return round(seconds * 1000, 1)
