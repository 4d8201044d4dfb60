"""A server that asks for pre-votes campaigns only if it gets them (dissertation §9.6).

A pre-vote has the term that its sender proposes, or in some implementations its present term.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection
from dataclasses import dataclass, field

from model_check.wiretap.calls import TappedRequest
from model_check.wiretap.checks import WireFindings
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.membership import Membership


@dataclass(slots=True)
class _Trial:
    """The pre-votes of one server that have the same term."""

    request: TappedRequest | None = None
    """The first of its latest life."""
    grants: set[ServerLabel] = field(default_factory=set)
    refusals: dict[ServerLabel, int] = field(default_factory=dict)


class PreVoteChecks:
    """``transfers`` are the campaigns whose requests say that a leader has asked for them."""

    def __init__(
        self,
        members: Membership,
        past: LateStart | None,
        transfers: Collection[tuple[ServerLabel, int]],
        findings: WireFindings,
        *,
        is_one_way: bool,
    ) -> None:
        self._members, self._past, self._findings = members, past, findings
        self._transfers = transfers
        self._trials: dict[ServerLabel, dict[int, _Trial]] = defaultdict(
            lambda: defaultdict(_Trial)
        )
        self._last_grants: dict[ServerLabel, dict[ServerLabel, int]] = defaultdict(dict)
        """By candidate and voter, the line of the last grant in any term."""
        self._last_terms: dict[ServerLabel, int] = {}
        self._woken: dict[ServerLabel, int] = defaultdict(int)
        """By server, how many TimeoutNow have reached it, and have not yet explained a campaign."""
        self.proposes_terms = is_one_way
        """Whether pre-votes are known to have the next term."""

    def ask(self, request: TappedRequest) -> None:
        """A pre-vote request leaves."""
        trial = self._trials[request.sender][request.term]
        self._last_terms[request.sender] = request.term
        if trial.request is None or trial.request.life != request.life:
            trial.request = request

    def granted(self, candidate: ServerLabel, term: int, voter: ServerLabel, line: int) -> None:
        """A reply that may be a grant arrives."""
        self._trials[candidate][term].grants.add(voter)
        self._last_grants[candidate][voter] = line

    def refused(
        self, candidate: ServerLabel, term: int | None, voter: ServerLabel, line: int
    ) -> None:
        """A refusal arrives. A one-way refusal does not say for which ``term``."""
        term = self._last_terms.get(candidate) if term is None else term
        if term is not None:
            self._trials[candidate][term].refusals[voter] = line

    def wake(self, server: ServerLabel) -> None:
        """A TimeoutNow arrives."""
        self._woken[server] += 1

    def campaign(self, request: TappedRequest, shown: int) -> None:
        """The first RequestVote in a term leaves a server that has ``shown`` a term."""
        server, term = request.sender, request.term
        own = self._trials.get(server, {})
        trials = [own[it] for it in (term, term - 1)[: 2 - self.proposes_terms] if it in own]
        asked = [it.request for it in trials if it.request and it.request.life == request.life]
        if not asked or (server, term) in self._transfers:
            return
        if term in own and self._members.elects({server, *own[term].grants}, request, term):
            self.proposes_terms |= bool(own[term].grants)
            return
        # Some servers count a grant that answers an earlier request.
        votes = {it for it, line in self._last_grants[server].items() if line > asked[-1].line}
        votes = votes.union([server], *(each.grants for each in trials))
        refusals = {voter: line for each in trials for voter, line in each.refusals.items()}
        voters = self._members.of_candidate(request, term).everyone
        if self._past and not self._past.was_below(server, term - 1):
            votes |= voters - refusals.keys()

        def is_quorum(members: Membership) -> bool:
            return any(members.elects(votes, each, term) for each in (request, *asked))

        if is_quorum(self._members) or self._members.doubt_in(request.index_term, is_quorum):
            return
        if self._woken[server]:
            self._woken[server] -= 1
            return
        past = self._past
        if past and not past.was_below(server, term) and (past.was_running or shown >= term):
            past.withhold(request.line, f"the pre-votes for term {term}")
            return
        self._findings.add(
            "PREVOTE-QUORUM",
            request.line,
            f"server {server} starts an election for term {term} with {len(votes & voters)} of "
            f"{len(voters)} pre-votes, its own included",
            (asked[0].line, "it asks for pre-votes"),
            *[(line, f"the refusal of {voter} arrives") for voter, line in refusals.items()][:2],
            (request.line, "it stands for election"),
            key="prevotes",
        )
