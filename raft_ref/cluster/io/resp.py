"""The Redis protocol (RESP 2 and 3), which clients speak to the replicated key-value store.

This module has no sockets: `client_connection` feeds it bytes, and carries out what it returns.

`RespConnection` turns the input of a client into instructions for the server, and replies into
bytes. Stock clients such as redis-cli and redis-py send some commands about the connection itself,
such as ``HELLO``. These are answered here, as far as stock clients need them. Commands of the
key-value store are replicated, or read by index.
"""

from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass, field
from hashlib import sha256
from hmac import compare_digest

from raft_ref.cluster.io.limits import Bytes, ClientLimits
from raft_ref.cluster.io.resp_parser import CommandParser, ProtocolError
from raft_ref.cluster.server.commands import MAX_TEXT, Words, as_text
from raft_ref.cluster.server.numbers import NO_INTEGER, as_integer
from raft_ref.cluster.server.operations import is_query
from raft_ref.cluster.server.replies import Count, Done, Items, Reply, Value
from raft_ref.cluster.server.state_machine import refusal
from raft_ref.types import Command

_LIMITS = ClientLimits()


@dataclass(frozen=True, slots=True)
class SendReply:
    """Send this reply."""

    content: bytes


@dataclass(slots=True)
class Replicate:
    """Replicate the command, and send its reply."""

    command: Command


@dataclass(slots=True)
class ReadByIndex:
    """Answer a command that only reads."""

    words: Words


@dataclass(frozen=True, slots=True)
class SendInfo:
    """Send the state of this server (see `encode_info`)."""


@dataclass(frozen=True, slots=True)
class SendAndClose:
    """Send this reply, and close the connection."""

    content: bytes


type Instruction = SendReply | Replicate | ReadByIndex | SendInfo | SendAndClose


