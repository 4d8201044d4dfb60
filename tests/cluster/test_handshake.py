"""Servers accept connections only from members of their cluster that know the secret."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

import msgspec
import pytest
from hypothesis import given
from hypothesis import strategies as some

from raft_ref.cluster.io.handshake import (
    MAX_HANDSHAKE,
    NONCE_SIZE,
    Accepting,
    Connecting,
    Refused,
    refusal,
)
from raft_ref.cluster.io.secret import make_secret, read_secret
from raft_ref.cluster.io.settings import SettingsError
from raft_ref.cluster.server.frames import VERSION, Malformed
from raft_ref.cluster.server.storage import Identity
from raft_ref.types import NodeId

SECRET = b"a secret"
ONE, TWO = (Identity(number, "c", (1, 2, 3)) for number in (1, 2))


def certified(_source: NodeId) -> bool:
    return True


def meet(
    connecting: Connecting,
    accepting: Accepting,
    tamper: Callable[[bytes], bytes] = lambda content: content,
) -> NodeId | None:
    """Run the handshake; returns the server that was authenticated."""
    content: bytes | None = connecting.hello
    while content is not None:
        content = connecting.receive(accepting.receive(tamper(content)))
    return accepting.source


@pytest.mark.parametrize("secret", [SECRET, None])
def test_servers_with_the_same_secret_authenticate(secret: bytes | None) -> None:
    accepting = Accepting(TWO, secret, certified)
    assert meet(Connecting(ONE, 2, secret), accepting) == 1


@pytest.mark.parametrize(
    ("of_one", "of_other", "problem"),
    [
        (b"another", SECRET, "the peer has a different secret"),
        (None, SECRET, "the peer requires a secret, and this server has none"),
        (SECRET, None, "the peer has not proved that it knows the secret"),
    ],
)
def test_servers_with_different_secrets_do_not_authenticate(
    of_one: bytes | None, of_other: bytes | None, problem: str
) -> None:
    with pytest.raises(Malformed, match=problem):
        meet(Connecting(ONE, 2, of_one), Accepting(TWO, of_other, certified))


def test_a_wrong_proof_is_refused() -> None:
    accepting = Accepting(TWO, SECRET, certified)
    accepting.receive(Connecting(ONE, 2, b"another").hello)
    with pytest.raises(Malformed, match="a different secret"):
        accepting.receive(msgspec.json.encode({"type": "proof", "proof": bytes(32)}))
    assert accepting.source is None


def test_a_proof_cannot_be_replayed() -> None:
    connecting, first = Connecting(ONE, 2, SECRET), Accepting(TWO, SECRET, certified)
    hello, proof = connecting.hello, connecting.receive(first.receive(connecting.hello))
    assert proof is not None
    again = Accepting(TWO, SECRET, certified)
    again.receive(hello)
    with pytest.raises(Malformed, match="a different secret"):
        again.receive(proof)
    assert again.source is None


def test_a_proof_cannot_be_reflected_or_relayed() -> None:
    """An intruder without the secret gets a proof from S2, and sends it back to S2."""
    two, intruder = Accepting(TWO, SECRET, certified), Connecting(ONE, 2, None)
    challenge = msgspec.json.decode(two.receive(intruder.hello))
    with pytest.raises(Malformed, match="a different secret"):
        two.receive(msgspec.json.encode({"type": "proof", "proof": challenge["proof"]}))
    other = Connecting(TWO, 1, SECRET)  # S2 connects to the intruder, who relays its hello to S2
    with pytest.raises(Refused, match="expected server 1 here, and this is server 2"):
        meet(other, Accepting(TWO, SECRET, certified))


@pytest.mark.parametrize(
    ("other", "peer", "problem"),
    [
        (replace(ONE, cluster="d"), 2, "server 1 belongs to cluster 'd', and server 2 to 'c'"),
        (
            replace(ONE, members=(1, 2)),
            2,
            r"with the servers \[1, 2\], and server 2 with \[1, 2, 3",
        ),
        (ONE, 3, "expected server 3 here, and this is server 2: correct the address of server 3"),
        (replace(ONE, server=9), 2, "no other member is server 9"),
        (TWO, 2, "no other member is server 2"),
    ],
)
def test_a_server_with_another_configuration_is_told_why(
    other: Identity, peer: NodeId, problem: str
) -> None:
    connecting, accepting = Connecting(other, peer, SECRET), Accepting(TWO, SECRET, certified)
    with pytest.raises(Refused, match=problem) as caught:
        meet(connecting, accepting)
    assert accepting.source is None
    with pytest.raises(Refused, match=problem):
        connecting.receive(refusal(str(caught.value)))


def test_the_secret_does_not_replace_the_certificate() -> None:
    with pytest.raises(Malformed, match="the certificate is not that of server 1"):
        meet(Connecting(ONE, 2, SECRET), Accepting(TWO, SECRET, lambda _source: False))


def hello(**changed: object) -> bytes:
    fields = {"type": "hello", "version": VERSION, "cluster": "c", "members": [1, 2, 3]}
    fields |= {"source": 1, "destination": 2, "nonce": bytes(NONCE_SIZE)}
    return msgspec.json.encode(fields | changed)


@pytest.mark.parametrize(
    "content",
    [
        *(b"", b"[]", b"\xff", b"[" * 100_000, b'{"type":"jump"}', b'{"type":"welcome"}'),
        *(
            hello(version=-1),
            hello(version="3"),
            hello(nonce=b""),
            hello(source="1"),
            hello(extra=1),
        ),
        msgspec.json.encode({"type": "proof", "proof": bytes(32)}),
    ],
)
def test_only_a_hello_comes_first(content: bytes) -> None:
    with pytest.raises(Malformed):
        Accepting(TWO, SECRET, certified).receive(content)


@pytest.mark.parametrize("secret", [SECRET, None])
@pytest.mark.parametrize("version", [VERSION - 1, VERSION + 1])
def test_another_version_is_refused(version: int, secret: bytes | None) -> None:
    connecting = Connecting(ONE, 2, secret)
    connecting.hello = hello(version=version)
    accepting = Accepting(TWO, secret, certified)
    expected = f"server 1 uses version {version} .* version {VERSION}: run the same release"
    with pytest.raises(Refused, match=expected) as caught:
        meet(connecting, accepting)
    assert accepting.source is None
    assert "\n" not in str(caught.value)


def test_the_reason_for_a_refusal_requires_the_secret() -> None:
    accepting = Accepting(TWO, SECRET, certified)
    accepting.receive(hello(version=2))
    with pytest.raises(Malformed, match="a different secret"):
        accepting.receive(msgspec.json.encode({"type": "proof", "proof": bytes(32)}))


@given(some.binary(max_size=300))
def test_random_input_never_authenticates(content: bytes) -> None:
    accepting, connecting = Accepting(TWO, SECRET, certified), Connecting(ONE, 2, SECRET)
    for end in (accepting, connecting):
        with pytest.raises(Malformed):
            end.receive(content)
    accepting.receive(hello())
    with pytest.raises(Malformed):
        accepting.receive(content)
    assert accepting.source is None


@given(some.data())
def test_a_modified_handshake_fails(data: some.DataObject) -> None:
    accepting = Accepting(TWO, SECRET, certified)

    def changed(content: bytes) -> bytes:
        place, bit = data.draw(some.integers(0, len(content) - 1)), data.draw(some.integers(0, 7))
        return content[:place] + bytes([content[place] ^ 1 << bit]) + content[place + 1 :]

    with pytest.raises((Malformed, Refused)):
        meet(Connecting(ONE, 2, SECRET), accepting, changed)
    assert accepting.source is None


def test_the_longest_hello_is_accepted() -> None:
    members = tuple(range(1, 101))
    large = Identity(1, "é" * 200, members)
    assert len(Connecting(large, 2, SECRET).hello) < MAX_HANDSHAKE


# --- the file ------------------------------------------------------------------------------------


def test_a_new_secret_is_random_and_private(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    make_secret(path)
    secret = read_secret(path)
    assert path.stat().st_mode & 0o777 == 0o600
    make_secret(path)
    assert read_secret(path) == secret
    make_secret(tmp_path / "other")
    assert read_secret(tmp_path / "other") != secret


def test_unusable_secrets_are_refused(tmp_path: Path) -> None:
    path = tmp_path / "secret"
    with pytest.raises(SettingsError, match=r"cannot read the secret .*: No such file"):
        read_secret(path)
    with pytest.raises(SettingsError, match="cannot write the secret"):
        make_secret(tmp_path / "nowhere" / "secret")
    path.write_text("x" * 100)
    path.chmod(0o640)
    with pytest.raises(SettingsError, match=f"can be read by others: chmod 600 {path}"):
        read_secret(path)
    path.write_text(" short \n")
    path.chmod(0o600)
    with pytest.raises(SettingsError, match="has 5 characters; it must have at least 32"):
        read_secret(path)
