"""Checks, on a recording of messages, that a quorum has elected each leader (§5.2).

The votes must reach a leader before its first request of a term. For example, one of five servers
that sends AppendEntries with its own vote and one other breaks ELECT-QUORUM. If it has not even
asked for votes in that term, it breaks APPEND-LEADER.

If the recording began in a running cluster (a *late start*), votes may be missing. Only those of a
server that ``was_seen_below`` their term, that is, in an earlier term, must be there.
"""

from collections import defaultdict

from model_check.wire.calls import TappedRequest
from model_check.wire.checks import ELECTION_REMARK, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.late_start import LateStart
from model_check.wire.membership import Membership


class VoteTally:
    """Counts the votes of each candidate, and reports a leader that has too few."""

    def __init__(
        self, members: Membership, late_start: LateStart | None, findings: WireFindings
    ) -> None:
        self._members = members
        self._late_start = late_start
        self._findings = findings
        self.campaigns: dict[tuple[ServerLabel, int], TappedRequest] = {}
        """By server and term, the first RequestVote."""
        self._grants: dict[tuple[ServerLabel, int], dict[ServerLabel, int]] = defaultdict(dict)
        """The line in which each vote arrived, by candidate and term, and then by voter."""
        self.refusals: dict[tuple[ServerLabel, int], dict[ServerLabel, int]] = defaultdict(dict)
        """The line in which each vote was refused, by the same keys."""
        self._latest_grant: dict[ServerLabel, int] = {}

    def granted(self, candidate: ServerLabel, term: int, voter: ServerLabel, line: int) -> None:
        """Record that a vote has reached its candidate."""
        self._grants[candidate, term].setdefault(voter, line)
        self._latest_grant[candidate] = line

    def has_won(self, server: ServerLabel, term: int) -> bool:
        """Return whether the votes that have reached ``server``, and its own, elect it."""
        votes = {server, *self._grants[server, term]}
        return self._members.elects(votes, self.campaigns.get((server, term)), term)

    def has_counted_itself(self, server: ServerLabel, term: int) -> bool:
        """Return whether the recorded election of a leader has needed its own vote."""
        campaign = self.campaigns.get((server, term))
        is_recorded = self._late_start is None or self._late_start.was_seen_below(server, term)
        if campaign is None or not is_recorded or self._members.inconclusive_reason:
            return False
        others = self._grants[server, term].keys()
        return self.has_won(server, term) and not self._members.elects(others, campaign, term)

    def check_leader(self, request: TappedRequest, started: int) -> None:
        """Check that a quorum of votes has reached a leader before its first request of a term.
        Also tell ``late_start`` if the leader took office after the recording began. ``started``
        is the line of the server's latest start."""
        server = request.sender
        term = request.term
        late_start = self._late_start
        has_won = self.has_won(server, term)
        if late_start and not has_won and self._may_have_won_earlier(late_start, request):
            return
        if late_start and (not has_won or self._is_elected_since_start(late_start, request)):
            late_start.elected(term)
        if has_won:
            return
        votes = {server, *self._grants[server, term]}
        campaign = self.campaigns.get((server, term))
        if uncertainty := self._members.inconclusive_reason_in(
            term, lambda membership: membership.elects(votes, campaign, term)
        ):
            reason = f"the votes for term {term} may be too few, but {uncertainty}"
            self._findings.withhold(self._members.inconclusive_topic, reason)
        else:
            self._report_unelected_leader(request, started)

    def _is_elected_since_start(self, late_start: LateStart, request: TappedRequest) -> bool:
        """Return whether a leader won its term after the recording began. Recorded votes alone do
        not show that: they may have come late, to a server that was already leading."""
        server = request.sender
        term = request.term
        if late_start.was_seen_below(server, term):
            return True
        if (campaign := self.campaigns.get((server, term))) is None:
            return False
        # The recording opens with this election, and the previous entry is of an older term.
        if campaign.line == late_start.first_campaign and request.index_term < term:
            return True
        voters = self._members.of_candidate(campaign, term).everyone
        unseen = {voter for voter in voters if not late_start.was_seen_below(voter, term)}
        # The win is recent if it needs a voter that was recorded in an earlier term.
        return not self._members.elects(unseen, campaign, term)

    def _may_have_won_earlier(self, late_start: LateStart, request: TappedRequest) -> bool:
        """Return whether votes from before the recording may complete a leader's quorum. Any voter
        may have cast one, unless it was recorded refusing, or still in an earlier term."""
        server = request.sender
        term = request.term
        campaign = self.campaigns.get((server, term))
        refusals = self.refusals[server, term]
        if late_start.was_seen_below(server, term):
            return False
        if campaign is None:
            # The report notes that this term's election was not checked.
            late_start.unelected[term] = None
            return True
        voters = self._members.of_candidate(campaign, term).everyone
        unseen = {
            voter
            for voter in voters
            if not (voter in refusals or late_start.was_seen_below(voter, term))
        }
        if not self._members.elects({server, *unseen, *self._grants[server, term]}, campaign, term):
            return False
        late_start.withhold(request.line, f"the votes for term {term}")
        return True

    def _report_unelected_leader(self, request: TappedRequest, started: int) -> None:
        """Report a leader that has not asked for votes in its term, or has received too few."""
        server = request.sender
        term = request.term
        leads = request.line, f"it acts as the leader of term {term}"
        campaign = self.campaigns.get((server, term))
        grants = self._grants[server, term]
        latest = self._latest_grant.get(server)
        other = (latest, f"its latest vote, which is not for term {term}") if latest else None
        if campaign is None:
            summary = f"server {server} acts as the leader of term {term}, but never stood in it"
            start = other or (started, "it starts")
            self._findings.add(
                "APPEND-LEADER", request.line, summary, leads, start, key="no-election"
            )
            return
        voters = self._members.of_candidate(campaign, term)
        votes = voters.everyone & {server, *grants}
        configuration = "joint" if voters.outgoing else "simple"
        membership = "voter" if server in votes else "non-voter"
        arrivals = [
            (line, f"the vote of {voter} arrives{'' if voter in votes else ', which is no voter'}")
            for voter, line in grants.items()
        ]
        self._findings.add(
            "ELECT-QUORUM",
            request.line,
            f"server {server} acts as the leader of term {term} with "
            f"{len(votes)} of {len(voters.everyone)} votes"
            + (", its own included" if server in votes else "")
            + (", in a joint configuration" if voters.outgoing else ""),
            leads,
            (campaign.line, ELECTION_REMARK),
            *arrivals[:2],
            None if latest in grants.values() else other,
            key=f"too-few-votes/{configuration}/{membership}",
        )
