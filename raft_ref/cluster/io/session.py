"""A client of a whole cluster that retries safely.

A client that gets no reply cannot know whether its command was applied. Stock Redis clients either
give up, or send it again, and then it may be applied twice. `SessionClient` sends each write as a
numbered call in a session (dissertation §6.3). So it can retry at any server until it has the
reply, and the write is applied exactly once.
"""

import os
import threading
import time
from collections.abc import Iterable
from typing import Self

from raft_ref.cluster.io.client import Client, ClientError, ReplyValue, Word
from raft_ref.cluster.io.settings import Address
from raft_ref.cluster.server.operations import is_query
from raft_ref.cluster.server.replies import NOT_DONE, UNKNOWN
from raft_ref.cluster.server.state_machine import CALL, SESSION
from raft_ref.cluster.server.timers import Seconds

FIRST_PAUSE: Seconds = 0.01
"""The pause before the first retry. It doubles up to `MAX_PAUSE`."""

MAX_PAUSE: Seconds = 0.5

_NOT_SENT = ("UNREACHABLE", NOT_DONE)


class SessionClient:
    """A client of the servers at these addresses, each ``"host:port"`` or a pair.

    It waits ``timeout`` seconds for one server, and retries a command for ``retry_for`` seconds.
    Then it raises a `ClientError` whose code is ``TRYAGAIN`` if the command was not applied, and
    ``UNKNOWN`` if it may have been. Threads may share a client, but then wait for each other.

    Raises:
        ValueError: if there is no address, or one is invalid.
    """

    def __init__(
        self,
        addresses: Iterable[str | tuple[str, int]],
        *,
        password: str | bytes | None = None,
        timeout: Seconds = 5.0,
        retry_for: Seconds = 30.0,
    ) -> None:
        self._addresses = [_address(each) for each in _several(addresses)]
        if not self._addresses:
            raise ValueError("a client needs the address of at least one server")
        self._password = password
        self._timeout = timeout
        self._retry_for = retry_for
        self._lock = threading.Lock()
        self._process = os.getpid()
        self._client: Client | None = None
        self._session: int | None = None
        self._sequence = 0
        self._may_be_applied = False
        """Whether an attempt at the present command has had no certain outcome."""

    def get(self, key: Word) -> bytes | None:
        """The value of a key; None if it does not exist."""
        found = self.call("GET", key)
        assert found is None or isinstance(found, bytes)
        return found

    def set(self, key: Word, value: Word) -> None:
        """Set the value of a key."""
        self.call("SET", key, value)

    def delete(self, *keys: Word) -> int:
        """Delete keys; returns how many existed."""
        return self._number("DEL", *keys)

    def incr(self, key: Word, amount: int = 1) -> int:
        """Add to the number at a key; returns the sum."""
        return self._number("INCRBY", key, amount)

    def cas(self, key: Word, old: Word, new: Word) -> bool:
        """Replace the value ``old`` by ``new``; False if the key has another value."""
        return self._number("CAS", key, old, new) == 1

    def call(self, name: str | bytes, *arguments: Word) -> ReplyValue:
        """Apply a command of the store exactly once, and return its reply. Raises `ClientError`."""
        with self._lock:
            if self._process != os.getpid():  # two processes must not share a session
                self._process = os.getpid()
                self._session = None
                self.close()
            end = time.monotonic() + self._retry_for
            if is_query(name.encode() if isinstance(name, str) else name):
                return self._retry((name, *arguments), end, is_write=False)
            return self._write((name, *arguments), end)

    def close(self) -> None:
        """Close the connection. A later command opens another."""
        if self._client is not None:
            self._client.close()
            self._client = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self.close()

    def _number(self, name: str, *arguments: Word) -> int:
        found = self.call(name, *arguments)
        assert isinstance(found, int)
        return found

    def _write(self, words: tuple[Word, ...], end: Seconds) -> ReplyValue:
        while True:
            if self._session is None:
                opened = self._retry((SESSION,), end, is_write=False)
                assert isinstance(opened, int)
                self._session = opened
            self._sequence += 1
            try:
                return self._retry((CALL, self._session, self._sequence, *words), end)
            except ClientError as error:
                if error.code != "NOSESSION":
                    raise
                self._session = None
                if self._may_be_applied:
                    raise ClientError(f"{UNKNOWN} the session was dropped during a retry") from None

    def _retry(self, words: tuple[Word, ...], end: Seconds, *, is_write: bool = True) -> ReplyValue:
        """Send a command to one server after another, until its outcome is certain."""
        pause = FIRST_PAUSE
        self._may_be_applied = False
        while True:
            try:
                return self._send(words, min(self._timeout, max(end - time.monotonic(), pause)))
            except ClientError as error:
                if error.code not in (*_NOT_SENT, UNKNOWN) and not _is_full(error):
                    raise
                self._may_be_applied |= is_write and error.code == UNKNOWN
                last = error
            self.close()
            self._addresses.append(self._addresses.pop(0))
            if time.monotonic() + pause >= end:
                code = UNKNOWN if self._may_be_applied else NOT_DONE
                raise ClientError(f"{code} no reply in {self._retry_for:g} s; at last: {last}")
            time.sleep(pause)
            pause = min(2 * pause, MAX_PAUSE)

    def _send(self, words: tuple[Word, ...], timeout: Seconds) -> ReplyValue:
        try:
            if self._client is None:
                self._client = Client(self._addresses[0], timeout, password=self._password)
            self._client.set_timeout(timeout)
            return self._client.call(*words)
        except ClientError:
            raise
        except BaseException:  # such as Ctrl-C: the reply must not pass for that of a later command
            self.close()
            raise


def _is_full(error: ClientError) -> bool:
    return "max number of clients" in str(error)


def _several(addresses: Iterable[str | tuple[str, int]]) -> Iterable[str | tuple[str, int]]:
    return addresses.split(",") if isinstance(addresses, str) else addresses


def _address(given: str | tuple[str, int]) -> Address:
    if not isinstance(given, str):
        return Address(*given)
    host, _, port = given.strip().rpartition(":")
    if not host or not port.isdecimal():
        raise ValueError(f"an address must be host:port, not {given!r}")
    return Address(host.removeprefix("[").removesuffix("]"), int(port))
