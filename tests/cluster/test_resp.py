"""The Redis protocol, without sockets."""

import tracemalloc
from random import Random

import hiredis
import pytest
from hypothesis import given, settings
from hypothesis import strategies as some

from raft_ref.cluster.io.limits import ClientLimits
from raft_ref.cluster.io.resp import (
    Instruction,
    ReadByIndex,
    Replicate,
    RespConnection,
    SendAndClose,
    SendInfo,
    SendReply,
    encode_info,
)
from raft_ref.cluster.io.resp_parser import MAX_WORDS, WORD_OVERHEAD, CommandParser
from raft_ref.cluster.server.replies import Count, Done, Failed, Reply, Value
from tests.support.sizes import sized


def instruction_for(*words: bytes, version: int = 2) -> Instruction:
    (instruction,) = RespConnection(version).feed(pack(*words))
    return instruction


def pack(*words: bytes) -> bytes:
    return b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words)


def parsed(content: bytes) -> object:
    reader = hiredis.Reader()
    reader.feed(content)
    return reader.gets()


@pytest.mark.parametrize(
    ("words", "answer"),
    [
        ((b"PING",), "PONG"),
        ((b"ping", b"x"), b"x"),
        ((b"ECHO", b"x"), b"x"),
        ((b"COMMAND", b"DOCS"), []),
        ((b"CLIENT", b"SETINFO", b"LIB-NAME", b"x"), "OK"),
        ((b"CLIENT", b"GETNAME"), None),
        ((b"SELECT", b"0"), "OK"),
        ((b"HELLO",), [b"server", b"raft-ref", b"proto", 2]),
        ((b"HELLO", b"3"), {b"server": b"raft-ref", b"proto": 3}),
        ((b"HELLO", b"3", b"setname", b"x"), {b"server": b"raft-ref", b"proto": 3}),
        ((b"CONFIG", b"GET", b"appendonly"), [b"appendonly", b"yes"]),
        ((b"CONFIG", b"GET", b"other"), []),
    ],
)
def test_commands_about_the_connection_are_answered_locally(
    words: tuple[bytes, ...], answer: object
) -> None:
    instruction = instruction_for(*words)
    assert isinstance(instruction, SendReply)
    decoded = parsed(instruction.content)
    assert (
        decoded.decode() if isinstance(answer, str) and isinstance(decoded, bytes) else decoded
    ) == answer


@pytest.mark.parametrize(
    ("words", "error"),
    [
        ((b"FLUSHALL",), "ERR unknown command 'FLUSHALL'"),
        ((b"GET",), "ERR wrong number of arguments for 'get' command"),
        ((b"ECHO",), "ERR wrong number of arguments for 'echo' command"),
        ((b"SELECT", b"1"), "ERR DB index is out of range"),
        ((b"SELECT", b"2147483647"), "ERR DB index is out of range"),
        (
            (b"SELECT", b"2147483648"),
            "ERR value is out of range, value must between -2147483648 and 2147483647",
        ),
        ((b"CLIENT", b"LIST"), "ERR unknown subcommand of 'client'"),
        ((b"HELLO", b"4"), "NOPROTO unsupported protocol version"),
        ((b"HELLO", b"3", b"AUTH", b"a", b"b"), "ERR AUTH <password> called without any"),
        ((b"AUTH", b"b"), "ERR AUTH <password> called without any"),
        ((b"HELLO", b"3", b"SETNAME"), "ERR Syntax error in HELLO option 'SETNAME'"),
        ((b"CONFIG", b"SET", b"a", b"b"), "ERR unknown subcommand of 'config'"),
        ((b"SET", b"k", b"x" * 70_000), "ERR a command is at most 65536 bytes long"),
        ((b"GET", b"\0" * 12_000), "ERR a command is at most 65536 bytes long"),
        ((b"a\r\n+OK",), "ERR unknown command"),
    ],
)
def test_invalid_commands_are_refused_locally(words: tuple[bytes, ...], error: str) -> None:
    instruction = instruction_for(*words)
    assert isinstance(instruction, SendReply)
    decoded = parsed(instruction.content)
    assert isinstance(decoded, hiredis.ReplyError)
    assert str(decoded).startswith(error)
    assert instruction.content.count(b"\r\n") == 1


def test_commands_of_the_store_are_replicated() -> None:
    assert instruction_for(b"SET", b"k", b"v") == Replicate('["SET","k","v"]')
    assert instruction_for(b"INFO") == SendInfo()
    assert isinstance(instruction_for(b"QUIT"), SendAndClose)


def test_commands_may_arrive_in_pieces_or_together() -> None:
    one, other = pack(b"GET", b"k"), pack(b"PING")
    connection = RespConnection()
    instructions = [
        instruction for byte in one + other for instruction in connection.feed(bytes([byte]))
    ]
    assert instructions == list(RespConnection().feed(one + other))
    assert len(instructions) == 2


