"""How ``raft-ref maelstrom`` pairs replies with requests, and reads the answers to clients."""

import json
from random import Random

import msgspec
import pytest

from model_check.linearizability.stores.check import OrderedLines, check_lines
from model_check.maelstrom.clients import LinKvClients
from model_check.maelstrom.dialect import NodeDialect
from model_check.maelstrom.network import AT_ONCE, NOT_RAFT, MessageInFlight, NodeNetwork
from model_check.maelstrom.pairing import write_wire
from model_check.maelstrom.protocol import answer
from model_check.wire.corrections import FieldCorrections, corrections_text, read_corrections

VOTE = {"type": "request_vote", "term": 1, "last_log_index": 0, "last_log_term": 0}
APPEND = {"type": "append", "term": 1, "prev_index": 0, "prev_term": 0, "commit": 0, "entries": []}
ACK = {"type": "append_ok", "term": 1, "success": True}


@pytest.mark.parametrize(
    ("body", "meaning"),
    [
        (APPEND | {"in_reply_to": 4}, ("append", False)),
        (APPEND | {"success": False, "vote_granted": None}, ("append", False)),
        (APPEND | {"success": True}, ("append", True)),
        (VOTE | {"type": "vote_reply", "granted": False}, ("vote", True)),
        ({"type": "vote", "term": 1, "granted": False}, ("vote", True)),
        (VOTE | {"phase": "pre"}, ("pre-vote", False)),
        (VOTE | {"pre_vote": True}, ("pre-vote", False)),
        (VOTE | {"type": "raft", "kind": "RequestVote"}, ("vote", False)),
        (
            {"type": "raft", "term": 1, "m": {"Vote": {"last_idx": 0, "last_term": 0}}},
            ("vote", False),
        ),
        ({"type": "vote", "term": 1, "last": {"index": 0, "term": 0}}, ("vote", False)),
        ({"type": "heartbeat", "term": 1}, ("heartbeat", False)),
        ({"type": "heartbeat_pong", "term": 1}, ("append", True)),
        ({"type": "forward", "term": 3, "op": {"type": "write"}}, None),
        ({"type": "read_ok", "term": 3, "in_reply_to": 1}, None),
        ({"type": "gossip", "values": [1]}, None),
        ({"type": 7}, None),
    ],
)
def test_a_request_is_told_from_a_reply(body, meaning):
    found = NodeDialect(FieldCorrections()).classify(body)
    assert (found and (found.kind, found.is_reply)) == meaning


@pytest.fixture
def paired(tmp_path):
    """Takes bodies from a to b, and replies back, each after its time. Returns for each reply the
    places of its requests, and whether it is certain."""

    def pair(*messages):
        lines = []
        for number, (time, body) in enumerate(messages):
            source, target = "ba" if "success" in body else "ab"
            message = {"src": source, "dest": target, "body": body}
            lines.append({"t": time, "e": "sent", "id": number, "by": source, "message": message})
            lines.append({"t": time, "e": "delivered", "id": number})
        (tmp_path / "log").write_text("\n".join(map(json.dumps, lines)))
        write_wire(tmp_path / "log", ["a", "b"], FieldCorrections(), tmp_path / "wire")
        records = list(map(json.loads, (tmp_path / "wire").read_text().splitlines()))
        ids = {record["call"]: record["id"] for record in records if record["e"] == "deliver"}
        handled = (record for record in records if record["e"] == "handled")
        return [(ids[record["call"]], not record.get("uncertain")) for record in handled]

    return pair


LONGER = APPEND | {"entries": [{"term": 1}]}


def test_an_id_pairs_replies_in_any_order_and_a_second_reply_proves_nothing(paired):
    requests = (0, APPEND | {"msg_id": 1}), (0, LONGER | {"msg_id": 2})
    replies = [(1, ACK | {"in_reply_to": number}) for number in (2, 1, 1)]
    assert paired(*requests, *replies) == [(1, True), (0, True), (0, False)]


