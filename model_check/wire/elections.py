"""Checks each server's terms and votes (§5.1, §5.2) on a recording of a Raft cluster's messages.

In a *one-way* protocol such as etcd's, a response is a message of its own. A *late start* means
that the recording began while the cluster was already running.

It reports a server that votes twice in a term, accepts a request of a past term, or returns to an
earlier term after a restart. It passes each new leader to `VoteTally`, which checks its quorum.

A server's term is known only as its messages have *shown* it. With threads, a request proves that
its sender once was in a term, not that it still is. A handler takes effect at some moment of its
call, so it is compared with the terms shown before the call began.

In a one-way protocol, a request is *timely* if it arrives before its receiver has shown a later
term, and otherwise *stale*. After a late start, a term's requests to a server may be missing,
unless the server ``was_seen_below`` that term.

A *life* is one run of a server, from a start to a crash. A *deviation* is a safe departure from the
paper, which the user may allow.
"""

from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.wire.calls import NO_TERM, TappedCall, TappedReply, TappedRequest, TappedStart
from model_check.wire.checks import OWN_VOTE_CLEARED, VOTE_MOVED, Citation, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.late_start import LateStart
from model_check.wire.membership import Membership
from model_check.wire.report import request_remark
from model_check.wire.tally import VoteTally

MOST_OPEN_CALLS = 256
"""The maximum number of unanswered calls kept for a server. Older calls count as never answered."""
VOTE_FOR_WINNER = "second-vote-for-winner"
"""The key of a second vote that elects nobody, since its candidate has already won the term."""
_MAY_CLEAR_VOTE = (
    "it may clear its vote when it accepts a leader's request of that term (VOTE-ONCE)"
)
_MAY_LOSE_VOTE = (
    "it may have lost its vote in the restart, and refused for another reason (RESTART-VOTE)"
)


class TermSighting(NamedTuple):
    """A server's term, and the line that shows it."""

    term: int = NO_TERM
    line: int = 0


_NEVER = TermSighting()


@dataclass(slots=True)
class ShownTerms:
    """The highest terms that a server has shown, each with its line."""

    shown: TermSighting = _NEVER
    durable: TermSighting = _NEVER
    """The highest term that it must have stored. An asynchronous disk may lag behind `shown`."""
    before_start: TermSighting = _NEVER
    """The value of `durable` at its latest start. Its term must not fall below this."""
    started: int = 0
    has_async_disk: bool = False
    followed: TappedReply | None = None
    """The server's last successful reply to a leader, in any life."""
    is_damaged: bool = False
    """Whether damage may have taken its term. It must then not vote or stand in an earlier one,
    until a leader of such a term has reached it."""
    unstored: list[TermSighting] = field(default_factory=list)
    """The terms in which it has asked for votes, perhaps before storing its own vote."""
    pending: list[TermSighting] = field(default_factory=list)
    """The first sighting of each term above `durable`."""
    timely: dict[tuple[ServerLabel, int, bool], int] = field(default_factory=dict)
    """The highest index of the one-way requests that arrived before it had shown a later term. The
    key is the sender, the term, and whether they ask for votes."""
    stale: dict[tuple[ServerLabel, int, bool], tuple[TappedCall, TermSighting]] = field(
        default_factory=dict
    )
    """By the same key, the last request that arrived after the server had shown a later term, and
    that term."""
    before_calls: dict[int, TermSighting] = field(default_factory=dict)
    """The value of `shown` when each open call began, by the line of the call."""

    def show(self, term: int, line: int, *, needs_storage: bool) -> None:
        """Record a term in a message, which ``needs_storage`` if it must wait for the disk."""
        if term > self.shown.term:
            self.shown = TermSighting(term, line)
            self.pending.append(self.shown)
        if term > self.durable.term and (needs_storage or not self.has_async_disk):
            self.durable = TermSighting(term, line)
            self.pending = [it for it in self.pending if it.term > term]


