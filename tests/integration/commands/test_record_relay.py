"""The proxy of ``raft-ref record etcd``, between mock members."""

import asyncio
import socket
import tracemalloc
from contextlib import suppress

import pytest

from model_check.wire.files import check_wire_file
from model_check.wire.proxy import members, voters
from tests.support.etcd_bytes import (
    NO_CONTENT,
    chunk,
    conf_change,
    entry,
    frame,
    message,
    post,
    snapshot,
    snapshot_head,
)
from tests.support.event_loops import run_in_idle_time
from tests.support.mock_etcd import IDS, MockCluster, carry, is_closed, until

A, B, C, D = IDS.values()
VOTE = message("MsgVote", to=B, sender=A, term=2, log_term=1, index=3)
GRANT = message("MsgVoteResp", to=A, sender=B, term=2)
ELSEWHERE = "http://127.0.0.1:1"
"""A URL that is only ever stated."""


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    monkeypatch.setattr(voters, "RETRY_SECONDS", 0)
    monkeypatch.setattr(voters, "_ANSWER_SECONDS", 60)
    monkeypatch.setattr(members, "_HOLD_SECONDS", 0.05)
    return MockCluster(tmp_path / "run.ndjson")


def play(cluster, scene, running="abc"):
    async def recorded():
        async with cluster.recording():
            await cluster.start(running)
            await scene()

    run_in_idle_time(recorded())


def append(*entries, **more):
    return message(
        "MsgApp", to=B, sender=A, term=2, log_term=1, index=3, entries=[*entries], **more
    )


def test_each_message_is_in_the_file_when_it_arrives(cluster):
    async def scene():
        near, far = await cluster.post("a", "b", VOTE)
        assert len(cluster.records("deliver")) == 1
        await carry(far, near, NO_CONTENT)
        await carry(*await cluster.stream("b", "a"), chunk(frame(GRANT)))
        assert len(cluster.records("deliver")) == 2

    play(cluster, scene)
    vote, grant = {"From": "a1", "Term": 2, "LogTerm": 1, "Index": 3}, {"From": "b1", "Term": 2}
    assert cluster.records() == [
        {"e": "cluster", "voters": ["a", "b", "c"], "changes": "on_apply", "bootstrap": 3},
        {"e": "up", "server": "a", "life": 1},
        {"e": "up", "server": "b", "life": 2},
        {"e": "send", "id": 1, "life": 1, "to": "b", "method": "MsgVote", "v": vote},
        {"e": "deliver", "id": 1, "call": 1, "life": 2},
        {"e": "send", "id": 2, "life": 2, "to": "a", "method": "MsgVoteResp", "v": grant},
        {"e": "deliver", "id": 2, "call": 2, "life": 1},
    ]
    assert not cluster.warnings


def test_digests_show_equality_within_one_recording_and_nothing_else(tmp_path):
    def digests(name):
        cluster = MockCluster(tmp_path / name)
        values = [entry(2, n, each) for n, each in enumerate([b"secret", b"secret", b"x", b""], 4)]
        sent = append(*values, conf_change(2, 8, 3, D, "http://secret"), context=b"secret")
        play(cluster, lambda: cluster.post("a", "b", sent))
        assert not any(each in cluster.path.read_text() for each in ("secret", "http", "127.0"))
        *normal, change = cluster.records("send")[0]["v"]["Entries"]
        assert (change["Change"], change["Node"]) == ("AddLearnerNode", "d1")
        return [each["Data"] for each in normal]

    one, same, other, empty = digests("first")
    assert one == same != other != empty == ""
    assert digests("second")[0] != one


def test_a_large_snapshot_passes_in_little_memory(cluster):
    sent = message("MsgSnap", to=D, term=2, snapshot=snapshot(9, 2, [A, B, C], [D], b"secret"))

    async def scene():
        ends = await cluster.send(
            "a", "d", snapshot_head(A, cluster.urls["a"]) + chunk(frame(sent))
        )
        tracemalloc.start()
        try:
            for number in range(128):
                await carry(*ends, chunk(bytes([number]) * (1 << 18)))
            assert tracemalloc.get_traced_memory()[1] < 4 << 20
        finally:
            tracemalloc.stop()

    play(cluster, scene, "abd")
    state = {"Voters": ["a", "b", "c"], "Learners": ["d1"], "VotersOutgoing": []}
    (record,) = cluster.records("send")
    assert record["v"]["Snapshot"] == {"Metadata": {"Index": 9, "Term": 2, "ConfState": state}}
    assert cluster.records("up")[1] == {"e": "up", "server": "d", "life": 2, "voter": False}