@pytest.mark.parametrize("ids", [({}, {}), ({"msg_id": 0}, {"in_reply_to": 0})])
def test_without_ids_only_the_reply_to_a_single_open_request_is_certain(paired, ids):
    append, longer, ack = APPEND | ids[0], LONGER | ids[0], ACK | ids[1]
    found = paired((0, longer), (0, append), (1, ack), (1, ack), (2, append), (3, ack))
    assert found == [(0, False), (0, False), (4, True)]


def test_a_request_is_taken_as_ignored_only_if_its_receiver_has_been_running(paired):
    assert paired((0, LONGER), (9000, APPEND), (9001, ACK)) == [(0, False)]
    talk = [(100 * n, {"type": "noise", "success": True}) for n in range(30)]
    assert paired((0, LONGER), *talk, (3000, APPEND), (3001, ACK)) == [(31, True)]


def test_no_reply_without_an_id_is_certain_if_a_node_replies_unasked(paired):
    assert paired((0, APPEND), (1, ACK), (2, ACK)) == [(0, False), (0, False)]


def test_corrections_are_written_as_they_are_read(tmp_path):
    given = {"methods": {'a "b"\x7f': "vote"}, "fields": {"vote reply": {"success": "type=é"}}}
    whole = msgspec.convert(given | {"origins": {"prev": -1}, "ignore": ["x"]}, FieldCorrections)
    (tmp_path / "fields").write_text(corrections_text(whole), "utf-8")
    assert read_corrections(tmp_path / "fields") == whole


def test_an_overloaded_link_loses_messages():
    network = NodeNetwork(capacity=10)
    network.fate = lambda _: AT_ONCE
    for number in range(100):
        network.send(MessageInFlight(number, "a", "b", NOT_RAFT, {}), 0)
    assert len(list(network.arrivals(0))) == 100 - network.counts["overflow"] == 6


def asked(kind):
    """Clients whose last request is their first of this kind; the others have failed."""
    clients = LinKvClients(Random(1))  # noqa: S311 - no secret
    while (request := clients.request("n0", 0))["body"]["type"] != kind:
        clients.receive(answer(request, "error", code=11), 0)
    return clients, request


@pytest.mark.parametrize(
    ("kind", "reply", "history"),
    [
        ("read", {"type": "read_ok", "value": [1]}, ["[1]"]),
        ("read", {"code": 20}, [None]),
        ("read", {"code": 0}, []),
        ("cas", {"code": 22}, [0, 0]),
        ("read", {"type": "read_ok", "value": "1"}, ['"1"']),
        ("read", {"type": "read_ok", "value": 1.0}, ["1.0"]),
        ("cas", {"code": 20}, [None]),
        ("write", {"type": "write_ok"}, ["OK"]),
        *[("write", {"code": code}, []) for code in (1, 10, 11, 12, 14, 20, 21, 22, 30)],
        *[("write", {"code": code}, [msgspec.UNSET]) for code in (0, 13, 1000, "11", [], None)],
        ("write", {"type": "cas_ok"}, [msgspec.UNSET]),
        ("write", {"type": "write_ok", "in_reply_to": None}, [msgspec.UNSET]),
    ],
)
def test_an_answer_is_a_result_a_failure_or_unknown(kind, reply, history):
    clients, request = asked(kind)
    message = answer(request, "error")
    clients.receive(message | {"body": message["body"] | reply}, 5)
    assert [operation.result for operation in clients.history()] == history
    assert bool(clients.oddities) == ("type" in reply and history == [msgspec.UNSET])


@pytest.mark.parametrize("code", [20, 22])
@pytest.mark.parametrize(("stored", "due"), [(None, 20), (-1, 22)])
def test_the_error_of_a_cas_says_whether_its_key_exists(code, stored, due):
    clients, request = asked("cas")
    clients.receive(answer(request, "error", code=code), 5)
    found = check_lines(list(clients.history()), stored, None)
    assert isinstance(found, OrderedLines) == (code == due)
