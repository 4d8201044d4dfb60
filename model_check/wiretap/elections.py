"""The rules of terms and votes (§5.1, §5.2), in the order of time.

A request shows that its sender once was in a term, not that it still is. A handler takes effect
at some moment of its call, so it is measured against what was shown before the call began.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import NamedTuple

from model_check.wiretap.calls import NO_TERM, TappedCall, TappedReply, TappedRequest, TappedStart
from model_check.wiretap.checks import Citation, WireFindings
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.membership import Membership

MOST_OPEN_CALLS = 256
"""The limit for one server. Older calls are taken as never answered."""
VOTE_FOR_WINNER = "second-vote-for-winner"
"""The key of a second vote that elects nobody, since its candidate has already won the term."""
"""Ends the summary if a candidate gives up its own vote for the leader, which elects nobody."""
_CLEARED = "it may clear its vote when it accepts a leader's request of that term (VOTE-ONCE)"
_FORGOTTEN = (
    "it may have lost its vote in the restart, and refused for another reason (RESTART-VOTE)"
)


@dataclass(slots=True)
class ShownTerms:
    """The highest terms that a server has shown, each with its line."""

    shown: tuple[int, int] = (NO_TERM, 0)
    durable: tuple[int, int] = (NO_TERM, 0)
    """In a message that needs the term on any disk."""
    before_start: tuple[int, int] = (NO_TERM, 0)
    started: int = 0
    has_async_disk: bool = False
    followed: TappedReply | None = None
    """Its last success in reply to a leader, in any life."""
    unstored: list[int] = field(default_factory=list)
    """The terms in which it has asked for votes, perhaps before it has stored its own."""
    timely: dict[tuple[ServerLabel, int, bool], int] = field(default_factory=dict)
    """By sender, term and whether they ask for votes: the end of the one-way requests that arrived
    before it had shown a later term."""
    stale: dict[tuple[ServerLabel, int, bool], tuple[TappedCall, tuple[int, int]]] = field(
        default_factory=dict
    )
    """Likewise, the last request that arrived afterwards, and that later term."""
    before_calls: dict[int, tuple[int, int]] = field(default_factory=dict)
    """By the line of each open call, what was shown before it."""

    def show(self, term: int, line: int, *, is_promise: bool) -> None:
        """Note a term in a message."""
        if term > self.shown[0]:
            self.shown = term, line
        if term > self.durable[0] and (is_promise or not self.has_async_disk):
            self.durable = term, line


class CastVote(NamedTuple):
    """A vote, and the line that shows it."""

    candidate: ServerLabel
    line: int
    asked: int
    """The line of the request; 0 if it is not known."""


class ElectionChecks:
    """Checks terms, votes and the right to lead.

    If the wire ``is_one_way``, a candidate with an asynchronous disk may ask for votes at once, as
    in etcd raft: it counts its own vote only when that is stored.
    """

    def __init__(
        self,
        members: Membership,
        past: LateStart | None,
        findings: WireFindings,
        *,
        is_one_way: bool,
    ) -> None:
        self._members, self._past, self._findings = members, past, findings
        self._is_one_way = is_one_way
        self.terms: dict[ServerLabel, ShownTerms] = defaultdict(ShownTerms)
        self.campaigns: dict[tuple[ServerLabel, int], TappedRequest] = {}
        """By server and term, the first RequestVote."""
        self._votes: dict[tuple[ServerLabel, int], dict[ServerLabel, CastVote]] = defaultdict(dict)
        """By voter, term and candidate."""
        self._grants: dict[tuple[ServerLabel, int], dict[ServerLabel, int]] = defaultdict(dict)
        self._refusals: dict[tuple[ServerLabel, int], dict[ServerLabel, int]] = defaultdict(dict)
        """Both by candidate, term and voter: the line."""
        self._latest_grant: dict[ServerLabel, int] = {}
        self._leaders: set[tuple[ServerLabel, int]] = set()

    def up(self, start: TappedStart) -> None:
        """A server starts."""
        old = self.terms[start.server]
        durable = old.durable
        for key in {(start.server, term) for term in old.unstored} - self._leaders:
            self.campaigns.pop(key, None)
            self._votes[key].pop(start.server, None)
        self.terms[start.server] = ShownTerms(
            durable, durable, durable, start.line, start.has_async_disk, old.followed
        )

    def forget(self, server: ServerLabel) -> None:
        """A new member takes the name of a server."""
        self.terms.pop(server, None)
        for key in [each for each in self._votes if each[0] == server]:
            del self._votes[key]

    def send(self, request: TappedRequest) -> None:
        """A request of a candidate or a leader leaves."""
        server, term, line = request.sender, request.term, request.line
        own = self.terms[server]
        if term < own.before_start[0]:
            self._fell_back(
                server,
                own.before_start,
                (line, f"it sends in term {term}"),
                key="earlier-term/request",
            )
        if term > own.durable[0]:
            may_wait = self._is_one_way and own.has_async_disk and request.kind == "vote"
            own.unstored += [term] * may_wait
            own.show(term, line, is_promise=not may_wait)
        if request.kind != "vote":
            if (server, term) not in self._leaders:
                self._leaders.add((server, term))
                self._leads(request)
            return
        first = self.campaigns.setdefault((server, term), request)
        if first.life != request.life:
            again = line, f"it begins term {term} again"
            self._fell_back(server, (term, first.line), again, key="earlier-term/election")
        if self._members.votes_for_itself(request):
            self._vote(server, term, CastVote(server, line, line))

    def pre_vote(self, request: TappedRequest) -> None:
        """A pre-vote request leaves. It has the sender's term or the next."""
        server, term = request.sender, request.term
        if term < (before := self.terms[server].before_start)[0]:
            self._fell_back(
                server,
                before,
                (request.line, f"it asks for pre-votes for term {term}"),
                key="earlier-term/pre-vote",
            )

    def respond(self, response: TappedRequest, committed: int, *, acknowledges: bool) -> None:
        """A one-way response leaves, in the term of its sender, who may know of commits up to
        ``committed``. It may be late, so it accepts a past term only if no timely request fits."""
        server, term, line = response.sender, response.term, response.line
        own, is_grant = self.terms[server], response.kind == "grant"
        if 0 < term < own.before_start[0]:
            self._fell_back(
                server,
                own.before_start,
                (line, f"it responds in term {term}"),
                key="earlier-term/response",
            )
        key = response.receiver, term, is_grant
        if (is_grant or acknowledges) and (stale := own.stale.get(key)):
            timely = own.timely.get(key)
            is_beyond = timely is None or (acknowledges and response.index > max(timely, committed))
            if is_beyond and (self._past is None or self._past.was_below(server, term)):
                self._accepted_stale(stale[0], line, stale[1])
        own.show(term, line, is_promise=is_grant or acknowledges)
        if is_grant:
            asked = self.campaigns.get((response.receiver, term))
            self._vote(server, term, CastVote(response.receiver, line, asked.line if asked else 0))
        elif response.kind == "refusal":
            self._refusals[response.receiver, term][server] = line

    def deliver(self, call: TappedCall) -> bool:
        """A call begins. Returns whether its request is certainly of a past term."""
        request, own = call.request, self.terms[call.request.receiver]
        if self._is_one_way and request.kind != "heartbeat":
            key = request.sender, request.term, request.kind == "vote"
            if request.term < own.shown[0]:
                own.stale[key] = call, own.shown
            else:
                own.timely[key] = max(own.timely.get(key, NO_TERM), request.end)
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
                self._accepted_stale(reply.call, reply.line, before)
            if term > own.durable[0]:
                own.show(term, reply.line, is_promise=True)
        if reply.term > own.durable[0]:
            own.show(reply.term, reply.line, is_promise=False)
        if is_grant:
            self._vote(server, term, CastVote(request.sender, reply.line, request.line))
        elif reply.success:
            own.followed = reply
        elif request.kind == "vote" and reply.term <= term:
            self._refusals[request.sender, term][server] = reply.line

    def granted(self, candidate: ServerLabel, term: int, voter: ServerLabel, line: int) -> None:
        """A vote reaches its candidate."""
        self._grants[candidate, term].setdefault(voter, line)
        self._latest_grant[candidate] = line

    def _has_won(self, server: ServerLabel, term: int) -> bool:
        votes = {server, *self._grants[server, term]}
        return self._members.elects(votes, self.campaigns.get((server, term)), term)

    def _vote(self, server: ServerLabel, term: int, vote: CastVote) -> None:
        votes, started = self._votes[server, term], self.terms[server].started
        if (same := votes.get(vote.candidate)) is not None:
            if same.line < started:  # it knows this vote since its restart
                votes[vote.candidate] = vote
            return
        if votes:
            self._voted_twice(server, term, max(votes.values(), key=lambda it: it.line), vote)
        votes[vote.candidate] = vote

    def _voted_twice(
        self, server: ServerLabel, term: int, first: CastVote, second: CastVote
    ) -> None:
        own = self.terms[server]
        restart = (own.started, "it restarts") if own.started > first.line else None
        refused = self._refusals[second.candidate, term].get(server, 0)
        is_kept = restart is not None and refused > own.started
        reply = own.followed
        has_followed = reply and reply.call.request.term == term and reply.line > first.line
        signs: list[Citation | None] = [
            restart,
            (refused, f"it refuses {second.candidate}, as if it knew its vote")
            if is_kept
            else None,
            (reply.line, "it accepts the leader's request") if reply and has_followed else None,
        ]
        if sum(map(bool, signs)) <= 1:
            signs += [(each.asked, f"the request of {each.candidate}") for each in (first, second)]
        is_for_winner = first.candidate == server and self._has_won(second.candidate, term)
        self._findings.add(
            "RESTART-VOTE" if restart and not is_kept else "VOTE-ONCE",
            second.line,
            f"server {server} votes for {first.candidate} and for {second.candidate} in term "
            f"{term}{', after the latter has won it' if is_for_winner else ''}",
            *[
                (
                    each.line,
                    f"it votes for {'itself' if each.candidate == server else each.candidate}",
                )
                for each in (first, second)
            ],
            *signs,
            key=VOTE_FOR_WINNER if is_for_winner else "second-vote",
            alternative=_FORGOTTEN if is_kept else _CLEARED * bool(restart and has_followed),
        )

    def _fell_back(
        self, server: ServerLabel, shown: tuple[int, int], *now: tuple[int, str], key: str
    ) -> None:
        self._findings.add(
            "RESTART-TERM",
            now[0][0],
            f"server {server} was in term {shown[0]} before its restart, and now {now[0][1]}",
            (shown[1], f"it is in term {shown[0]}"),
            (self.terms[server].started, "it restarts"),
            *now,
            key=key,
        )

    def _accepted_stale(self, call: TappedCall, line: int, before: tuple[int, int]) -> None:
        request = call.request
        server = request.receiver
        asked = request.line, f"a request of term {request.term}"
        accepts = line, f"it accepts a request of term {request.term}"
        if before[1] < self.terms[server].started:
            self._fell_back(server, before, accepts, asked, key="earlier-term/acceptance")
            return
        self._findings.add(
            "VOTE-GRANT-TERM" if request.kind == "vote" else "FOLLOWER-CURRENT-TERM",
            line,
            f"server {server} has shown term {before[0]}, and then {accepts[1]}",
            (before[1], f"it is in term {before[0]}"),
            asked,
            (call.line, "the request arrives after that"),
            accepts,
            key="stale-request",
        )

    def _leads(self, request: TappedRequest) -> None:
        server, term, past = request.sender, request.term, self._past
        has_won = self._has_won(server, term)
        if past and not has_won and self._may_have_won_earlier(past, request):
            return
        if past and (not has_won or self._is_elected_since_start(past, request)):
            past.elected(term)
        if has_won:
            return
        votes, asks = {server, *self._grants[server, term]}, self.campaigns.get((server, term))
        if doubt := self._members.doubt_in(term, lambda it: it.elects(votes, asks, term)):
            reason = f"the votes for term {term} may be too few, but {doubt}"
            self._findings.withhold(self._members.doubt_topic, reason)
        else:
            self._not_elected(request)

    def _is_elected_since_start(self, past: LateStart, request: TappedRequest) -> bool:
        """Recorded votes do not show that: they may have come late, to a leader."""
        server, term = request.sender, request.term
        if past.was_below(server, term):
            return True
        if (campaign := self.campaigns.get((server, term))) is None:
            return False
        if campaign.line == past.first_campaign and request.index_term < term:
            return True
        voters = self._members.of_candidate(campaign, term).everyone
        unseen = {each for each in voters if not past.was_below(each, term)}
        return not self._members.elects(unseen, campaign, term)

    def _may_have_won_earlier(self, past: LateStart, request: TappedRequest) -> bool:
        server, term = request.sender, request.term
        campaign, refusals = self.campaigns.get((server, term)), self._refusals[server, term]
        if past.was_below(server, term):
            return False
        if campaign is None:
            past.unelected[term] = None
            return True
        voters = self._members.of_candidate(campaign, term).everyone
        unseen = {each for each in voters if not (each in refusals or past.was_below(each, term))}
        if not self._members.elects({server, *unseen, *self._grants[server, term]}, campaign, term):
            return False
        past.withhold(request.line, f"the votes for term {term}")
        return True

    def _not_elected(self, request: TappedRequest) -> None:
        server, term = request.sender, request.term
        leads = request.line, f"it acts as the leader of term {term}"
        campaign, grants = self.campaigns.get((server, term)), self._grants[server, term]
        latest = self._latest_grant.get(server)
        other = (latest, "the last vote that it got is of another term") if latest else None
        if campaign is None:
            summary = f"server {server} acts as the leader of term {term}, but never stood in it"
            start = other or (self.terms[server].started, "it starts")
            self._findings.add(
                "APPEND-LEADER", request.line, summary, leads, start, key="no-election"
            )
            return
        voters = self._members.of_candidate(campaign, term)
        votes = voters.everyone & {server, *grants}
        configuration = "joint" if voters.outgoing else "simple"
        membership = "voter" if server in votes else "non-voter"
        arrivals = [
            (line, f"the vote of {voter} arrives{', which is no voter' * (voter not in votes)}")
            for voter, line in grants.items()
        ]
        self._findings.add(
            "ELECT-QUORUM",
            request.line,
            f"server {server} leads term {term} with {len(votes)} of {len(voters.everyone)} votes"
            + ", its own included" * (server in votes)
            + ", in a joint configuration" * bool(voters.outgoing),
            leads,
            (campaign.line, "it stands for election"),
            *arrivals[:2],
            None if latest in grants.values() else other,
            key=f"too-few-votes/{configuration}/{membership}",
        )
