"""Checks on recorded messages that a server which asks for pre-votes starts an election only once a
quorum has granted them (dissertation §9.6).

For example, one of three servers asks for pre-votes for term 5, receives two refusals, and still
sends RequestVote for term 5: PREVOTE-QUORUM. A leadership transfer is exempt, and so is a server
that has not asked for pre-votes in its present *life*, that is, since its last start.

A server in term 4 asks for pre-votes with term 5, or in some implementations with term 4. The check
accepts both until a quorum of grants shows the first convention. Recordings in etcd's format, with
*one-way* messages in place of calls and replies, are known to use the first.

A *line* is a position in the recording. ``late_start`` is set if the recording may have begun after
the servers did. Grants may then be missing, so that a lack of them is only inconclusive.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass, field

from model_check.wiretap.calls import TappedRequest
from model_check.wiretap.checks import ELECTION_REMARK, WireFindings
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.membership import Membership


@dataclass(slots=True)
class _PreVoteRound:
    """One server's pre-vote requests with the same term, and the answers that have reached it."""

    request: TappedRequest | None = None
    """The first request in the latest life in which the server asked."""
    grants: set[ServerLabel] = field(default_factory=set)
    refusals: dict[ServerLabel, int] = field(default_factory=dict)
    """By voter, the line in which its refusal arrived."""


class PreVoteChecks:
    """Collects pre-votes, and checks each election against them. ``transfers`` has the candidate
    and term of each election whose RequestVote has the flag of a leadership transfer."""

    def __init__(
        self,
        members: Membership,
        late_start: LateStart | None,
        transfers: Collection[tuple[ServerLabel, int]],
        findings: WireFindings,
        *,
        is_one_way: bool,
    ) -> None:
        self._members, self._late_start, self._findings = members, late_start, findings
        self._transfers = transfers
        self._rounds: dict[ServerLabel, dict[int, _PreVoteRound]] = defaultdict(
            lambda: defaultdict(_PreVoteRound)
        )
        self._last_grants: dict[ServerLabel, dict[ServerLabel, int]] = defaultdict(dict)
        """By candidate and voter, the line of the last grant in any term."""
        self._last_terms: dict[ServerLabel, int] = {}
        self._unused_transfers: dict[ServerLabel, int] = defaultdict(int)
        """By server, the number of TimeoutNow messages that it has received and not yet used."""
        self.proposes_terms = is_one_way
        """Whether pre-votes are known to have the next term."""

    def ask(self, request: TappedRequest) -> None:
        """Record a pre-vote request that is sent."""
        pre_vote_round = self._rounds[request.sender][request.term]
        self._last_terms[request.sender] = request.term
        if pre_vote_round.request is None or pre_vote_round.request.life != request.life:
            pre_vote_round.request = request

    def granted(self, candidate: ServerLabel, term: int, voter: ServerLabel, line: int) -> None:
        """Record that a grant, or a reply that is no clear refusal, has reached the candidate."""
        self._rounds[candidate][term].grants.add(voter)
        self._last_grants[candidate][voter] = line

    def refused(
        self, candidate: ServerLabel, term: int | None, voter: ServerLabel, line: int
    ) -> None:
        """Record that a refusal has reached the candidate. Without a ``term``, it is for the last
        round."""
        term = self._last_terms.get(candidate) if term is None else term
        if term is not None:
            self._rounds[candidate][term].refusals[voter] = line

    def timeout_now(self, server: ServerLabel) -> None:
        """Record a TimeoutNow, which allows its receiver one election without pre-votes."""
        self._unused_transfers[server] += 1

    def campaign(self, request: TappedRequest, highest_term: int) -> None:
        """Check a server's first RequestVote in a term. ``highest_term`` is its highest term before
        that message."""
        server, term = request.sender, request.term
        by_term = self._rounds.get(server, {})
        possible_terms = (term,) if self.proposes_terms else (term, term - 1)
        rounds = [by_term[asked_term] for asked_term in possible_terms if asked_term in by_term]
        asked = [
            round_.request
            for round_ in rounds
            if round_.request and round_.request.life == request.life
        ]
        if not asked or (server, term) in self._transfers:
            return
        if term in by_term and self._members.elects({server, *by_term[term].grants}, request, term):
            # Grants for the election's own term show the convention.
            self.proposes_terms |= bool(by_term[term].grants)
            return
        # Some servers count a grant that answers an earlier request.
        votes = {
            voter for voter, line in self._last_grants[server].items() if line > asked[-1].line
        }
        votes = votes.union([server], *(round_.grants for round_ in rounds))
        refusals = {voter: line for round_ in rounds for voter, line in round_.refusals.items()}
        voters = self._members.of_candidate(request, term).everyone
        if self._late_start and not self._late_start.was_seen_below(server, term - 1):
            votes |= voters - refusals.keys()  # they may have granted before the recording began

        def is_quorum(members: Membership) -> bool:
            return any(members.elects(votes, sent, term) for sent in (request, *asked))

        if is_quorum(self._members):
            return
        if self._members.inconclusive_reason_in(request.index_term, is_quorum):
            return  # the recording leaves the voters in doubt
        if self._unused_transfers[server]:
            self._unused_transfers[server] -= 1
            return
        late_start = self._late_start
        if (
            late_start
            and not late_start.was_seen_below(server, term)
            and (late_start.was_running or highest_term >= term)
        ):
            late_start.withhold(request.line, f"the pre-votes for term {term}")
            return
        self._findings.add(
            "PREVOTE-QUORUM",
            request.line,
            f"server {server} starts an election for term {term} with {len(votes & voters)} of "
            f"{len(voters)} pre-votes, its own included",
            (asked[0].line, "it asks for pre-votes"),
            *[(line, f"the refusal of {voter} arrives") for voter, line in refusals.items()][:2],
            (request.line, ELECTION_REMARK),
            key="prevotes",
        )
