"""From the bytes of a connection between etcd's members to messages."""

import tracemalloc
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as some

from model_check.wire.proxy.framing import MAX_MESSAGE
from model_check.wire.proxy.rafthttp import ConnectionTap
from model_check.wire.proxy.raftpb import Undecodable, decode_entry, decode_message
from tests.support.etcd_bytes import (
    NO_CONTENT,
    STREAM_OPENS,
    chunk,
    conf_change,
    continuation,
    entry,
    frame,
    head,
    message,
    post,
    protobuf,
    snapshot,
    snapshot_head,
    stream_request,
)

URL = "http://127.0.0.1:1"
A, B = 0xA, 2**64 - 1
VOTE = message("MsgVote", to=B, sender=A, term=300, log_term=2, index=7)
SNAP = message("MsgSnap", to=B, sender=A, term=3, snapshot=snapshot(9, 2, [A], [B], b"store"))
APPEND = message("MsgApp", to=A, sender=B, term=3, log_term=2, index=7, entries=[entry(3, 8)])
ENTRIES = b"".join(
    [
        b"\2" + frame(APPEND),
        b"\0",
        continuation([entry(3, 9, b"x"), entry(3, 10, b"y")], commit=8),
        continuation([], commit=10),
        continuation([entry(3, 11)], commit=10),
    ]
)


def stream(kind):
    tap = ConnectionTap()
    assert not [*tap.from_caller(stream_request(kind, A, B, URL)), *tap.from_callee(STREAM_OPENS)]
    return tap


def in_pieces(feed, data, size):
    return [
        transit
        for start in range(0, len(data), size)
        for transit in feed(data[start : start + size])
    ]


@pytest.mark.parametrize("size", [1, 7, 10_000])
def test_a_short_frame_continues_the_one_before(size):
    body = chunk(ENTRIES[:20]) + chunk(ENTRIES[20:])
    found = in_pieces(stream("msgapp").from_callee, body, size)
    assert {(transit.sender, transit.receiver, transit.message.type) for transit in found} == {
        (B, A, "MsgApp")
    }
    assert [
        (m.term, m.log_term, m.log_index, [sent.log_index for sent in m.entries], m.commit)
        for *_, m in found
    ] == [(3, 2, 7, [8], 0), (3, 3, 8, [9, 10], 8), (3, 3, 10, [], 10), (3, 3, 10, [11], 10)]


def test_a_keep_alive_is_no_message():
    refusal = message("MsgAppResp", to=A, sender=B, term=3, index=9, reject=1, reject_hint=4)
    body = frame(message("MsgHeartbeat", to=0, sender=0)) + frame(refusal)
    ((*_, found),) = stream("message").from_callee(chunk(body))
    assert (found.type, found.reject, found.reject_hint) == ("MsgAppResp", True, 4)


@pytest.mark.parametrize("size", [1, 10_000])
def test_one_connection_carries_posts_snapshots_and_other_requests(size):
    requests = [
        post(VOTE, A, URL),
        head("GET /raft/probing", A, URL),
        snapshot_head(A, URL) + chunk(frame(SNAP) + b"data") + chunk(b"base") + chunk(b""),
        head("POST /leases", A, URL, "Content-Length: 2") + b"\xff\xff",
        post(VOTE, A, URL),
    ]
    tap = ConnectionTap()
    found = in_pieces(tap.from_caller, b"".join(requests), size)
    assert [transit.message.type for transit in found] == ["MsgVote", "MsgSnap", "MsgVote"]
    assert {transit[:3] for transit in found} == {(b"c1", A, B)}
    assert (found[0].message.term, found[1].message.snapshot) == (300, (9, 2, [A], [B], []))
    assert tap.caller_urls == [URL]
    answer = b"HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n{}"
    answers = NO_CONTENT + answer + NO_CONTENT + answer + NO_CONTENT
    assert not in_pieces(tap.from_callee, answers, size)


def test_a_message_is_found_with_its_last_byte():
    request, tap = post(VOTE, A, URL), ConnectionTap()
    assert [len([*tap.from_caller(part)]) for part in (request[:-1], request[-1:])] == [0, 1]
    body, tap = chunk(frame(VOTE)).removesuffix(b"\r\n"), stream("message")
    assert [len([*tap.from_callee(part)]) for part in (body[:-1], body[-1:])] == [0, 1]


def test_a_refused_stream_has_no_messages():
    tap = ConnectionTap()
    assert not [*tap.from_caller(stream_request("message", A, B, URL))]
    assert not [*tap.from_callee(b"HTTP/1.1 410 Gone\r\nContent-Length: 14\r\n\r\nremoved member")]


