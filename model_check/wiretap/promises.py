"""What each server acknowledges, and what it later says of its log (§5.3, §5.4.1).

`losses` compares the two.
"""

from __future__ import annotations

from collections import defaultdict, deque
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.wiretap.calls import (
    NO_TERM,
    EntryPlace,
    TappedCall,
    TappedReply,
    TappedRequest,
    TappedStart,
)
from model_check.wiretap.checks import Citation, WireFindings
from model_check.wiretap.elections import MOST_OPEN_CALLS
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.knowledge import ClusterKnowledge
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.origins import WireOrigins


class PromisedEntry(NamedTuple):
    """An entry that a server must have, and the lines that show it."""

    position: EntryPlace
    """Its term is `NO_TERM` if that is not known."""
    citations: tuple[Citation, ...]
    set_aside: int = 0
    """The line of a request from an unknown log, which may have replaced the entry."""


class LogClaim(NamedTuple):
    """A vote, a pre-vote request or a one-way rejection, with what its server did before."""

    request: TappedRequest
    line: int
    started: int
    snapshot: TappedCall | None
    accepted: TappedReply | None
    furthest: TappedReply | None
    before_start: dict[int, list[PromisedEntry]]
    newest_term: int
    lacks: int = NO_TERM
    """For a rejection, the lowest index at which the server lacks the leader's entry."""


@dataclass(slots=True)
class TermPledges:
    """The acts of one server in one term."""

    met_leader: int = 0
    """The line of the first delivery of a leader's request that may replace entries."""
    met_stranger: int = 0
    """The same, of a request from a log that the tree does not have."""
    acknowledged: dict[bool, tuple[int, int, int, int]] = field(default_factory=dict)
    """By whether the request had entries: the highest index, its term, and the two lines."""
    votes: dict[tuple[ServerLabel, int, int], LogClaim] = field(default_factory=dict)
    """By candidate and the end of its log, the first."""
    pre_votes: dict[tuple[int, int, int], LogClaim] = field(default_factory=dict)
    """By life and the end of its log, its first request."""
    rejections: dict[int, LogClaim] = field(default_factory=dict)
    """By life, the one-way rejection of the lowest index."""


@dataclass(slots=True)
class ServerPledges:
    """The messages to one server, and its acts."""

    terms: dict[int, TermPledges] = field(default_factory=lambda: defaultdict(TermPledges))
    offered: dict[int, int] = field(default_factory=dict)
    """By the term of entries, the highest index that has reached it."""
    covered: int = NO_TERM
    """Any entry up to this index may have reached it."""
    unfounded: int = 0
    """The line of its last delivery, if the previous entry of that request had not reached it."""
    asked: deque[TappedRequest] = field(default_factory=lambda: deque(maxlen=MOST_OPEN_CALLS))
    """The last one-way requests that have reached it."""
    last_call: TappedCall | None = None
    started: int = 0
    snapshot: TappedCall | None = None
    """The last snapshot that has reached it."""
    accepted: TappedReply | None = None
    """Its last success."""
    furthest: TappedReply | None = None
    """Since its start, the success that goes furthest."""
    before_start: dict[int, list[PromisedEntry]] = field(default_factory=dict)
    """By term, the last promises of its earlier lives."""
    newest_term: int = NO_TERM
    """The highest term of a leader whose request has reached the server."""
    promised_term: int = NO_TERM

    def claim(self, request: TappedRequest, line: int) -> LogClaim:
        """What it says of its log in ``line``."""
        past = self.snapshot, self.accepted, self.furthest, self.before_start, self.newest_term
        return LogClaim(request, line, self.started, *past)


