"""The most that each server can know of commits (§5.3, §5.4), in the order of time.

A reply allows a step from its return on, and a request from its delivery on, since its effect may
show before its reply.

What runs for each line compares in place, since `max` and `min` took a tenth of the time.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field

from model_check.wiretap.calls import NO_TERM, EntryPlace, TappedCall, TappedReply, TappedRequest
from model_check.wiretap.elections import MOST_OPEN_CALLS
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.late_start import LateStart
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.membership import Membership
from model_check.wiretap.names import READ_INDEX
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.voters import ALL, ANY_INDEX, Matches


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


class ClusterKnowledge:
    """Follows the messages that tell a server of a commit, or allow a leader one.

    If the wire has read indexes, any server may know what any leader may commit: such an index is
    committed, and some followers adopt it.
    """

    def __init__(
        self, wire: WireRecording, tree: EntryTree, members: Membership, past: LateStart | None
    ) -> None:
        self._origins, self._tree, self._members, self._past = wire.origins, tree, members, past
        self._is_one_way, start = wire.messages.is_one_way, wire.start_index
        self.known: dict[ServerLabel, CommitKnowledge] = defaultdict(
            lambda: CommitKnowledge(start, start, start)
        )
        self._has_read_indexes = any(READ_INDEX.search(name) for name, _ in wire.shapes.reading)
        self.known_to_all = start
        self.progress = _AllProgress()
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
            held = max(self.confirmed(own), self._matched(own, term))
            match = max(match, min(reply.stated + 1, held))
        self._acknowledged(leader, term, follower, match, (request.line, line))

    def responds(self, ack: TappedRequest) -> int:
        """A one-way acknowledgement leaves, and ends the calls that it covers. Returns how much its
        server can hold: by the requests of this term, or since it knows entries to be committed."""
        own, term = self.known[ack.sender], ack.term
        calls = own.open_calls
        for line, request in list(calls.items()):
            if request.term < term or self.reach(request) <= ack.index:
                self._match(own, calls.pop(line))
        return max(self._matched(own, term), own.told, own.justified, self.known_to_all)

    def holds(self, ack: TappedRequest) -> None:
        """The server of a one-way acknowledgement holds that much."""
        own, term, index = self.known[ack.sender], ack.term, ack.index
        own.matched[term] = max(own.matched.get(term, NO_TERM), index)
        own.confirmed = max(own.confirmed, min(index, own.heard.get(term, NO_TERM)))

    def arrives(self, response: TappedRequest, line: int) -> None:
        """A one-way response arrives."""
        if response.commit:
            self._learn(self.known[response.receiver], response.commit)
        if response.kind == "ack":
            lines = response.line, line
            self._acknowledged(
                response.receiver, response.term, response.sender, response.index, lines
            )

    def confirmed(self, own: CommitKnowledge) -> int:
        """`CommitKnowledge.confirmed`, with its own commits and the calls that are still open."""
        ends = [min(own.heard[each.term], self.reach(each)) for each in own.open_calls.values()]
        return max(own.confirmed, own.justified, *ends)

    def _matched(self, own: CommitKnowledge, term: int) -> int:
        """With the calls that are still open."""
        ends = [self.reach(each) for each in own.open_calls.values() if each.term == term]
        return max([own.matched.get(term, NO_TERM), *ends])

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

    def _justify(self, own: CommitKnowledge, term: int, index: int, matches: Matches) -> None:
        found = self._tree.term_at(term, index)
        if found and found[0] != term:  # an old entry is safe only if all voters hold it
            index = min(index, self._members.held(term, matches, ALL))
        if index > own.justified:
            own.justified = index
        if self._has_read_indexes and index > self.known_to_all:
            self.known_to_all = index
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