def test_a_receiver_that_does_not_read_slows_the_sender(cluster):
    async def scene():
        near, _ = await cluster.send("a", "b", b"POST /x HTTP/1.1\r\nHost: b\r\n")
        near.writer.write(b"Content-Length: 99999999\r\n\r\n" + bytes(64 << 20))
        await asyncio.sleep(0.3)
        assert near.writer.transport.get_write_buffer_size() > 32 << 20
        near.writer.transport.abort()

    play(cluster, scene)


def test_undecodable_bytes_pass_and_leave_a_gap(cluster):
    async def scene():
        await cluster.post("a", "b", VOTE)
        ends = await cluster.stream("b", "a")
        await carry(*ends, chunk(frame(GRANT) + b"\x7f" * 8 + b"secret"))
        await carry(*ends, b"anything")

    play(cluster, scene)
    reason = "at the port for b, a message is longer than 16 MiB"
    assert [each["e"] for each in cluster.records()[-3:]] == ["send", "deliver", "gap"]
    assert cluster.records("gap") == [{"e": "gap", "reason": reason}]
    assert cluster.warnings == [f"the recording has a gap: {reason}"]
    assert check_wire_file(cluster.path).verdict == "inconclusive"


@pytest.mark.parametrize(
    ("request_of", "reason"),
    [
        (lambda _: post(VOTE, A, ELSEWHERE), "advertises a peer URL that is not the proxy's"),
        (lambda url: post(VOTE, A, url, cluster="c2"), "a second cluster"),
        (
            lambda url: post(append(conf_change(2, 4, 2, C, ELSEWHERE)), A, url),
            "c1 gets a peer URL",
        ),
    ],
)
def test_traffic_that_may_be_missed_leaves_a_gap(cluster, request_of, reason):
    async def scene():
        await cluster.post("a", "b", append(conf_change(2, 4, 2, C, cluster.urls["c"])))
        assert not cluster.records("gap")
        await cluster.send("a", "b", request_of(cluster.urls["a"]))

    play(cluster, scene)
    assert [reason in each["reason"] for each in cluster.records("gap")] == [True]


def test_tls_is_refused(cluster):
    async def scene():
        for _ in range(2):
            assert await is_closed(await cluster.dial("a", "b", b"\x16\x03\x01\x02\x00\x01"))

    play(cluster, scene)
    (warning,) = cluster.warnings
    assert "TLS cannot be recorded: give the members http:// peer URLs" in warning


def test_a_member_that_is_down_gets_nothing(cluster):
    async def scene():
        assert await is_closed(await cluster.dial("a", "b", post(VOTE, A, cluster.urls["a"])))

    play(cluster, scene, "ac")
    assert cluster.records() == []


@pytest.mark.parametrize("turns", range(5))
def test_a_connection_that_arrives_at_the_end_is_closed_quietly(cluster, caplog, turns):
    async def scene():
        late.connect(cluster.members["a"].proxy)
        for _ in range(turns):
            await asyncio.sleep(0)

    with socket.socket() as late:
        play(cluster, scene)
        late.settimeout(60)
        with suppress(ConnectionResetError):
            assert late.recv(1) == b""
    assert not caplog.records


def test_a_kill_is_noticed_without_any_traffic(cluster):
    async def scene():
        await cluster.post("a", "b", VOTE)
        cluster.kill("a")
        await until(lambda: cluster.records("down"))
        await cluster.start("a")
        await cluster.post("a", "b", VOTE)

    play(cluster, scene)
    assert cluster.records("up", "down")[2:] == [
        {"e": "down", "server": "a"},
        {"e": "up", "server": "a", "life": 3, "keeps_role": False},
    ]
    assert [each["life"] for each in cluster.records("send")] == [1, 3]