@dataclass(slots=True)
class RespConnection:
    """The protocol state of one connection."""

    version: int = 2
    """The version of the protocol."""
    limits: ClientLimits = _LIMITS
    password: bytes | None = None
    """The password that the client must give first; None if it needs none."""
    _parser: CommandParser = field(init=False)
    _is_in_transaction: bool = False

    def __post_init__(self) -> None:
        self._parser = CommandParser(self.limits)
        self._parser.is_trusted = self.password is None

    @property
    def held(self) -> Bytes:
        """The memory taken by input that was not handled yet."""
        return self._parser.held

    def feed(self, content: bytes) -> Iterator[Instruction]:
        """The instructions for some input, one for each command; none after a `SendAndClose`.

        Commands are parsed as the iterator advances. It must be exhausted before more input is fed.
        """
        self._parser.feed(content)
        while True:
            try:
                words = self._parser.next_command()
            except ProtocolError as error:
                yield SendAndClose(_error("ERR", f"Protocol error: {error}"))
                return
            if words is None:
                return
            instruction = self._instruction(words)
            yield instruction
            if isinstance(instruction, SendAndClose):
                return

    def encode(self, reply: Reply) -> bytes:
        """Encode a reply for this client."""
        if isinstance(reply, Done):
            return b"+OK\r\n"
        if isinstance(reply, Value):
            return self._null if reply.data is None else _bulk(reply.data)
        if isinstance(reply, Count):
            return b":%d\r\n" % reply.number
        if isinstance(reply, Items):
            return b"*%d\r\n%s" % (len(reply.items), b"".join(map(self._item, reply.items)))
        return _error(reply.code, reply.reason)

    def _item(self, item: bytes | float | None) -> bytes:
        if isinstance(item, bytes):
            return b"$%d\r\n%s\r\n" % (len(item), item)
        if item is None:
            return self._null
        digits = repr(item).removesuffix(".0").encode()
        return b",%s\r\n" % digits if self.version == 3 else _bulk(digits)

    @property
    def _null(self) -> bytes:
        return b"_\r\n" if self.version == 3 else b"$-1\r\n"

    def _instruction(self, words: Words) -> Instruction:
        name = words[0].upper()
        if not self._parser.is_trusted and name not in _BEFORE_AUTHENTICATION:
            return SendReply(_error("NOAUTH", "Authentication required."))
        if self._is_in_transaction and name not in _IN_TRANSACTION:
            return SendReply(b"+QUEUED\r\n")
        handle = _CONNECTION_COMMANDS.get(name)
        return _replicate(words) if handle is None else handle(self, words)

    # --- commands about the connection -----------------------------------------------------------

    def _ping(self, words: Words) -> Instruction:
        return self._echo(words) if len(words) > 1 else SendReply(b"+PONG\r\n")

    def _echo(self, words: Words) -> Instruction:
        return SendReply(_bulk(words[1])) if len(words) == 2 else _wrong_number(words)

    def _quit(self, _words: Words) -> Instruction:
        return SendAndClose(b"+OK\r\n")

    def _auth(self, words: Words) -> Instruction:
        if len(words) not in (2, 3):
            return _wrong_number(words)
        user = words[1] if len(words) == 3 else b"default"
        return SendReply(self._authenticate(user, words[-1]) or b"+OK\r\n")

    def _authenticate(self, user: bytes, password: bytes) -> bytes | None:
        """The error for these credentials; None if they are right."""
        if self.password is None:
            return _error("ERR", "AUTH <password> called without any password configured")
        # Of digests, so that the time does not tell the length either.
        is_right = compare_digest(sha256(password).digest(), sha256(self.password).digest())
        if not is_right or user != b"default":
            return _error("WRONGPASS", "invalid username-password pair or user is disabled.")
        self._parser.is_trusted = True
        return None

    # Transactions are not supported. If only MULTI were refused, clients that send it together with
    # the commands that follow would have these applied one by one. So all commands up to EXEC are
    # discarded.

    def _multi(self, _words: Words) -> Instruction:
        if self._is_in_transaction:
            return SendReply(_error("ERR", "MULTI calls can not be nested"))
        self._is_in_transaction = True
        return SendReply(b"+OK\r\n")

    def _exec(self, _words: Words) -> Instruction:
        if not self._is_in_transaction:
            return SendReply(_error("ERR", "EXEC without MULTI"))
        self._is_in_transaction = False
        return SendReply(
            _error("EXECABORT", "transactions are not supported; no command was applied")
        )

    def _discard(self, _words: Words) -> Instruction:
        if not self._is_in_transaction:
            return SendReply(_error("ERR", "DISCARD without MULTI"))
        self._is_in_transaction = False
        return SendReply(b"+OK\r\n")

    def _info(self, _words: Words) -> Instruction:
        return SendInfo()

    def _command(self, _words: Words) -> Instruction:
        return SendReply(b"*0\r\n")

    def _client(self, words: Words) -> Instruction:
        """``CLIENT SETNAME`` and ``SETINFO`` are accepted and ignored."""
        name = words[1].upper() if len(words) > 1 else b""
        if name in (b"SETNAME", b"SETINFO"):
            return SendReply(b"+OK\r\n")
        if name == b"GETNAME":
            return SendReply(self.encode(Value(None)))
        return SendReply(_error("ERR", "unknown subcommand of 'client'"))

    def _config(self, words: Words) -> Instruction:
        """``CONFIG GET`` has the settings that redis-benchmark asks for."""
        if len(words) < 3 or words[1].upper() != b"GET":
            return SendReply(_error("ERR", "unknown subcommand of 'config'"))
        names = [name for name in _CONFIG if name in words[2:] or b"*" in words[2:]]
        return SendReply(self._map({name: _bulk(_CONFIG[name]) for name in names}))

    def _select(self, words: Words) -> Instruction:
        if len(words) != 2:
            return _wrong_number(words)
        if (index := as_integer(words[1])) is None:
            return SendReply(self.encode(NO_INTEGER))
        if not -(2**31) <= index < 2**31:
            bounds = f"value must between {-(2**31)} and {2**31 - 1}"  # as Redis words it
            return SendReply(_error("ERR", f"value is out of range, {bounds}"))
        if index == 0:
            return SendReply(b"+OK\r\n")
        return SendReply(_error("ERR", "DB index is out of range"))

    def _hello(self, words: Words) -> Instruction:
        if len(words) > 1 and as_integer(words[1]) is None:
            return SendReply(_error("ERR", "Protocol version is not an integer or out of range"))
        if len(words) > 1 and words[1] not in (b"2", b"3"):
            return SendReply(_error("NOPROTO", "unsupported protocol version"))
        options = words[2:]
        credentials = None
        while options:
            name = options[0].upper()
            if name == b"AUTH" and len(options) >= 3:
                credentials = options[1:3]
                options = options[3:]
            elif name == b"SETNAME" and len(options) >= 2:
                options = options[2:]
            else:
                shown = options[0][:40].decode(errors="replace")
                return SendReply(_error("ERR", f"Syntax error in HELLO option {shown!r}"))
        if credentials is not None and (refused := self._authenticate(*credentials)):
            return SendReply(refused)
        if not self._parser.is_trusted:
            return SendReply(_error("NOAUTH", "HELLO needs AUTH, before it or as its option"))
        self.version = int(words[1]) if len(words) > 1 else self.version
        about = {b"server": _bulk(b"raft-ref"), b"proto": b":%d\r\n" % self.version}
        return SendReply(self._map(about))

    def _map(self, encoded: Mapping[bytes, bytes]) -> bytes:
        count = len(encoded)
        opening = b"%%%d\r\n" % count if self.version == 3 else b"*%d\r\n" % (2 * count)
        return opening + b"".join(_bulk(name) + value for name, value in encoded.items())


