"""The handshake between two servers: mutual authentication, and a check of their configuration.

::

    connecting server                        accepting server
    Hello       version, server, cluster,
                members, destination,
                nonce                     ->
                                          <- Challenge  nonce, proof
    Proof       proof                     ->
                                          <- Welcome, or Refusal with the reason

Challenge and Proof are omitted if the servers share no secret. Then they are authenticated by their
certificates (see `tls`), or not at all, which `settings` allows only on loopback. A proof is an
HMAC-SHA256 under the secret. It covers the role (connecting or accepting), the hello, and the nonce
of the accepting server. So it is valid for one direction of one connection between two servers, and
cannot be replayed, reflected, or relayed to a third server.

The secret proves that a peer belongs to the cluster, but not which server it is: any holder can
claim to be any member. A certificate is issued for one server. The handshake authenticates the peer
when a connection is opened. It provides neither confidentiality nor integrity afterwards: an
attacker who can modify traffic can wait until it is complete, and then inject frames. Use TLS where
that is a concern.

The reason for a refusal is sent only to a peer that has authenticated itself.

The handshake is JSON, whatever the format of the frames that follow. So servers of different
versions can still report that they do not match.
"""

from __future__ import annotations

import secrets
from collections.abc import Callable
from contextlib import suppress
from hashlib import sha256
from hmac import compare_digest, digest
from typing import Annotated, TypeAlias

import msgspec
from msgspec import Meta, Struct

from raft_ref.cluster.server.frames import VERSION, Malformed
from raft_ref.cluster.server.storage import Identity
from raft_ref.types import NodeId

NONCE_SIZE = 32

MAX_HANDSHAKE = 4096
"""The longest frame of a handshake, in bytes."""

SAME_RELEASE = "run the same release of raft-ref on all servers: stop all, upgrade, and start them"
"""The remedy for servers that use different versions of the protocol."""

_Nonce = Annotated[bytes, Meta(min_length=NONCE_SIZE, max_length=NONCE_SIZE)]
_Version = Annotated[int, Meta(ge=0, lt=2**31)]
_Digest = Annotated[bytes, Meta(min_length=32, max_length=32)]


class Hello(Struct, frozen=True, tag="hello", forbid_unknown_fields=True):
    """The first frame of a connection: the identity and configuration of the connecting server."""

    version: _Version
    """The version of the frames that follow; see `frames.VERSION`."""
    cluster: str
    members: tuple[NodeId, ...]
    source: NodeId
    destination: NodeId
    nonce: _Nonce


class _AnyHello(Struct, frozen=True, tag="hello"):
    """The fields of a hello in every version."""

    version: _Version
    source: NodeId


class Challenge(Struct, frozen=True, tag="challenge", forbid_unknown_fields=True):
    """The accepting server proves that it knows the secret, and asks for proof."""

    nonce: _Nonce
    proof: _Digest


class PeerProof(Struct, frozen=True, tag="proof", forbid_unknown_fields=True):
    """The connecting server proves that it knows the secret."""

    proof: _Digest


class Welcome(Struct, frozen=True, tag="welcome", forbid_unknown_fields=True):
    """The handshake is complete; frames may follow."""


class HandshakeRefusal(Struct, frozen=True, tag="refusal", forbid_unknown_fields=True):
    """The two servers are not configured for the same cluster; the connection is closed."""

    problem: str


_Step: TypeAlias = Hello | Challenge | PeerProof | Welcome | HandshakeRefusal

_encoder = msgspec.json.Encoder()
_decoder: msgspec.json.Decoder[_Step] = msgspec.json.Decoder(_Step)
_UNREADABLE = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)


class Refused(Exception):
    """The peer is authenticated, but not configured for the same cluster as this server."""


class Connecting:
    """The state of the handshake in the connecting server."""

    def __init__(self, identity: Identity, peer: NodeId, secret: bytes | None) -> None:
        self._secret = secret
        self._is_authenticated = secret is None
        """Whether the peer is."""
        nonce = secrets.token_bytes(NONCE_SIZE)
        self.hello = _encoder.encode(
            Hello(VERSION, identity.cluster, identity.members, identity.server, peer, nonce)
        )
        """The first frame to send."""

    def receive(self, content: bytes) -> bytes | None:
        """The answer to a frame of the peer; None once the handshake is complete.

        Raises:
            Malformed: if the peer violates the protocol, or does not know the secret.
            Refused: if the peer has sent a `HandshakeRefusal`.
        """
        match _decode(content):
            case Challenge(nonce, proof):
                return self._prove(nonce, proof)
            case Welcome() if self._is_authenticated:
                return None
            case Welcome():
                raise Malformed("the peer has not proved that it knows the secret of the cluster")
            case HandshakeRefusal(problem):
                raise Refused(problem)
            case Hello() | PeerProof():
                raise Malformed("a challenge, a welcome or a refusal was expected")

    def _prove(self, nonce: bytes, proof: bytes) -> bytes:
        if self._secret is None:
            raise Malformed("the peer requires a secret, and this server has none")
        if self._is_authenticated:
            raise Malformed("a second challenge")
        if not compare_digest(proof, _proof(self._secret, b"accepting", self.hello, nonce)):
            raise Malformed("the peer has a different secret")
        self._is_authenticated = True
        return _encoder.encode(PeerProof(_proof(self._secret, b"connecting", self.hello, nonce)))


