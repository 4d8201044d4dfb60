"""Prevents false positives when a recording of Raft messages begins in a running cluster.

The checks run as usual. When evidence seems to be missing, they ask here whether it can predate the
recording. For example, the first line is a heartbeat of term 3 with prevLogIndex=40. The votes for
term 3, and the acknowledgements of entries up to 40, are then not required. But once a server has
been seen in term 3, all that it does in term 4 must be in the recording.

"The start" always means the start of the recording. `LateStart` tracks three facts:

- The lowest term in which each server was seen. `was_seen_below` queries it.
- The `index` up to which entries may be older than the start. It rises when a leader from before
  the start refers to entries that it was not seen sending. `may_predate_recording` queries it.
- How much each follower can have acknowledged before the start. The leader's first request after a
  reply bounds that. `unrecorded_matches` queries it.
"""

from collections.abc import Iterable
from dataclasses import dataclass

from model_check.wire.calls import NO_TERM, TappedRequest
from model_check.wire.checks import WireFindings
from model_check.wire.format import ServerLabel
from model_check.wire.logs import EntryTree
from model_check.wire.recording import WireRecording
from model_check.wire.voters import ANY_INDEX


@dataclass(slots=True)
class _Link:
    """A bound on what one follower can have acknowledged to one leader before the start."""

    bound: int = NO_TERM
    answered: int = 0
    """The line in which the first reply has returned."""
    is_settled: bool = False
    """Whether `bound` is final: a request that was sent after that reply has been delivered."""


class LateStart:
    """Tracks which elections and entries may predate the recording."""

    def __init__(self, wire: WireRecording, tree: EntryTree, findings: WireFindings) -> None:
        self._tree = tree
        self._findings = findings
        first = wire.origin_evidence.first
        self.was_running = wire.origin_evidence.predates_recording
        self.first_campaign = first.line if first and not self.was_running else 0
        """The line of the first request, or 0 if the servers are known to have run before it. A
        RequestVote in this line suggests that they have just been started."""
        self.index = wire.start_index
        """The entries up to this index may have been replicated and committed before the wire."""
        self._lowest: dict[ServerLabel, int] = {}
        """By server, the lowest term in which it is known to have been since the start."""
        self._recorded: set[int] = set()
        """The terms whose leaders were elected after the start."""
        self._carried: dict[int, int] = {}
        """By the term of a leader, the highest index of its requests so far."""
        self._steady: set[int] = set()
        """The terms in which recorded acknowledgements have justified a commit."""
        self._links: dict[tuple[int, ServerLabel], _Link] = {}
        self.unelected: dict[int, None] = {}
        """The terms whose elections were not checked."""

    def saw(self, server: ServerLabel, term: int) -> None:
        """Record that a server was in ``term`` or an earlier term at some time after the start."""
        if term < self._lowest.get(server, ANY_INDEX):
            self._lowest[server] = term

    def was_seen_below(self, server: ServerLabel, term: int) -> bool:
        """Return whether a server was seen below ``term``, so that all it did in ``term`` is
        recorded."""
        return self._lowest.get(server, ANY_INDEX) < term

    def elected(self, term: int) -> None:
        """Record that the leader of ``term`` was elected after the start."""
        self._recorded.add(term)

    def may_be_led_before_start(self, term: int) -> bool:
        """Return whether ``term`` may have had a leader before the start."""
        return term not in self._recorded

    def request(self, request: TappedRequest) -> None:
        """Raise `index` if a leader from before the start refers to entries that it was not seen
        sending."""
        term = request.term
        if term in self._steady or not self.may_be_led_before_start(term):
            return
        carried = self._carried.get(term, NO_TERM)
        commit = request.commit or NO_TERM
        if request.index > carried or commit > carried:
            self.index = max(self.index, request.end, commit)
        self._carried[term] = max(carried, request.end)

    def acknowledges(self, term: int, index: int) -> None:
        """Raise `index` if a follower acknowledges entries that a leader from before the start was
        not seen sending."""
        is_open = term not in self._steady and self.may_be_led_before_start(term)
        if is_open and index > self._carried.get(term, NO_TERM):
            self.index = max(self.index, index)

    def deliver(self, request: TappedRequest) -> None:
        """Bound a follower's unrecorded acknowledgements by a leader's request that reaches it.

        After a reply, a leader continues at or beyond the match index. So if it then sends
        prevLogIndex=42, the follower had acknowledged at most 42 before the start.
        """
        if request.index_term == NO_TERM or not self.may_be_led_before_start(request.term):
            return
        link = self._links.setdefault((request.term, request.receiver), _Link())
        if not link.is_settled:
            link.is_settled = 0 < link.answered < request.line
            link.bound = max(link.bound, request.index if link.is_settled else request.end)

    def answered(self, term: int, follower: ServerLabel, line: int) -> None:
        """Record that a follower's acknowledgement has reached the leader of ``term``."""
        if (link := self._links.get((term, follower))) and not link.answered:
            link.answered = line

    def commits(self, term: int, index: int) -> None:
        """Record a commit that recorded acknowledgements justify. If it is beyond `index`, the
        messages of this term no longer raise `index`."""
        if index > self.index:
            self._steady.add(term)

    def unrecorded_matches(
        self, term: int, servers: Iterable[ServerLabel]
    ) -> dict[ServerLabel, int]:
        """Return the highest index that each server can have acknowledged in ``term`` before the
        start. It is `ANY_INDEX` if there is no bound yet."""
        links = {
            server: self._links.get((term, server))
            for server in servers
            if not self.was_seen_below(server, term)
        }
        return {
            server: link.bound if link and link.is_settled else ANY_INDEX
            for server, link in links.items()
        }

    def may_predate_recording(self, leader_term: int, index: int, line: int) -> bool:
        """Return whether missing evidence on a leader's entry can predate the recording. If the
        entry may just as well be new, also make the verdict inconclusive."""
        if index <= self.index:
            return True
        log = self._tree.leaders.get(leader_term)
        found = self._tree.term_at(leader_term, index)
        is_beyond = log and log.last_term == leader_term and index > log.runs[leader_term].high
        # Find the entry's term. Every entry after one of the leader's own term has that term, too.
        term = leader_term if is_beyond else NO_TERM
        if found:
            term, _ = found
        if not self.may_be_led_before_start(term):
            return False
        if term in self._tree.leaders:
            self.withhold(line, f"entry {index}")
        else:
            # The entry has no recorded leader, so it is taken to be older than the recording.
            self.index = index
        return True

    def withhold(self, line: int, what: str) -> None:
        """Make the verdict inconclusive, because ``line`` lacks evidence on ``what``."""
        self._findings.withhold(
            "start",
            f"line {line} lacks evidence on {what}, which may be older than the wire: record from "
            "before an election",
        )

    def note(self, *, has_origins: bool) -> str:
        """Return the note that tells the user what the late start has left unchecked."""
        terms = ", ".join(map(str, list(self.unelected)[:3]))
        election = f"the election of term {terms}, and " if terms else ""
        alike = "" if has_origins else "; all indexes are taken to count alike"
        return (
            f"the wire begins late: not checked are {election}how entries up to index {self.index} "
            f"were replicated and committed{alike}"
        )
