"""The replicated state machine: a key-value store, and the sessions of its clients.

Every server applies the same commands in the same order and must reach the same state. So the
result of a command depends only on the commands before it, never on time or randomness.

The commands of the store are in `operations`. ``RAFT.SESSION`` opens a session and returns its
number, and ``RAFT.CALL session sequence command`` applies a command exactly once.

**Sessions** (dissertation §6.3). A client that gets no reply may send its command again, and the
command may then be applied twice. In a session it is applied once: the client numbers its calls,
and a call with the same number as the last one gets the reply of the last one. A session belongs to
one client, which has one call at a time and gives each a higher number than the one before, from 0
on. The number of a session is the count of commands applied when it was opened, so it is never used
again.

At most `MAX_SESSIONS` are kept. When there is one more, the least recently used one is dropped. The
log determines which one that is, so all servers drop the same. A call in an unknown session is
refused: it may repeat a call that was applied before the session was dropped.

The *roster* is the replicated record of the members' addresses, which *announcements* in the log
fill. It also has the version of the protocol, which decides the rules for numbers in commands.
"""

from collections import OrderedDict
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field
from zlib import crc32

from msgspec.structs import replace

from raft_ref.cluster.server.commands import InvalidCommand, Words, as_commands
from raft_ref.cluster.server.containers import KeyContent
from raft_ref.cluster.server.frames import VERSION
from raft_ref.cluster.server.numbers import as_padded_integer
from raft_ref.cluster.server.operations import (
    DONE,
    EARLIER_OPERATIONS,
    OPERATIONS,
    Store,
    StoreOperation,
)
from raft_ref.cluster.server.overlay import Overlay
from raft_ref.cluster.server.replies import Count, Done, Failed, Items, Reply, Value
from raft_ref.cluster.server.roster import PROTOCOL_ENTRY, Roster, announced
from raft_ref.types import Command

MAX_SESSIONS = 10_000
"""It must be the same on all servers, and never change: it affects the results of commands."""

SESSION = b"RAFT.SESSION"
CALL = b"RAFT.CALL"


def refusal(words: Words) -> Failed | None:
    """The error of a command that can only fail; None for one that must be replicated."""
    if not words:
        return Failed("ERR", "empty command")
    name = words[0].upper()
    count = len(words)
    if name == SESSION:
        return None if count == 1 else _arity(name)
    if name == CALL:
        return _call_refusal(words)
    operation = OPERATIONS.get(name)
    if operation is None:
        return Failed("ERR", f"unknown command {_shown(words[0])}")
    return None if count in operation.words else _arity(name)


def _call_refusal(words: Words) -> Failed | None:
    if len(words) < 4:
        return _arity(CALL)
    sequence = as_padded_integer(words[2])
    if as_padded_integer(words[1]) is None or sequence is None or sequence < 0:
        return Failed("ERR", "session and sequence must be integers, the sequence from 0 on")
    if words[3].upper() not in OPERATIONS:
        return Failed("ERR", f"{_shown(words[3])} cannot be called in a session")
    return refusal(words[3:])


@dataclass(slots=True)
class _Session:
    """The last call of a session: its number and its reply."""

    sequence: int = -1
    reply: Reply = field(default_factory=Done)


@dataclass(frozen=True, slots=True)
class MachineImage:
    """All of a state machine at one moment: the content of a snapshot."""

    store: dict[bytes, KeyContent]
    sessions: Sequence[tuple[int, int, Reply]]
    """Number, last call and its reply; the least recently used first."""
    applied: int
    digest: int
    roster: Roster


