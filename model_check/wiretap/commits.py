"""The rules of committing and applying (§5.3, §5.4), in the order of time.

For each server, this keeps the most that it can know. A reply allows a step from its return on,
and a request from its delivery on, since its effect may show before its reply.

What runs for each line compares in place, since `max` and `min` took a tenth of the time.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from typing import Any

from model_check.wiretap.calls import (
    NO_TERM,
    EntryPlace,
    TappedApply,
    TappedCall,
    TappedReply,
    TappedRequest,
)
from model_check.wiretap.checks import WireFindings
from model_check.wiretap.elections import MOST_OPEN_CALLS, ShownTerms
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.membership import Membership
from model_check.wiretap.names import READ_INDEX
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.storage import BLOCK_BITS, PackedTable
from model_check.wiretap.voters import ALL, ANY_INDEX, HALF, MAJORITY, Matches
from raft_ref.files.text import shortened


@dataclass(slots=True)
class CommitKnowledge:
    """The most that a server can know, in all its lives."""

    told: int
    """The highest commit index that it has heard of."""
    confirmed: int
    """The highest index at which it can know its own entry to be committed."""
    justified: int
    """The highest index that it was allowed to commit as a leader."""
    heard: dict[int, int] = field(default_factory=dict)
    """By term, the commit index that it has heard of from leaders up to that term."""
    matched: dict[int, int] = field(default_factory=dict)
    """By term, the last index of the requests that it has not refused."""
    open_calls: dict[int, TappedRequest] = field(default_factory=dict)
    newest_term: int = NO_TERM
    led: int = NO_TERM
    told_line: int = 0
    matched_line: int = 0


@dataclass(slots=True)
class LeaderProgress:
    """The acknowledgements that have returned to the leader of a term."""

    matches: dict[ServerLabel, int]
    """The leader's own is `ANY_INDEX`."""
    lines: dict[ServerLabel, tuple[int, int]] = field(default_factory=dict)
    """By follower, the line that states its match, and the line in which that arrives."""
    announced: tuple[int, int] = (NO_TERM, 0)
    """The highest index that it has called committed, and the line."""
    own_copy: tuple[EntryPlace, int] | None = None
    """The last entry whose commit needed its own copy, and the line."""


class _AllProgress(dict[tuple[ServerLabel, int], LeaderProgress]):
    """By leader and term."""

    def __missing__(self, key: tuple[ServerLabel, int]) -> LeaderProgress:
        found = self[key] = LeaderProgress({key[0]: ANY_INDEX})
        return found


