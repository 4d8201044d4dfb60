"""Renumbers the ReadIndex messages in a *trace*, a real Raft's log of its steps, as it is read.

With these messages, a follower asks its leader at which index it may serve a read (dissertation
§6.4).

The rules need ids that rise (`raft_ref.messages.ReadIndex`). Real ones are random, or are used
again once their read has ended. So each *use* of an id gets the next number. For example, a
follower sends the id "x", retries it, and later sends "x" for a new read: the numbers are 1, 1 and
2. Each server numbers by itself, a follower in the order of sending, and a leader in the order of
arrival. The message as logged becomes the digest, which matches an arrival with its sending.

The network may duplicate the reply to use 1, so that it seems to answer use 2.
`ReadRequests.copies` finds such arrivals at the end: the reply arrived for more uses than it was
sent.
"""

import re
from collections import Counter, defaultdict
from collections.abc import Callable
from functools import lru_cache
from typing import Annotated, NamedTuple

import msgspec
from msgspec import UNSET, Meta, UnsetType

from model_check.encoding.decoding import AdapterProtocolError, decode_strictly
from model_check.encoding.parts import MOST
from model_check.encoding.values import Natural, ProtocolPart
from model_check.inputs.loggers import plain
from model_check.trace.native.lines import AnyStepLine, ObservedMessagePart, ReceiveLine, SendLine
from model_check.trace.native.parts import Parts
from model_check.trace.spilling import SpillingDict
from model_check.trace.steps import Cause, MessageArrival, MessageSent, Place
from raft_ref import NodeId, ReadIndex, ReadIndexReply, ReadRequest, Restart
from raft_ref.tracing import kind_name
from raft_ref.types import ReadId, ReadRequestId

_KIND = re.compile(r"(?:msg)?readindex(?:request|req|args|(reply|response|resp|result))?")


class _ReadFields(ProtocolPart, frozen=True, kw_only=True):
    term: Annotated[int, Meta(ge=0, le=MOST)]
    id: int | str
    index: Natural | UnsetType = UNSET
    """The read index in a reply; unset in a request."""


_FIELDS = msgspec.json.Decoder(_ReadFields)


class _Use(NamedTuple):
    """One use of a read's id at one server. An id may be used again once its read has ended."""

    number: ReadRequestId
    since: int
    """At a follower: how many reads had begun when the id got this number. At a leader: the
    follower's own number for this use, or 0 if that is not known."""


class _Copy(NamedTuple):
    """A reply that arrives for a new use of its id, after it has arrived for an earlier use."""

    place: Place
    key: tuple[NodeId, NodeId, str]
    uses: int
    earlier: ReadRequestId


@lru_cache(maxsize=1024)
def _is_reply(kind: str) -> bool | None:
    """Return True for the reply's kind, False for the request's kind, and otherwise None."""
    found = _KIND.fullmatch(plain(kind[:100]))
    return None if found is None else found[1] is not None


