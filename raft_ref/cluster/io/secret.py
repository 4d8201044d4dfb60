"""Reads the two credentials of a live cluster from files that only their owner may read.

Servers prove to each other that they know the cluster's *secret* (`handshake`). Clients give the
optional *password*, as in Redis. The settings name both files. `make_secret` writes the secret of a
new cluster.
"""

import secrets
from pathlib import Path

from raft_ref.cluster.io.durable import write_durably
from raft_ref.cluster.io.settings import SettingsError

MIN_LENGTH = 32
"""In characters. 256 random bits are 43 characters in base64, and 64 in hexadecimal."""

MAX_PASSWORD = 1024
"""In bytes. It must fit into the commands that a client may send before it has given it."""


def make_secret(path: Path) -> None:
    """Write a new random secret, unless the file exists. Raises `SettingsError`."""
    try:
        if not path.exists():
            write_durably(path, secrets.token_hex(32) + "\n")
    except OSError as error:
        raise SettingsError(f"cannot write the secret {path}: {error.strerror}") from None


def read_secret(path: Path) -> bytes:
    """The secret in a file, without surrounding whitespace.

    Raises:
        SettingsError: if others can read the file, if this process cannot, or if the secret is too
            short.
    """
    secret = _read_private(path, "secret")
    if len(secret) < MIN_LENGTH:
        raise SettingsError(
            f"the secret {path} has {len(secret)} characters; it must have at least {MIN_LENGTH}"
        )
    return secret


def read_password(path: Path) -> bytes:
    """The password in a file, without surrounding whitespace.

    Raises:
        SettingsError: if others can read the file, if this process cannot, or if the password is
            empty or too long.
    """
    password = _read_private(path, "password", "; the setting names a file that holds it")
    if not 0 < len(password) <= MAX_PASSWORD:
        raise SettingsError(
            f"the password {path} has {len(password)} bytes; it must have 1 to {MAX_PASSWORD}"
        )
    return password


def _read_private(path: Path, what: str, hint: str = "") -> bytes:
    try:
        others = path.stat().st_mode & 0o077
        content = b"" if others else path.read_bytes().strip()
    except OSError as error:
        raise SettingsError(f"cannot read the {what} {path}: {error.strerror}{hint}") from None
    if others:
        raise SettingsError(f"the {what} {path} can be read by others: chmod 600 {path}")
    return content
