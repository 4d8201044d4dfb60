"""Computes, from a recording of a Raft cluster's messages, the highest index that each server can
know to be committed (§5.3, §5.4).

This module reads recorded messages, and reports nothing; `commits` reports the servers that exceed
these bounds. For example, a follower accepts a request that ends at index 4 and has leaderCommit=6.
It has been *told* of commit 6, but only its entries up to 4 are *confirmed*. A leader is
*justified* in committing an entry of its term that a quorum has acknowledged.

The bounds favour the server. A request counts from its delivery, while its call is still *open*,
since its effect may show before its reply. A reply counts from its arrival. Adding
``origins.FIELD.most`` converts an index to the highest prevLogIndex that it can mean.

Code that runs for every line compares with ``if``, since `max` and `min` took a tenth of the time.
"""

from collections import defaultdict
from dataclasses import dataclass, field

from model_check.wire.calls import NO_TERM, EntryIndexTerm, TappedCall, TappedReply, TappedRequest
from model_check.wire.elections import MOST_OPEN_CALLS
from model_check.wire.format import ServerLabel
from model_check.wire.late_start import LateStart
from model_check.wire.logs import EntryTree
from model_check.wire.membership import Membership
from model_check.wire.recording import WireRecording
from model_check.wire.voters import ALL, ANY_INDEX, Matches
from raft_ref.support.field_names import READ_INDEX


@dataclass(slots=True)
class CommitKnowledge:
    """The upper bounds on what one server knows. They survive restarts, since it may store them."""

    told: int
    """The highest commit index that it has heard of."""
    confirmed: int
    """The highest index at which it can know its own entry to be committed."""
    justified: int
    """The highest index that it was allowed to commit as a leader."""
    heard: dict[int, int] = field(default_factory=dict)
    """For each term, the commit index that the server has heard from leaders up to that term."""
    matched: dict[int, int] = field(default_factory=dict)
    """For each term, the last index of the requests that the server has not refused."""
    open_calls: dict[int, TappedRequest] = field(default_factory=dict)
    """The leaders' requests that it has received but not answered, by the line of the delivery."""
    newest_term: int = NO_TERM
    """The highest term of a leader that it has heard from."""
    led: int = NO_TERM
    """The highest term in which it has been the leader."""
    told_line: int = 0
    matched_line: int = 0


@dataclass(slots=True)
class LeaderProgress:
    """The acknowledgements that have returned to the leader of a term."""

    matches: dict[ServerLabel, int]
    """The match index of each server. The leader's own is `ANY_INDEX`, above every index."""
    lines: dict[ServerLabel, tuple[int, int]] = field(default_factory=dict)
    """By follower, the line that states its match, and the line in which that arrives."""
    announced: tuple[int, int] = (NO_TERM, 0)
    """The highest index that it has called committed, and the line."""
    own_copy: tuple[EntryIndexTerm, int] | None = None
    """The last committed entry whose quorum needed the leader's own copy, and the line."""


class _AllProgress(dict[tuple[ServerLabel, int], LeaderProgress]):
    """The progress by leader and term, created on first use."""

    def __missing__(self, key: tuple[ServerLabel, int]) -> LeaderProgress:
        found = self[key] = LeaderProgress({key[0]: ANY_INDEX})
        return found