INVALID = {
    b'GET "k\r\n': "unbalanced quotes in request",
    b"GET 'k'k\r\n": "unbalanced quotes in request",
    b"GET " + b"k" * 70_000: "too big inline request",
    b"POST / HTTP/1.1\r\n\r\nSET k v\r\n": "this port is for the Redis protocol, not for HTTP",
    b"GET /k HTTP/1.0\r\n": "this port is for the Redis protocol, not for HTTP",
    b"host: localhost\r\n": "this port is for the Redis protocol, not for HTTP",
    b":1\r\n": "expected '*', got ':'",
    b"\x00": "expected '*', got '\\x00'",
    b">300000000\r\n": "expected '*', got '>'",
    b"%1\r\n*0\r\n+x\r\n": "expected '*', got '%'",
    b"*1\r\n:1\r\n": "expected '$', got ':'",
    b"*1\r\n*0\r\n": "expected '$', got '*'",
    b"*1\r\n" * 100_000: "expected '$', got '*'",
    b"*1000000000\r\n": "invalid multibulk length",
    b"*999999999999999999999\r\n": "invalid multibulk length",
    b"*%d\r\n" % (MAX_WORDS + 1): "invalid multibulk length",
    b"*+1\r\n": "invalid multibulk length",
    b"*01\r\n": "invalid multibulk length",
    b"*1_0\r\n": "invalid multibulk length",
    b"*\r\n": "invalid multibulk length",
    b"*1\n$4\r\nPING\r\n": "invalid multibulk length",
    b"*" + b"1" * 40: "too big mbulk count string",
    b"*1\r\n$1000000000\r\n": "invalid bulk length",
    b"*1\r\n$-1\r\n": "invalid bulk length",
    b"*1\r\n$x\r\n": "invalid bulk length",
    b"*1\r\n$" + b"1" * 40: "too big bulk count string",
    b"*1\r\n$4\r\nPINGPONG": "a bulk string is longer than announced",
}


@pytest.mark.parametrize("content", INVALID, ids=range(len(INVALID)))
def test_invalid_input_closes_the_connection(content: bytes) -> None:
    expected = f"-ERR Protocol error: {INVALID[content]}\r\n".encode()
    assert list(RespConnection().feed(content + pack(b"PING"))) == [SendAndClose(expected)]


@pytest.mark.parametrize(
    "announced", [b"*1000000000\r\n", b">300000000\r\n", b"*1\r\n$999999999\r\n"]
)
def test_announced_lengths_take_no_memory(announced: bytes) -> None:
    tracemalloc.start()
    list(RespConnection().feed(announced))
    _, peak = tracemalloc.get_traced_memory()
    tracemalloc.stop()
    assert peak < 100_000


@pytest.mark.expensive
def test_the_memory_of_an_unfinished_command_is_not_underestimated() -> None:
    """Many short words take much more memory than their bytes."""
    parser = CommandParser(ClientLimits())
    tracemalloc.start()
    try:
        parser.feed(b"*1000000\r\n")
        for _ in range(4):
            parser.feed(b"$2\r\nab\r\n" * 1000)
            assert parser.next_command() is None
        used, _ = tracemalloc.get_traced_memory()
    finally:
        tracemalloc.stop()
    assert parser.held >= used


def test_the_length_of_a_command_is_limited() -> None:
    limits = ClientLimits(proto_max_bulk_len=1000, client_query_buffer_limit=2000)
    most, more = pack(b"GET", b"x" * 1000), pack(b"GET", b"x" * 1001)
    assert isinstance(next(RespConnection(limits=limits).feed(most)), ReadByIndex)
    (instruction,) = RespConnection(limits=limits).feed(more)
    assert instruction == SendAndClose(b"-ERR Protocol error: invalid bulk length\r\n")
    for endless in (pack(*[b"x" * 1000] * 3), b"*1000000\r\n" + b"$0\r\n\r\n" * 400):
        (instruction,) = RespConnection(limits=limits).feed(endless)
        assert instruction == SendAndClose(
            b"-ERR Protocol error: a command of more than 2000 bytes\r\n"
        )


@pytest.mark.parametrize(
    ("line", "words"),
    [
        (b"PING\r\n", [b"PING"]),
        (b"\r\n\n \t\r\n  set  k\tv \n", [b"set", b"k", b"v"]),
        (b'SET "a b" "\\x00\\n\\"\\xg"\r\n', [b"SET", b"a b", b'\0\n"xg']),
        (b"SET 'it\\'s\\n' ''\r\n", [b"SET", b"it's\\n", b""]),
        (b"\r\n" + pack(b"ECHO", b"x"), [b"ECHO", b"x"]),
    ],
)
def test_inline_commands_are_split_as_in_redis(line: bytes, words: list[bytes]) -> None:
    for pieces in ([line], [bytes([byte]) for byte in line]):
        parser, found = CommandParser(ClientLimits()), []
        for piece in pieces:
            parser.feed(piece)
            found += iter(parser.next_command, None)
        assert (found, parser.held) == ([tuple(words)], 0)


