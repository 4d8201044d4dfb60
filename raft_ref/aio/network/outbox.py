"""The one way by which a simulated server's messages leave, whether by TCP, UDP or a call.

Each transport passes `Outbox.send` the receiver, the decoded content and its own packet. The outbox
has the content described as a message of Figure 2 (`raft_ref.aio.messages`), and hands it to the
server's `Process`, which reports it to the checker. It also finds the server that an address means.
"""

from collections import Counter
from collections.abc import Callable, Hashable
from typing import Any
from zlib import crc32

from raft_ref.adapter import Json
from raft_ref.aio.errors import refuse_here
from raft_ref.aio.loop import VirtualLoop
from raft_ref.aio.messages import OTHER, VOTE, VOTE_REPLY, Message, MessageReader
from raft_ref.aio.server import Server
from raft_ref.aio.states import StateReader
from raft_ref.aio.traits import Traits

_DUPLICATE = "follows a duplicate"


class Outbox:
    """Describes a server's messages, and passes them to ``on_send``. ``tokens`` outlives it."""

    def __init__(
        self,
        server: Server,
        loop: VirtualLoop,
        traits: Traits,
        tokens: Counter[str],
        on_send: Callable[[Message], None],
    ) -> None:
        self.server = server
        self.loop = loop
        self.traits = traits
        self.member = server._member
        self.states = StateReader(server, traits, tokens)
        self.messages = MessageReader(self.states, traits)
        self.tokens = tokens
        self._on_send = on_send

    def resolve(self, name: Any) -> int:
        """The server with a number, name or address, which the running task is about to contact."""
        member = self.member
        # If the Raft names its servers by other values than integers, an integer is the kit's
        # number.
        is_number = name in member.servers and not isinstance(member.node_id(name), int)
        if (peer := int(name) if is_number else self.states.number(name)) is None:
            known = ", ".join("{}:{}".format(*member.address(each)) for each in member.servers)
            advice = "Nothing was sent. Return the Raft's own from address() or node_id(). "
            advice += f"The addresses are {known}"
            if name in member.servers:
                advice = f"Nothing was sent. Pass the Raft's own name: self.node_id({name})"
            refuse_here(f"contacts {name!r}, which is no server's address or name", advice)
        self.note_contact(peer)
        return peer

    def note_contact(self, peer: int) -> None:
        """Note that the running task works for ``peer``."""
        if task := self.loop.task:
            task.peers.add(peer)
            task.parents_peers.add(peer)

    def send(self, to: int, body: Any, packet: Json, channel: Hashable = None) -> Message:
        """Send ``packet``, whose content is ``body``."""
        message = self.messages.describe(to, body, channel)
        message.packet = packet
        if self.follows_duplicate:
            packet[_DUPLICATE] = True
        # A Raft without a votedFor shows its votes only in its messages.
        if self.traits.lacks_vote:
            self._note_vote(message)
        self._on_send(message)
        return message

    @property
    def follows_duplicate(self) -> bool:
        """Whether this server depends on a message, other than Raft's, that the network has
        delivered twice. If a write is then repeated, the Raft has not retried it."""
        return _DUPLICATE in self.tokens

    def name_copy(self, message: Message) -> None:
        """Let the receiver of a datagram or one-way call tell a retry from a duplicate."""
        if message.kind == OTHER:
            message.packet["copy"] = self.token(message)

    def note_duplicate(self, message: Message) -> None:
        """Update `follows_duplicate` for a message that arrives."""
        if copy := message.packet.get("copy"):
            self.tokens[f"received {copy}"] += 1
        if _DUPLICATE in message.packet or self.tokens[f"received {copy}"] > 1:
            self.tokens[_DUPLICATE] = 1

    def _note_vote(self, message: Message) -> None:
        term = message.fields.get("term", 0)
        last = self.states.cast_vote or (0, 0)
        if message.kind == VOTE and term > last[0]:
            self.states.cast_vote = term, self.member.id
        elif message.kind == VOTE_REPLY and message.agrees and term >= last[0]:
            self.states.cast_vote = term, message.peer

    def token(self, message: Message) -> str:
        """A new name for the call or connection that ``message`` opens. Only equal messages share
        a counter, so a run keeps its names when shortening removes other steps."""
        key = f"{self.member.id}.{message.peer}.{crc32(repr(message.fields).encode()):x}"
        self.tokens[key] += 1
        return f"{key}.{self.tokens[key]}"