class ClusterKnowledge:
    """Updates every server's bounds from the messages, in the order of the recording.

    If the cluster uses ReadIndex requests, whatever a leader may commit is `known_to_all`: a read
    index is committed, and some followers adopt it as their commit index.
    """

    def __init__(
        self,
        wire: WireRecording,
        tree: EntryTree,
        members: Membership,
        late_start: LateStart | None,
    ) -> None:
        self._origins = wire.origins
        self._tree = tree
        self._members = members
        self._late_start = late_start
        self._is_one_way = wire.messages.is_one_way
        start = wire.start_index
        self.known: dict[ServerLabel, CommitKnowledge] = defaultdict(
            lambda: CommitKnowledge(start, start, start)
        )
        self._has_read_indexes = any(READ_INDEX.search(name) for name, _ in wire.shapes.reading)
        self._servers = wire.servers
        self.known_to_all = start
        self.progress = _AllProgress()
        self.highest = start
        self.highest_line = 0
        """The highest index that any leader has called committed, and the first line that does
        so."""

    def reach(self, request: TappedRequest) -> int:
        """Return the highest index that a request's entries or snapshot can give its receiver."""
        if request.snapshot_index is None:
            return request.end
        shift = self._origins.snapshot.most
        if request.kind == "snapshot":
            return request.end + shift
        return max(request.end, request.snapshot_index + shift)

    def deliver(self, call: TappedCall) -> None:
        """Record the commit index that a request tells its receiver, and open the call."""
        request = call.request
        origins = self._origins
        known = self.known[request.receiver]
        term = request.term
        commit = origins.empty if request.commit is None else request.commit + origins.commit.most
        # A one-way heartbeat commits only entries that its receiver has acknowledged. For other
        # heartbeats and for votes, no such convention is known, so their commit index is trusted.
        is_unknown = request.kind == "heartbeat" and not self._is_one_way
        if is_unknown or request.kind == "vote":
            self._learn(known, commit)
            return
        # With the committed entry's term, the receiver can confirm that entry in its own log.
        if request.has_commit_term:
            self._learn(known, commit)
        if request.snapshot_index is not None:
            self._learn(known, request.snapshot_index + origins.snapshot.most)
        if term > known.newest_term:
            known.newest_term = term
            known.heard[term] = known.told
        if commit > known.told:
            known.told = commit
            known.told_line = request.line
        # A higher commit index confirms the entries that requests of this term have matched.
        heard = known.heard.setdefault(term, origins.empty)
        if commit > heard:
            known.heard[term] = commit
            matched = known.matched.get(term, NO_TERM)
            if matched > known.confirmed and commit > known.confirmed:
                known.confirmed = matched if matched < commit else commit
        if request.kind == "heartbeat":
            return
        known.open_calls[call.line] = request
        if len(known.open_calls) > MOST_OPEN_CALLS:
            # Give up on the oldest call; taking it as accepted favours the server.
            self._accept(known, known.open_calls.pop(next(iter(known.open_calls))))

    def handled(self, reply: TappedReply) -> None:
        """Close a call. After a success or a snapshot, the logs match up to the request's end."""
        known = self.known[reply.call.request.receiver]
        request = known.open_calls.pop(reply.call.line, None)
        if request and (reply.success or request.kind == "snapshot"):
            self._accept(known, request)

    def returned(self, reply: TappedReply, line: int) -> None:
        """Update a leader's match index from a reply that has reached it.

        A success acknowledges its own request. The reply may state more, such as matchIndex=9 for a
        request that ends at 5. That counts as far as the follower can really match the leader.
        """
        request = reply.call.request
        origins = self._origins
        leader = request.sender
        follower = request.receiver
        term = request.term
        if reply.commit is not None:
            self._learn(self.known[leader], reply.commit + origins.commit.most)
        if request.kind == "vote":
            return
        match = self.reach(request) if reply.success else origins.empty
        # `stated` is the highest number in the reply that may be an index of the follower's log.
        if reply.stated >= match:
            known = self.known[follower]
            held = max(self.confirmed(known), self._highest_match(known, term))
            match = max(match, min(reply.stated + 1, held))
        self._raise_match_index(leader, term, follower, match, (request.line, line))

    def responds(self, ack: TappedRequest) -> int:
        """Close the calls that a one-way acknowledgement covers, and return the highest index that
        its sender may acknowledge: by the requests of this term, or because the index is
        committed."""
        known = self.known[ack.sender]
        term = ack.term
        calls = known.open_calls
        for line, request in list(calls.items()):
            if request.term < term or self.reach(request) <= ack.index:
                self._accept(known, calls.pop(line))
        return max(self._highest_match(known, term), known.told, known.justified, self.known_to_all)

    def holds(self, ack: TappedRequest) -> None:
        """Record that a one-way acknowledgement's sender matches its leader up to that index."""
        known = self.known[ack.sender]
        term = ack.term
        index = ack.index
        known.matched[term] = max(known.matched.get(term, NO_TERM), index)
        known.confirmed = max(known.confirmed, min(index, known.heard.get(term, NO_TERM)))

    def arrives(self, response: TappedRequest, line: int) -> None:
        """Record the commit index and match index that a one-way response brings its receiver."""
        if response.commit:
            self._learn(self.known[response.receiver], response.commit)
        if response.kind == "ack":
            lines = response.line, line
            self._raise_match_index(
                response.receiver, response.term, response.sender, response.index, lines
            )

    def confirmed(self, known: CommitKnowledge) -> int:
        """Return the highest index that a server may apply, counting its commits and open calls."""
        ends = [
            min(known.heard[request.term], self.reach(request))
            for request in known.open_calls.values()
        ]
        return max(known.confirmed, known.justified, *ends)

    def highest_possible_matches(self, leader: ServerLabel, term: int) -> dict[ServerLabel, int]:
        """Return a leader's match indexes, raised by what may have been acknowledged before the
        recording began."""
        matches = self.progress[leader, term].matches
        late_start = self._late_start
        if late_start is None or not late_start.may_be_led_before_start(term):
            return matches
        unseen = late_start.unrecorded_matches(term, self._servers)
        return matches | {
            server: max(most, matches.get(server, most)) for server, most in unseen.items()
        }

    def _highest_match(self, known: CommitKnowledge, term: int) -> int:
        """Return how far a server's log may match the leader of ``term``, counting open calls."""
        ends = [
            self.reach(request) for request in known.open_calls.values() if request.term == term
        ]
        return max([known.matched.get(term, NO_TERM), *ends])

    def _raise_match_index(
        self,
        leader: ServerLabel,
        term: int,
        follower: ServerLabel,
        match: int,
        lines: tuple[int, int],
    ) -> None:
        """Raise a follower's match index, and with it the index that its leader may commit."""
        progress = self.progress[leader, term]
        known = self.known[leader]
        matches = progress.matches
        if match <= matches.get(follower, self._origins.empty):
            return
        matches[follower] = match
        progress.lines[follower] = lines
        if self._late_start:
            self._late_start.answered(term, follower, lines[1])
        if match > known.justified:
            held = self._members.quorum_index(term, matches, self._members.share)
            if held > known.justified:
                # `ANY_INDEX` means that the leader is a quorum by itself.
                self._justify(known, term, match if held == ANY_INDEX else held, matches)

    def _justify(self, known: CommitKnowledge, term: int, index: int, matches: Matches) -> None:
        """Let the leader of ``term`` commit ``index``, which a quorum holds, subject to §5.4.2."""
        found = self._tree.term_at(term, index)
        if found and found[0] != term:  # an old entry is safe only if all voters hold it
            index = min(index, self._members.quorum_index(term, matches, ALL))
        if index > known.justified:
            known.justified = index
        if self._has_read_indexes and index > self.known_to_all:
            self.known_to_all = index
        if term > known.led:
            known.led = term
        if self._late_start:
            self._late_start.commits(term, index)

    def _learn(self, known: CommitKnowledge, index: int) -> None:
        """Let a server know that its own entries up to ``index`` are committed."""
        known.told = max(known.told, index)
        known.confirmed = max(known.confirmed, index)

    def _accept(self, known: CommitKnowledge, request: TappedRequest) -> None:
        """Treat a request as accepted, which confirms the matched entries that are committed."""
        end = self.reach(request)
        term = request.term
        matched = known.matched.get(term, NO_TERM)
        heard = known.heard[term]
        if end > matched:
            matched = known.matched[term] = end
            known.matched_line = request.line
        if matched > known.confirmed and heard > known.confirmed:
            known.confirmed = matched if matched < heard else heard
