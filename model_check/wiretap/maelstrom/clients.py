"""The clients of Maelstrom's workload lin-kv, and their history.

No value is written twice to a key, so a read names its write. A key takes only a few dozen writes,
since the time to judge it grows with those of unknown outcome.
"""

from __future__ import annotations

import json
from collections import Counter
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import count
from random import Random
from typing import Any

from model_check.linearizability.format import (
    AnyOperationLine,
    CompareAndSetLine,
    GetLine,
    SetLine,
)
from model_check.wiretap.maelstrom.protocol import (
    DEFINITE,
    NO_SUCH_KEY,
    PRECONDITION_FAILED,
    NodeMessage,
)
from raft_ref.files.text import shortened

TIMEOUT = 1.0
"""Seconds after which a client is replaced, as in Maelstrom. Its answer still counts later."""
WRITES_PER_KEY = 30
OPEN_PER_NODE = 3
"""Reads count apart from the rest: writes that hang must not keep reads from an old leader."""
_UNWRITTEN = 0
"""A key that never gets a value."""
_FIRST_KEY = 101
"""Unlike a term, so that the two can be told apart in an entry that is an array."""


@dataclass(slots=True, eq=False)
class _ClientCall:
    client: str
    node: str
    body: dict[str, Any]
    invoked: float
    responded: float | None = None
    result: Any = None
    refusal: int | None = None
    """The code of a definite error that is no result."""
    is_answered: bool = False


class LinKvClients:
    """Clients that each wait for one answer at a time. They ask at a given rate, so there are as
    many as that takes."""

    def __init__(self, random: Random) -> None:
        self._random, self._names = random, (f"c{number}" for number in count(1))
        self._calls: dict[tuple[str, int], _ClientCall] = {}
        self._waiting: list[_ClientCall] = []
        self._idle: list[str] = []
        self._last_id: Counter[str] = Counter()
        self._writes = 0
        self._latest: dict[int, int] = {}
        """By key, the last value whose write was acknowledged."""
        self.writes_done, self.last_success = 0, 0.0
        self.errors: Counter[str] = Counter()
        """By the code and text of an error that is no result."""
        self.oddities: dict[str, str] = {}
        """By what is wrong with an answer, the first such one."""

    def __contains__(self, name: object) -> bool:
        return name in self._last_id

    def request(self, node: str, now: float) -> NodeMessage | None:
        """The next request to a node; None if it has too many open ones."""
        self._waiting = [each for each in self._waiting if now < each.invoked + TIMEOUT]
        is_read = self._random.random() < 0.4
        alike = (each for each in self._waiting if (each.body["type"] == "read") == is_read)
        if sum(each.node == node for each in alike) >= OPEN_PER_NODE:
            return None
        client = self._idle.pop() if self._idle else next(self._names)
        self._last_id[client] += 1
        body = (self._read() if is_read else self._update()) | {"msg_id": self._last_id[client]}
        call = self._calls[client, body["msg_id"]] = _ClientCall(client, node, body, now)
        self._waiting.append(call)
        return {"src": client, "dest": node, "body": body}

    def _read(self) -> dict[str, Any]:
        keys, chance = list(self._latest), self._random.random()
        if not keys or chance < 0.05:
            return {"type": "read", "key": _UNWRITTEN}
        return {"type": "read", "key": self._random.choice(keys[-2:] if chance < 0.85 else keys)}

    def _update(self) -> dict[str, Any]:
        key, value = divmod(self._writes, WRITES_PER_KEY)
        key, chance = _FIRST_KEY + key, self._random.random()
        self._writes += 1
        if chance < 0.03:
            return {"type": "cas", "key": _UNWRITTEN, "from": value, "to": value + 1}
        if chance < 0.6 or key not in self._latest:
            return {"type": "write", "key": key, "value": value}
        expected = self._latest[key] if chance < 0.9 else self._random.randint(0, value)
        return {"type": "cas", "key": key, "from": expected, "to": value}

    def receive(self, message: NodeMessage, now: float) -> None:
        """A message reaches a client. Of several answers to a request, the first counts."""
        body, number = message["body"], message["body"].get("in_reply_to")
        call = self._calls.get((message["dest"], number)) if type(number) is int else None
        if call is None:
            self._odd("a message to a client has no in_reply_to of its requests", body)
        elif not call.is_answered:
            self._answer(call, body, now)
            call.is_answered = True
            if call in self._waiting:
                self._waiting.remove(call)
                # A client whose operation may still happen is not used again.
                self._idle += [call.client] * (call.responded is not None or bool(call.refusal))

    def _answer(self, call: _ClientCall, body: dict[str, Any], now: float) -> None:
        kind, code = call.body["type"], body.get("code")
        if body.get("type") == "error":
            code = code if type(code) is int else None
            if kind != "write" and code == NO_SUCH_KEY:
                call.responded = now
            elif kind == "cas" and code == PRECONDITION_FAILED:
                call.responded, call.result = now, 0
            else:
                call.refusal = code if code in DEFINITE else None
                self.errors[f"{code} {shortened(str(body.get('text', '')), 60)}".strip()] += 1
        elif body.get("type") != f"{kind}_ok":
            self._odd(f"an answer to a {kind} is neither {kind}_ok nor error", body)
        elif kind != "read":
            call.responded, call.result = now, "OK" if kind == "write" else 1
            self._latest[call.body["key"]] = _written(call)
            self.writes_done, self.last_success = self.writes_done + 1, now
        elif "value" in body:
            # Only integers are written. A history would take "1" and 1.0 for 1.
            is_plain = type(body["value"]) in (int, type(None))
            call.responded = now
            call.result = body["value"] if is_plain else json.dumps(body["value"])
        else:
            self._odd("a read_ok has no value", body)

    def _odd(self, what: str, body: object) -> None:
        self.oddities.setdefault(what, shortened(json.dumps(body), 200))

    def outcomes(self) -> dict[str, int]:
        """How many operations had each outcome."""
        calls = self._calls.values()
        answered = sum(each.responded is not None for each in calls)
        refused = sum(each.refusal is not None for each in calls)
        return {
            "answered": answered,
            "refused": refused,
            "of unknown outcome": len(calls) - answered - refused,
        }

    def history(self) -> Iterator[AnyOperationLine]:
        """The operations that have, or may have had, an effect or a result; in milliseconds.

        A cas with error 20 has read that the key has no value. One with error 22 also says that the
        key exists, as a failed cas from nil does.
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
        """Whether a cas has got error 20 or 22."""
        answered = (each for each in self._calls.values() if each.responded is not None)
        return any(each.body["type"] == "cas" and not each.result for each in answered)

    @property
    def has_read_value(self) -> bool:
        """Whether a read has got a value."""
        calls = self._calls.values()
        return any(each.body["type"] == "read" and each.result is not None for each in calls)

    def refused_but_read(self) -> str:
        """Names a write that the history lacks, and that a client has seen; empty if none."""
        calls = self._calls.values()
        read = {(each.body["key"], each.result) for each in calls if each.body["type"] == "read"}
        for call in calls:
            body = call.body
            if call.refusal and body["type"] != "read" and (body["key"], _written(call)) in read:
                return (
                    f"the {body['type']} of {_written(call)} to key {body['key']} got the definite "
                    f"error {call.refusal} from {call.node}, but that value was read. If an "
                    "operation may still happen, answer with an indefinite error, such as 0 or 13"
                )
        return ""


def _written(call: _ClientCall) -> int:
    return int(call.body["value" if call.body["type"] == "write" else "to"])


def _ms(seconds: float) -> float:
    return round(seconds * 1000, 1)