@pytest.mark.parametrize("ends", [("a", "b"), ("b", "a")])
def test_a_member_that_refuses_connections_lives_while_it_keeps_one(cluster, ends):
    async def scene():
        stream = await cluster.stream(*ends)
        await carry(*stream, chunk(frame(VOTE)))
        cluster.stop_listening("a")
        await asyncio.sleep(0.3)
        await cluster.start("a")
        await carry(*stream, chunk(frame(VOTE)))

    play(cluster, scene)
    assert len(cluster.records("up", "down")) == 2


def test_a_late_request_of_a_dead_process_is_not_the_next_one_s(cluster):
    async def scene():
        await cluster.post("a", "b", VOTE)
        request = post(VOTE, A, cluster.urls["a"])
        delayed, _ = await cluster.send("c", "b", request[:5])
        cluster.kill("a")
        await until(lambda: cluster.records("down"))
        await cluster.start("a")
        delayed.writer.write(request[5:])
        assert await is_closed(delayed)

    play(cluster, scene)
    assert len(cluster.records("send")) == 1


def test_a_new_id_at_an_old_address_is_a_new_server(cluster):
    async def scene():
        await cluster.post("a", "b", VOTE)
        await cluster.send("a", "b", post(VOTE, 0xA2, cluster.urls["a"]))

    play(cluster, scene)
    assert cluster.records("up")[2] == {"e": "up", "server": "a-a2", "life": 3, "voter": False}


def test_the_members_name_the_first_voters(cluster):
    for listed in cluster.lists.values():
        listed[2]["isLearner"] = True
        listed.append({"id": D, "peerURLs": [cluster.urls["d"]]})
    play(cluster, lambda: cluster.post("a", "c", message("MsgHeartbeat", to=C, term=5)))
    assert cluster.records("cluster", "up") == [
        {"e": "cluster", "voters": ["a", "b", "d"], "changes": "on_apply"},
        {"e": "up", "server": "a", "life": 1},
        {"e": "up", "server": "c", "life": 2, "voter": False},
    ]


def test_a_cluster_is_not_new_if_any_member_has_followed_a_leader(cluster):
    cluster.lists["b"][1]["clientURLs"] = [ELSEWHERE]
    play(cluster, lambda: cluster.post("a", "b", VOTE))
    assert "bootstrap" not in cluster.records("cluster")[0]


def test_a_cluster_is_not_new_if_a_member_has_run_before(cluster):
    async def scene():
        await cluster.listen("a")
        async with cluster.recording():
            await until(lambda: not cluster.members["b"].process.was_running)
            await cluster.start("b")
            await cluster.post("a", "b", VOTE)

    run_in_idle_time(scene())
    assert "bootstrap" not in cluster.records("cluster")[0]
    assert [each.get("running") for each in cluster.records("up")] == [True, None]


@pytest.mark.parametrize(
    ("alter", "reason"),
    [
        (lambda lists: lists["c"].pop(), "list different members"),
        (lambda lists: lists.update(a=None, b=None, c=None), "no member answers"),
        (lambda lists: lists["a"][2]["peerURLs"].append(ELSEWHERE), "c1 has a peer URL"),
    ],
)
def test_doubtful_voters_leave_a_gap(cluster, alter, reason):
    alter(cluster.lists)
    play(cluster, lambda: cluster.post("a", "b", VOTE))
    assert cluster.records("cluster") == [{"e": "cluster", "changes": "on_apply"}]
    assert reason in cluster.records("gap")[0]["reason"]


def test_a_minority_does_not_begin_the_recording(cluster):
    for listed in cluster.lists.values():
        listed.append({"id": D, "peerURLs": [cluster.urls["d"]]})

    async def scene():
        assert await is_closed(await cluster.dial("a", "b", post(VOTE, A, cluster.urls["a"])))
        assert cluster.records() == []
        await cluster.start("c")
        await cluster.post("a", "b", VOTE)

    play(cluster, scene, "ab")
    assert cluster.warnings == ["no message passes until a majority of the voters runs"]
    assert cluster.records("cluster")[0]["voters"] == ["a", "b", "c", "d"]
