"""The rules of terms and votes (§5.1, §5.2), in the order of time.

A request shows that its sender once was in a term, not that it still is. A handler takes effect
at some moment of its call, so it is measured against what was shown before the call began.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field

from model_check.wiretap.calls import NO_TERM, TappedCall, TappedReply, TappedRequest, TappedStart
from model_check.wiretap.checks import FirstBreaches
from model_check.wiretap.format import ServerLabel

MOST_OPEN_CALLS = 256
"""The limit for one server. Older calls are taken as never answered."""
FOR_THE_WINNER = ", after the latter has won it"
"""Ends the summary if a candidate gives up its own vote for the leader, which elects nobody."""


@dataclass(slots=True)
class ShownTerms:
    """The highest terms that a server has shown, each with its line."""

    shown: tuple[int, int] = (NO_TERM, 0)
    durable: tuple[int, int] = (NO_TERM, 0)
    """In a message that needs the term on any disk."""
    before_start: tuple[int, int] = (NO_TERM, 0)
    started: int = 0
    has_async_disk: bool = False
    before_calls: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By the line of each open call, what was shown before it."""

    def show(self, term: int, line: int, *, is_promise: bool) -> None:
        """Note a term in a message."""
        if term > self.shown[0]:
            self.shown = term, line
        if term > self.durable[0] and (is_promise or not self.has_async_disk):
            self.durable = term, line


class ElectionChecks:
    """Checks terms, votes and the right to lead."""

    def __init__(self, servers: int, breaches: FirstBreaches) -> None:
        self._servers, self._breaches = servers, breaches
        self.terms: dict[ServerLabel, ShownTerms] = defaultdict(ShownTerms)
        self.campaigns: dict[tuple[ServerLabel, int], TappedRequest] = {}
        """By server and term, the first RequestVote."""
        self._votes: dict[tuple[ServerLabel, int], tuple[TappedRequest, int]] = {}
        self._grants: dict[tuple[ServerLabel, int], dict[ServerLabel, int]] = defaultdict(dict)
        self._latest_grant: dict[ServerLabel, int] = {}

    def up(self, start: TappedStart) -> None:
        """A server starts."""
        durable = self.terms[start.server].durable
        self.terms[start.server] = ShownTerms(
            durable, durable, durable, start.line, start.has_async_disk
        )

    def send(self, request: TappedRequest) -> None:
        """A request leaves."""
        server, term, line = request.sender, request.term, request.line
        own = self.terms[server]
        if term < own.before_start[0]:
            self._fell_back(server, own.before_start, (line, f"it sends in term {term}"))
        if term > own.durable[0]:
            own.show(term, line, is_promise=True)
        if request.kind != "vote":
            if 2 * (len(self._grants[server, term]) + 1) <= self._servers:
                self._not_elected(request)
            return
        first = self.campaigns.setdefault((server, term), request)
        if first.life != request.life:
            again = line, f"it begins term {term} again"
            self._fell_back(server, (term, first.line), again)
        self._vote(server, request, line)

    def deliver(self, call: TappedCall) -> bool:
        """A call begins. Returns whether its request is certainly of a past term."""
        own = self.terms[call.request.receiver]
        own.before_calls[call.line] = own.shown
        if len(own.before_calls) > MOST_OPEN_CALLS:
            del own.before_calls[next(iter(own.before_calls))]
        return call.request.term < own.shown[0]

    def handled(self, reply: TappedReply, *, acknowledges: bool) -> None:
        """A living server replies. It ``acknowledges`` if it promises to keep entries."""
        request = reply.call.request
        server, term = request.receiver, request.term
        own = self.terms[server]
        before = own.before_calls.pop(reply.call.line, None)
        is_grant = reply.success and request.kind == "vote"
        if is_grant or acknowledges:
            if before and term < before[0]:
                self._accepted_stale(reply, before)
            if term > own.durable[0]:
                own.show(term, reply.line, is_promise=True)
        if reply.term > own.durable[0]:
            own.show(reply.term, reply.line, is_promise=False)
        if is_grant:
            self._vote(server, request, reply.line)

    def returned(self, reply: TappedReply, line: int) -> None:
        """The reply to a RequestVote arrives."""
        request = reply.call.request
        if reply.success:
            self._grants[request.sender, request.term].setdefault(request.receiver, line)
            self._latest_grant[request.sender] = line

    def _vote(self, server: ServerLabel, request: TappedRequest, line: int) -> None:
        first, earlier = self._votes.setdefault((server, request.term), (request, line))
        if first.sender == request.sender:
            return
        started = self.terms[server].started
        has_won = 2 * (len(self._grants[request.sender, request.term]) + 1) > self._servers
        self._breaches.add(
            "RESTART-VOTE" if started > earlier else "VOTE-ONCE",
            line,
            f"server {server} votes for {first.sender} and for {request.sender} in term "
            f"{request.term}{FOR_THE_WINNER * (has_won and first.sender == server)}",
            (earlier, f"it votes for {'itself' if first.sender == server else first.sender}"),
            (line, f"it votes for {'itself' if request.sender == server else request.sender}"),
            (started, "it restarts") if started > earlier else None,
            (first.line, "the first request"),
            (request.line, "the second request"),
        )

    def _fell_back(
        self, server: ServerLabel, shown: tuple[int, int], *now: tuple[int, str]
    ) -> None:
        self._breaches.add(
            "RESTART-TERM",
            now[0][0],
            f"server {server} was in term {shown[0]} before its restart, and now {now[0][1]}",
            (shown[1], f"it is in term {shown[0]}"),
            (self.terms[server].started, "it restarts"),
            *now,
        )

    def _accepted_stale(self, reply: TappedReply, before: tuple[int, int]) -> None:
        request = reply.call.request
        server = request.receiver
        asked = request.line, f"a request of term {request.term}"
        accepts = reply.line, f"it accepts a request of term {request.term}"
        if before[1] < self.terms[server].started:
            self._fell_back(server, before, accepts, asked)
            return
        self._breaches.add(
            "VOTE-GRANT-TERM" if request.kind == "vote" else "FOLLOWER-CURRENT-TERM",
            reply.line,
            f"server {server} has shown term {before[0]}, and then {accepts[1]}",
            (before[1], f"it is in term {before[0]}"),
            asked,
            (reply.call.line, "the request arrives after that"),
            accepts,
        )

    def _not_elected(self, request: TappedRequest) -> None:
        server, term = request.sender, request.term
        leads = request.line, f"it acts as the leader of term {term}"
        campaign, grants = self.campaigns.get((server, term)), self._grants[server, term]
        latest = self._latest_grant.get(server)
        other = (latest, "the last vote that it got is of another term") if latest else None
        if campaign is None:
            summary = f"server {server} acts as the leader of term {term}, but never stood in it"
            start = other or (self.terms[server].started, "it starts")
            self._breaches.add("APPEND-LEADER", request.line, summary, leads, start)
            return
        self._breaches.add(
            "ELECT-QUORUM",
            request.line,
            f"server {server} leads term {term} with {len(grants) + 1} of {self._servers} votes, "
            "its own included",
            leads,
            (campaign.line, "it stands for election"),
            *[(line, f"the vote of {voter} arrives") for voter, line in grants.items()][:2],
            None if latest in grants.values() else other,
        )