class CastVote(NamedTuple):
    """A vote, and the line that shows it."""

    candidate: ServerLabel
    line: int
    asked: int
    """The line of the request; 0 if it is not known."""


class ElectionChecks:
    """Checks terms, votes and the right to lead.

    A candidate with an asynchronous disk may ask for votes at once, as in etcd raft: it counts its
    own vote only when that is stored.
    """

    def __init__(
        self,
        members: Membership,
        late_start: LateStart | None,
        findings: WireFindings,
        *,
        is_one_way: bool,
    ) -> None:
        self._members = members
        self._late_start = late_start
        self._findings = findings
        self._is_one_way = is_one_way
        self.terms: dict[ServerLabel, ShownTerms] = defaultdict(ShownTerms)
        self.tally = VoteTally(members, late_start, findings)
        self._votes: dict[tuple[ServerLabel, int], dict[ServerLabel, CastVote]] = defaultdict(dict)
        """The votes cast, by voter and term, and then by candidate."""
        self._leaders: set[tuple[ServerLabel, int]] = set()
        self._heard: dict[tuple[ServerLabel, int], ServerLabel] = {}
        """By server and term, the leader whose request has reached it; only if any deviation is
        allowed."""

    def started(self, start: TappedStart, *, is_damaged: bool) -> None:
        """Record the start of a server, which may have lost its unstored terms and own votes."""
        old = self.terms[start.server]
        # The recorder vouches that terms shown up to the line `stored_until` have reached the disk.
        durable = max([old.durable, *(it for it in old.pending if it.line <= start.stored_until)])
        stored = {it.term for it in old.unstored if it.line <= start.stored_until}
        lost = {(start.server, it.term) for it in old.unstored if it.term not in stored}
        for key in lost - self._leaders:
            self.tally.campaigns.pop(key, None)
            self._votes[key].pop(start.server, None)
        self.terms[start.server] = ShownTerms(
            durable, durable, durable, start.line, start.has_async_disk, old.followed, is_damaged
        )

    def forget(self, server: ServerLabel) -> None:
        """Drop a server's terms and votes, because a new member takes its name."""
        self.terms.pop(server, None)
        for key in [voter_term for voter_term in self._votes if voter_term[0] == server]:
            del self._votes[key]

    def send(self, request: TappedRequest) -> None:
        """Check a request that a candidate or a leader sends. A voter's RequestVote counts as its
        vote for itself, and a leader's first request of a term needs an election."""
        server = request.sender
        term = request.term
        line = request.line
        terms = self.terms[server]
        if term < terms.before_start.term:
            sends = line, f"it sends in term {term}"
            self._report_lost_term(server, terms.before_start, sends, key="earlier-term/request")
        if term > terms.durable.term:
            may_be_unstored = terms.has_async_disk and request.kind == "vote"
            if may_be_unstored:
                terms.unstored.append(TermSighting(term, line))
            terms.show(term, line, needs_storage=not may_be_unstored)
        if request.kind != "vote":
            if (server, term) not in self._leaders:
                self._leaders.add((server, term))
                self.tally.check_leader(request, terms.started)
                # A leader whose quorum has needed its own vote has voted for itself.
                is_shown = server in self._votes[server, term]
                if not is_shown and self.tally.has_counted_itself(server, term):
                    asked = self.tally.campaigns[server, term].line
                    self._vote(server, term, CastVote(server, line, asked))
            return
        first = self.tally.campaigns.setdefault((server, term), request)
        if first.life != request.life:
            again = line, f"it begins term {term} again"
            self._report_lost_term(
                server, TermSighting(term, first.line), again, key="earlier-term/election"
            )
        if self._members.votes_for_itself(request):
            self._vote(server, term, CastVote(server, line, line))

    def pre_vote(self, request: TappedRequest) -> None:
        """Check that a pre-vote request is not below the term that its sender had stored."""
        server = request.sender
        term = request.term
        before = self.terms[server].before_start
        if term < before.term:
            asks = request.line, f"it asks for pre-votes for term {term}"
            self._report_lost_term(server, before, asks, key="earlier-term/pre-vote")

    def respond(self, response: TappedRequest, committed: int, *, acknowledges: bool) -> None:
        """Check a one-way response whose sender may know of commits up to ``committed``.

        A response may leave late. So an acknowledgement of term 2, sent after the server has shown
        term 3, is a violation only if no request that arrived in time explains it.
        """
        server = response.sender
        term = response.term
        line = response.line
        terms = self.terms[server]
        is_grant = response.kind == "grant"
        if 0 < term < terms.before_start.term and (is_grant or not terms.is_damaged):
            sends = line, f"it responds in term {term}"
            self._report_lost_term(server, terms.before_start, sends, key="earlier-term/response")
        key = response.receiver, term, is_grant
        if (is_grant or acknowledges) and (stale := terms.stale.get(key)):
            timely = terms.timely.get(key)
            # A timely request may be answered with its last index or the server's commit index. If
            # these are 4 and 5, only acknowledging 6 or more proves a stale request was accepted.
            is_beyond = timely is None or (acknowledges and response.index > max(timely, committed))
            is_recorded = self._late_start is None or self._late_start.was_seen_below(server, term)
            if is_beyond and is_recorded:
                call, before = stale
                self._report_stale_acceptance(call, line, before)
        terms.show(term, line, needs_storage=is_grant or acknowledges)
        if is_grant:
            asked = self.tally.campaigns.get((response.receiver, term))
            self._vote(server, term, CastVote(response.receiver, line, asked.line if asked else 0))
        elif response.kind == "refusal":
            self.tally.refusals[response.receiver, term][server] = line

    def deliver(self, call: TappedCall) -> bool:
        """Record the arrival of a request. Return whether its receiver has shown a later term."""
        request = call.request
        terms = self.terms[call.request.receiver]
        # A leader of an earlier term may repair a damaged server, which then starts afresh.
        if terms.is_damaged and request.kind != "vote" and request.term < terms.before_start.term:
            terms.shown = terms.durable = terms.before_start = _NEVER
        if self._is_one_way and request.kind != "heartbeat":
            key = request.sender, request.term, request.kind == "vote"
            if request.term < terms.shown.term:
                terms.stale[key] = call, terms.shown
            else:
                terms.timely[key] = max(terms.timely.get(key, NO_TERM), request.end)
        if request.kind != "vote" and self._findings.allowance.allowed:
            self._heard[request.receiver, request.term] = request.sender
        terms.before_calls[call.line] = terms.shown
        if len(terms.before_calls) > MOST_OPEN_CALLS:
            del terms.before_calls[next(iter(terms.before_calls))]
        return call.request.term < terms.shown.term

    def handled(self, reply: TappedReply, *, acknowledges: bool) -> None:
        """Check the reply of a running server. If it grants a vote or ``acknowledges`` entries, the
        request must not be of a past term."""
        request = reply.call.request
        server = request.receiver
        term = request.term
        terms = self.terms[server]
        before = terms.before_calls.pop(reply.call.line, None)
        is_grant = reply.success and request.kind == "vote"
        if is_grant or acknowledges:
            if before and term < before.term:
                self._report_stale_acceptance(reply.call, reply.line, before)
            if term > terms.durable.term:
                terms.show(term, reply.line, needs_storage=True)
        if reply.term > terms.durable.term:
            terms.show(reply.term, reply.line, needs_storage=False)
        if is_grant:
            self._vote(server, term, CastVote(request.sender, reply.line, request.line))
        elif reply.success:
            terms.followed = reply
        elif request.kind == "vote" and reply.term <= term:
            self.tally.refusals[request.sender, term][server] = reply.line

    def _vote(self, server: ServerLabel, term: int, vote: CastVote) -> None:
        """Record a vote, and report it if the server has voted differently in that term."""
        votes = self._votes[server, term]
        started = self.terms[server].started
        if (same := votes.get(vote.candidate)) is not None:
            # A vote that is repeated after a restart shows that the restart has not lost it.
            if same.line < started:
                votes[vote.candidate] = vote
            return
        if votes:
            first = max(votes.values(), key=lambda cast: cast.line)
            if not self._is_allowed(server, term, first, vote):
                self._report_second_vote(server, term, first, vote)
        votes[vote.candidate] = vote

    def _is_allowed(
        self, server: ServerLabel, term: int, first: CastVote, second: CastVote
    ) -> bool:
        """Return whether an allowed deviation explains a second vote. Each needs a request of
        another server that leads the term."""
        leader = self._heard.get((server, term))
        if leader is None:
            return False
        # A candidate that has lost may clear its own vote; any server may move its vote to the
        # leader.
        own = OWN_VOTE_CLEARED if first.candidate == server else ()
        return self._findings.allowance.allows(*own, *[VOTE_MOVED] * (second.candidate == leader))

    def _report_second_vote(
        self, server: ServerLabel, term: int, first: CastVote, second: CastVote
    ) -> None:
        """Report a second vote in a term. The rule is RESTART-VOTE if a restart lies between the
        two, unless a refusal after the restart suggests that the server still knew its first
        vote."""
        terms = self.terms[server]
        restart = (terms.started, "it restarts") if terms.started > first.line else None
        refused = self.tally.refusals[second.candidate, term].get(server, 0)
        is_kept = restart is not None and refused > terms.started
        reply = terms.followed
        has_followed = reply and reply.call.request.term == term and reply.line > first.line
        signs: list[Citation | None] = [
            restart,
            (refused, f"it refuses {second.candidate}, as if it knew its vote")
            if is_kept
            else None,
            (reply.line, "it accepts the leader's request") if reply and has_followed else None,
        ]
        if sum(map(bool, signs)) <= 1:
            signs += [(vote.asked, request_remark(vote.candidate)) for vote in (first, second)]
        is_for_winner = first.candidate == server and self.tally.has_won(second.candidate, term)
        if is_kept:
            alternative = _MAY_LOSE_VOTE
        else:
            alternative = _MAY_CLEAR_VOTE if restart and has_followed else ""
        self._findings.add(
            "RESTART-VOTE" if restart and not is_kept else "VOTE-ONCE",
            second.line,
            f"server {server} votes for {first.candidate} and for {second.candidate} in term "
            f"{term}{', after the latter has won it' if is_for_winner else ''}",
            *[
                (
                    vote.line,
                    f"it votes for {'itself' if vote.candidate == server else vote.candidate}",
                )
                for vote in (first, second)
            ],
            *signs,
            key=VOTE_FOR_WINNER if is_for_winner else "second-vote",
            alternative=alternative,
        )

    def _report_lost_term(
        self, server: ServerLabel, shown: TermSighting, *now: tuple[int, str], key: str
    ) -> None:
        """Report a restart that lost the term ``shown``. ``now`` cites the later actions."""
        line, action = now[0]
        self._findings.add(
            "RESTART-TERM",
            line,
            f"server {server} was in term {shown.term} before its restart, and now {action}",
            (shown.line, f"it is in term {shown.term}"),
            (self.terms[server].started, "it restarts"),
            *now,
            key=key,
        )

    def _report_stale_acceptance(self, call: TappedCall, line: int, before: TermSighting) -> None:
        """Report a server that accepts a request below the term that it has shown ``before``."""
        request = call.request
        server = request.receiver
        asked = request.line, f"a request of term {request.term}"
        accepts = line, f"it accepts a request of term {request.term}"
        if before.line < self.terms[server].started:
            self._report_lost_term(server, before, accepts, asked, key="earlier-term/acceptance")
            return
        self._findings.add(
            "VOTE-GRANT-TERM" if request.kind == "vote" else "FOLLOWER-CURRENT-TERM",
            line,
            f"server {server} has shown term {before.term}, and then {accepts[1]}",
            (before.line, f"it is in term {before.term}"),
            asked,
            (call.line, "the request arrives after that"),
            accepts,
            key="stale-request",
        )
