"""Mutual TLS for the connections between the servers of a live Raft cluster.

Each server has a certificate in the name ``server-ID``, such as ``server-2``, from the authority
that its settings name. `contexts` makes both ends of a connection show one. `is_certified` then
tells whether the peer is the server that it claims to be, so that no member can vote in another's
name.
"""

import ssl
from collections.abc import Iterable
from contextlib import suppress
from typing import NamedTuple, cast

from raft_ref.cluster.io.settings import Certificates, SettingsError
from raft_ref.types import NodeId


class Contexts(NamedTuple):
    """The configuration of the two ends of a connection."""

    accepting: ssl.SSLContext
    connecting: ssl.SSLContext


def contexts(certificates: Certificates) -> Contexts:
    """Contexts that require a certificate of the other end.

    Raises:
        SettingsError: if the files cannot be used.
    """
    both = Contexts(
        ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER), ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    )
    try:
        for context in both:
            context.minimum_version = ssl.TLSVersion.TLSv1_3
            context.verify_mode = ssl.CERT_REQUIRED
            context.load_cert_chain(certificates.certificate, certificates.key)
            context.load_verify_locations(certificates.authority)
    except OSError as error:  # includes ssl.SSLError
        raise SettingsError(
            f"cannot use the certificates {certificates.certificate}, {certificates.key}, "
            f"{certificates.authority}: {error}"
        ) from None
    return both


def require_valid(certificates: Certificates, server: NodeId) -> None:
    """Check that other servers will accept the certificate of this one, by a handshake with itself.

    Raises:
        SettingsError: if it is not signed by the authority, has expired, is in another name, or
        cannot
            be used at all.
    """
    both = contexts(certificates)
    to_accepting = ssl.MemoryBIO()
    to_connecting = ssl.MemoryBIO()
    accepting = both.accepting.wrap_bio(to_accepting, to_connecting, server_side=True)
    connecting = both.connecting.wrap_bio(
        to_connecting, to_accepting, server_hostname=name_of(server)
    )
    try:
        for _ in range(2):
            for end in (connecting, accepting):
                with suppress(ssl.SSLWantReadError):
                    end.do_handshake()
    except ssl.SSLError as error:
        raise SettingsError(
            f"other servers would refuse {certificates.certificate}: {problem_of(error)}"
        ) from None


def name_of(server: NodeId) -> str:
    """The name in a server's certificate."""
    return f"server-{server}"


def is_certified(connection: ssl.SSLObject, server: NodeId) -> bool:
    """Whether the other end has the certificate of this server."""
    found = connection.getpeercert() or {}
    names = cast("Iterable[tuple[str, str]]", found.get("subjectAltName", ()))
    return ("DNS", name_of(server)) in names


def is_refusal(error: OSError) -> bool:
    """Whether one end refused the certificate of the other, or the other had none."""
    return isinstance(error, ssl.SSLError) and not isinstance(error, ssl.SSLEOFError)


def problem_of(error: OSError) -> str:
    """Why a certificate was refused, in the words of OpenSSL."""
    if isinstance(error, ssl.SSLCertVerificationError):
        return error.verify_message
    reason = error.reason if isinstance(error, ssl.SSLError) else None
    return str(error) if reason is None else reason.replace("_", " ").lower()
