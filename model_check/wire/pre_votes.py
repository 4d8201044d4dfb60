"""Checks on recorded messages that a server which asks for pre-votes starts an election only once a
quorum has granted them (dissertation §9.6).

`PreVoteChecks` collects each server's requests and answers in one *round* for each term. At the
server's first RequestVote of a term, `campaign` adds ever weaker grants until they make a quorum:

- Current grants for that term: the election is correct.
- Late grants, such as one for term 4 that arrives after the server has asked for term 5. etcd
  counts these, so there is only a note.
- Grants from an earlier attempt at the same term: inconclusive, since messages show no timeouts.

Without a quorum even then, the rule PREVOTE-QUORUM is broken. A leadership transfer is exempt, and
so is a server that has not asked for pre-votes since its last start. If the recording began in a
running cluster, grants may be missing, so a lack of them is only inconclusive.

A server in term 4 asks for pre-votes with term 5, or in some implementations with term 4. The check
accepts both until a quorum of grants shows the first convention. Recordings in etcd's format are
known to use the first.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from model_check.wire.calls import TappedRequest, TappedStart
from model_check.wire.checks import ELECTION_REMARK, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.late_start import LateStart
from model_check.wire.membership import Membership
from model_check.wire.messages import MessageReader


@dataclass(slots=True)
class _PreVoteRound:
    """One server's pre-vote requests with the same term, and the answers that have reached it."""

    request: TappedRequest | None = None
    """The first request since the server's start."""
    grants: dict[ServerLabel, int] = field(default_factory=dict)
    """By voter, the line in which its last grant arrived."""
    refusals: dict[ServerLabel, int] = field(default_factory=dict)
    """By voter, the line in which its last refusal arrived."""
    repeats: dict[ServerLabel, int] = field(default_factory=dict)
    """By voter, the line in which it was last asked again; 0 if it was asked once."""
    answered_repeat: int = 0
    """The line of the last repeated request after which its voter's answer arrived."""

    def answer(self, voter: ServerLabel, line: int, *, is_grant: bool) -> None:
        """Record the arrival of an answer."""
        (self.grants if is_grant else self.refusals)[voter] = line
        self.answered_repeat = max(self.answered_repeat, self.repeats.get(voter, 0))

    def current_grants(self) -> set[ServerLabel]:
        """Return the voters whose grants belong to the latest attempt.

        For example, b grants, and the server then asks b and c again. The grant of b counts until
        one of them answers the new request.
        """
        return {
            voter
            for voter, line in self.grants.items()
            if line > min(self.repeats.get(voter, 0), self.answered_repeat)
        }