class PromiseChecks:
    """Checks acknowledgements, and collects the claims that follow them."""

    def __init__(
        self,
        origins: WireOrigins,
        tree: EntryTree,
        knowledge: ClusterKnowledge,
        past: LateStart | None,
        findings: WireFindings,
        *,
        is_one_way: bool,
    ) -> None:
        self._origins, self._tree, self._knowledge = origins, tree, knowledge
        self._past, self._findings, self._is_one_way = past, findings, is_one_way
        self.servers: dict[ServerLabel, ServerPledges] = defaultdict(ServerPledges)
        self._checks_heartbeats = False
        self.unchecked_heartbeat: tuple[TappedRequest, int] | None = None
        """The first, and the line of its reply."""
        self.refused_again: tuple[int, ...] = ()
        """The lines of an acknowledgement, and of a later refusal of the same entry."""

    def up(self, start: TappedStart) -> None:
        """A server starts."""
        server, own = start.server, self.servers[start.server]
        own.started, own.furthest = start.line, None
        own.asked.clear()
        terms = {own.promised_term, self._knowledge.known[server].led} - {NO_TERM}
        own.before_start = {it: self.promised(server, it, is_final=False) for it in terms}

    def forget(self, server: ServerLabel) -> None:
        """A new member takes the name of a server."""
        own = self.servers[server]
        own.terms.clear()
        own.snapshot, own.promised_term = None, NO_TERM
        self._knowledge.known[server].led = NO_TERM

    def vote(self, server: ServerLabel, request: TappedRequest, line: int) -> None:
        """A server votes for the sender of ``request``, which may be itself."""
        own, key = self.servers[server], (request.sender, request.index, request.index_term)
        own.terms[request.term].votes.setdefault(key, own.claim(request, line))

    def pre_vote(self, request: TappedRequest) -> None:
        """A pre-vote request leaves."""
        own, key = self.servers[request.sender], (request.life, request.index, request.index_term)
        own.terms[request.term].pre_votes.setdefault(key, own.claim(request, request.line))

    def deliver(self, call: TappedCall, *, is_stale: bool) -> None:
        """A leader's request arrives."""
        request = call.request
        own, is_known = self.servers[request.receiver], self._tree.is_of_leader(request)
        if not is_stale:
            pledges = own.terms[request.term]
            if not (pledges.met_leader and is_known) and self._may_replace(request):
                pledges.met_leader = pledges.met_leader or call.line
                pledges.met_stranger = pledges.met_stranger or call.line * (not is_known)
                own.newest_term = max(own.newest_term, request.term)
        own.unfounded = 0 if self._has_reached(own, request) else call.line
        if request.kind == "snapshot":
            own.snapshot = call
        elif self._is_one_way and request.kind == "append":
            own.asked.append(request)
            own.last_call = call
        if request.snapshot_index is not None or not is_known:
            own.covered = max(own.covered, self._knowledge.reach(request))
        elif request.runs:
            if request.end > own.offered.get(request.end_term, NO_TERM):
                own.offered[request.end_term] = request.end
            if request.index_term != request.end_term:
                self._offer_earlier_terms(own, request)

    def handled(self, reply: TappedReply) -> bool:
        """A living server answers an AppendEntries. Returns whether it acknowledges an entry."""
        request, origins = reply.call.request, self._origins
        own, end, term = self.servers[request.receiver], request.end, request.end_term
        if reply.success:
            own.accepted = reply
        if reply.term > request.term or end <= origins.empty or origins.names_no_entry(request):
            return False
        if not reply.success:
            if reply.term == request.term:
                self._refused(reply)
            return False
        if reply.match_index is not None:
            end = min(end, reply.match_index)
        if reply.next_index is not None and reply.next_index > origins.empty + 1:
            end = min(end, reply.next_index - 1)
        if not reply.is_plain or end < request.end:
            return False
        if self._tree.is_of_leader(request) and self._holds_previous(reply.call, reply.line):
            promise = end, term, request.line, reply.line
            self._promise(own, request.term, promise, has_entries=bool(request.runs))
            if own.furthest is None or end > own.furthest.call.request.end:
                own.furthest = reply
        return True

    def is_founded(self, ack: TappedRequest) -> bool:
        """Whether the server of a one-way acknowledgement can have had the previous entry."""
        own = self.servers[ack.sender]
        request = own.last_call.request if own.last_call else None
        if not (own.last_call and request and request.runs and self._tree.is_of_leader(request)):
            return True
        is_answer = (request.term, request.end) == (ack.term, ack.index)
        return not is_answer or self._holds_previous(own.last_call, ack.line)

    def acknowledges(self, ack: TappedRequest) -> None:
        """A one-way acknowledgement leaves, of an entry in the log of its term's leader."""
        log, found = self._tree.leaders.get(ack.term), self._tree.term_at(ack.term, ack.index)
        if (found or self._past) and (log is None or log.first.sender == ack.receiver):
            promise = ack.index, found[0] if found else NO_TERM, 0, ack.line
            self._promise(self.servers[ack.sender], ack.term, promise, has_entries=True)

    def rejects(self, rejection: TappedRequest) -> None:
        """A one-way rejection leaves: its server lacks the previous entry of a request."""
        own, named = self.servers[rejection.sender], (rejection.term, rejection.index)
        lowest = own.terms[rejection.term].rejections
        lacks = (
            rejection.index if rejection.hint is None else min(rejection.index, rejection.hint + 1)
        )
        if rejection.life in lowest and lowest[rejection.life].lacks <= lacks:
            return
        asked = next((it for it in reversed(own.asked) if (it.term, it.index) == named), None)
        if asked and asked.index > self._origins.empty and self._tree.is_of_leader(asked):
            lowest[rejection.life] = own.claim(asked, rejection.line)._replace(lacks=lacks)

    def promised(self, server: ServerLabel, term: int, *, is_final: bool) -> list[PromisedEntry]:
        """The entries that a server has promised in a term. Only once the wire ``is_final`` is it
        known whether heartbeats count."""
        # Some followers accept every heartbeat, and their leaders do not count on those.
        counts_heartbeats = is_final and self._checks_heartbeats and not self.unchecked_heartbeat
        pledges, found = self.servers[server].terms[term], []
        for has_entries, (index, last, asked, line) in pledges.acknowledged.items():
            request = asked, f"a request up to entry {index}"
            ack = line, f"it acknowledges entry {index}"
            if has_entries or counts_heartbeats:
                found.append(PromisedEntry((index, last), (request, ack), pledges.met_stranger))
        progress = self._knowledge.progress.get((server, term))
        if progress and progress.own_copy:
            position, line = progress.own_copy
            commits = line, "it commits, counting its own copy"
            found.append(PromisedEntry(position, (commits,), pledges.met_stranger))
        return found

    def _promise(
        self, own: ServerPledges, term: int, new: tuple[int, int, int, int], *, has_entries: bool
    ) -> None:
        best = own.terms[term].acknowledged
        old = best.get(has_entries)
        if old is None or new[0] > old[0] or (new[0] == old[0] and old[3] < own.started):
            best[has_entries] = new
        if term > own.promised_term:
            own.promised_term = term

    def _offer_earlier_terms(self, own: ServerPledges, request: TappedRequest) -> None:
        for term, run in self._tree.leaders[request.term].runs.items():
            if request.index < run.high and term < request.end_term:
                own.offered[term] = max(own.offered.get(term, NO_TERM), run.high)

    def _may_replace(self, request: TappedRequest) -> bool:
        """A request that names no entry conflicts with nothing, unless it shows an empty log."""
        if request.kind == "heartbeat":
            return False
        is_blind = request.snapshot_index is None and self._origins.names_no_entry(request)
        return not (is_blind and self._tree.last_shown(request.term))

    def _has_reached(self, own: ServerPledges, request: TappedRequest) -> bool:
        return request.index <= own.offered.get(request.index_term, self._origins.empty)

    def _holds_previous(self, call: TappedCall, line: int) -> bool:
        request, past = call.request, self._past
        server, index, term = request.receiver, request.index, request.index_term
        own, author = self.servers[server], self._tree.leaders.get(term)
        # A request that arrived during the call may have been handled first.
        if own.unfounded != call.line and self._has_reached(own, request):
            return True
        if index <= own.covered:  # the request may have brought a snapshot along
            return True
        if author is None or author.first.sender == server:
            return True
        if index <= self._knowledge.known[server].confirmed:
            return True
        may_be_older = past and not past.was_below(server, term)
        if past and may_be_older and past.excuses(request.term, index, line):
            return True
        if not request.runs:
            self.unchecked_heartbeat = self.unchecked_heartbeat or (request, line)
            return False
        self._findings.add(
            "FOLLOWER-PREV-MATCH",
            line,
            f"server {server} accepts entries after entry {index} of term {term}, which has never "
            "reached it",
            (request.line, f"entries after index {index}"),
            (line, "it accepts them"),
            key="previous-entry-never-received",
        )
        return False

    def _refused(self, reply: TappedReply) -> None:
        request = reply.call.request
        self._checks_heartbeats |= not request.runs
        best = self.servers[request.receiver].terms[request.term].acknowledged.get(True)
        # Requests below a snapshot may be refused, and a snapshot has only committed entries.
        is_uncommitted = request.index > self._knowledge.known[request.receiver].told
        if best and is_uncommitted and request.index <= best[0] and best[3] < reply.call.line:
            self.refused_again = self.refused_again or (best[3], request.line, reply.line)
