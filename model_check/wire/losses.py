"""Checks on recorded messages that a server keeps the entries it has acknowledged (§5.3, §5.4.1).

For example, a follower acknowledges entry 7 in term 2, restarts, and asks for votes in term 3 with
lastLogIndex=5. It has lost entries: RESTART-LOG. If it instead votes for such a log, the rule is
VOTE-UP-TO-DATE. `AcknowledgementChecks` has collected both sides: the *required* entries, and the
*claims*, which are the votes, pre-vote requests and rejections that reveal a server's log.

Messages may leave late, so `LossChecks.check_server` follows a server in the order of its terms,
not of the lines. It carries along the last entry that the server must hold, and compares each claim
with it. An acknowledgement raises that entry. A request of a newer leader lowers it to the prefix
which the two logs share, since the rest may rightly be overwritten: after acknowledging entries of
the terms 1 1 2, and hearing from a leader with 1 1 3, only entry 2 is required.

No message shows the loss itself, so `_report_loss` picks the rule by the likeliest cause: a
snapshot, a restart or a truncation. A ``position`` is an entry's index and term. A *citation* is a
line of the recording with a remark.

To *withhold* a finding is to make the verdict inconclusive in its place. `NO_TERM` stands for an
unknown term.
"""

from bisect import bisect_right
from collections.abc import Iterable

from model_check.wire.acknowledgements import AcknowledgementChecks, LogClaim, RequiredEntry
from model_check.wire.calls import NO_TERM, TappedRequest
from model_check.wire.checks import Citation, WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.logs import EntryTree
from model_check.wire.origins import WireOrigins

_MOST_CITATIONS = 5
_IN_RESTART = "it may have lost the entries in the restart (RESTART-LOG)"
"""An alternative cause that a finding may name, like the next two."""
_UNCHECKED = f"if it accepts heartbeats without looking at its log, {_IN_RESTART}"
_TRUNCATED = "the late request may have truncated its log (FOLLOWER-SPLICE-CONFLICT)"