@dataclass(slots=True)
class StateMachine:
    """The state after the commands applied so far."""

    max_sessions: int = MAX_SESSIONS
    store: Store = field(default_factory=dict)
    _sessions: OrderedDict[int, _Session] = field(default_factory=OrderedDict)
    """The least recently used first."""
    digest: int = 0
    """A checksum of all entries and replies so far, to compare servers."""
    _applied: int = 0
    """The number of commands applied."""
    roster: Roster = field(default_factory=Roster)

    def freeze(self) -> MachineImage:
        """The present state. It stays as it is until `thaw`, while commands are applied."""
        frozen = self.store
        assert isinstance(frozen, dict), "one snapshot is written at a time"
        self.store = Overlay(frozen)
        sessions = [(number, each.sequence, each.reply) for number, each in self._sessions.items()]
        return MachineImage(frozen, sessions, self._applied, self.digest, self.roster)

    def thaw(self) -> None:
        """The image is no longer used."""
        if isinstance(self.store, Overlay):
            self.store = self.store.merged()

    def restore(self, image: MachineImage) -> None:
        """Replace the state by an image, which nobody else may use."""
        self.store = image.store
        self.roster = image.roster
        self._applied = image.applied
        self.digest = image.digest
        self._sessions = OrderedDict(
            (number, _Session(sequence, reply)) for number, sequence, reply in image.sessions
        )

    def apply(self, entry: Command) -> tuple[Reply, ...]:
        """Apply the commands in the next committed entry, and return their replies.

        An entry that holds neither commands nor an announcement does nothing. It must not raise an
        error: every server would fail on it, again after each restart.
        """
        try:
            commands = as_commands(entry)
        except InvalidCommand:
            if entry == PROTOCOL_ENTRY:
                self.roster = replace(self.roster, protocol=VERSION)
            elif (announcement := announced(entry)) is not None:
                self.roster = self.roster.with_announcement(announcement)
            return ()
        replies = tuple(map(self._apply, commands))
        self.digest = crc32(entry.encode(), self.digest)
        for reply in replies:
            self.digest = _checksum(reply, self.digest)
        return replies

    @property
    def _operations(self) -> Mapping[bytes, StoreOperation]:
        return OPERATIONS if self.roster.protocol == VERSION else EARLIER_OPERATIONS

    def _execute(self, words: Words) -> Reply:
        return self._operations[words[0].upper()].apply(self.store, words)

    def _apply(self, words: Words) -> Reply:
        self._applied += 1
        # The fast path: a valid command of the store, named in upper case.
        operation = self._operations.get(words[0]) if words else None
        if operation is not None and len(words) in operation.words:
            return operation.apply(self.store, words)
        refused = refusal(words)
        if refused is not None:
            return refused
        match words[0].upper():
            case b"RAFT.SESSION":
                return self._open()
            case b"RAFT.CALL":
                return self._call(int(words[1]), int(words[2]), words[3:])
            case _:
                return self._execute(words)

    def _open(self) -> Reply:
        number = self._applied
        self._sessions[number] = _Session()
        if len(self._sessions) > self.max_sessions:
            self._sessions.popitem(last=False)
        return Count(number)

    def _call(self, number: int, sequence: int, words: Words) -> Reply:
        session = self._sessions.get(number)
        if session is None:
            return Failed("NOSESSION", f"session {number} was never opened, or was dropped")
        self._sessions.move_to_end(number)
        if sequence < session.sequence:
            return Failed(
                "OLDCALL", f"call {sequence} is older than the last one, {session.sequence}"
            )
        if sequence > session.sequence:
            session.reply = self._execute(words)
            session.sequence = sequence
        return session.reply


def _checksum(reply: Reply, before: int) -> int:
    """Without a copy of the value: one entry may hold thousands of GETs of a large one."""
    if reply is DONE:
        return crc32(b"Done()", before)
    if isinstance(reply, Value) and reply.data is not None:
        return crc32(reply.data, before)
    if isinstance(reply, Items):  # for the same reason, only their number and the first one
        first = reply.items[0] if reply.items else None
        return crc32(first if isinstance(first, bytes) else b"", before ^ len(reply.items))
    return crc32(repr(reply).encode(), before)


def _arity(name: bytes) -> Failed:
    return Failed("ERR", f"wrong number of arguments for '{name.decode().lower()}' command")


def _shown(word: bytes) -> str:
    return repr(word[:40].decode(errors="replace"))
