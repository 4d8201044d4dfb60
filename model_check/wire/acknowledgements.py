"""Collects what each Raft server acknowledges, and what it later reveals of its log.

The input is a recording of a cluster's messages, which shows no server's state. So a lost entry
appears only as a contradiction between two messages. In a *one-way* protocol such as etcd's, a
response is a message of its own. The *tree* has the leaders' logs, as far as their requests show
them.

`AcknowledgementChecks` is called for each delivery, reply and vote, and has two jobs.

It collects the input of `losses`, by server and term. An acknowledgement makes an entry *required*:
the server must keep it (§5.3, §5.4.1). A vote, a pre-vote request or a rejection is a *claim* about
how far its log goes. For example, a server that acknowledges entry 7, and then asks for votes with
lastLogIndex=5, has lost entries, unless a newer leader may have replaced them. Only the highest
acknowledgements of a term are kept, and `required_entries` returns them.

It also checks FOLLOWER-PREV-MATCH. `deliver` records which entries were *offered* to the receiver,
and `_check_previous` looks there for the previous entry of an accepted request. A follower breaks
the rule if, say, it accepts entries after entry 6 of term 2, although it was offered that term only
up to index 4.

A leader's request has the entries ``runs``, which follow ``index`` and reach up to ``end``. It is
from an *unknown log* if the tree has no log of its sender for that term, as for a second leader of
the term. A line number of 0 means that there is no such line in the recording.

A *life* is one run of a server, from a start to a crash. ``origins.empty`` is the index at which an
empty log ends in this implementation. ``late_start`` is None unless the recording began in a
running cluster.
"""

from collections import defaultdict, deque
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import NamedTuple

from msgspec import Struct

from model_check.wire.calls import (
    NO_TERM,
    EntryIndexTerm,
    TappedCall,
    TappedReply,
    TappedRequest,
    TappedStart,
)
from model_check.wire.checks import Citation, WireFindings
from model_check.wire.elections import MOST_OPEN_CALLS
from model_check.wire.format import ServerLabel
from model_check.wire.knowledge import ClusterKnowledge
from model_check.wire.late_start import LateStart
from model_check.wire.logs import EntryTree
from model_check.wire.origins import WireOrigins
from model_check.wire.snapshots import AnsweredSnapshot, SnapshotReplies


class RequiredEntry(NamedTuple):
    """An entry that a server must have, and the lines that show it."""

    position: EntryIndexTerm
    """The entry's index and term. The term is `NO_TERM` if it is not known."""
    citations: tuple[Citation, ...]
    maybe_replaced_at: int = 0
    """The line of a request from an unknown log, which may have replaced the entry."""

    @property
    def since(self) -> int:
        """The line from which the entry is required: that of the last citation."""
        line, _ = self.citations[-1]
        return line


class _Acknowledgement(Struct, gc=False):
    """The index and term of an acknowledged entry, and the lines of the request and the reply."""

    index: int
    term: int
    request_line: int
    reply_line: int


class LogClaim(NamedTuple):
    """A vote, a pre-vote request or a one-way rejection, in ``line``. The fields from ``started``
    to ``newest_term`` are those of its server's `ServerActivity` at that moment. They tell `losses`
    which entries were required, and whether to blame a restart, a snapshot or a truncation."""

    request: TappedRequest
    line: int
    started: int
    snapshot: TappedCall | None
    accepted: TappedReply | None
    furthest: TappedReply | None
    before_start: dict[int, list[RequiredEntry]]
    newest_term: int
    lacks: int = NO_TERM
    """For a rejection, the lowest index at which the server lacks the leader's entry."""
    answered: tuple[AnsweredSnapshot, ...] = ()
    """The snapshots that the server has answered before it made the claim."""


