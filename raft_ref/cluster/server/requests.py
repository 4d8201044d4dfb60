"""Tracks each client's command at a Raft server until its outcome is known, or cannot be.

A client may send to any server, and leaders change, so a command may be forwarded, retried or lost.
`server` tells `Requests` what happens, and sends the replies that it returns.

A request is *waiting* until a leader is known. Then it is *forwarded* to the leader, or *appended*
if this server leads. An appended request is decided when an entry is applied at its index. If the
entry has the term in which the request was appended, it is the request, and the client gets its
reply. If not, the request is in no log and never will be (see `raft_ref.Appended`).

A client gets one of three answers: the reply, *not done*, or *outcome unknown*. "Not done" must
stay true for ever, since the client may retry. So a request that is in no log waits again, and one
that was appended or forwarded and is not decided in time is answered "unknown".

**In order.** A client may send commands without waiting for replies. If the leader changes, the
earlier ones may come back to be retried. So later ones wait until all that went to an earlier
leader are decided, or are given up as unknown.

**At most once.** A frame between servers may arrive twice, late, or out of order. So each forwarded
request has the random incarnation number of the server that forwards it, and a number that ascends
within the incarnation. A leader accepts a request only if its number is higher than all before.

A leader that restarts has forgotten these numbers. But it no longer leads the term that it led
before, and each request names the term of the leader that it is for. A server ignores requests for
terms that it had already reached when it started. It must not append them, since it may have done
so before the restart; for the same reason, it must not reject them as not appended.
"""

from collections import deque
from collections.abc import Sequence
from dataclasses import dataclass, field
from operator import attrgetter
from typing import Literal, NamedTuple

from raft_ref.cluster.server.frames import Forward, ForwardedReply, ForwardId
from raft_ref.cluster.server.replies import Reply, not_done, unknown
from raft_ref.cluster.server.timers import Seconds
from raft_ref.types import Command, Index, NodeId, Term

type RequestId = int
"""Identifies a request of a client of this server. The host chooses it."""

MAX_INCARNATIONS = 100_000
"""The number of incarnations of other servers that are remembered. Requests of further ones are
ignored: if an earlier one were forgotten instead, a request could be appended twice."""


@dataclass(frozen=True, slots=True)
class RemoteOrigin:
    """The request was forwarded by another server, for one of its clients."""

    server: NodeId
    id: ForwardId
    term: Term
    """The request is only for the leader of this term."""


type Origin = RequestId | RemoteOrigin


@dataclass(slots=True, eq=False)
class Request:
    """A command, its origin, and its progress."""

    command: Command
    origin: Origin
    deadline: Seconds
    arrival: int
    """Ascending."""
    stage: Literal["waiting", "forwarded", "appended", "closed"] = "waiting"


class ToClient(NamedTuple):
    """A reply for a client of this server."""

    request: RequestId
    reply: Reply


class ToServer(NamedTuple):
    """A reply for the server that forwarded a request."""

    server: NodeId
    reply: ForwardedReply


type RequestAnswer = ToClient | ToServer


