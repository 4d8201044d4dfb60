"""The handshake that opens each connection between two live Raft servers.

Before any Raft message flows, the two authenticate each other, and check that they belong to the
same cluster. The *founders* are that cluster's first members. A *run* identifies one start of a
server, and its *stage* says whether it has taken part in the cluster yet.

::

    connecting server                        accepting server
    Hello       version, server, cluster,
                members, destination,
                nonce                     ->
                                          <- Challenge  nonce, proof
    Proof       proof                     ->
                                          <- Invitation founders, stage, last run
    Introduction  run, stage, address,
                  the run that it follows ->
                                          <- Welcome, or Refusal with the reason

A hello of another version is refused. `acquaintances` decides on what the introduction says. An
operator begins with its own kind of hello, and answers the Invitation with its request (see
`admin_protocol`).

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

import secrets
from collections.abc import Callable
from contextlib import suppress
from enum import Enum
from hashlib import sha256
from hmac import compare_digest, digest
from typing import Annotated, Literal

import msgspec
from msgspec import Meta, Struct
from msgspec.structs import replace

from raft_ref.cluster.io.rows import ServerRun
from raft_ref.cluster.server.frames import VERSION, Malformed
from raft_ref.cluster.server.orders import AddressText, ServerNumber
from raft_ref.cluster.server.storage import Identity
from raft_ref.types import NodeId

NONCE_SIZE = 32

MAX_HANDSHAKE = 4096
"""The longest frame of a handshake, in bytes."""

SAME_RELEASE = "run the same release of raft-ref on all servers: stop all, upgrade, and start them"
"""The remedy for servers that use different versions of the protocol."""

type FinalVerdict = Literal["removed", "lost", "unjoined"]
"""Why a server must stop: it was removed, has lost data, or has founded a cluster of its own."""

_Nonce = Annotated[bytes, Meta(min_length=NONCE_SIZE, max_length=NONCE_SIZE)]
_Version = Annotated[int, Meta(ge=0, lt=2**31)]
_Digest = Annotated[bytes, Meta(min_length=32, max_length=32)]


class Stage(Enum):
    """Whether a server has taken part in its cluster. The values are those on the wire."""

    NEW = "new"
    """It is a founder, and has never left term 0. So it cannot know that its cluster exists."""
    ESTABLISHED = "upgraded"
    """It has had a term, or has joined a cluster that existed."""


class Hello(Struct, frozen=True, tag="hello", forbid_unknown_fields=True):
    """The first frame of a connection: the identity and configuration of the connecting server."""

    version: _Version
    """The version of the frames that follow; see `frames.VERSION`."""
    cluster: str
    members: tuple[NodeId, ...]
    """The founders of the cluster."""
    source: ServerNumber
    destination: NodeId
    nonce: _Nonce


class OperatorHello(Hello, frozen=True, tag="operator"):
    """The first frame of an operator, who has the settings of the server ``source``."""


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


class Invitation(
    Struct, frozen=True, tag="invitation", omit_defaults=True, forbid_unknown_fields=True
):
    """The accepting server has authenticated the other, and tells it about the cluster."""

    founders: tuple[ServerNumber, ...]
    stage: Stage
    last_run: ServerRun | None = None
    """The last run of the connecting server that it knows."""


class Introduction(
    Struct, frozen=True, tag="introduction", omit_defaults=True, forbid_unknown_fields=True
):
    """The connecting server tells about itself."""

    run: ServerRun
    stage: Stage
    address: AddressText
    """The address on which it listens."""
    follows: ServerRun | None = None
    """The run in the invitation, or else the present one; None if its directory has not had it."""


_ANONYMOUS = Introduction(ServerRun(0, 0, 0), Stage.NEW, "")


class Welcome(Struct, frozen=True, tag="welcome", forbid_unknown_fields=True):
    """The handshake is complete; frames may follow."""


class HandshakeRefusal(Struct, frozen=True, tag="refusal", omit_defaults=True):
    """The two servers are not configured for the same cluster; the connection is closed."""

    problem: str
    verdict: FinalVerdict | None = None


_Step = (
    Hello
    | OperatorHello
    | Challenge
    | PeerProof
    | Invitation
    | Introduction
    | Welcome
    | HandshakeRefusal
)

_encoder = msgspec.json.Encoder()
_decoder: msgspec.json.Decoder[_Step] = msgspec.json.Decoder(_Step)
_UNREADABLE = (msgspec.DecodeError, UnicodeDecodeError, RecursionError)


class Refused(Exception):
    """The peer is authenticated, but the two servers cannot work together."""

    def __init__(self, problem: str, verdict: FinalVerdict | None = None) -> None:
        super().__init__(problem)
        self.verdict = verdict
        """Why the connecting server must stop; None if it may try again."""


class Connecting:
    """The state of the handshake in the connecting server, or in an operator's client."""

    def __init__(
        self,
        identity: Identity,
        peer: NodeId,
        secret: bytes | None,
        introduction: Introduction = _ANONYMOUS,
        *,
        has_had: Callable[[ServerRun], bool] = lambda _: False,
        is_operator: bool = False,
    ) -> None:
        self._secret = secret
        self._introduction = None if is_operator else introduction
        self._is_authenticated = secret is None
        """Whether the peer is."""
        self.invitation: Invitation | None = None
        """None until it arrives."""
        self._has_had = has_had
        kind = OperatorHello if is_operator else Hello
        nonce = secrets.token_bytes(NONCE_SIZE)
        self.hello = _encoder.encode(
            kind(VERSION, identity.cluster, identity.members, identity.server, peer, nonce)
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
            case Welcome() | Invitation() if not self._is_authenticated:
                raise Malformed("the peer has not proved that it knows the secret of the cluster")
            case Invitation() as invitation if self.invitation is None:
                self.invitation = invitation
                return self._introduce(invitation.last_run)
            case Welcome() if self._introduction is not None:
                return None
            case HandshakeRefusal(problem, verdict):
                raise Refused(problem, verdict if self._is_authenticated else None)
            case _:
                raise Malformed("a challenge, a welcome or a refusal was expected")

    def _introduce(self, last: ServerRun | None) -> bytes | None:
        said = self._introduction
        # Vouch for the run that the peer remembers only if this directory has had it. Otherwise
        # ``follows`` stays None, by which the peer recognizes an older copy.
        if said and (last is None or self._has_had(last)):
            said = replace(said, follows=last or said.run)
        return _encoder.encode(said) if said else None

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
    without TLS. ``admit`` has the last word on a server, and may raise `Refused`.
    """

    def __init__(
        self,
        identity: Identity,
        secret: bytes | None,
        is_certified: Callable[[NodeId], bool],
        stage: Stage = Stage.NEW,
        admit: Callable[[NodeId, Introduction], None] = lambda *_: None,
        last_run: Callable[[NodeId], ServerRun | None] = lambda _: None,
    ) -> None:
        self._stage = stage
        self._admit = admit
        self._last_run = last_run
        self._invited: Hello | None = None
        self.is_operator = False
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
                    return self._invite(hello)
                proof = _proof(self._secret, b"accepting", content, self._nonce)
                return _encoder.encode(Challenge(self._nonce, proof))
            case Introduction() as said if self._invited is not None:
                return self._welcome(self._invited, said)
            case PeerProof(proof) if self._hello and self._secret and self._invited is None:
                hello, hello_content = self._hello
                if not compare_digest(
                    proof, _proof(self._secret, b"connecting", hello_content, self._nonce)
                ):
                    raise Malformed("the peer has a different secret")
                return self._invite(hello)
            case _:
                raise Malformed("a hello was expected first, then a proof, then an introduction")

    def _invite(self, hello: Hello) -> bytes:
        """The answer to a peer that has proved that it knows the secret."""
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
        if hello.destination != this.server:
            raise Refused(
                f"server {hello.source} expected server {hello.destination} here, and this is "
                f"server {this.server}: correct the address of server {hello.destination} in "
                f"[servers] of server {hello.source}"
            )
        if isinstance(hello, OperatorHello):
            self.source = hello.source
            self.is_operator = True
        else:
            self._require_founders(hello)
            self._invited = hello
        return _encoder.encode(Invitation(this.members, self._stage, self._last_run(hello.source)))

    def _require_founders(self, hello: Hello) -> None:
        this = self._identity
        if hello.members == this.members:
            return
        if self._stage is Stage.ESTABLISHED and hello.source not in this.members:
            raise Refused(
                f"server {hello.source} was started to found a cluster of the servers "
                f"{list(hello.members)}, but the cluster exists: empty its directory, and start it "
                "with the line join = true",
                "unjoined",
            )
        raise Refused(
            f"server {hello.source} is configured with the servers {list(hello.members)}, and "
            f"server {this.server} with {list(this.members)}: [servers] must be the same at the "
            "first start"
        )

    def _welcome(self, hello: Hello, said: Introduction) -> bytes:
        this = self._identity
        # A server that is no founder must have joined the running cluster.
        has_joined = said.stage is Stage.ESTABLISHED
        if hello.source == this.server or not (has_joined or hello.source in this.members):
            raise Refused(f"no other member is server {hello.source}: correct its id")
        self._admit(hello.source, said)
        self.source = hello.source
        return _encoder.encode(Welcome())


def refusal(problem: str, verdict: FinalVerdict | None = None) -> bytes:
    """A `HandshakeRefusal`, encoded."""
    return _encoder.encode(HandshakeRefusal(problem, verdict))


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
            if hello.version != VERSION:  # the peer is not authenticated
                raise Malformed(_other_version(hello, "this server")) from None
        raise Malformed(f"not a handshake: {error}") from None