@dataclass(slots=True)
class TermActivity:
    """The requests that one server received in one term, and its acknowledgements and claims."""

    leader_request_line: int = 0
    """The line of the first delivery of a leader's request that may replace entries."""
    unknown_log_line: int = 0
    """The line of the first such delivery from a log that the tree does not have."""
    acknowledged: dict[bool, _Acknowledgement] = field(default_factory=dict)
    """The highest acknowledgement of a request with entries (True) and of a heartbeat (False)."""
    votes: dict[tuple[ServerLabel, int, int], LogClaim] = field(default_factory=dict)
    """The server's first vote for each candidate, lastLogIndex and lastLogTerm."""
    pre_votes: dict[tuple[int, int, int], LogClaim] = field(default_factory=dict)
    """The server's first pre-vote request for each life, lastLogIndex and lastLogTerm."""
    rejections: dict[int, LogClaim] = field(default_factory=dict)
    """By life, the one-way rejection of the lowest index."""
    resumed_with: RequiredEntry | None = None
    """The last entry that the server had sent before a restart, if it then went on leading this
    term."""


@dataclass(slots=True)
class ServerActivity:
    """The entries that have reached one server, and its activity in each term."""

    terms: dict[int, TermActivity] = field(default_factory=lambda: defaultdict(TermActivity))
    offered: dict[int, int] = field(default_factory=dict)
    """For each term, the highest index of an entry of that term that has reached the server."""
    covered: int = NO_TERM
    """The index up to which any entry may have reached it, by a snapshot or from an unknown log."""
    missing_previous_line: int = 0
    """The line of its last delivery, if the previous entry of that request had not reached it."""
    asked: deque[TappedRequest] = field(default_factory=lambda: deque(maxlen=MOST_OPEN_CALLS))
    """The last one-way requests that have reached it."""
    last_call: TappedCall | None = None
    started: int = 0
    """The line of its latest start."""
    starts: list[int] = field(default_factory=list)
    """The lines of all its starts."""
    snapshot: TappedCall | None = None
    """The last snapshot that has reached it."""
    accepted: TappedReply | None = None
    """The server's last successful reply to an AppendEntries."""
    furthest: TappedReply | None = None
    """The server's successful reply with the highest index since its latest start."""
    before_start: dict[int, list[RequiredEntry]] = field(default_factory=dict)
    """The entries that the server had to hold at its latest start, for the last terms in which it
    acknowledged or led."""
    newest_term: int = NO_TERM
    """The highest term of a leader's request that has reached it and may replace entries."""
    acknowledged_term: int = NO_TERM

    def claim(
        self, request: TappedRequest, line: int, answered: tuple[AnsweredSnapshot, ...] = ()
    ) -> LogClaim:
        """Return the claim that the server makes in ``line``, by sending or answering
        ``request``."""
        context = self.snapshot, self.accepted, self.furthest, self.before_start, self.newest_term
        return LogClaim(request, line, self.started, *context, answered=answered)