@dataclass(slots=True)
class Requests:
    """All requests that a server has received and not closed."""

    incarnation: int
    """The incarnation number of this server."""
    term_at_start: Term
    _waiting: list[Request] = field(default_factory=list)
    _forwarded: dict[int, tuple[Request, Term]] = field(default_factory=dict)
    """By number: the request, and the term of the leader that it was forwarded to."""
    _appended: dict[Index, dict[Term, Sequence[Request]]] = field(default_factory=dict)
    _deadlines: deque[Request] = field(default_factory=deque)
    """All requests, in the order of arrival, which is also that of their deadlines."""
    _arrivals: int = 0
    _forwards: int = 0
    _applied_term: Term = 0
    _awaited_since: Seconds | None = None
    """Since when there has been a leader, and requests at earlier ones."""
    _open: int = 0
    _ended_term: Term = 0
    """The highest term whose leader has answered that it no longer leads."""
    _accepted: dict[tuple[NodeId, int], int] = field(default_factory=dict)
    """By server and incarnation: the highest number accepted."""
    answers: list[RequestAnswer] = field(default_factory=list)
    """Answers that the server has not collected yet."""

    @property
    def deadline(self) -> Seconds | None:
        """When `expire` must be called; None if no request is open."""
        while self._deadlines and self._deadlines[0].stage == "closed":
            self._deadlines.popleft()
        return self._deadlines[0].deadline if self._deadlines else None

    @property
    def open_count(self) -> int:
        """The number of requests that are not closed."""
        return self._open

    @property
    def is_idle(self) -> bool:
        """Whether no request is open, and none is awaited."""
        return not self._open and self._awaited_since is None

    def add(self, command: Command, origin: Origin, deadline: Seconds) -> None:
        """Add a request. Its deadline must not be before that of an earlier one."""
        self._arrivals += 1
        request = Request(command, origin, deadline, self._arrivals)
        self._open += 1
        self._deadlines.append(request)
        self._waiting.append(request)

    def accept_forward(
        self, source: NodeId, forward: Forward, led_term: Term | None, deadline: Seconds
    ) -> None:
        """Add a forwarded request, unless it is a repetition or for another leader.

        ``led_term`` is the term that this server leads, if any.
        """
        if forward.term <= self.term_at_start:
            return
        key = source, forward.id.incarnation
        if key not in self._accepted and len(self._accepted) >= MAX_INCARNATIONS:
            return
        if forward.id.number <= self._accepted.get(key, 0):
            return
        self._accepted[key] = forward.id.number
        if forward.term == led_term:
            self.add(forward.command, RemoteOrigin(source, forward.id, forward.term), deadline)
        else:
            self.answers.append(ToServer(source, ForwardedReply(forward.id, None)))

    def take_waiting(self, led_term: Term | None) -> list[Request]:
        """Remove and return the waiting requests; ``led_term`` as in `accept_forward`."""
        if not self._waiting:
            return []
        waiting, self._waiting = self._waiting, []
        taken = []
        for request in sorted(waiting, key=attrgetter("arrival")):
            if isinstance(request.origin, RemoteOrigin) and request.origin.term != led_term:
                self._reject(request)
            elif request.stage == "waiting":
                taken.append(request)
        return taken

    def keep_waiting(self, requests: Sequence[Request]) -> None:
        """Put these back: no leader takes them now."""
        self._waiting += requests

    def awaits_earlier_terms(self, term: Term, now: Seconds, patience: Seconds) -> bool:
        """Whether requests that went to leaders before that of ``term`` may still be decided.

        Those that are not decided within ``patience`` of the first call are closed as unknown.
        """
        # Both dicts are in the order of insertion, so their first items have the oldest terms.
        _, forwarded_in = next(iter(self._forwarded.values()), (None, term))
        appended_in = min(next(iter(self._appended.values()), (term,)))
        if min(forwarded_in, appended_in) >= term:
            self._awaited_since = None
            return False
        if self._awaited_since is None:
            self._awaited_since = now
        if now < self._awaited_since + patience:
            return True
        for request in self._deadlines:
            if request.stage in ("forwarded", "appended"):
                self._expire_one(request)
        self._forget_closed()
        self._awaited_since = None
        return False

    def may_forward(self, term: Term) -> bool:
        """Whether the leader of this term may still accept requests."""
        return term > self._ended_term

    def forward(self, request: Request, term: Term) -> Forward:
        """The frame that brings a request to the leader of this term."""
        self._forwards += 1
        request.stage = "forwarded"
        self._forwarded[self._forwards] = request, term
        return Forward(ForwardId(self.incarnation, self._forwards), term, request.command)

    def appended(self, requests: Sequence[Request], index: Index, term: Term) -> None:
        """Record that this server, as the leader, has appended an entry with these requests."""
        for request in requests:
            request.stage = "appended"
        self._appended.setdefault(index, {})[term] = requests

    def applied(self, index: Index, term: Term, replies: Sequence[Reply]) -> None:
        """Decide the requests appended at an index: the entry applied there has this term."""
        for appended_in, requests in self._appended.pop(index, {}).items():
            if appended_in != term:
                for request in requests:
                    self._reject(request)
                continue
            if len(replies) != len(requests):  # another entry at this index and term: a bug
                replies = [unknown("its entry was replaced by another")] * len(requests)
            for request, reply in zip(requests, replies, strict=True):
                self._answer(request, reply)
        if term > self._applied_term:
            self._applied_term = term
            self._reject_superseded(index, term)

    def _reject_superseded(self, index: Index, term: Term) -> None:
        """Terms never decrease along a log: no entry of an earlier term can follow this one."""
        for later in [each for each in self._appended if each > index]:
            by_term = self._appended[later]
            for earlier in [each for each in by_term if each < term]:
                for request in by_term.pop(earlier):
                    self._reject(request)
            if not by_term:
                del self._appended[later]

    def forward_answered(self, answer: ForwardedReply) -> None:
        """Handle the answer to a forwarded request. It may arrive more than once."""
        if answer.id.incarnation != self.incarnation:
            return
        if answer.id.number not in self._forwarded:
            return
        request, term = self._forwarded.pop(answer.id.number)
        # No reply means that the command is in no log: the receiver has stopped leading that term.
        if answer.reply is None:
            self._ended_term = max(self._ended_term, term)
            self._reject(request)
        else:
            self._answer(request, answer.reply)

    def expire(self, now: Seconds) -> None:
        """Close the requests whose deadline has passed."""
        while (deadline := self.deadline) is not None and deadline <= now:
            self._expire_one(self._deadlines.popleft())
            if self.deadline is None or self.deadline > now:
                self._forget_closed()

    def _expire_one(self, request: Request) -> None:
        if request.stage == "waiting":
            self._answer(request, not_done("no leader was found in time"))
        elif isinstance(request.origin, RemoteOrigin):
            self._close(request)  # the server that forwarded it has a timeout of its own
        else:
            self._answer(request, unknown(f"it was {request.stage}, and not applied in time"))

    def _reject(self, request: Request) -> None:
        """Handle a request that is in no log and never will be: retry it if its client is here."""
        if request.stage == "closed":
            return
        if isinstance(request.origin, RemoteOrigin):
            self._close(request)
            answer = ForwardedReply(request.origin.id, None)
            self.answers.append(ToServer(request.origin.server, answer))
        else:
            request.stage = "waiting"
            self._waiting.append(request)

    def _answer(self, request: Request, reply: Reply) -> None:
        if request.stage == "closed":
            return
        self._close(request)
        if isinstance(request.origin, RemoteOrigin):
            answer = ForwardedReply(request.origin.id, reply)
            self.answers.append(ToServer(request.origin.server, answer))
        else:
            self.answers.append(ToClient(request.origin, reply))

    def _close(self, request: Request) -> None:
        request.stage = "closed"
        self._open -= 1

    def _forget_closed(self) -> None:
        """Drop closed requests whose outcome may never arrive, so that they do not accumulate."""
        for number in [n for n, (each, _) in self._forwarded.items() if each.stage == "closed"]:
            del self._forwarded[number]
        for index in [i for i, by_term in self._appended.items() if _are_closed(by_term)]:
            del self._appended[index]


def _are_closed(by_term: dict[Term, Sequence[Request]]) -> bool:
    return all(request.stage == "closed" for requests in by_term.values() for request in requests)
