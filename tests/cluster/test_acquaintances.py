"""Servers notice a member that has lost its data."""

from dataclasses import replace

import pytest

from raft_ref.cluster.io.acquaintances import Acquaintances
from raft_ref.cluster.io.admin_protocol import decode_request
from raft_ref.cluster.io.handshake import (
    Accepting,
    Connecting,
    Introduction,
    Refused,
    Stage,
    refusal,
)
from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.frames import Malformed
from raft_ref.cluster.server.storage import Identity
from tests.cluster.test_handshake import SECRET, certified, meet

OWN = Identity(1, "c", (1, 2, 3))
RUN = ServerRun(directory=7, epoch=5, token=9)


def others():
    announced = {1: None, 2: None, 3: None, 4: "192.0.2.4:4"}
    return Acquaintances(
        OWN, {1: Address("::1", 1)}, stage=Stage.ESTABLISHED, recorded={2: RUN}, announced=announced
    )


def connect(
    known,
    peer=2,
    run=RUN,
    *,
    founders=OWN.members,
    is_connected=False,
    past=(RUN,),
):
    """A whole handshake."""
    said = Introduction(run, Stage.ESTABLISHED, "0.0.0.0:9")
    identity = Identity(peer, "c", founders)

    def admit(source, said):
        known.admit(source, said, "192.0.2.9", is_connected)

    accepting = Accepting(OWN, SECRET, certified, known.stage, admit, known.last_run)
    return meet(Connecting(identity, 1, SECRET, said, has_had=past.__contains__), accepting)


@pytest.mark.parametrize(
    ("run", "problem"),
    [
        (ServerRun(8, 9, 1), "has run with another data directory"),
        (ServerRun(7, 4, 1), "an older copy"),
        (ServerRun(7, 5, 1), "an older copy"),
    ],
)
def test_a_member_that_has_lost_data_must_stop(run, problem):
    with pytest.raises(Refused, match=problem) as caught:
        connect(others(), run=run)
    assert caught.value.verdict == "lost"


def test_an_older_copy_is_refused_after_any_number_of_starts():
    with pytest.raises(Refused, match="an older copy") as caught:
        connect(others(), run=ServerRun(7, 10**6, 1), past=())
    assert caught.value.verdict == "lost"


def test_a_server_knows_its_runs_and_trusts_those_of_earlier_releases():
    pasts = ({5: 9, 6: 1}, {6: 1}, {5: 8, 6: 1}, {4: 9, 6: 1})
    found = [replace(others(), own_runs=each).has_had(RUN) for each in pasts]
    assert found == [True, True, False, False]


def test_later_runs_are_recorded_but_only_of_members():
    known, later = others(), ServerRun(7, 6, 1)
    assert [connect(known), connect(known, run=later)] == [2, 2]
    assert [connect(known, 9, run) for run in (RUN, ServerRun(8, 1, 1))] == [9, 9]
    assert known.to_record() == {2: later}


def test_a_second_process_is_refused_while_the_first_is_connected():
    with pytest.raises(Refused, match="still connected from another process") as caught:
        connect(others(), run=ServerRun(7, 6, 1), is_connected=True)
    assert caught.value.verdict is None
    assert connect(others(), is_connected=True) == 2


def test_a_removed_server_and_one_that_did_not_join_must_stop():
    known = replace(others(), removed={3})
    for arguments, verdict in (
        ({"peer": 3}, "removed"),
        ({"peer": 4, "founders": (1, 4)}, "unjoined"),
    ):
        with pytest.raises(Refused) as caught:
            connect(known, **arguments)
        assert caught.value.verdict == verdict


def test_only_a_peer_with_the_secret_can_stop_a_server():
    with pytest.raises(Refused) as caught:
        Connecting(OWN, 2, SECRET).receive(refusal("go", "removed"))
    assert caught.value.verdict is None


def test_an_address_is_that_of_the_settings_or_the_log_or_the_introduction():
    known = others()
    for peer in (3, 4):
        connect(known, peer)
    assert [str(known.address_of(peer)) for peer in (1, 4, 3, 2)] == [
        *("[::1]:1", "192.0.2.4:4", "192.0.2.9:9", "None")
    ]


def test_an_operator_needs_the_secret():
    accepting = Accepting(OWN, SECRET, certified)
    with pytest.raises(Malformed, match="a different secret"):
        meet(Connecting(OWN, 1, b"another", is_operator=True), accepting)
    with pytest.raises(Malformed):
        accepting.receive(b'{"type":"remove","server":2}')
    assert not accepting.is_operator
    meet(
        Connecting(OWN, 1, SECRET, is_operator=True), accepting := Accepting(OWN, SECRET, certified)
    )
    assert accepting.is_operator


@pytest.mark.parametrize(
    "content",
    [
        *(b"", b"[" * 1000, b'{"type":"erase"}', b'{"type":"remove","server":-1}'),
        b'{"type":"add","server":4,"address":"%s"}' % (b"x" * 101),
    ],
)
def test_invalid_orders_are_malformed(content):
    with pytest.raises(Malformed):
        decode_request(content)
