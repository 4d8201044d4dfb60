"""The adapter protocol: valid lines are decoded, all others are rejected with a reason."""

import json
import sys
from contextlib import closing
from pathlib import Path
from typing import Any

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from jsonschema import Draft202012Validator
from msgspec import structs

from model_check.encoding.cache import BoundedCache
from model_check.encoding.decoding import AdapterProtocolError
from model_check.encoding.entries import EntryRun
from model_check.encoding.messages import MessagePart
from model_check.raft.bounds import Bounds
from model_check.stepped.protocol.declarations import BASIC_NAMES
from model_check.stepped.protocol.observed import adapter_message
from model_check.stepped.protocol.process import AdapterFailed, AdapterProcess
from model_check.stepped.protocol.replies import DeliverOk, ErrorReply, ImpossibleReply
from model_check.stepped.protocol.reported_state import observed_state
from model_check.stepped.protocol.requests import (
    DeliverRequest,
    ResetRequest,
    decode_reply,
    encode_request,
)
from model_check.stepped.protocol.states import StatePart
from spec import formats
from tests.support.explorations import explore

DELIVER = DeliverRequest(msg_id=7, node=2, source=1, payload="x")
STATE: dict[str, Any] = {
    "current_term": 1,
    "voted_for": None,
    "role": "leader",
    "log": [],
    "commit_index": 0,
}
MESSAGE = {"from": 2, "to": 1, "kind": "k", "fields": {"a": [1]}, "payload": "p"}
REPLY: dict[str, Any] = {
    "type": "deliver_ok",
    "in_reply_to": 7,
    "messages": [MESSAGE],
    "state": {**STATE, "log": [{"term": 1, "command": "v1"}]},
    "fingerprint": "f",
}


VALIDATOR = Draft202012Validator(formats.schema("adapter"))


def test_a_request_is_encoded_as_one_line() -> None:
    line = encode_request(DELIVER)
    assert line == b'{"type":"deliver","msg_id":7,"node":2,"from":1,"payload":"x"}\n'
    VALIDATOR.validate(json.loads(line))


def test_a_reply_is_decoded() -> None:
    VALIDATOR.validate(REPLY)
    reply = decode_reply(json.dumps(REPLY).encode(), DELIVER)
    assert isinstance(reply, DeliverOk)
    (message,) = reply.messages
    assert isinstance(message, MessagePart)
    assert (message.source, message.destination, message.payload) == (2, 1, "p")
    assert {name: bytes(raw) for name, raw in message.fields.items()} == {"a": b"[1]"}
    assert reply.state == StatePart(
        current_term=1,
        voted_for=None,
        role="leader",
        log=[EntryRun(term=1, command="v1")],
        commit_index=0,
    )


def test_an_error_is_a_valid_reply_to_any_request() -> None:
    line = b'{"type": "error", "in_reply_to": 7, "code": 13, "text": "panic"}'
    assert decode_reply(line, DELIVER) == ErrorReply(in_reply_to=7, code=13, text="panic")


def changed(path: str, value: object) -> dict[str, Any]:
    """`REPLY` with the value at ``path`` replaced, or removed if ``value`` is an ellipsis."""
    reply = json.loads(json.dumps(REPLY))
    *way, last = (int(step) if step.isdecimal() else step for step in path.split("."))
    place = reply
    for step in way:
        place = place[step]
    if value is ...:
        del place[last]
    else:
        place[last] = value
    return reply  # type: ignore[no-any-return] # JSON


@pytest.mark.parametrize(
    ("path", "value", "complaint"),
    [
        ("type", "propose_ok", "propose_ok is not a reply to deliver"),
        ("type", "deliver", "Invalid value 'deliver'"),
        ("in_reply_to", 8, "expected the reply to request 7, got a reply to request 8"),
        ("in_reply_to", -1, "Expected `int` >= 0"),
        ("messages", ..., "missing required field `messages`"),
        ("messages.0.payload", 1, "Expected `str`, got `int`"),
        ("messages.0.more", 1, "unknown field `more`"),
        ("state.role", "king", "Invalid enum value 'king'"),
        ("messages.0.from", 0, "Expected `int` >= 1"),
        ("state.log.0.term", 1.5, "Expected `int`, got `float`"),
        ("in_reply_to", 2**53, "Expected `int` <= 9007199254740991"),
        ("fingerprint", None, "Expected `str`, got `null`"),
    ],
)
def test_an_invalid_reply_is_rejected_with_a_reason(
    path: str, value: object, complaint: str
) -> None:
    reply = changed(path, value)
    with pytest.raises(AdapterProtocolError, match=complaint):
        decode_reply(json.dumps(reply).encode(), DELIVER)


SIMPLE = st.one_of(
    st.none(), st.booleans(), st.integers(), st.floats(), st.text(), st.sampled_from([2**64, -1])
)
JSON = st.recursive(
    SIMPLE, lambda inner: st.lists(inner) | st.dictionaries(st.text(), inner), max_leaves=8
)
PLACES = [
    *("type", "in_reply_to", "messages", "messages.0", "messages.0.from", "messages.0.fields"),
    *("state", "state.current_term", "state.log", "state.log.0", "state.voted_for", "fingerprint"),
]


@pytest.mark.expensive
@given(st.sampled_from(PLACES), JSON)
@settings(max_examples=40)
def test_every_reply_that_is_decoded_is_valid_by_the_schema(path: str, value: object) -> None:
    reply = changed(path, value)
    text = json.dumps(reply, allow_nan=True)
    try:
        found = decode_reply(text.encode(), DELIVER)
    except AdapterProtocolError:
        return
    assert VALIDATOR.is_valid(json.loads(text)) != isinstance(found, ImpossibleReply)


