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
from model_check.wiretap.checks import FirstBreaches
from model_check.wiretap.elections import MOST_OPEN_CALLS, ShownTerms
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.origins import WireOrigins
from model_check.wiretap.storage import BLOCK_BITS, PackedTable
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

    matches: dict[ServerLabel, int] = field(default_factory=dict)
    lines: dict[ServerLabel, tuple[int, int]] = field(default_factory=dict)
    """The lines of the request and of the return that gave each match."""
    ranked: list[int] = field(default_factory=list)
    """The matches, from the lowest."""
    announced: int = NO_TERM
    committed: tuple[EntryPlace, int] | None = None
    """The last entry that it has called committed, and the line."""
    own_copy: tuple[EntryPlace, int] | None = None
    """The same, of the commits that needed its own copy."""


class CommitChecks:
    """Checks commit indexes and applied commands.

    If the wire ``has_read_indexes``, any server may know what any leader may commit: such an index
    is committed, and some followers adopt it.
    """

    def __init__(
        self,
        servers: int,
        origins: WireOrigins,
        tree: EntryTree,
        breaches: FirstBreaches,
        *,
        has_read_indexes: bool = False,
    ) -> None:
        self._servers, self._origins, self._tree, self._breaches = servers, origins, tree, breaches
        # Half of an even number of servers suffices: it meets every majority of voters.
        self._quorum = (servers + 1) // 2
        empty = origins.empty
        self.known: dict[ServerLabel, CommitKnowledge] = defaultdict(
            lambda: CommitKnowledge(empty, empty, empty)
        )
        self._has_read_indexes, self._known_to_all = has_read_indexes, empty
        self.progress: dict[tuple[ServerLabel, int], LeaderProgress] = defaultdict(LeaderProgress)
        self._applied: PackedTable[tuple[Any, int]] = PackedTable(tuple[Any, int])
        self.highest, self.highest_line = empty, 0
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
            self._commits(request.sender, request.term, index, request.line, "announces")
        if request.kind == "snapshot":
            index = request.index + origins.snapshot.least
            self._commits(request.sender, request.term, index, request.line, "sends a snapshot to")

    def deliver(self, call: TappedCall) -> None:
        """A call begins."""
        request, origins = call.request, self._origins
        own, term = self.known[request.receiver], request.term
        commit = origins.empty if request.commit is None else request.commit + origins.commit.most
        if request.kind in ("vote", "heartbeat"):  # how these confirm an entry is not known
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
        progress = self.progress[leader, term]
        if match <= progress.matches.get(follower, origins.empty):
            return
        progress.matches[follower], progress.lines[follower] = match, (request.line, line)
        progress.ranked = sorted(progress.matches.values())
        index, own = self._held_by(progress, self._quorum), self.known[leader]
        if index > own.justified:
            found = self._tree.term_at(term, index)
            if found and found[0] != term:  # an old entry is safe only if all servers hold it
                index = self._held_by(progress, self._servers)
            if index > own.justified:
                own.justified = index
            if self._has_read_indexes and index > self._known_to_all:
                self._known_to_all = index
            if term > own.led:
                own.led = term

    def apply(self, applied: TappedApply, terms: ShownTerms) -> None:
        """A server that has shown ``terms`` applies a command."""
        server, line = applied.server, applied.line
        block = self._applied[applied.index >> BLOCK_BITS]
        command, earlier = block.setdefault(applied.index, (applied.command, line))
        if command != applied.command:
            self._breaches.add(
                "StateMachineSafety",
                line,
                f"server {server} applies {shortened(repr(applied.command), 40)} at index "
                f"{applied.index}, where {shortened(repr(command), 40)} was applied",
                (earlier, "one command"),
                (line, "another command"),
            )
        own, index = self.known[server], applied.index + self._origins.apply.least
        if index > own.told and own.led >= terms.shown[0] > NO_TERM:
            self._commits(server, own.led, index, line, "applies")
        elif own.confirmed < index > own.justified and (
            self._known_to_all < index > self._confirmed(own)
        ):
            self._applied_early(own, applied, index, terms.started)

    def finish(self) -> None:
        """Compare each leader's log with what was committed in earlier terms (§5.4)."""
        earlier: list[tuple[EntryPlace, int]] = []
        for term, log in sorted(self._tree.leaders.items()):
            for (index, committed), line in earlier:
                found = self._tree.term_at(term, index)
                if found and found[0] != committed:
                    self._breaches.add(
                        "LeaderCompleteness",
                        max(line, log.first.line),
                        f"entry {index} of term {committed} is committed, but server "
                        f"{log.first.sender}, leader of term {term}, has term {found[0]} there",
                        (line, f"index {index} is committed"),
                        (found[1], f"its log has term {found[0]} at index {index}"),
                        (log.first.line, f"server {log.first.sender} leads term {term}"),
                    )
            if latest := self.progress[log.first.sender, term].committed:
                earlier = [max([*earlier, latest], key=lambda each: each[0][0]), latest]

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

    def _held_by(self, progress: LeaderProgress, servers: int) -> int:
        """The highest index that so many servers hold, with the leader."""
        others, matches = servers - 1 or 1, progress.ranked
        return matches[-others] if len(matches) >= others else self._origins.empty

    def _commits(self, server: ServerLabel, term: int, index: int, line: int, verb: str) -> None:
        progress = self.progress[server, term]
        if index <= progress.announced or index <= self._origins.empty:
            return
        own = self.known[server]
        progress.announced, found = index, self._tree.term_at(term, index)
        if index > self.highest:
            self.highest, self.highest_line = index, line
        if own.justified < index > own.told and index > self._known_to_all and self._quorum > 1:
            self._unjustified(server, term, index, (line, f"{verb} index {index}"))
            own.justified = index  # one fault, one finding
        elif found and found[0] == term and self._held_by(progress, self._quorum + 1) < index:
            progress.own_copy = (index, term), line
        if self._quorum == 1:
            own.justified = max(own.justified, index)
        # If the field may be one more, this entry is committed all the same.
        if found:
            progress.committed = (index, found[0]), line

    def _unjustified(self, server: ServerLabel, term: int, index: int, at: tuple[int, str]) -> None:
        progress, log = self.progress[server, term], self._tree.leaders.get(term)
        held = self._held_by(progress, self._quorum)
        best = sorted(progress.matches, key=progress.matches.__getitem__, reverse=True)
        does = f"server {server}, leader of term {term}, {at[1]}"
        citations = [(at[0], f"it {at[1]}")]
        for each in best[max(self._quorum - 3, 0) : self._quorum - 1]:
            request, returned = progress.lines[each]
            citations.append((request, f"a request that ends at {progress.matches[each]}"))
            citations.append((returned, f"the best acknowledgement of server {each} arrives"))
        if log and not citations[1:]:
            citations.append((log.first.line, "it leads, and no acknowledgement has arrived since"))
        if log and len({line for line, _ in citations}) == 1:
            citations.append((self.known[server].told_line, "the highest commit that it heard of"))
        if index <= held and (found := self._tree.term_at(term, held)):
            summary = (
                f"{does}, but no entry of term {term} is on a majority yet: a majority holds only "
                f"entries up to {held}, of term {found[0]}"
            )
            self._breaches.add("COMMIT-CURRENT-TERM", at[0], summary, *citations)
        else:
            reached = "no entry" if held == self._origins.empty else f"only index {held}"
            summary = f"{does}, but a majority has acknowledged {reached} to it in this term"
            self._breaches.add("COMMIT-QUORUM", at[0], summary, *citations)

    def _applied_early(
        self, own: CommitKnowledge, applied: TappedApply, index: int, started: int
    ) -> None:
        is_told = index <= own.told
        most = self._confirmed(own) if is_told else max(own.told, own.justified)
        if self._quorum == 1:
            return  # it may have committed alone, as a leader whose requests are still to leave
        but = "the requests that it accepted confirm" if is_told else "it can know of"
        self._breaches.add(
            "COMMIT-CONFIRMED" if is_told else "APPLY-COMMITTED",
            applied.line,
            f"server {applied.server} applies index {index}, but {but} commits only up to {most}",
            (applied.line, f"it applies index {index}"),
            (own.told_line, "the highest commit index that has reached it"),
            (own.matched_line, "the furthest request that it has accepted"),
            None if own.told_line or own.matched_line else (started, "it starts"),
        )