class LossChecks:
    """Compares what servers reveal of their logs with the entries that they must hold."""

    def __init__(
        self,
        origins: WireOrigins,
        tree: EntryTree,
        acks: AcknowledgementChecks,
        findings: WireFindings,
    ) -> None:
        self._origins = origins
        self._tree = tree
        self._findings = findings
        self._acks = acks
        self._losses = WireFindings()
        """The losses found so far. `finish` copies only the earliest to `_findings`."""

    def finish(self) -> None:
        """Check all servers. Only the first loss is reported, since its rule is a best guess."""
        for server in self._acks.servers:
            self.check_server(server)
        if first := min(self._losses.violations.values(), key=lambda loss: loss.line, default=None):
            self._findings.violations[first.rule] = first

    def check_server(self, server: ServerLabel) -> None:
        """Check all claims that a server has made so far, term by term."""
        activities = self._acks.servers[server].terms
        terms = sorted(activities)
        # due[n] has the entries that the server must hold on entering terms[n].
        due: list[list[RequiredEntry]] = [[]]
        for term in terms:
            activity = activities[term]
            kept = self._still_required(server, due[-1], term)
            for vote in activity.votes.values():
                has_heard_leader = 0 < activity.leader_request_line < vote.line
                for required in kept if has_heard_leader else due[-1]:
                    self._compare_vote(server, required, vote)
                self._compare_snapshots(server, vote)
            for claim in activity.rejections.values():
                for required in (*kept, *claim.before_start.get(term, ())):
                    self._compare_rejection(server, required, claim)
            due.append(_highest([*self._acks.required_entries(server, term, is_final=True), *kept]))
        for term in terms:
            # `_compare_pre_vote` explains why only the terms up to `term - 2` are due.
            for claim in activities[term].pre_votes.values():
                self._compare_pre_vote(server, claim, terms, due[bisect_right(terms, term - 2)])
                self._compare_snapshots(server, claim)

    def _compare_snapshots(self, server: ServerLabel, claim: LogClaim) -> None:
        """Check a vote or a pre-vote request against the snapshots that the server has answered. A
        snapshot is required only if its installation is proved: some servers reply before they
        install it."""
        for snapshot in claim.answered:
            if snapshot.is_proved:
                required = RequiredEntry(snapshot.position, snapshot.citations)
                self._compare_vote(server, required, claim)
            elif self._is_behind(claim.request, *snapshot.position):
                lacks = (
                    f"in line {claim.line}, server {server} acts as if it lacked the snapshot that "
                    f"it has answered in line {snapshot.citations[-1][0]}"
                )
                # True: the server declares that it may reply first. None: it declares nothing.
                if snapshot.start.has_async_snapshots:
                    self._findings.note(lacks, topic="snapshot")
                    continue
                reason = f"{lacks}, but that reply does not prove that it was installed"
                if snapshot.start.has_async_snapshots is None:
                    reason += '; say in its line "up" if it has "async_snapshots"'
                self._findings.withhold("snapshot", reason)

    def _is_behind(self, request: TappedRequest, index: int, term: int) -> bool:
        """Return whether a candidate's log is less up-to-date than this entry."""
        if request.index_term == NO_TERM and request.index > self._origins.empty + 1:
            # The request states no lastLogTerm, so the logs cannot be compared.
            return False
        # Adding `last.most` gives the highest index that this lastLogIndex can mean.
        return (request.index_term, request.index + self._origins.last.most) < (term, index)

    def _compare_pre_vote(
        self, server: ServerLabel, claim: LogClaim, terms: list[int], due: list[RequiredEntry]
    ) -> None:
        """Check the log in a pre-vote request against the acknowledgements that surely precede it.

        A server that asks for term 5 is in term 4 or 5, and may go on acknowledging entries there.
        So only the entries ``due`` from terms up to 3 count, and those from before a restart.
        """
        term = claim.request.term
        activities = self._acks.servers[server].terms
        earlier = {
            ack_term: entries
            for ack_term, entries in claim.before_start.items()
            if ack_term > term - 2
        }
        last = bisect_right(terms, max(term, claim.newest_term))
        for since, kept in {term - 2: due, **earlier}.items():
            for later in terms[bisect_right(terms, since) : last]:
                if activities[later].leader_request_line < claim.line:
                    kept = self._still_required(server, kept, later)
            for required in kept:
                self._compare_vote(server, required, claim)

    def _still_required(
        self, server: ServerLabel, entries: list[RequiredEntry], term: int
    ) -> list[RequiredEntry]:
        """Return what remains required of ``entries`` once the leader of ``term`` may have
        overwritten the server's log. If that leader's log is unknown, an entry is marked as maybe
        replaced."""
        activity = self._acks.servers[server].terms[term]
        if not activity.leader_request_line:
            return entries
        if entries and activity.unknown_log_line:
            self._findings.note(
                f"line {activity.unknown_log_line} delivers a request that does not fit its "
                f"leader's log; what server {server} has acknowledged up to that term is set aside"
            )
        kept = []
        for entry in entries:
            shared = self._tree.shared(entry.position, term)
            # None means that the shared prefix is unknown, and NO_TERM that it is empty.
            if shared is None or shared[1] != NO_TERM:
                replaced_at = entry.maybe_replaced_at or activity.unknown_log_line
                if not replaced_at and shared is None:
                    replaced_at = activity.leader_request_line
                kept.append(RequiredEntry(shared or entry.position, entry.citations, replaced_at))
        return kept

    def _compare_vote(self, server: ServerLabel, required: RequiredEntry, claim: LogClaim) -> None:
        """Report a server that campaigns with, or votes for, a log that is less up-to-date than an
        entry which it must hold."""
        index, term = required.position
        request = claim.request
        if term == NO_TERM and request.sender == server:
            term = request.index_term  # only the length is known
        if not self._is_behind(request, index, term):
            return
        stale = self._findings.violations.get("FOLLOWER-CURRENT-TERM")
        if stale and claim.line < stale.line <= required.since:
            # The server accepted the entry from a stale leader after this claim: nothing was lost.
            return
        starts = self._acks.servers[server].starts
        if request.sender == server and any(claim.line < it < required.since for it in starts):
            return  # a crash has ended this election, and the server took the entry afterwards
        ends = f"a log that ends with entry {request.index} of term {request.index_term}"
        if request.sender == server:
            votes = "pre-votes" if request.kind == "pre-vote" else "votes"
            self._report_loss(
                server,
                required,
                claim,
                f"it asks for {votes} with {ends}",
                key=f"lost-entry/{request.kind}",
            )
        elif not self._is_withheld(server, required, claim):
            self._findings.add(
                "VOTE-UP-TO-DATE",
                claim.line,
                f"{_must_hold(server, required, request)} it votes for {ends}",
                *required.citations[-2:],
                _restart_between(required, claim),
                (request.line, ends),
                (claim.line, "it grants its vote"),
                key="vote-for-older-log",
                alternative=_IN_RESTART if _restart_between(required, claim) else "",
            )

    def _compare_rejection(
        self, server: ServerLabel, required: RequiredEntry, claim: LogClaim
    ) -> None:
        """Report a server that rejects an AppendEntries for lack of an entry which it must hold."""
        if not required.maybe_replaced_at and claim.lacks <= required.position[0]:
            does = f"it rejects a request, as if it lacked entry {claim.lacks}"
            self._report_loss(server, required, claim, does, key="lost-entry/rejection")

    def _is_withheld(self, server: ServerLabel, required: RequiredEntry, claim: LogClaim) -> bool:
        """Return whether a leader may have replaced the entry; if so, make the verdict
        inconclusive."""
        if required.maybe_replaced_at:
            self._findings.withhold(
                "replaced-entry",
                f"by line {claim.line}, server {server} may have lost entry "
                f"{required.position[0]}; but the request in line {required.maybe_replaced_at} "
                "may have replaced that entry",
            )
        return bool(required.maybe_replaced_at)

    def _report_loss(
        self, server: ServerLabel, required: RequiredEntry, claim: LogClaim, does: str, *, key: str
    ) -> None:
        """Report a lost entry under the rule of its likeliest cause, and name the next likeliest.

        No message shows the loss itself. The suspects, in order, are a snapshot, a restart, and a
        late AppendEntries that truncated the log. Truncation outranks a restart if the log ends
        just where the last accepted request does, and the server seemed to have the entry after it
        restarted.
        """
        if self._is_withheld(server, required, claim):
            return
        request = claim.request
        since = required.since
        index = required.position[0]
        restart = _restart_between(required, claim)
        snapshot = claim.snapshot
        signs: list[Citation | None] = [restart]
        # The last request that the server accepted, if it did so after the acknowledgement. If the
        # claimed log ends just where this request does, the request may have truncated it.
        late = (
            claim.accepted.call.request if claim.accepted and claim.accepted.line > since else None
        )
        is_cut = late and (late.end, late.end_term) == (request.index, request.index_term)
        if late and is_cut:
            remark = f"a request up to entry {late.end}, the last that server {server} accepts"
            signs.append((late.line, remark))
        if snapshot and (snapshot.line > since or snapshot.request.index >= index):
            rule = "SNAPSHOT-KEEPS"
            alternative = _IN_RESTART if restart else ""
            signs.insert(1, (snapshot.request.line, "a snapshot, which reaches it"))
        elif restart and is_cut and claim.furthest and claim.furthest.call.request.end >= index:
            rule = "FOLLOWER-SPLICE-CONFLICT"
            alternative = _UNCHECKED
            signs.append((claim.furthest.line, f"it accepts a request as if it had entry {index}"))
        elif restart:
            rule = "RESTART-LOG"
            alternative = _TRUNCATED if is_cut else ""
        else:
            rule = "FOLLOWER-SPLICE-CONFLICT"
            alternative = ""
            if request.kind != "append" and request.index >= index:
                does += ", which is long enough, but stale"
        proof = [citation for citation in (*required.citations, *signs) if citation and citation[0]]
        summary = f"{_must_hold(server, required, request)} {does}"
        proof = [*proof[1 - _MOST_CITATIONS :], (claim.line, does)]
        self._losses.add(rule, claim.line, summary, *proof, key=key, alternative=alternative)


def _highest(entries: Iterable[RequiredEntry]) -> list[RequiredEntry]:
    """Return the highest entry that is surely required, and the highest of all if that is
    another."""
    ranked = sorted(entries, key=lambda entry: (-entry.position[0], bool(entry.maybe_replaced_at)))
    firm = next((entry for entry in ranked if not entry.maybe_replaced_at), None)
    return list(dict.fromkeys(filter(None, [firm, *ranked[:1]])))


def _restart_between(required: RequiredEntry, claim: LogClaim) -> Citation | None:
    """Return a citation of the server's restart between an acknowledgement and a claim, if any."""
    return (claim.started, "it restarts") if claim.started > required.since else None


def _must_hold(server: ServerLabel, required: RequiredEntry, request: TappedRequest) -> str:
    """Return the beginning of a finding's summary, such as "server 1 must hold entry 7, but"."""
    index, term = required.position
    when = "" if request.kind == "pre-vote" else f" in term {request.term}"
    of_term = f" of term {term}" if term != NO_TERM else ""
    return f"server {server} must hold entry {index}{of_term}, but{when}"
