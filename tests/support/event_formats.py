"""An event in each format: how it is written, and what is read from that.

``python -m tests.support.event_formats NAME`` prints both for the event of that name, which must
have no field.
"""

import json
import sys
from collections.abc import Callable, Mapping

import msgspec

from model_check.explorer.moves import move_of, parse_moves
from model_check.stepped.protocol.declarations import EVENT_TYPES, FEATURE_REPORTS
from model_check.stepped.protocol.replies import EVENT_REPLIES
from model_check.stepped.protocol.requests import (
    EVENT_REQUESTS,
    AnyRequest,
    decode_reply,
    encode_request,
)
from model_check.stepped.protocol.schedule import decode_local_event, encode_local_event
from model_check.stepped.schedules.parser import parse_text_schedule
from model_check.stepped.schedules.writer import event_words
from model_check.stepped.vectors.values import EventPart
from model_check.trace.native.reader import read
from model_check.trace.steps import Place
from raft_ref import adapter, codec, tracing
from raft_ref.event_kinds import EVENT_KINDS, EnvironmentEvent, kind_of

Written = tuple[str, object]
"""The text of an event at server 2, and the event that is read from it."""


def request(event: EnvironmentEvent) -> Written:
    line = encode_request(EVENT_REQUESTS.part(event, msg_id=7, node=2))
    return line.decode().strip(), EVENT_REQUESTS.event(msgspec.json.decode(line, type=AnyRequest))


def base_class(event: EnvironmentEvent) -> Written:
    """The call that an adapter in Python gets. Its replies must be valid, and list the event."""
    kind, calls = kind_of(event), []

    def method(_self, *arguments):
        calls.append(arguments)
        return []

    is_known = hasattr(adapter.AdapterServer, kind.name)
    methods = dict.fromkeys(adapter.AdapterServer.__abstractmethods__, lambda *_: {})
    methods |= {"fingerprint": lambda _: "", "read_ready": lambda _: []}
    methods[kind.name] = method if is_known else adapter.event(method)
    server = type("Server", (adapter.AdapterServer,), methods)
    host = adapter._AdapterHost("", lambda *_: server())
    init = {"type": "init", "msg_id": 1, "protocol_version": 1, "nodes": [1, 2], "options": {}}
    declared = json.loads(host.reply(init))
    assert (kind.name in declared["reports"]) == (kind.name in FEATURE_REPORTS)
    assert kind.name not in declared["unsupported"]
    asked = EVENT_REQUESTS.part(event, msg_id=7, node=2)
    reply = decode_reply(host.reply(json.loads(encode_request(asked))).encode(), asked)
    assert type(reply) is EVENT_REPLIES[kind.name]
    (arguments,) = calls
    named = dict(zip([kind.argument_name], arguments, strict=False))
    part = msgspec.convert({"type": kind.name, "msg_id": 7, "node": 2} | named, AnyRequest)
    return f"{kind.name}({json.dumps(arguments)[1:-1]})", EVENT_REQUESTS.event(part)


def json_schedule(event: EnvironmentEvent) -> Written:
    text = encode_local_event(2, event)
    return text, decode_local_event(text, 3)


def text_schedule(event: EnvironmentEvent) -> Written:
    text = event_words(2, event)
    (line,) = parse_text_schedule(f"manual writes applies\n{text}").lines
    assert line.step.node == 2
    return text, line.step.event


def trace(event: EnvironmentEvent) -> Written:
    line = dict(tracing.event_line(2, event, {"snapshot_index": 1, "snapshot_term": 1}))
    claims = {line["event"]} - {"restart", "change"}
    header = tracing.header([1, 2, 3], claims, ["joint_consensus"])
    lines = [(Place(n), json.dumps(each).encode()) for n, each in enumerate((header, line), 1)]
    (step,) = read(lines).steps
    del line["state"]
    return json.dumps(line), step.cause


def vectors(event: EnvironmentEvent) -> Written:
    text = codec.dumps(event)
    return text, codec.decode_event(msgspec.to_builtins(msgspec.json.decode(text, type=EventPart)))


def address(event: EnvironmentEvent) -> Written:
    text = str(move_of(2, event))
    return text, parse_moves(text)[0].event


FORMATS: Mapping[str, Callable[[EnvironmentEvent], Written]] = {
    each.__name__: each
    for each in (request, base_class, json_schedule, text_schedule, trace, vectors, address)
}

if __name__ == "__main__":
    for name, through in FORMATS.items():
        print(name, *through(EVENT_KINDS[sys.argv[1]].event_with()))
    print("declared", sys.argv[1] in EVENT_TYPES and sys.argv[1] in FEATURE_REPORTS)