class ReadRequests:
    """The requests of one trace. The lines of each server must come in their order."""

    def __init__(self, parts: Parts, has_all_sends: Callable[[NodeId], bool]) -> None:
        self._parts = parts
        self._has_all_sends = has_all_sends
        self._begun = Counter[NodeId]()
        self._pending: dict[NodeId, dict[ReadId, int]] = defaultdict(dict)
        """Each server's pending reads, oldest first, each with ``_begun`` at its beginning."""
        self._last = Counter[tuple[NodeId, NodeId]]()
        """The last number given, by the server that numbers and the server that asks."""
        self._uses: SpillingDict[tuple[NodeId, NodeId, int | str], _Use] = SpillingDict()
        """The current use of each id, by the same two servers and the id."""
        self._sent: SpillingDict[tuple[NodeId, NodeId, str], int] = SpillingDict()
        """How often each reply was sent, by its source, destination and digest."""
        self._arrived: SpillingDict[tuple[NodeId, NodeId, str], _Use] = SpillingDict()
        """For each reply, the last use for which it has arrived; ``since`` counts those uses."""
        self._copies: list[_Copy] = []

    def cause(self, place: Place, server: NodeId, line: AnyStepLine) -> Cause:
        """The cause of the step that a line begins, as `Parts.cause`."""
        if isinstance(line, ReceiveLine) and (found := self._arrival(place, server, line.message)):
            return found
        cause = self._parts.cause(place, server, line)
        if isinstance(cause, ReadRequest):
            self.begin(server, cause.id)
        elif isinstance(cause, Restart):
            self._pending[server].clear()
        return cause

    def begin(self, server: NodeId, read: ReadId) -> None:
        """Record that a read begins at ``server``."""
        self._begun[server] += 1
        self._pending[server].setdefault(read, self._begun[server])

    def end(self, server: NodeId, read: ReadId) -> None:
        """Record that ``server`` has answered a read, or given it up."""
        self._pending[server].pop(read, None)

    def sent(self, place: Place, server: NodeId, line: SendLine, cause: Cause) -> list[MessageSent]:
        """The message that a server sends in a step with this cause, as `Parts.sent`."""
        part = line.message
        fields = self._fields(place, part, server, part.source)
        if fields is None:
            return self._parts.sent(place, server, line, cause)
        peer = self._parts.address(place, part.destination)
        digest = repr(fields)
        if isinstance(fields.index, UnsetType):
            number = self._asked(server, fields.id)
        else:
            use = self._uses.get((server, peer, fields.id)) or self._new(server, peer, fields.id)
            number = use.number
            self._sent[server, peer, digest] = (self._sent.get((server, peer, digest)) or 0) + 1
        return [MessageSent(place, _message(server, peer, fields, number), digest)]

    def _arrival(
        self, place: Place, server: NodeId, part: ObservedMessagePart
    ) -> MessageArrival | None:
        """The message that arrives at ``server``; None if it is no such request or reply."""
        fields = self._fields(place, part, server, part.destination)
        if fields is None:
            return None
        peer = self._parts.address(place, part.source)
        digest = repr(fields)
        if isinstance(fields.index, UnsetType):
            number = self._heard(server, peer, fields.id)
        else:
            number = self._replied(server, fields.id)
            self._note_copy(place, (peer, server, digest), number)
        return MessageArrival(_message(peer, server, fields, number), digest)

    def copies(self) -> dict[Place, ReadRequestId]:
        """The arrivals that must be duplicates of an earlier reply, each with the request that it
        really answers. Such a reply arrived for more uses of its id than it was sent. Call this
        after the last line."""
        return {
            each.place: each.earlier
            for each in self._copies
            if self._has_all_sends(each.key[0]) and 0 < (self._sent.get(each.key) or 0) < each.uses
        }

    def _fields(
        self, place: Place, part: ObservedMessagePart, server: NodeId, own: int | str
    ) -> _ReadFields | None:
        """Decode a ReadIndex request or reply; None if ``part`` is neither. ``own`` is the address
        in the message that must name ``server``."""
        is_reply = _is_reply(part.kind)
        if is_reply is None or part.source == part.destination:
            return None
        try:
            fields = decode_strictly(bytes(part.fields), _FIELDS)
        except AdapterProtocolError:
            return None  # its fields may mean anything
        # Only a reply has an index, and only a request may lack a term.
        is_whole = is_reply == (fields.index is not UNSET) and (fields.term or not is_reply)
        if not is_whole or self._parts.address(place, own) != server:
            return None
        self._parts.kinds.understood.add(kind_name(ReadIndexReply if is_reply else ReadIndex))
        return fields

    def _new(self, server: NodeId, asker: NodeId, name: int | str, since: int = 0) -> _Use:
        self._last[server, asker] += 1
        use = self._uses[server, asker, name] = _Use(self._last[server, asker], since)
        return use

    def _asked(self, server: NodeId, name: int | str) -> ReadRequestId:
        """The number of a request that ``server`` sends with the id ``name``. A repeated id counts
        as a retry, unless reads are pending and all of them began after the id got its current
        number."""
        use = self._uses.get((server, server, name))
        oldest = next(iter(self._pending[server].values()), 0)
        if use is None or use.since < oldest:
            use = self._new(server, server, name, self._begun[server])
        return use.number

    def _heard(self, server: NodeId, asker: NodeId, name: int | str) -> ReadRequestId:
        """The number of a request that ``server`` receives. A repeated id counts as a duplicate,
        unless the lines so far show that ``asker`` has reused it."""
        use = self._uses.get((server, asker, name))
        own = self._uses.get((asker, asker, name))
        if use is None or (own and 0 < use.since < own.number):
            use = self._new(server, asker, name, own.number if own else 0)
        return use.number

    def _replied(self, server: NodeId, name: int | str) -> ReadRequestId:
        """The request that a reply answers; 0 if the server has certainly sent no such request."""
        if use := self._uses.get((server, server, name)):
            return use.number
        if self._last[server, server] and self._has_all_sends(server):
            return 0
        return self._new(server, server, name, self._begun[server]).number

    def _note_copy(
        self, place: Place, key: tuple[NodeId, NodeId, str], number: ReadRequestId
    ) -> None:
        last = self._arrived.get(key)
        if last is None or last.number != number:
            uses = 1 if last is None else last.since + 1
            self._arrived[key] = _Use(number, uses)
            if last is not None and (self._sent.get(key) or 0) < uses:
                self._copies.append(_Copy(place, key, uses, last.number))


def _message(
    source: NodeId, destination: NodeId, fields: _ReadFields, number: ReadRequestId
) -> ReadIndex | ReadIndexReply:
    term = max(fields.term, 1)  # etcd and raft-rs forward a request without a term
    way = {"source": source, "destination": destination, "term": term, "id": number}
    index = fields.index
    return ReadIndex(**way) if isinstance(index, UnsetType) else ReadIndexReply(**way, index=index)