def codes(*commands: bytes) -> list[bytes]:
    """The first words of the replies of a server that requires a password."""
    connection = RespConnection(password=b"right")
    found = connection.feed(b"".join(pack(*each.split()) for each in commands))
    return [getattr(each, "content", b"served").split()[0] for each in found]


@pytest.mark.parametrize(
    "command", [b"GET k", b"SET k v", b"INFO", b"PING", b"HELLO 3", b"MULTI", b"CONFIG GET *"]
)
def test_nothing_is_served_without_the_password(command: bytes) -> None:
    wrong = (b"AUTH wrong", b"AUTH other right", b"HELLO 3 AUTH default righ")
    assert codes(command, *wrong, command) == [b"-NOAUTH", *[b"-WRONGPASS"] * 3, b"-NOAUTH"]


@pytest.mark.parametrize(
    "command", [b"AUTH right", b"auth default right", b"HELLO 3 SETNAME x AUTH default right"]
)
def test_the_password_is_accepted_in_each_form(command: bytes) -> None:
    assert codes(command, b"SET k v")[1] == b"served"


@pytest.mark.parametrize("announced", [b"*11\r\n", b"*1\r\n$16385\r\n"])
def test_commands_are_short_without_the_password(announced: bytes) -> None:
    (refused,) = RespConnection(password=b"right").feed(announced)
    assert isinstance(refused, SendAndClose)
    assert b"unauthenticated" in refused.content
    assert list(RespConnection().feed(announced)) == []


def test_an_empty_array_is_ignored() -> None:
    assert list(RespConnection().feed(b"*0\r\n*-1\r\n" + pack(b"GET", b"k"))) == [
        ReadByIndex((b"GET", b"k"))
    ]


@pytest.mark.expensive
@given(some.lists(some.lists(some.binary(max_size=20), min_size=1, max_size=4)), some.randoms())
@settings(max_examples=settings().max_examples // sized(3, full=1))
def test_any_division_of_the_input_gives_the_same_commands(
    commands: list[list[bytes]], chance: Random
) -> None:
    content = b"".join(pack(*words) for words in commands)
    parser, found = CommandParser(ClientLimits()), []
    while content:
        cut = chance.randint(1, len(content))
        parser.feed(content[:cut])
        content = content[cut:]
        while (command := parser.next_command()) is not None:
            found.append(list(command))
    assert found == commands
    assert parser.held == 0


@given(some.binary(max_size=200), some.integers(0, 60))
def test_random_input_is_handled_or_refused(inserted: bytes, at: int) -> None:
    mutated = (PIPELINE[:at] + inserted + PIPELINE[at:], PIPELINE[:at] + inserted)
    for content in (inserted, *mutated):
        connection = RespConnection()
        assert len(list(connection.feed(content))) <= len(content)
        assert connection.held <= len(content) * WORD_OVERHEAD


PIPELINE = pack(b"SET", b"key", b"value") + pack(b"PING") + pack(b"GET", b"key")


def test_the_commands_in_a_transaction_are_discarded() -> None:
    connection = RespConnection()
    commands = [(b"multi",), (b"MULTI",), (b"SET", b"k", b"v"), (b"EXEC",), (b"GET", b"k")]
    instructions = list(connection.feed(b"".join(pack(*each) for each in commands)))
    contents = [each.content for each in instructions if isinstance(each, SendReply)]
    assert contents[0] == b"+OK\r\n"
    assert contents[1].startswith(b"-ERR MULTI")
    assert contents[2] == b"+QUEUED\r\n"
    assert contents[3].startswith(b"-EXECABORT")
    assert instructions[4:] == [ReadByIndex((b"GET", b"k"))]


def test_a_transaction_can_be_discarded_once() -> None:
    commands = [(b"MULTI",), (b"DISCARD",), (b"EXEC",), (b"DISCARD",)]
    instructions = list(RespConnection().feed(b"".join(pack(*each) for each in commands)))
    assert [each.content[:4] for each in instructions if isinstance(each, SendReply)] == [
        *(b"+OK\r", b"+OK\r", b"-ERR", b"-ERR")
    ]


@pytest.mark.parametrize("version", [2, 3])
@pytest.mark.parametrize(
    ("reply", "decoded"),
    [(Done(), "OK"), (Count(-5), -5), (Value(b"\r\n"), b"\r\n"), (Value(None), None)],
)
def test_clients_decode_replies_correctly(reply: Reply, decoded: object, version: int) -> None:
    found = parsed(RespConnection(version).encode(reply))
    assert (
        found.decode() if isinstance(decoded, str) and isinstance(found, bytes) else found
    ) == decoded


def test_an_error_is_always_one_line() -> None:
    assert RespConnection().encode(Failed("ERR", "a\r\nb")) == b"-ERR a b\r\n"
    assert RespConnection().encode(Failed("ERR\r\n+OK", "a")) == b"-ERR +OK a\r\n"


def test_info_has_a_line_for_each_fact() -> None:
    assert (
        parsed(encode_info({"id": 1, "role": "leader"})) == b"# raft-ref\r\nid:1\r\nrole:leader\r\n"
    )
