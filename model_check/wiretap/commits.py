"""The rules of committing and applying (§5.3, §5.4): no server claims more than it can know."""

from __future__ import annotations

from typing import Any, Literal, TypeAlias

from model_check.wiretap.calls import NO_TERM, TappedApply, TappedRequest
from model_check.wiretap.checks import WireFindings
from model_check.wiretap.elections import ShownTerms
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.knowledge import ClusterKnowledge, CommitKnowledge
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.membership import Membership
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.storage import BLOCK_BITS, PackedTable
from model_check.wiretap.voters import ANY_INDEX, HALF, MAJORITY, Matches
from raft_ref.files.text import shortened

_CommitSign: TypeAlias = Literal["announce", "snapshot", "apply"]
"""The ways in which a recording shows that a leader has committed an index."""
_VERBS: dict[_CommitSign, str] = {
    "announce": "announces commit",
    "snapshot": "sends a snapshot to",
    "apply": "applies",
}


class CommitChecks:
    """Checks commit indexes and applied commands against `knowledge`."""

    def __init__(
        self,
        wire: WireRecording,
        tree: EntryTree,
        members: Membership,
        past: LateStart | None,
        findings: WireFindings,
    ) -> None:
        self._origins, self._tree, self._members = wire.origins, tree, members
        self._servers, self._past, self._findings = wire.servers, past, findings
        self._is_one_way = wire.messages.is_one_way
        self.knowledge = knowledge = ClusterKnowledge(wire, tree, members, past)
        self._known, self._progress = knowledge.known, knowledge.progress
        self._may_be_half = members.share == HALF and len(members.at(0, 0).everyone) % 2 == 0
        self._applied: PackedTable[tuple[Any, int]] = PackedTable(tuple[Any, int])

    def send(self, request: TappedRequest) -> None:
        """A leader's request leaves."""
        own, origins = self._known[request.sender], self._origins
        if request.term > own.led:
            own.led = request.term
        if request.commit is not None:
            index = request.commit + origins.commit.least
            self._commits(request.sender, request.term, index, request.line, "announce")
        if request.kind == "snapshot":
            index = request.index + origins.snapshot.least
            self._commits(request.sender, request.term, index, request.line, "snapshot")

    def acknowledges(self, ack: TappedRequest) -> bool:
        """A one-way acknowledgement leaves. Returns whether its server can hold that much."""
        own, term, index = self._known[ack.sender], ack.term, ack.index
        most = self.knowledge.responds(ack)
        if index <= most or self._may_know(ack.sender, term, index, ack.line):
            self.knowledge.holds(ack)
            return True
        reached = own.matched_line, f"the furthest request that has reached server {ack.sender}"
        self._findings.add(
            "ACK-CONFIRMED",
            ack.line,
            f"server {ack.sender} acknowledges index {index}, but no request of term {term} that "
            "has reached it goes that far",
            (ack.line, f"it acknowledges index {index}"),
            reached if own.matched_line else (self._first_line(term), "its leader's first request"),
            key="ack-index",
        )
        return False

    def apply(self, applied: TappedApply, terms: ShownTerms) -> None:
        """A server that has shown ``terms`` applies a command."""
        server, line = applied.server, applied.line
        block = self._applied[applied.index >> BLOCK_BITS]
        command, earlier = block.setdefault(applied.index, (applied.command, line))
        if command != applied.command:
            self._findings.add(
                "StateMachineSafety",
                line,
                f"server {server} applies {shortened(repr(applied.command), 40)} at index "
                f"{applied.index}, where {shortened(repr(command), 40)} was applied",
                (earlier, "one command"),
                (line, "another command"),
                key="applied-command",
            )
        own, index = self._known[server], applied.index + self._origins.apply.least
        if index > own.told and own.led >= terms.shown[0] > NO_TERM:
            # A sole voter may lead a later term, without any message.
            if server not in self._members.sole_voters or self._tree.term_at(own.led, index):
                self._commits(server, own.led, index, line, "apply")
        elif own.confirmed < index > own.justified and (
            self.knowledge.known_to_all < index > self.knowledge.confirmed(own)
        ):
            self._applied_early(own, applied, index, terms.started)

    def _held(self, term: int, matches: Matches) -> int:
        return self._members.held(term, matches, self._members.share)

    def _first_line(self, term: int) -> int:
        log = self._tree.leaders.get(term)
        return log.first.line if log else 0

    def _commits(
        self, server: ServerLabel, term: int, index: int, line: int, sign: _CommitSign
    ) -> None:
        progress = self._progress[server, term]
        if index <= progress.announced[0] or index <= self._origins.empty:
            return
        own, members, knowledge = self._known[server], self._members, self.knowledge
        progress.announced, found = (index, line), self._tree.term_at(term, index)
        if index > knowledge.highest:
            knowledge.highest, knowledge.highest_line = index, line
        if own.justified < index > own.told and index > knowledge.known_to_all:
            own.justified = index  # one fault, one finding
            # It may be the sole voter, also by an entry that it has not sent.
            matches = {server: ANY_INDEX} if found and found[0] != term else progress.matches
            if self._held(term, matches) < index:
                if not self._lacks_evidence(term, index, line):
                    self._unjustified(server, term, index, line, sign)
                return
        if found and found[0] == term and not members.doubt:
            matches = self._most_matches(server, term) if self._past else progress.matches
            if members.held(term, matches | {server: NO_TERM}, members.least_share) < index:
                progress.own_copy = (index, term), line
            if self._may_be_half and own.told < index > members.held(term, matches, MAJORITY):
                self._may_be_half = False
                self._findings.note(
                    f"line {line} commits with half of the voters. That is no majority, but safe "
                    "while the members never change"
                )

    def _most_matches(self, leader: ServerLabel, term: int) -> dict[ServerLabel, int]:
        """With what may have been acknowledged before the wire."""
        matches, past = self._progress[leader, term].matches, self._past
        if past is None or not past.is_older(term):
            return matches
        unseen = past.unseen(term, self._servers)
        return matches | {it: max(most, matches.get(it, most)) for it, most in unseen.items()}

    def _lacks_evidence(self, term: int, index: int, line: int) -> bool:
        """Whether the wire cannot tell if this index was committed by the leader of ``term``."""
        members, past = self._members, self._past
        if past and index <= past.index:
            return True
        log, found = self._tree.leaders.get(term), self._tree.term_at(term, index)
        matches = self._progress[log.first.sender, term].matches if log else {}
        is_own, is_short = bool(found and found[0] == term), self._held(term, matches) < index
        doubt = members.doubt_in(
            term, lambda it: is_short and it.held(term, matches, it.share) >= index
        )
        if is_short and (is_own or found is None) and members.may_hold(term, matches, index):
            doubt = doubt or "its leader may have appended a change of the members, and not sent it"
        if doubt:
            self._findings.withhold(
                members.doubt_topic, f"line {line} may commit too early, but {doubt}"
            )
            return True
        if past is None:
            return False
        if log and is_own and self._held(term, self._most_matches(log.first.sender, term)) < index:
            return False
        return past.excuses(term, index, line)

    def _may_know(self, server: ServerLabel, term: int, index: int, line: int) -> bool:
        """Whether a server can know of an index that no recorded message has brought it."""
        # It may have committed alone, as a leader whose requests are still to leave.
        return server in self._members.sole_voters or self._lacks_evidence(term, index, line)

    def _unjustified(
        self, server: ServerLabel, term: int, index: int, line: int, sign: _CommitSign
    ) -> None:
        action = f"{_VERBS[sign]} index {index}"
        progress, voters = self._progress[server, term], self._members.at(term, index).everyone
        held = self._held(term, progress.matches)
        best = sorted(progress.lines, key=progress.matches.__getitem__, reverse=True)
        needed = (len(voters) + 1 + self._members.share) // 2 - (server in voters)
        shown = [each for each in best if each in voters][max(needed - 2, 0) : needed]
        shown += [it for it in best if it not in voters and progress.matches[it] >= index]
        does = f"server {server}, leader of term {term}, {action}"
        citations = [(line, f"it {action}")]
        states = "an acknowledgement of" if self._is_one_way else "a request that ends at"
        for each in shown[:2]:
            stated, returned = progress.lines[each]
            whose = f"server {each}{', which is no voter' * (each not in voters)}"
            citations.append((stated, f"{states} {progress.matches[each]}"))
            citations.append((returned, f"the highest acknowledgement of {whose}"))
        if not citations[1:]:
            leads = (
                f"it leads, and no acknowledgement{' of a voter' * bool(best)} has arrived since"
            )
            citations.append((self._first_line(term), leads))
        if len({cited for cited, _ in citations}) == 1:
            citations.append((self._known[server].told_line, "the highest commit that it heard of"))
        if index <= held and (found := self._tree.term_at(term, held)):
            summary = (
                f"{does}, but no entry of term {term} is on a majority yet: a majority holds only "
                f"entries up to {held}, of term {found[0]}"
            )
            self._findings.add(
                "COMMIT-CURRENT-TERM", line, summary, *citations, key=f"old-term/{sign}"
            )
        else:
            reached = "no entry" if held <= self._origins.empty else f"only index {held}"
            summary = f"{does}, but a majority has acknowledged {reached} to it in this term"
            self._findings.add("COMMIT-QUORUM", line, summary, *citations, key=f"no-quorum/{sign}")

    def _applied_early(
        self, own: CommitKnowledge, applied: TappedApply, index: int, started: int
    ) -> None:
        is_told = index <= own.told
        most = self.knowledge.confirmed(own) if is_told else max(own.told, own.justified)
        if self._may_know(applied.server, own.newest_term, index, applied.line):
            return
        but = "the requests that it accepted confirm" if is_told else "it can know of"
        self._findings.add(
            "COMMIT-CONFIRMED" if is_told else "APPLY-COMMITTED",
            applied.line,
            f"server {applied.server} applies index {index}, but {but} commits only up to {most}",
            (applied.line, f"it applies index {index}"),
            (own.told_line, "the highest commit index that has reached it"),
            (own.matched_line, "the furthest request that it has accepted"),
            None if own.told_line or own.matched_line else (started, "it starts"),
            key="applied-index",
        )
