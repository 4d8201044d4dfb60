"""The client with sessions applies each write once, whichever requests and replies are lost."""

from itertools import product

import pytest

from raft_ref.cluster.io import session
from raft_ref.cluster.io.client import ClientError
from raft_ref.cluster.io.session import SessionClient
from raft_ref.cluster.server.commands import as_entry, as_text
from raft_ref.cluster.server.replies import Count, Failed, Value
from raft_ref.cluster.server.state_machine import StateMachine

FATES = ("down", "refused", "request lost", "reply lost")


class Servers:
    """One state machine behind all addresses. Each attempt has the next of some fates."""

    def __init__(self):
        self.machine, self.fates, self.asked = StateMachine(), iter(()), []

    def connect(self, address, _timeout, password):
        self.asked.append((str(address), password))
        return self

    def call(self, *words):
        fate = next(self.fates, None)
        errors = {"down": "UNREACHABLE", "refused": "TRYAGAIN", "request lost": "UNKNOWN"}
        if fate in errors:
            raise ClientError(f"{errors[fate]} {fate}")
        if fate == "evicted":
            self.machine._sessions.clear()
        encoded = tuple(each if isinstance(each, bytes) else str(each).encode() for each in words)
        (reply,) = self.machine.apply(as_entry([as_text(encoded)]))
        if fate == "reply lost":
            raise ClientError("UNKNOWN timed out")
        match reply:
            case Failed(code, reason):
                raise ClientError(f"{code} {reason}")
            case Count(found) | Value(found):
                return found
        return b"OK"

    def set_timeout(self, _timeout):
        pass

    def close(self):
        pass


@pytest.fixture
def servers(monkeypatch):
    servers = Servers()
    monkeypatch.setattr(session, "Client", servers.connect)
    monkeypatch.setattr(session, "FIRST_PAUSE", 0)
    return servers


def test_a_write_is_applied_once_after_any_three_faults(servers):
    client = SessionClient(["a:1", ("b", 2), "[::1]:3"], password="p")  # noqa: S106
    for count, fates in enumerate(product(FATES, repeat=3), start=1):
        servers.fates = iter(fates)
        assert client.incr("n") == count
    assert servers.asked[:3] == [("a:1", "p"), ("b:2", "p"), ("[::1]:3", "p")]


def test_each_command_has_a_method(servers):
    with SessionClient("a:1") as client:
        client.set("k", "v")
        assert (client.cas("k", "x", "y"), client.cas("k", "v", "w")) == (False, True)
        with pytest.raises(ClientError, match="ERR value is not an integer"):
            client.incr("k")
        assert (client.get("k"), client.delete("k", "other"), client.get("k")) == (b"w", 1, None)
    assert len(servers.asked) == 1


def test_a_dropped_session_is_replaced_only_if_the_write_was_not_applied(servers):
    client = SessionClient(["a:1"])
    client.incr("n")
    servers.fates = iter(["refused", "evicted"])
    assert client.incr("n") == 2
    servers.fates = iter(["reply lost", "evicted"])
    with pytest.raises(ClientError, match="UNKNOWN the session was dropped"):
        client.incr("n")
    assert client.incr("n") == 4


@pytest.mark.parametrize(
    ("fate", "command", "code"),
    [
        ("down", "INCR", "TRYAGAIN"),
        ("reply lost", "INCR", "UNKNOWN"),
        ("reply lost", "GET", "TRYAGAIN"),
    ],
)
def test_giving_up_tells_whether_the_command_may_be_applied(servers, fate, command, code):
    client = SessionClient(["a:1"], retry_for=0)
    client.incr("n")
    servers.fates = iter([fate])
    with pytest.raises(ClientError) as caught:
        client.call(command, "n")
    assert caught.value.code == code


@pytest.mark.parametrize("addresses", [[], ["a"], [":1"], ["a:b"]])
def test_invalid_addresses_are_refused(addresses):
    with pytest.raises(ValueError, match="address"):
        SessionClient(addresses)
