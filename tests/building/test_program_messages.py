"""A program's adapter reads its servers' traffic as a file, and yields Raft's messages."""

import json
import re
import struct
import threading
from random import Random

import pytest

from model_check.world.judges.messages import judge_messages
from raft_ref.program import Program
from raft_ref.program.decoder import Decoder
from raft_ref.program.messages import FIELDS, read_message
from raft_ref.program.mistakes import described
from raft_ref.program.values import AdapterMistake

VOTE = {"kind": "RequestVoteReply", "term": 1, "vote_granted": True}


def piece(**fields):
    usual = {"Stream": 1, "Sender": 1, "Receiver": 2, "Port": 7000}
    return usual | {"IsDatagram": False, "IsReply": False, "IsEnd": False} | fields


def decoder_of(method):
    return Decoder(type("Adapter", (Program,), {"decode_messages": method})())


def frames(_, traffic):
    while traffic.port == 7000:
        body = traffic.read(int.from_bytes(traffic.read(4)))
        yield VOTE | {"term": int.from_bytes(body[:2]), "vote_granted": traffic.is_reply}


@pytest.mark.parametrize("seed", range(8))
def test_each_message_comes_with_its_last_byte_however_the_directions_are_cut(seed):
    random = Random(seed)  # noqa: S311
    decoder = decoder_of(frames)
    unsent = {False: [], True: []}  # each byte, with the term of the message that it ends
    for term in range(1, 30):
        body = term.to_bytes(2) + random.randbytes(random.choice([0, 3, 500]))
        *start, last = len(body).to_bytes(4) + body
        unsent[random.random() < 0.5] += [*((it, None) for it in start), (last, term)]
    while sides := [it for it in unsent if unsent[it]]:
        is_reply, size = random.choice(sides), random.choice([1, 5, 700])
        sent, unsent[is_reply] = unsent[is_reply][:size], unsent[is_reply][size:]
        decoded = decoder.take(piece(IsReply=is_reply), bytes(it for it, _ in sent))
        expected = [VOTE | {"term": term, "vote_granted": is_reply} for _, term in sent if term]
        assert decoded == {"Messages": expected, "IsIgnored": False}
    decoder.take(piece(IsEnd=True), b"")


def test_the_end_of_a_connection_amid_a_message_ends_its_thread():
    decoder = decoder_of(frames)
    before = {*threading.enumerate()}
    assert decoder.take(piece(), b"\0\0\0\x09half")["Messages"] == []
    (thread,) = {*threading.enumerate()} - before
    decoder.take(piece(IsEnd=True), b"")
    thread.join(60)
    assert not thread.is_alive()


def test_other_traffic_is_ignored():
    assert decoder_of(frames).take(piece(Port=8000), b"GET /") == {
        "Messages": [],
        "IsIgnored": True,
    }


def test_a_datagram_has_an_end():
    def structs(_, traffic):
        (term,) = struct.unpack("i", traffic.read(4))
        entries = struct.iter_unpack("i8s", traffic.read())
        yield {"kind": "AppendEntries", "term": term, "entries": entries, "leader_id": 1} | start

    start = {"prev_log_index": 0, "prev_log_term": 0, "leader_commit": 0}
    data = struct.pack("ii8si8s", 2, 1, b"", 2, b"x=v0007")
    entries = [{"term": 1, "command": ""}, {"term": 2, "command": "v0007"}]
    assert decoder_of(structs).take(piece(IsDatagram=True), data)["Messages"] == [
        {"kind": "AppendEntries", "term": 2, "entries": entries} | start
    ]


def reads_all(_, traffic):
    yield traffic.read()


def reads_once(_, traffic):
    traffic.read(1)
    yield VOTE


def yields_a_wrong_field(_, traffic):
    yield VOTE | {"term": traffic.read(1)}


@pytest.mark.parametrize(
    ("method", "problem"),
    [
        (reads_all, "never ends on a connection: give one .line"),
        (reads_once, "the connection has more bytes: read in a loop"),
        (yields_a_wrong_field, "term of RequestVoteReply is b'x', .*line"),
        (lambda _, traffic: [VOTE], "let it yield each message"),
    ],
)
def test_a_wrong_decoder_is_named(method, problem, monkeypatch, request):
    monkeypatch.chdir(request.path.parent)
    decoder = decoder_of(method)
    with pytest.raises(AdapterMistake, check=lambda it: re.search(problem, described(it))):
        [decoder.take(piece(), b"x") for _ in range(2)]


@pytest.mark.parametrize(
    ("message", "problem"),
    [
        (b"vote", "yield a dict"),
        (VOTE | {"kind": 1}, "the kind 1: use RequestVote, "),
        (VOTE | {"granted": True}, "with 'granted': give term, vote_granted"),
        (VOTE | {"term": None}, "without term"),
        (VOTE | {"vote_granted": "yes"}, "vote_granted of RequestVoteReply is 'yes': give a bool"),
    ],
)
def test_a_wrong_message_is_named(message, problem):
    with pytest.raises(AdapterMistake, match=problem):
        read_message(message)


def test_the_check_of_the_wire_understands_every_field(tmp_path):
    lines = [{"e": "up", "server": it, "life": it} for it in (1, 2)]
    given = {"entries": [(1, "v0001")], "vote_granted": True, "success": True, "done": True}
    given |= dict.fromkeys(("term", "match_index", "last_included_index", "last_included_term"), 1)

    def fields(kind):
        names = FIELDS[kind].needed + FIELDS[kind].optional
        message = read_message({"kind": kind} | {name: given.get(name, 0) for name in names})
        return {name: message[name] for name in names}

    kinds = "PreVote", "RequestVote", "AppendEntries", "InstallSnapshot", "TimeoutNow"
    for at, kind in enumerate(kinds, 1):
        lines.append({"e": "send", "id": at, "life": 1, "to": 2, "method": kind, "v": fields(kind)})
        lines.append({"e": "deliver", "id": at, "call": at, "life": 2})
        if f"{kind}Reply" in FIELDS:
            lines.append({"e": "handled", "call": at, "v": fields(f"{kind}Reply")})
            lines.append({"e": "return", "call": at})
    (wire := tmp_path / "wire").write_text("".join(f"{json.dumps(it)}\n" for it in lines))
    judged = judge_messages(wire, [], frozenset(), ())
    assert (judged.obstacle, judged.findings, judged.has_snapshots) == ("", [], True)