class CommitChecks:
    """Checks commit indexes and applied commands.

    If the wire has read indexes, any server may know what any leader may commit: such an index is
    committed, and some followers adopt it.
    """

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
        self._is_one_way, start = wire.messages.is_one_way, wire.start_index
        self.known: dict[ServerLabel, CommitKnowledge] = defaultdict(
            lambda: CommitKnowledge(start, start, start)
        )
        self._has_read_indexes = any(READ_INDEX.search(name) for name, _ in wire.shapes.reading)
        self._known_to_all = start
        self._may_be_half = members.share == HALF and len(members.at(0, 0).everyone) % 2 == 0
        self.progress = _AllProgress()
        self._applied: PackedTable[tuple[Any, int]] = PackedTable(tuple[Any, int])
        self.highest, self.highest_line = start, 0
        """The highest index that anybody has called committed, and where first."""

    def reach(self, request: TappedRequest) -> int:
        """The highest index that a leader's request can bring its receiver to."""
        if request.snapshot_index is None:
            return request.end
        shift = self._origins.snapshot.most
        if request.kind == "snapshot":
            return request.end + shift
        return max(request.end, request.snapshot_index + shift)

    def send(self, request: TappedRequest) -> None:
        """A leader's request leaves."""
        own, origins = self.known[request.sender], self._origins
        if request.term > own.led:
            own.led = request.term
        if request.commit is not None:
            index = request.commit + origins.commit.least
            self._commits(request.sender, request.term, index, request.line, "announces commit")
        if request.kind == "snapshot":
            index = request.index + origins.snapshot.least
            self._commits(request.sender, request.term, index, request.line, "sends a snapshot to")

    def deliver(self, call: TappedCall) -> None:
        """A call begins."""
        request, origins = call.request, self._origins
        own, term = self.known[request.receiver], request.term
        commit = origins.empty if request.commit is None else request.commit + origins.commit.most
        # A one-way heartbeat commits only what its receiver has acknowledged.
        is_unknown = request.kind == "heartbeat" and not self._is_one_way
        if is_unknown or request.kind == "vote":  # how these confirm an entry is not known
            self._learn(own, commit)
            return
        if request.has_commit_term:
            self._learn(own, commit)
        if request.snapshot_index is not None:
            self._learn(own, request.snapshot_index + origins.snapshot.most)
        if term > own.newest_term:
            own.newest_term, own.heard[term] = term, own.told
        if commit > own.told:
            own.told, own.told_line = commit, request.line
        if commit > own.heard.setdefault(term, origins.empty):
            own.heard[term] = commit
            matched = own.matched.get(term, NO_TERM)
            if matched > own.confirmed < commit:
                own.confirmed = matched if matched < commit else commit
        if request.kind == "heartbeat":
            return
        own.open_calls[call.line] = request
        if len(own.open_calls) > MOST_OPEN_CALLS:
            self._match(own, own.open_calls.pop(next(iter(own.open_calls))))

    def handled(self, reply: TappedReply) -> None:
        """A call ends."""
        own = self.known[reply.call.request.receiver]
        request = own.open_calls.pop(reply.call.line, None)
        if request and (reply.success or request.kind == "snapshot"):
            self._match(own, request)

    def returned(self, reply: TappedReply, line: int) -> None:
        """A reply arrives."""
        request, origins = reply.call.request, self._origins
        leader, follower, term = request.sender, request.receiver, request.term
        if reply.commit is not None:
            self._learn(self.known[leader], reply.commit + origins.commit.most)
        if request.kind == "vote":
            return
        match = self.reach(request) if reply.success else origins.empty
        if reply.stated >= match:  # it may speak of earlier requests, too
            own = self.known[follower]
            held = max(self._confirmed(own), self._matched(own, term))
            match = max(match, min(reply.stated + 1, held))
        self._acknowledged(leader, term, follower, match, (request.line, line))

    def acknowledges(self, ack: TappedRequest) -> bool:
        """A one-way acknowledgement leaves. Returns whether its server can hold that much: by the
        requests of this term, or since it knows the entries to be committed."""
        own, term, index = self.known[ack.sender], ack.term, ack.index
        calls = own.open_calls
        for line, request in list(calls.items()):
            if request.term < term or self.reach(request) <= index:
                self._match(own, calls.pop(line))
        most = max(self._matched(own, term), own.told, own.justified, self._known_to_all)
        if index <= most or self._may_know(ack.sender, term, index, ack.line):
            own.matched[term] = max(own.matched.get(term, NO_TERM), index)
            own.confirmed = max(own.confirmed, min(index, own.heard.get(term, NO_TERM)))
            return True
        reached = own.matched_line, f"the furthest request that has reached server {ack.sender}"
        self._findings.add(
            "ACK-CONFIRMED",
            ack.line,
            f"server {ack.sender} acknowledges index {index}, but no request of term {term} that "
            "has reached it goes that far",
            (ack.line, f"it acknowledges index {index}"),
            reached if own.matched_line else (self._first_line(term), "its leader's first request"),
        )
        return False

    def arrives(self, response: TappedRequest, line: int) -> None:
        """A one-way response arrives."""
        if response.commit:
            self._learn(self.known[response.receiver], response.commit)
        if response.kind == "ack":
            lines = response.line, line
            self._acknowledged(
                response.receiver, response.term, response.sender, response.index, lines
            )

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
            )
        own, index = self.known[server], applied.index + self._origins.apply.least
        if index > own.told and own.led >= terms.shown[0] > NO_TERM:
            # A sole voter may lead a later term, without any message.
            if server not in self._members.sole_voters or self._tree.term_at(own.led, index):
                self._commits(server, own.led, index, line, "applies")
        elif own.confirmed < index > own.justified and (
            self._known_to_all < index > self._confirmed(own)
        ):
            self._applied_early(own, applied, index, terms.started)

    def _acknowledged(
        self,
        leader: ServerLabel,
        term: int,
        follower: ServerLabel,
        match: int,
        lines: tuple[int, int],
    ) -> None:
        progress, own = self.progress[leader, term], self.known[leader]
        matches = progress.matches
        if match <= matches.get(follower, self._origins.empty):
            return
        matches[follower], progress.lines[follower] = match, lines
        if self._past:
            self._past.answered(term, follower, lines[1])
        if match > own.justified:
            held = self._members.held(term, matches, self._members.share)
            if held > own.justified:
                self._justify(own, term, match if held == ANY_INDEX else held, matches)

    def _held(self, term: int, matches: Matches) -> int:
        return self._members.held(term, matches, self._members.share)

    def _justify(self, own: CommitKnowledge, term: int, index: int, matches: Matches) -> None:
        found = self._tree.term_at(term, index)
        if found and found[0] != term:  # an old entry is safe only if all voters hold it
            index = min(index, self._members.held(term, matches, ALL))
        if index > own.justified:
            own.justified = index
        if self._has_read_indexes and index > self._known_to_all:
            self._known_to_all = index
        if term > own.led:
            own.led = term
        if self._past:
            self._past.commits(term, index)

    def _learn(self, own: CommitKnowledge, index: int) -> None:
        own.told, own.confirmed = max(own.told, index), max(own.confirmed, index)

    def _match(self, own: CommitKnowledge, request: TappedRequest) -> None:
        end, term = self.reach(request), request.term
        matched, heard = own.matched.get(term, NO_TERM), own.heard[term]
        if end > matched:
            matched = own.matched[term] = end
            own.matched_line = request.line
        if matched > own.confirmed < heard:
            own.confirmed = matched if matched < heard else heard

    def _matched(self, own: CommitKnowledge, term: int) -> int:
        """With the calls that are still open, as is `_confirmed`."""
        ends = [self.reach(each) for each in own.open_calls.values() if each.term == term]
        return max([own.matched.get(term, NO_TERM), *ends])

    def _confirmed(self, own: CommitKnowledge) -> int:
        ends = [min(own.heard[each.term], self.reach(each)) for each in own.open_calls.values()]
        return max(own.confirmed, own.justified, *ends)

    def _first_line(self, term: int) -> int:
        log = self._tree.leaders.get(term)
        return log.first.line if log else 0

    def _commits(self, server: ServerLabel, term: int, index: int, line: int, verb: str) -> None:
        progress = self.progress[server, term]
        if index <= progress.announced[0] or index <= self._origins.empty:
            return
        own, members = self.known[server], self._members
        progress.announced, found = (index, line), self._tree.term_at(term, index)
        if index > self.highest:
            self.highest, self.highest_line = index, line
        if own.justified < index > own.told and index > self._known_to_all:
            own.justified = index  # one fault, one finding
            # It may be the sole voter, also by an entry that it has not sent.
            matches = {server: ANY_INDEX} if found and found[0] != term else progress.matches
            if self._held(term, matches) < index:
                if not self._lacks_evidence(term, index, line):
                    self._unjustified(server, term, index, (line, f"{verb} index {index}"))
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
        matches, past = self.progress[leader, term].matches, self._past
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
        matches = self.progress[log.first.sender, term].matches if log else {}
        is_own, is_short = bool(found and found[0] == term), self._held(term, matches) < index
        doubt = members.doubt_in(
            term, lambda it: is_short and it.held(term, matches, it.share) >= index
        )
        if is_short and (is_own or found is None) and members.may_hold(term, matches, index):
            doubt = doubt or "its leader may have appended a change of the members, and not sent it"
        if doubt:
            self._findings.withhold("quorums", f"line {line} may commit too early, but {doubt}")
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

    def _unjustified(self, server: ServerLabel, term: int, index: int, at: tuple[int, str]) -> None:
        progress, voters = self.progress[server, term], self._members.at(term, index).everyone
        held = self._held(term, progress.matches)
        best = sorted(progress.lines, key=progress.matches.__getitem__, reverse=True)
        needed = (len(voters) + 1 + self._members.share) // 2 - (server in voters)
        shown = [each for each in best if each in voters][max(needed - 2, 0) : needed]
        shown += [it for it in best if it not in voters and progress.matches[it] >= index]
        does = f"server {server}, leader of term {term}, {at[1]}"
        citations = [(at[0], f"it {at[1]}")]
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
        if len({line for line, _ in citations}) == 1:
            citations.append((self.known[server].told_line, "the highest commit that it heard of"))
        if index <= held and (found := self._tree.term_at(term, held)):
            summary = (
                f"{does}, but no entry of term {term} is on a majority yet: a majority holds only "
                f"entries up to {held}, of term {found[0]}"
            )
            self._findings.add("COMMIT-CURRENT-TERM", at[0], summary, *citations)
        else:
            reached = "no entry" if held <= self._origins.empty else f"only index {held}"
            summary = f"{does}, but a majority has acknowledged {reached} to it in this term"
            self._findings.add("COMMIT-QUORUM", at[0], summary, *citations)

    def _applied_early(
        self, own: CommitKnowledge, applied: TappedApply, index: int, started: int
    ) -> None:
        is_told = index <= own.told
        most = self._confirmed(own) if is_told else max(own.told, own.justified)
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
        )
