"""A server holds what it acknowledges, and keeps it (§5.3, §5.4.1).

Terms order what time does not: what a server accepted in one term precedes its votes and
candidacies in later ones. So each server is followed in the order of its terms, with the last entry
that it must have. An acknowledgement raises that. A newer leader lowers it to what the two are
known to share, since the rest may be dropped.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.wiretap.calls import NO_TERM, EntryPlace, TappedCall, TappedReply, TappedRequest
from model_check.wiretap.checks import Citation, FirstBreaches
from model_check.wiretap.commits import CommitChecks
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.origins import WireOrigins

_MOST_CITATIONS = 5


class PromisedEntry(NamedTuple):
    """An entry that a server must have, and the lines that show it."""

    position: EntryPlace
    citations: tuple[Citation, ...]


class CastVote(NamedTuple):
    """A vote, with the voter's last start, snapshot and accepted AppendEntries before it."""

    request: TappedRequest
    line: int
    started: int
    snapshot: TappedCall | None
    accepted: TappedReply | None


@dataclass(slots=True)
class TermPledges:
    """The acts of one server in one term."""

    met_leader: int | None = None
    """The line of the first delivery of a leader's request."""
    met_stranger: bool = False
    """Whether such a request came from a log that the tree does not have."""
    acknowledged: dict[bool, tuple[int, int, int, int]] = field(default_factory=dict)
    """By whether the request had entries: the highest index, its term, and the two lines."""
    votes: dict[tuple[ServerLabel, int, int], CastVote] = field(default_factory=dict)
    """By candidate and the end of its log, the first."""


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
    started: int = 0
    snapshot: TappedCall | None = None
    """The last one that has reached it."""
    accepted: TappedReply | None = None
    """Its last success."""