def test_changes_of_members_are_read():
    ((change, node, _),) = decode_entry(conf_change(2, 5, 3, B, URL)).changes
    assert (change, node) == ("AddLearnerNode", B)
    add, remove = protobuf({1: 0, 2: A}), protobuf({1: 1, 2: B})
    changes = [{2: [add]}, {1: 2, 2: [add]}, {2: [add, remove]}, {}]
    found = [decode_entry(entry(2, 5, protobuf(change), kind=2)) for change in changes]
    assert [(len(decoded.changes), decoded.enters_joint) for decoded in found] == [
        (1, False),
        (1, True),
        (2, True),
        (0, False),
    ]


def test_fields_of_later_versions_are_skipped():
    later = protobuf({20: 1, 21: b"new"}) + b"\xb1\x01" + bytes(8) + b"\xb5\x01" + bytes(4)
    assert decode_message(VOTE + later) == decode_message(VOTE)


@pytest.mark.expensive
@pytest.mark.parametrize(
    ("kind", "body", "reason"),
    [
        ("message", b"\xff" * 8, "longer than 16 MiB"),
        ("message", frame(VOTE[:-1]), "no protocol buffer"),
        ("message", frame(b"\x08" + b"\xff" * 11), "no protocol buffer"),
        ("message", frame(protobuf({1: 99})), "type of one message"),
        ("message", frame(message("MsgApp", to=A, term=b"3")), "in place of a number"),
        ("message", frame(message("MsgApp", to=A, entries=3)), "in place of bytes"),
        ("message", frame(message("MsgApp", to=A, index=2**53)), "above 2"),
        ("message", frame(message("MsgApp", to=A) + b"\x3a\0" * 200_000), "200,000 fields"),
        ("msgapp", b"\3", "unknown frame"),
        ("msgapp", continuation([], 0), "unknown frame"),
        ("msgapp", ENTRIES + b"\1" + b"\xff" * 8, "200,000 entries"),
        ("msgapp", ENTRIES + continuation([b""], 0)[:9] + b"\xff" * 8, "longer than"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_damaged_stream_is_undecodable(kind, body, reason):
    with pytest.raises(Undecodable, match=reason):
        [*stream(kind).from_callee(chunk(body))]


@pytest.mark.parametrize(
    ("requests", "responses", "reason"),
    [
        (b"secret\0\r\n\r\n", b"", "^a connection does not speak HTTP/1.1$"),
        (b"GET /" + b"x" * 100_000, b"", "HTTP"),
        (head("GET /version", A, URL) * 101, b"", "etcd does not send"),
        (head("POST /raft/batch", A, URL), b"", "unknown path"),
        (stream_request("v3", A, B, URL), STREAM_OPENS, "unknown path"),
        (post(VOTE, A, URL).replace(b"From: a", b"From: -a"), b"", "no member ID"),
        (post(bytes(MAX_MESSAGE + 1), A, URL), b"", "longer than"),
        (b"", NO_CONTENT, "answers before"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_other_traffic_is_undecodable(requests, responses, reason):
    tap = ConnectionTap()
    with pytest.raises(Undecodable, match=reason):
        [*tap.from_caller(requests), *tap.from_callee(responses)]


@pytest.mark.expensive
@given(some.data())
def test_damage_raises_nothing_else(data):
    requests = post(SNAP, A, URL) + stream_request("msgapp", A, B, URL)
    both = [bytearray(requests), bytearray(NO_CONTENT + STREAM_OPENS + chunk(ENTRIES))]
    damaged = data.draw(some.sampled_from(both))
    at = data.draw(some.integers(0, len(damaged) - 1))
    damaged[at : at + 1] = data.draw(some.binary(max_size=3))
    tap = ConnectionTap()
    with suppress(Undecodable):
        assert len([*tap.from_caller(bytes(both[0])), *tap.from_callee(bytes(both[1]))]) <= 5


def test_the_database_of_a_snapshot_is_not_kept():
    tap, piece = ConnectionTap(), chunk(bytes(1 << 16))
    assert len([*tap.from_caller(snapshot_head(A, URL) + chunk(frame(SNAP)))]) == 1
    tracemalloc.start()
    try:
        assert not [transit for _ in range(500) for transit in tap.from_caller(piece)]
        assert tracemalloc.get_traced_memory()[1] < 1 << 20
    finally:
        tracemalloc.stop()