_CONNECTION_COMMANDS: Mapping[bytes, Callable[[RespConnection, Words], Instruction]] = {
    b"PING": RespConnection._ping,
    b"ECHO": RespConnection._echo,
    b"QUIT": RespConnection._quit,
    b"MULTI": RespConnection._multi,
    b"EXEC": RespConnection._exec,
    b"DISCARD": RespConnection._discard,
    b"INFO": RespConnection._info,
    b"COMMAND": RespConnection._command,
    b"CLIENT": RespConnection._client,
    b"SELECT": RespConnection._select,
    b"HELLO": RespConnection._hello,
    b"AUTH": RespConnection._auth,
    b"CONFIG": RespConnection._config,
}

_CONFIG = {b"save": b"", b"appendonly": b"yes", b"appendfsync": b"always", b"databases": b"1"}
"""The settings of Redis that are nearest to what a server does."""

_BEFORE_AUTHENTICATION = frozenset({b"AUTH", b"HELLO", b"QUIT"})

_IN_TRANSACTION = frozenset({b"MULTI", b"EXEC", b"DISCARD", b"QUIT"})
"""The commands that are handled, not queued, between MULTI and EXEC."""


def encode_info(facts: Mapping[str, object]) -> bytes:
    """The reply to ``INFO``: a line for each fact."""
    lines = ["# raft-ref", *(f"{name}:{value}" for name, value in facts.items()), ""]
    return _bulk("\r\n".join(lines).encode())


def _replicate(words: Words) -> Instruction:
    if len(words) == 2 and words[0] == b"GET" and len(words[1]) < MAX_TEXT // 8:
        return ReadByIndex(words)  # it is short enough: JSON makes a byte at most six
    refused = refusal(words)
    if refused is not None:
        return SendReply(_error(refused.code, refused.reason))
    text = as_text(words)
    if len(text.encode()) > MAX_TEXT:
        return SendReply(_error("ERR", f"a command is at most {MAX_TEXT} bytes long, as JSON"))
    return ReadByIndex(words) if is_query(words[0]) else Replicate(text)


def _wrong_number(words: Words) -> Instruction:
    name = words[0].decode(errors="replace").lower()
    return SendReply(_error("ERR", f"wrong number of arguments for '{name}' command"))


def _bulk(data: bytes) -> bytes:
    return b"$%d\r\n%s\r\n" % (len(data), data)


def _error(code: str, reason: str) -> bytes:
    return f"-{' '.join(f'{code} {reason}'.split())}\r\n".encode()