class PromiseChecks:
    """Checks acknowledgements, and the votes that follow them."""

    def __init__(
        self, origins: WireOrigins, tree: EntryTree, commits: CommitChecks, breaches: FirstBreaches
    ) -> None:
        self._origins, self._tree, self._commits, self._breaches = origins, tree, commits, breaches
        self.servers: dict[ServerLabel, ServerPledges] = defaultdict(ServerPledges)
        self._checks_heartbeats = False
        self.unchecked_heartbeat: TappedReply | None = None
        self.refused_again: tuple[int, ...] = ()
        """The lines of an acknowledgement, and of a later refusal of the same entry."""
        self._loss: tuple[str, int, str, list[Citation | None]] | None = None

    def vote(self, server: ServerLabel, request: TappedRequest, line: int) -> None:
        """A server votes for the sender of ``request``, which may be itself."""
        key = request.sender, request.index, request.index_term
        own = self.servers[server]
        vote = CastVote(request, line, own.started, own.snapshot, own.accepted)
        own.terms[request.term].votes.setdefault(key, vote)

    def deliver(self, call: TappedCall, *, is_stale: bool) -> None:
        """A leader's request arrives."""
        request = call.request
        own, is_known = self.servers[request.receiver], self._tree.is_of_leader(request)
        if not is_stale:
            pledges = own.terms[request.term]
            pledges.met_leader = pledges.met_leader or call.line
            pledges.met_stranger |= not is_known
        own.unfounded = 0 if self._has_reached(own, request) else call.line
        if request.kind == "snapshot":
            own.snapshot = call
        if request.snapshot_index is not None or not is_known:
            own.covered = max(own.covered, self._commits.reach(request))
        elif request.runs:
            if request.end > own.offered.get(request.end_term, NO_TERM):
                own.offered[request.end_term] = request.end
            if request.index_term != request.end_term:
                for term, run in self._tree.leaders[request.term].runs.items():
                    if request.index < run.high and term < request.end_term:
                        own.offered[term] = max(own.offered.get(term, NO_TERM), run.high)

    def handled(self, reply: TappedReply) -> bool:
        """A living server answers an AppendEntries. Returns whether it acknowledges an entry."""
        request, origins = reply.call.request, self._origins
        end, term = request.end, request.end_term
        if reply.success:
            self.servers[request.receiver].accepted = reply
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
        if self._tree.is_of_leader(request) and self._holds_previous(reply):
            best = self.servers[request.receiver].terms[request.term].acknowledged
            has_entries = bool(request.runs)
            if has_entries not in best or end > best[has_entries][0]:
                best[has_entries] = end, term, request.line, reply.line
        return True

    def finish(self) -> None:
        """Compare each vote with what its server had promised in earlier terms."""
        for server, own in self.servers.items():
            promise: PromisedEntry | None = None
            for term, pledges in sorted(own.terms.items()):
                kept = promise
                if promise and pledges.met_leader:
                    shared = self._tree.shared(promise.position, term)
                    is_known = shared and not pledges.met_stranger
                    kept = promise._replace(position=shared) if shared and is_known else None
                for vote in pledges.votes.values():
                    is_after = pledges.met_leader is not None and pledges.met_leader < vote.line
                    if due := kept if is_after else promise:
                        self._compare(server, due, vote)
                new = [] if pledges.met_stranger else self._promised(server, term, pledges)
                promise = max(
                    filter(None, [*new, kept]), key=lambda each: each.position[0], default=None
                )
        if self._loss:
            self._breaches.add(*self._loss[:3], *self._loss[3])

    def _promised(
        self, server: ServerLabel, term: int, pledges: TermPledges
    ) -> list[PromisedEntry]:
        # Some followers accept every heartbeat, and their leaders do not count on those.
        counts_heartbeats = self._checks_heartbeats and not self.unchecked_heartbeat
        found = [
            PromisedEntry(
                (index, last),
                ((asked, f"a request up to entry {index}"), (line, "it acknowledges that")),
            )
            for has_entries, (index, last, asked, line) in pledges.acknowledged.items()
            if has_entries or counts_heartbeats
        ]
        progress = self._commits.progress.get((server, term))
        if progress and progress.own_copy:
            position, line = progress.own_copy
            found.append(PromisedEntry(position, ((line, "it commits, counting its own copy"),)))
        return found

    def _has_reached(self, own: ServerPledges, request: TappedRequest) -> bool:
        return request.index <= own.offered.get(request.index_term, self._origins.empty)

    def _holds_previous(self, reply: TappedReply) -> bool:
        request = reply.call.request
        server, index, term = request.receiver, request.index, request.index_term
        own, author = self.servers[server], self._tree.leaders.get(term)
        # A request that arrived during the call may have been handled first.
        if own.unfounded != reply.call.line and self._has_reached(own, request):
            return True
        if index <= own.covered:  # the request may have brought a snapshot along
            return True
        if author is None or author.first.sender == server:
            return True
        if index <= self._commits.known[server].confirmed:
            return True
        if not request.runs:
            self.unchecked_heartbeat = self.unchecked_heartbeat or reply
            return False
        self._breaches.add(
            "FOLLOWER-PREV-MATCH",
            reply.line,
            f"server {server} accepts entries after entry {index} of term {term}, which has never "
            "reached it",
            (request.line, f"entries after index {index}"),
            (reply.line, "it accepts them"),
        )
        return False

    def _refused(self, reply: TappedReply) -> None:
        request = reply.call.request
        self._checks_heartbeats |= not request.runs
        best = self.servers[request.receiver].terms[request.term].acknowledged.get(True)
        # Requests below a snapshot may be refused, and a snapshot has only committed entries.
        is_uncommitted = request.index > self._commits.known[request.receiver].told
        if best and is_uncommitted and request.index <= best[0] and best[3] < reply.call.line:
            self.refused_again = self.refused_again or (best[3], request.line, reply.line)

    def _compare(self, server: ServerLabel, promise: PromisedEntry, vote: CastVote) -> None:
        (index, term), request, line = promise.position, vote.request, vote.line
        if (request.index_term, request.index + self._origins.last.most) >= (term, index):
            return
        since = promise.citations[-1][0]
        ends = f"a log that ends with entry {request.index} of term {request.index_term}"
        must = f"server {server} must hold entry {index} of term {term}, but in term {request.term}"
        proof = [
            *promise.citations,
            (vote.started, "it restarts") if vote.started > since else None,
        ]
        if request.sender != server:
            proof += (request.line, ends), (line, "it grants its vote")
            self._breaches.add("VOTE-UP-TO-DATE", line, f"{must} it votes for {ends}", *proof)
            return
        # The wire does not show the step that lost the entry, so the rule is that of the likeliest.
        rule = "RESTART-LOG" if vote.started > since else "FOLLOWER-SPLICE-CONFLICT"
        if vote.snapshot and (vote.snapshot.line > since or vote.snapshot.request.index >= index):
            rule = "SNAPSHOT-KEEPS"
            proof.append((vote.snapshot.request.line, "a snapshot, which reaches it"))
        if self._loss is None or line < self._loss[1]:
            proof.append((line, f"it asks for votes with {ends}"))
            late = vote.accepted.call.request if vote.accepted else None
            is_cut_there = late and (late.end, late.end_term) == (request.index, request.index_term)
            is_since = vote.accepted and vote.accepted.line > since
            if late and is_cut_there and is_since and sum(map(bool, proof)) < _MOST_CITATIONS:
                remark = f"a request up to entry {late.end}, the last that server {server} accepts"
                proof.append((late.line, remark))
            self._loss = rule, line, f"{must} it asks for votes with {ends}", proof