class PreVoteChecks:
    """Collects pre-votes, and checks each election against them."""

    def __init__(
        self,
        messages: MessageReader,
        members: Membership,
        late_start: LateStart | None,
        findings: WireFindings,
    ) -> None:
        self._members = members
        self._late_start = late_start
        self._findings = findings
        self._transfers = messages.transfers
        self._campaigns = messages.campaigns
        self._rounds: dict[ServerLabel, dict[int, _PreVoteRound]] = defaultdict(
            lambda: defaultdict(_PreVoteRound)
        )
        """The rounds of each server since its start, by term."""
        self._last_grants: dict[ServerLabel, tuple[ServerLabel, int, int]] = {}
        """By candidate, the voter, the term and the line of the last grant that has arrived since
        its last election."""
        self._last_terms: dict[ServerLabel, int] = {}
        self._unused_transfers: dict[ServerLabel, int] = defaultdict(int)
        """By server, the number of TimeoutNow messages that it has received and not yet used."""
        self.proposes_terms = messages.is_one_way
        """Whether pre-votes are known to have the next term."""

    def started(self, start: TappedStart) -> None:
        """Record the start of a server, which forgets its pre-votes unless it keeps its role."""
        if not start.keeps_role:
            self._rounds.pop(start.server, None)
        for round_ in self._rounds[start.server].values():
            round_.request = None

    def ask(self, request: TappedRequest) -> None:
        """Record a pre-vote request that is sent."""
        round_ = self._rounds[request.sender][request.term]
        voter = request.receiver
        self._last_terms[request.sender] = request.term
        round_.request = round_.request or request
        round_.repeats[voter] = request.line if voter in round_.repeats else 0

    def granted(self, candidate: ServerLabel, term: int, voter: ServerLabel, line: int) -> None:
        """Record that a grant, or a reply that is no clear refusal, has reached the candidate."""
        self._rounds[candidate][term].answer(voter, line, is_grant=True)
        self._last_grants[candidate] = voter, term, line

    def refused(
        self, candidate: ServerLabel, term: int | None, voter: ServerLabel, line: int
    ) -> None:
        """Record that a refusal has reached the candidate. Without a ``term``, it is for the last
        round."""
        term = self._last_terms.get(candidate) if term is None else term
        if term is not None:
            self._rounds[candidate][term].answer(voter, line, is_grant=False)

    def timeout_now(self, server: ServerLabel) -> None:
        """Record a TimeoutNow, which allows its receiver one election without pre-votes."""
        self._unused_transfers[server] += 1

    def campaign(self, request: TappedRequest, highest_term: int) -> None:
        """Check a server's first RequestVote in a term. ``highest_term`` is its highest term before
        that message."""
        server = request.sender
        term = request.term
        if (server, term) not in self._transfers:
            by_term = self._rounds.get(server, {})
            possible_terms = (term,) if self.proposes_terms else (term, term - 1)
            rounds = [by_term[asked_term] for asked_term in possible_terms if asked_term in by_term]
            if any(round_.request for round_ in rounds):
                self._check_grants(request, rounds, highest_term)
            else:
                self._check_unasked(request)
        self._last_grants.pop(server, None)

    def _check_unasked(self, request: TappedRequest) -> None:
        """Check an election for whose term no pre-votes were asked. A candidate may retry without
        them, and an operator may force an election; but a stale grant may also be the cause."""
        server = request.sender
        term = request.term
        # No grant can be the cause, or the server is retrying its election of the previous term.
        if server not in self._last_grants or (server, term - 1) in self._campaigns:
            return
        _, granted_term, line = self._last_grants[server]
        grants = self._rounds[server][granted_term].grants
        # Only the grants for an earlier term make a quorum, and no transfer explains the election.
        if (
            granted_term < term
            and not self._unused_transfers[server]
            and self._members.elects({server, *grants}, request, term)
            and not self._members.elects(
                {server, *self._rounds[server][term].grants}, request, term
            )
        ):
            self._withhold(request, f"the pre-vote for term {granted_term} in line {line}")

    def _check_grants(
        self, request: TappedRequest, rounds: list[_PreVoteRound], highest_term: int
    ) -> None:
        """Check an election against the ``rounds`` that may have led to it, the latest first. Ever
        weaker grants are added until they make a quorum: current grants pass, late grants for
        another term are noted, and grants of an earlier attempt are inconclusive."""
        server = request.sender
        term = request.term
        members = self._members
        asked = [round_.request for round_ in rounds if round_.request]
        by_term = self._rounds[server]
        voters = members.of_candidate(request, term).everyone
        refusals = {voter: line for round_ in rounds for voter, line in round_.refusals.items()}
        if by_term[term].grants and members.elects({server, *by_term[term].grants}, request, term):
            # A quorum has granted the election's own term, so pre-votes name the next term.
            self.proposes_terms = True
        votes = {server, *by_term[term].current_grants(), *by_term[asked[0].term].current_grants()}
        if self._late_start and not self._late_start.was_seen_below(server, term - 1):
            votes |= voters - refusals.keys()  # they may have granted before the recording began

        def is_quorum(membership: Membership) -> bool:
            return any(membership.elects(votes, sent, term) for sent in (request, *asked))

        if is_quorum(members):
            return
        votes |= self._late_grants(asked[0])
        if is_quorum(members):
            self._findings.note(
                f"the election in line {request.line} may count a late pre-vote for another "
                "term, as etcd does. That is safe, but can depose a working leader",
                topic="pre-votes",
            )
            return
        votes.update(*(round_.grants for round_ in rounds))
        votes |= self._late_grants(asked[-1])
        if is_quorum(members):
            if not self._unused_transfers[server]:
                self._withhold(request, "a pre-vote from an earlier attempt")
            return
        if members.inconclusive_reason_in(request.index_term, is_quorum):
            return  # the recording leaves the voters in doubt
        if self._unused_transfers[server]:
            self._unused_transfers[server] -= 1
            return
        self._report(request, asked[0], votes, refusals, highest_term)

    def _report(
        self,
        request: TappedRequest,
        asked: TappedRequest,
        votes: set[ServerLabel],
        refusals: dict[ServerLabel, int],
        highest_term: int,
    ) -> None:
        """Report an election with too few ``votes``, unless others may predate the recording."""
        server = request.sender
        term = request.term
        late_start = self._late_start
        voters = self._members.of_candidate(request, term).everyone
        if (
            late_start
            and not late_start.was_seen_below(server, term)
            and (late_start.was_running or highest_term >= term)
        ):
            late_start.withhold(request.line, f"the pre-votes for term {term}")
            return
        voter, granted_term, arrived = self._last_grants.get(server, (server, term, 0))
        stale = arrived, f"a stale grant of {voter}, for term {granted_term}, arrives"
        self._findings.add(
            "PREVOTE-QUORUM",
            request.line,
            f"server {server} starts an election for term {term} with {len(votes & voters)} of "
            f"{len(voters)} pre-votes, its own included",
            (asked.line, "it asks for pre-votes"),
            *[(line, f"the refusal of {voter} arrives") for voter, line in refusals.items()][:2],
            None if voter in votes else stale,
            (request.line, ELECTION_REMARK),
            key="prevotes",
        )

    def _late_grants(self, asked: TappedRequest) -> set[ServerLabel]:
        """Return the voters whose grant for another term has arrived after the request ``asked``,
        and passes the usual test that a message is not below its receiver's term."""
        return {
            voter
            for term, round_ in self._rounds[asked.sender].items()
            if term >= asked.term - 1 and term != asked.term
            for voter, line in round_.grants.items()
            if line > asked.line
        }

    def _withhold(self, request: TappedRequest, grant: str) -> None:
        """Make the verdict inconclusive, because the election may rest on this stale ``grant``."""
        self._findings.withhold(
            "pre-votes",
            f"the election of server {request.sender} in line {request.line} may rest on {grant}, "
            "but the wire does not show its timeouts",
        )