class AcknowledgementChecks:
    """Checks acknowledgements, and collects the claims that follow them."""

    def __init__(
        self,
        origins: WireOrigins,
        tree: EntryTree,
        knowledge: ClusterKnowledge,
        snapshots: SnapshotReplies,
        late_start: LateStart | None,
        findings: WireFindings,
        *,
        campaigns: Mapping[tuple[ServerLabel, int], TappedRequest],
        is_one_way: bool,
    ) -> None:
        self._origins = origins
        self._tree = tree
        self._knowledge = knowledge
        self._late_start = late_start
        self._findings = findings
        self._is_one_way = is_one_way
        self._snapshots = snapshots
        self._campaigns = campaigns
        self.servers: dict[ServerLabel, ServerActivity] = defaultdict(ServerActivity)
        self._checks_heartbeats = False
        """Whether a follower has rejected a heartbeat, and so compares heartbeats with its log."""
        self.unchecked_heartbeat: tuple[TappedRequest, int] | None = None
        """The first heartbeat accepted without its previous entry, and the line of the reply."""
        self.refused_again: tuple[int, ...] = ()
        """The lines of an acknowledgement, and of a later refusal of the same entry."""

    def started(self, start: TappedStart) -> None:
        """Record the start of a server, and the entries that must have survived on its disk."""
        server = start.server
        state = self.servers[start.server]
        state.started = start.line
        state.furthest = None
        state.starts.append(start.line)
        state.asked.clear()
        terms = {state.acknowledged_term, self._knowledge.known[server].led} - {NO_TERM}
        state.before_start = {
            term: self.required_entries(server, term, is_final=False) for term in terms
        }

    def forget(self, server: ServerLabel) -> None:
        """Drop a server's acknowledgements and claims, because a new member takes its name."""
        state = self.servers[server]
        state.terms.clear()
        state.snapshot = None
        state.acknowledged_term = NO_TERM
        self._knowledge.known[server].led = NO_TERM

    def vote(self, server: ServerLabel, request: TappedRequest, line: int) -> None:
        """Record a server's vote for the sender of ``request``, which may be itself, as a claim."""
        state = self.servers[server]
        key = (request.sender, request.index, request.index_term)
        claim = state.claim(request, line, self._snapshots.expected(server, request.term))
        state.terms[request.term].votes.setdefault(key, claim)

    def pre_vote(self, request: TappedRequest) -> None:
        """Record a pre-vote request as a claim."""
        state = self.servers[request.sender]
        key = (request.life, request.index, request.index_term)
        answered = self._snapshots.expected(request.sender, request.term - 1)
        claim = state.claim(request, request.line, answered)
        state.terms[request.term].pre_votes.setdefault(key, claim)

    def resumes(self, request: TappedRequest, sent: RequiredEntry) -> None:
        """Record an entry that a leader must have kept, since ``request`` resumes its term."""
        self.servers[request.sender].terms[request.term].resumed_with = sent

    def deliver(self, call: TappedCall, *, is_stale: bool) -> None:
        """Record the entries that a leader's request brings its receiver. Unless the request
        ``is_stale``, of a past term, it may also overwrite entries."""
        request = call.request
        state = self.servers[request.receiver]
        is_known = self._tree.is_of_leader(request)
        if not is_stale:
            activity = state.terms[request.term]
            # Keep the term's first request that may replace entries, and the first that may do so
            # from an unknown log.
            if not (activity.leader_request_line and is_known) and self._may_replace(request):
                activity.leader_request_line = activity.leader_request_line or call.line
                if not is_known:
                    activity.unknown_log_line = activity.unknown_log_line or call.line
                state.newest_term = max(state.newest_term, request.term)
        state.missing_previous_line = 0 if self._was_offered_previous(state, request) else call.line
        if request.kind == "snapshot":
            state.snapshot = call
        elif self._is_one_way and request.kind == "append":
            state.asked.append(request)
            state.last_call = call
        if request.snapshot_index is not None or not is_known:
            state.covered = max(state.covered, self._knowledge.reach(request))
        elif request.runs:
            if request.end > state.offered.get(request.end_term, NO_TERM):
                state.offered[request.end_term] = request.end
            if request.index_term != request.end_term:
                self._offer_earlier_terms(state, request)

    def handled(self, reply: TappedReply) -> bool:
        """Record a running server's reply to an AppendEntries. Return whether it acknowledges the
        whole request: a success with matchIndex=5 for entries up to 7 does not."""
        request = reply.call.request
        origins = self._origins
        state = self.servers[request.receiver]
        end = request.end
        term = request.end_term
        if reply.success:
            state.accepted = reply
        # A reply says nothing of the log if the request is outdated, or names no entry.
        if reply.term > request.term or end <= origins.empty or origins.names_no_entry(request):
            return False
        if not reply.success:
            if reply.term == request.term:
                self._note_rejection(reply)
            return False
        # The reply's own numbers may limit what it acknowledges. A low nextIndex counts as unset.
        if reply.match_index is not None:
            end = min(end, reply.match_index)
        if reply.next_index is not None and reply.next_index > origins.empty + 1:
            end = min(end, reply.next_index - 1)
        # A reply is not plain if a further field may restrict its success.
        if not reply.is_plain or end < request.end:
            return False
        if self._tree.is_of_leader(request) and self._check_previous(reply.call, reply.line):
            acknowledged = _Acknowledgement(end, term, request.line, reply.line)
            self._keep_highest(state, request.term, acknowledged, has_entries=bool(request.runs))
            if state.furthest is None or end > state.furthest.call.request.end:
                state.furthest = reply
        return True

    def check_previous_of_ack(self, ack: TappedRequest) -> bool:
        """Check that the sender of a one-way acknowledgement can have had the previous entry, and
        return the result. Only an answer to the last delivered request can be checked."""
        state = self.servers[ack.sender]
        request = state.last_call.request if state.last_call else None
        if not (state.last_call and request and request.runs and self._tree.is_of_leader(request)):
            return True
        is_answer = (request.term, request.end) == (ack.term, ack.index)
        return not is_answer or self._check_previous(state.last_call, ack.line)

    def acknowledges(self, ack: TappedRequest) -> None:
        """Record a one-way acknowledgement. The entry's term is looked up in the leader's log."""
        log = self._tree.leaders.get(ack.term)
        found = self._tree.term_at(ack.term, ack.index)
        # The entry must be in the tree, unless it may predate the recording. An answer to a second
        # leader of the term is about another log, and is ignored.
        if (found or self._late_start) and (log is None or log.first.sender == ack.receiver):
            acknowledged = _Acknowledgement(ack.index, found[0] if found else NO_TERM, 0, ack.line)
            self._keep_highest(self.servers[ack.sender], ack.term, acknowledged, has_entries=True)

    def rejects(self, rejection: TappedRequest) -> None:
        """Record a one-way rejection as a claim. Rejecting prevLogIndex=9 says that the server
        lacks entry 9; with the hint 5, that it already lacks entry 6."""
        state = self.servers[rejection.sender]
        named = (rejection.term, rejection.index)
        lowest = state.terms[rejection.term].rejections
        lacks = (
            rejection.index if rejection.hint is None else min(rejection.index, rejection.hint + 1)
        )
        if rejection.life in lowest and lowest[rejection.life].lacks <= lacks:
            return
        matching = (each for each in reversed(state.asked) if (each.term, each.index) == named)
        asked = next(matching, None)
        # Only a rejection of a known request, which names an entry of the tree, is a claim.
        if asked and asked.index > self._origins.empty and self._tree.is_of_leader(asked):
            lowest[rejection.life] = state.claim(asked, rejection.line)._replace(lacks=lacks)

    def required_entries(
        self, server: ServerLabel, term: int, *, is_final: bool
    ) -> list[RequiredEntry]:
        """Return the last entries that a server acknowledged in a term, committed by counting its
        own copy, or sent before it resumed the term. Whether heartbeats count is known only at the
        end of the recording: ``is_final``."""
        # Some followers accept every heartbeat unchecked, so their success acknowledges nothing.
        counts_heartbeats = is_final and self._checks_heartbeats and not self.unchecked_heartbeat
        activity = self.servers[server].terms[term]
        found = []
        for has_entries, best in activity.acknowledged.items():
            request = best.request_line, f"a request up to entry {best.index}"
            ack = best.reply_line, f"it acknowledges entry {best.index}"
            if has_entries or counts_heartbeats:
                found.append(
                    RequiredEntry(
                        (best.index, best.term), (request, ack), activity.unknown_log_line
                    )
                )
        progress = self._knowledge.progress.get((server, term))
        if progress and progress.own_copy:
            position, line = progress.own_copy
            commits = line, "it commits, counting its own copy"
            found.append(RequiredEntry(position, (commits,), activity.unknown_log_line))
        if activity.resumed_with:
            found.append(
                activity.resumed_with._replace(maybe_replaced_at=activity.unknown_log_line)
            )
        return found

    def _keep_highest(
        self, state: ServerActivity, term: int, new: _Acknowledgement, *, has_entries: bool
    ) -> None:
        """Keep an acknowledgement if it is the highest of its term, or repeats the highest after a
        restart."""
        best = state.terms[term].acknowledged
        old = best.get(has_entries)
        if (
            old is None
            or new.index > old.index
            or (new.index == old.index and old.reply_line < state.started)
        ):
            best[has_entries] = new
        if term > state.acknowledged_term:
            state.acknowledged_term = term

    def _offer_earlier_terms(self, state: ServerActivity, request: TappedRequest) -> None:
        """Update `offered` for the terms before the last in a request that spans several terms."""
        for term, run in self._tree.leaders[request.term].runs.items():
            if request.index < run.high and term < request.end_term:
                state.offered[term] = max(state.offered.get(term, NO_TERM), run.high)

    def _may_replace(self, request: TappedRequest) -> bool:
        """Return whether a request can make its receiver delete entries. A request that names no
        entry conflicts with nothing, unless its leader's log may really be empty."""
        if request.kind == "heartbeat":
            return False
        is_blind = request.snapshot_index is None and self._origins.names_no_entry(request)
        return not (is_blind and self._tree.last_shown(request.term))

    def _was_offered_previous(self, state: ServerActivity, request: TappedRequest) -> bool:
        """Return whether some request has brought the server the previous entry of ``request``."""
        return request.index <= state.offered.get(request.index_term, self._origins.empty)

    def _check_previous(self, call: TappedCall, line: int) -> bool:
        """Return whether a server that accepts a request can have its previous entry.

        It may have received the entry, created it as leader, or had it before the recording began.
        Otherwise this is a violation, but for a heartbeat only a remark in the report.
        """
        request = call.request
        late_start = self._late_start
        server = request.receiver
        index = request.index
        term = request.index_term
        state = self.servers[server]
        author = self._tree.leaders.get(term)
        # A request that arrived during the call may have been handled first.
        if state.missing_previous_line != call.line and self._was_offered_previous(state, request):
            return True
        if index <= state.covered:  # the request may have brought a snapshot along
            return True
        # The server may have created the entry itself, as the leader of that term.
        if author is None or author.first.sender == server:
            return True
        # The leader of the entry's term had it before its election. Some Rafts begin each log with
        # a configuration of term 1, and then elect a leader for term 1.
        asked = self._campaigns.get((author.first.sender, term))
        if asked and asked.index_term == term and index <= asked.index + self._origins.last.most:
            return True
        # The server may know that its own entry at this index is committed.
        if index <= self._knowledge.known[server].confirmed:
            return True
        may_be_older = late_start and not late_start.was_seen_below(server, term)
        if (
            late_start
            and may_be_older
            and late_start.may_predate_recording(request.term, index, line)
        ):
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

    def _note_rejection(self, reply: TappedReply) -> None:
        """Record a rejected heartbeat, which shows that followers check heartbeats. Also record,
        for a remark in the report, the rejection of an entry already acknowledged in this term."""
        request = reply.call.request
        self._checks_heartbeats |= not request.runs
        best = self.servers[request.receiver].terms[request.term].acknowledged.get(True)
        # A server may refuse requests below its snapshot. The snapshot has only committed entries,
        # and `told` is the highest commit index that the server has heard of.
        is_uncommitted = request.index > self._knowledge.known[request.receiver].told
        # For example, it had acknowledged index 7 before this call, and now rejects prevLogIndex=6.
        if (
            best
            and is_uncommitted
            and request.index <= best.index
            and best.reply_line < reply.call.line
        ):
            self.refused_again = self.refused_again or (best.reply_line, request.line, reply.line)