@pytest.mark.expensive
@given(st.binary() | st.text().map(str.encode) | JSON.map(lambda data: json.dumps(data).encode()))
def test_arbitrary_bytes_are_rejected(line: bytes) -> None:
    with pytest.raises(AdapterProtocolError):
        decode_reply(line, DELIVER)


INIT_OK = {
    "type": "init_ok",
    "in_reply_to": 1,
    "name": "garbage",
    "unobservable": [],
    "unsupported": [],
    "states": [{"node": 1, "state": {**STATE, "role": "follower"}, "fingerprint": ""}],
}

LINES = st.lists(
    st.one_of(
        st.binary(max_size=40).filter(lambda line: b"\n" not in line),
        st.sampled_from([REPLY, INIT_OK, {}]).map(lambda data: json.dumps(data).encode()),
        st.integers(0, 300).map(lambda end: json.dumps(REPLY).encode()[:end]),
    ),
    max_size=4,
)


@given(greets=st.booleans(), lines=LINES)
@settings(max_examples=12)
def test_an_adapter_that_writes_garbage_never_conforms(
    tmp_path_factory: pytest.TempPathFactory, greets: bool, lines: list[bytes]
) -> None:
    path: Path = tmp_path_factory.mktemp("garbage") / "lines"
    greeting = [json.dumps(INIT_OK).encode()] if greets else []
    path.write_bytes(b"\n".join([*greeting, *lines]))
    try:
        result = explore(("cat", str(path)), Bounds(servers=1, max_term=2), step_timeout=60)
    except AdapterFailed:
        return
    # The adapter ends on the same event each time, which counts as a failure of the server.
    assert greets
    assert result.verdict == "failed-step"


def test_a_reply_may_be_longer_than_a_pipe_holds() -> None:
    reply = "{'type': 'error', 'in_reply_to': 7, 'code': 13, 'text': 'x' * 200_000}"
    program = f"import json; input(); print(json.dumps({reply}), flush=True)"
    with closing(AdapterProcess([sys.executable, "-c", program], 60)) as process:
        (answer,) = process.exchange([DELIVER])
    assert isinstance(answer, ErrorReply)
    assert answer.text == "x" * 200_000


# --- replies that have been read before ----------------------------------------------------------


def decoded(reply: dict[str, Any], msg_id: int, in_reply_to: int | None = None) -> Any:
    line = json.dumps(reply | {"in_reply_to": in_reply_to or msg_id}).encode()
    return decode_reply(line, structs.replace(DELIVER, msg_id=msg_id))


def test_a_repeated_reply_is_decoded_once_and_still_checked_against_its_request() -> None:
    first, second = decoded(REPLY, 7), decoded(REPLY, 123)
    assert second == structs.replace(first, in_reply_to=123)
    assert second.state is first.state
    with pytest.raises(AdapterProtocolError, match="reply to request 8, got a reply to request 7"):
        decoded(REPLY, 8, in_reply_to=7)
    with pytest.raises(AdapterProtocolError, match="deliver_ok is not a reply to reset"):
        decode_reply(json.dumps(REPLY).encode(), ResetRequest(msg_id=7, node=2))


def test_a_field_of_a_message_is_not_taken_for_the_number_of_the_request() -> None:
    def nested(number: int) -> dict[str, Any]:
        messages = [MESSAGE | {"fields": {"in_reply_to": number}}]
        return {"messages": messages} | REPLY | {"messages": messages}

    decoded(nested(7), 7)
    with pytest.raises(AdapterProtocolError, match="got a reply to request 7"):
        decoded(nested(8), 8, in_reply_to=7)


def test_the_order_of_its_fields_does_not_distinguish_a_message() -> None:
    def sent(fields: dict[str, Any]) -> object:
        return adapter_message(decoded(changed("messages.0.fields", fields), 7).messages[0], 2)

    first = sent({"a": [{"x": 1, "y": 2}], "b": 1})
    assert sent({"a": [{"x": 1, "y": 2}], "b": True}) != first  # it replaces the first in the cache
    assert {first} == {sent({"b": 1, "a": [{"x": 1, "y": 2}]})}
    assert {first} == {sent({"a": [{"y": 2, "x": 1}], "b": 1})}


def test_long_commands_count_towards_the_size_of_the_known_states() -> None:
    part = decoded(changed("state.log", [{"term": 1, "command": "x" * (1 << 20)}]), 7).state
    first, *_ = (observed_state(part, str(number), BASIC_NAMES) for number in range(9))
    assert observed_state(part, "0", BASIC_NAMES) is not first


def test_a_known_payload_or_fingerprint_does_not_hide_a_difference() -> None:
    replies = [REPLY, changed("messages.0.fields.a", 2), changed("state.commit_index", 1)]
    parts = [decoded(each, 7) for each in replies]
    assert [adapter_message(each.messages[0], 2).fields for each in parts[:2]] == [
        '{"a":[1]}',
        '{"a":2}',
    ]
    states = [observed_state(each.state, "f", BASIC_NAMES) for each in parts]
    assert [each.commit_index for each in states] == [0, 0, 1]
    assert states[0] is states[1]
    with pytest.raises(AdapterProtocolError, match="has the field 'role'"):
        observed_state(parts[2].state, "f", BASIC_NAMES - {"role"})


def test_a_memo_keeps_no_more_than_its_size() -> None:
    memo = BoundedCache[int, str](most=10)
    for key in range(7):
        memo.add(key, "value", size=3)
        assert memo.get(key) == "value"
        assert sum(memo.get(each) is not None for each in range(7)) == key % 3 + 1