class Accepting:
    """The state of the handshake in the accepting server.

    ``is_certified`` returns whether the peer has the certificate of a given server, and always true
    without TLS.
    """

    def __init__(
        self, identity: Identity, secret: bytes | None, is_certified: Callable[[NodeId], bool]
    ) -> None:
        self._identity = identity
        self._secret = secret
        self._is_certified = is_certified
        self._nonce = secrets.token_bytes(NONCE_SIZE)
        self._hello: tuple[Hello, bytes] | None = None
        self.source: NodeId | None = None
        """The peer, once the handshake is complete; None before."""

    def receive(self, content: bytes) -> bytes:
        """The answer to a frame of the peer.

        Raises:
            Malformed: if the peer violates the protocol, or does not prove its identity.
            Refused: if it is not configured for the same cluster. Send it a `refusal`.
        """
        match _decode(content):
            case Hello() as hello if self._hello is None:
                self._hello = hello, content
                if self._secret is None:
                    return self._welcome(hello)
                proof = _proof(self._secret, b"accepting", content, self._nonce)
                return _encoder.encode(Challenge(self._nonce, proof))
            case PeerProof(proof) if self._hello is not None and self._secret is not None:
                hello, hello_content = self._hello
                if not compare_digest(
                    proof, _proof(self._secret, b"connecting", hello_content, self._nonce)
                ):
                    raise Malformed("the peer has a different secret")
                return self._welcome(hello)
            case Hello() | Challenge() | PeerProof() | Welcome() | HandshakeRefusal():
                raise Malformed("a hello was expected first, and then a proof")

    def _welcome(self, hello: Hello) -> bytes:
        this = self._identity
        if not self._is_certified(hello.source):
            raise Malformed(f"the certificate is not that of server {hello.source}")
        if hello.version != VERSION:
            raise Refused(_other_version(hello, f"server {this.server}"))
        if hello.cluster != this.cluster:
            raise Refused(
                f"server {hello.source} belongs to cluster {hello.cluster!r}, and server "
                f"{this.server} to {this.cluster!r}: correct cluster, directory or [servers] in "
                "the settings"
            )
        if hello.members != this.members:
            raise Refused(
                f"server {hello.source} is configured with the servers {list(hello.members)}, and "
                f"server {this.server} with {list(this.members)}: [servers] must be the same"
            )
        if hello.destination != this.server:
            raise Refused(
                f"server {hello.source} expected server {hello.destination} here, and this is "
                f"server {this.server}: correct the address of server {hello.destination} in "
                f"[servers] of server {hello.source}"
            )
        if hello.source not in this.members or hello.source == this.server:
            raise Refused(f"no other member is server {hello.source}: correct its id")
        self.source = hello.source
        return _encoder.encode(Welcome())


def refusal(problem: str) -> bytes:
    """A `HandshakeRefusal`, encoded."""
    return _encoder.encode(HandshakeRefusal(problem))


def _proof(secret: bytes, role: bytes, hello: bytes, nonce: bytes) -> bytes:
    return digest(secret, b"raft-ref " + role + sha256(hello).digest() + nonce, "sha256")


def _other_version(hello: Hello | _AnyHello, this: str) -> str:
    return (
        f"server {hello.source} uses version {hello.version} of the protocol between servers, and "
        f"{this} version {VERSION}: {SAME_RELEASE}"
    )


def _decode(content: bytes) -> _Step:
    try:
        return _decoder.decode(content)
    except _UNREADABLE as error:
        with suppress(*_UNREADABLE):
            hello = msgspec.json.decode(content, type=_AnyHello)
            if hello.version != VERSION:  # not `Refused`, since the peer is not authenticated
                raise Malformed(_other_version(hello, "this server")) from None
        raise Malformed(f"not a handshake: {error}") from None
