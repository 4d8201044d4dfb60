"""A server keeps what it has acknowledged (§5.3, §5.4.1).

Terms order what time does not: what a server accepted in one term precedes its votes and
candidacies in later ones. So each server is followed in the order of its terms, with the last entry
that it must have. An acknowledgement raises that. A newer leader lowers it to what the two are
known to share, since the rest may be dropped.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable

from model_check.wiretap.calls import NO_TERM, TappedRequest
from model_check.wiretap.checks import Citation, WireFindings
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.origins import WireOrigins
from model_check.wiretap.promises import LogClaim, PromiseChecks, PromisedEntry

_MOST_CITATIONS = 5
_IN_RESTART = "it may have lost the entries in the restart (RESTART-LOG)"
_UNCHECKED = f"if it accepts heartbeats without looking at its log, {_IN_RESTART}"
_TRUNCATED = "the late request may have truncated its log (FOLLOWER-SPLICE-CONFLICT)"


class LossChecks:
    """Compares what servers say of their logs with their earlier promises."""

    def __init__(
        self, origins: WireOrigins, tree: EntryTree, promises: PromiseChecks, findings: WireFindings
    ) -> None:
        self._origins, self._tree, self._findings = origins, tree, findings
        self._promises = promises
        self._losses = WireFindings()

    def finish(self) -> None:
        """Check all servers. Of the losses, only the first is reported: its rule is a guess."""
        for server in self._promises.servers:
            self.follow(server)
        if first := min(self._losses.breaches.values(), key=lambda it: it.line, default=None):
            self._findings.breaches[first.rule] = first

    def follow(self, server: ServerLabel) -> None:
        """Check all that a server has said so far."""
        pledged = self._promises.servers[server].terms
        terms = sorted(pledged)
        due: list[list[PromisedEntry]] = [[]]
        """Before each term, and after the last."""
        for term in terms:
            pledges, kept = pledged[term], self._lowered(server, due[-1], term)
            for vote in pledges.votes.values():
                for promise in kept if 0 < pledges.met_leader < vote.line else due[-1]:
                    self._compare(server, promise, vote)
            for claim in pledges.rejections.values():
                for promise in (*kept, *claim.before_start.get(term, ())):
                    self._compare_rejection(server, promise, claim)
            due.append(_highest([*self._promises.promised(server, term, is_final=True), *kept]))
        for term in terms:
            for claim in pledged[term].pre_votes.values():
                self._compare_pre_vote(server, claim, terms, due[bisect_right(terms, term - 2)])

    def _compare_pre_vote(
        self, server: ServerLabel, claim: LogClaim, terms: list[int], due: list[PromisedEntry]
    ) -> None:
        """Its server is in its term or the one before, and may still follow a leader there. So it
        follows only the promises of earlier lives, and what is ``due`` from earlier terms."""
        term, pledged = claim.request.term, self._promises.servers[server].terms
        earlier = {it: own for it, own in claim.before_start.items() if it > term - 2}
        last = bisect_right(terms, max(term, claim.newest_term))
        for since, kept in {term - 2: due, **earlier}.items():
            for later in terms[bisect_right(terms, since) : last]:
                if pledged[later].met_leader < claim.line:
                    kept = self._lowered(server, kept, later)
            for promise in kept:
                self._compare(server, promise, claim)

    def _lowered(
        self, server: ServerLabel, promises: list[PromisedEntry], term: int
    ) -> list[PromisedEntry]:
        """What is left of the promises after the requests that reached the server in ``term``."""
        pledges = self._promises.servers[server].terms[term]
        if not pledges.met_leader:
            return promises
        if promises and pledges.met_stranger:
            self._findings.note(
                f"line {pledges.met_stranger} delivers a request that does not fit its leader's "
                f"log; what server {server} has acknowledged up to that term is set aside"
            )
        kept = []
        for each in promises:
            shared = self._tree.shared(each.position, term)
            if shared is None or shared[1] != NO_TERM:
                doubt = each.set_aside or pledges.met_stranger or pledges.met_leader * (not shared)
                kept.append(PromisedEntry(shared or each.position, each.citations, doubt))
        return kept

    def _compare(self, server: ServerLabel, promise: PromisedEntry, claim: LogClaim) -> None:
        (index, term), request = promise.position, claim.request
        if term == NO_TERM and request.sender == server:
            term = request.index_term  # only the length is known
        if (request.index_term, request.index + self._origins.last.most) >= (term, index):
            return
        stale = self._findings.breaches.get("FOLLOWER-CURRENT-TERM")
        if stale and claim.line < stale.line <= promise.citations[-1][0]:
            return  # it has accepted the entry too late, rather than lost it
        if request.index_term == NO_TERM and request.index > self._origins.empty + 1:
            return  # it does not state the term
        ends = f"a log that ends with entry {request.index} of term {request.index_term}"
        if request.sender == server:
            votes = "pre-votes" if request.kind == "pre-vote" else "votes"
            self._lost(
                server,
                promise,
                claim,
                f"it asks for {votes} with {ends}",
                key=f"lost-entry/{request.kind}",
            )
        elif not self._is_withheld(server, promise, claim):
            self._findings.add(
                "VOTE-UP-TO-DATE",
                claim.line,
                f"{_must_hold(server, promise, request)} it votes for {ends}",
                *promise.citations,
                _restart(promise, claim),
                (request.line, ends),
                (claim.line, "it grants its vote"),
                key="vote-for-older-log",
                alternative=_IN_RESTART * bool(_restart(promise, claim)),
            )

    def _compare_rejection(
        self, server: ServerLabel, promise: PromisedEntry, claim: LogClaim
    ) -> None:
        if not promise.set_aside and claim.lacks <= promise.position[0]:
            does = f"it rejects a request, as if it lacked entry {claim.lacks}"
            self._lost(server, promise, claim, does, key="lost-entry/rejection")

    def _is_withheld(self, server: ServerLabel, promise: PromisedEntry, claim: LogClaim) -> bool:
        if promise.set_aside:
            self._findings.withhold(
                "promises",
                f"by line {claim.line}, server {server} may have lost entry {promise.position[0]}; "
                f"but the request in line {promise.set_aside} may have replaced that entry",
            )
        return bool(promise.set_aside)

    def _lost(
        self, server: ServerLabel, promise: PromisedEntry, claim: LogClaim, does: str, *, key: str
    ) -> None:
        """The wire does not show the step that lost the entry, so the rule is that of the likeliest
        step. The alternative names the next."""
        if self._is_withheld(server, promise, claim):
            return
        request, since, index = claim.request, promise.citations[-1][0], promise.position[0]
        restart, snapshot = _restart(promise, claim), claim.snapshot
        signs: list[Citation | None] = [restart]
        late = (
            claim.accepted.call.request if claim.accepted and claim.accepted.line > since else None
        )
        is_cut = late and (late.end, late.end_term) == (request.index, request.index_term)
        if late and is_cut:
            remark = f"a request up to entry {late.end}, the last that server {server} accepts"
            signs.append((late.line, remark))
        if snapshot and (snapshot.line > since or snapshot.request.index >= index):
            rule, other = "SNAPSHOT-KEEPS", _IN_RESTART * bool(restart)
            signs.insert(1, (snapshot.request.line, "a snapshot, which reaches it"))
        elif restart and is_cut and claim.furthest and claim.furthest.call.request.end >= index:
            rule, other = "FOLLOWER-SPLICE-CONFLICT", _UNCHECKED
            signs.append((claim.furthest.line, f"it accepts a request as if it had entry {index}"))
        elif restart:
            rule, other = "RESTART-LOG", _TRUNCATED * bool(is_cut)
        else:
            rule, other = "FOLLOWER-SPLICE-CONFLICT", ""
        proof = [each for each in (*promise.citations, *signs) if each and each[0]]
        summary = f"{_must_hold(server, promise, request)} {does}"
        proof = [*proof[1 - _MOST_CITATIONS :], (claim.line, does)]
        self._losses.add(rule, claim.line, summary, *proof, key=key, alternative=other)


def _highest(promises: Iterable[PromisedEntry]) -> list[PromisedEntry]:
    """The highest promise that holds, and a higher promise that is set aside."""
    ranked = sorted(promises, key=lambda each: (-each.position[0], bool(each.set_aside)))
    firm = next((each for each in ranked if not each.set_aside), None)
    return list(dict.fromkeys(filter(None, [firm, *ranked[:1]])))


def _restart(promise: PromisedEntry, claim: LogClaim) -> Citation | None:
    return (claim.started, "it restarts") if claim.started > promise.citations[-1][0] else None


def _must_hold(server: ServerLabel, promise: PromisedEntry, request: TappedRequest) -> str:
    index, term = promise.position
    when = "" if request.kind == "pre-vote" else f" in term {request.term}"
    of_term = f" of term {term}" * (term != NO_TERM)
    return f"server {server} must hold entry {index}{of_term}, but{when}"
