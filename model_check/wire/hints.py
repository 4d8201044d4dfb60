"""Suggests why a recorded Raft cluster has stopped committing.

The input is a recording of the cluster's messages. The hints are shown beside the verdict, as
advice on where to look.

A rejection or an election is always safe, so these patterns are hints and never violations. For
example, if followers start elections just after they have answered their leader, AppendEntries
probably does not reset the election timer. Line numbers in the recording serve as its clock.

The *tree* has each leader's log, as far as its requests show it: for each term, a range of indexes
up to ``high``. ``knowledge.highest`` is the highest committed index, first shown in
``highest_line``.

Two hints are given even without a stall: a follower accepts a heartbeat that does not match its
log, or rejects an entry that it has acknowledged. Both are safe, but often the first sign of a bug.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator

from model_check.wire.calls import NO_TERM, TappedReply, TappedRequest
from model_check.wire.format import ServerLabel
from model_check.wire.knowledge import ClusterKnowledge
from model_check.wire.logs import EntryTree
from model_check.wire.report import WireHint

HASTY_ELECTION_MS = 100
"""The time after a leader's request within which an election is suspicious. The paper's shortest
election timeout is 150 ms."""
MIN_REPEATS = 10
"""The number of rejections or other messages from which a pattern is not put down to chance."""
STALL_HINTS = (
    "terms-without-leader",
    "elections-despite-heartbeats",
    "many-rejections",
    "follower-behind",
    "only-old-entries",
)
"""The kinds of hints that are given only if commits have stopped."""


class StallSigns:
    """Counts the elections and replies of a run, and derives hints from the counts."""

    def __init__(self, tree: EntryTree, knowledge: ClusterKnowledge) -> None:
        self._tree = tree
        self._knowledge = knowledge
        self.terms: dict[int, int] = {}
        """The terms that had a candidate, each with the first line."""
        self._last_reply: dict[ServerLabel, TappedReply] = {}
        """By server, its last reply to a leader that it took to be current."""
        self._hasty: dict[tuple[ServerLabel, int], tuple[int, int]] = {}
        """The suspiciously early elections, by candidate and term: the lines of its last reply to
        the leader, and of its RequestVote."""
        self._refusals: Counter[tuple[ServerLabel, int]] = Counter()
        """The number of rejected AppendEntries, by follower and term."""
        self._last_refusal: dict[tuple[ServerLabel, int], int] = {}
        self._replies: dict[tuple[ServerLabel, int], int] = defaultdict(int)
        self._last_line = 0

    def campaign(self, request: TappedRequest) -> None:
        """Record a RequestVote, and whether its sender has only just answered a leader."""
        self.terms.setdefault(request.term, request.line)
        self._last_line = request.line
        reply = self._last_reply.get(request.sender)
        if reply is None or reply.call.time is None or request.time is None:
            return
        is_next = reply.call.request.term < request.term and reply.call.life == request.life
        if is_next and request.time - reply.call.time < HASTY_ELECTION_MS:
            self._hasty.setdefault((request.sender, request.term), (reply.line, request.line))

    def handled(self, reply: TappedReply) -> None:
        """Record a server's reply to a leader, unless that leader is outdated."""
        request = reply.call.request
        self._last_line = reply.line
        if reply.term > request.term:
            return
        key = request.receiver, request.term
        self._last_reply[request.receiver] = reply
        self._replies[key] += 1
        if not reply.success and request.kind == "append":
            self._refusals[key] += 1
            self._last_refusal[key] = reply.line

    def hints(self) -> Iterator[WireHint]:
        """Yield hints if nothing was ever committed, or if an entry is uncommitted and the last
        quarter of the recording has no new commit."""
        knowledge = self._knowledge
        leaders = self._tree.leaders
        ends = [run.high for log in leaders.values() for run in log.runs.values()]
        is_waiting = max(ends, default=NO_TERM) > knowledge.highest
        if not knowledge.highest_line or (
            is_waiting and 4 * knowledge.highest_line < 3 * self._last_line
        ):
            yield from self._election_hints()
            yield from self._replication_hints()

    def _election_hints(self) -> Iterator[WireHint]:
        """Yield hints if most terms since the last commit had no leader, or elections began
        early."""
        since = self._knowledge.highest_line
        terms = {term: line for term, line in self.terms.items() if line > since}
        vacant = [line for term, line in terms.items() if term not in self._tree.leaders]
        # One or two terms without a leader are normal: votes may split.
        if len(vacant) >= 3 and 2 * len(vacant) > len(terms):
            yield WireHint(
                kind="terms-without-leader",
                text=f"{len(vacant):,} of the last {len(terms):,} terms had no leader. Election "
                "timeouts may be too alike or too short, or voters may refuse wrongly (§5.2)",
                lines=vacant[:3],
            )
        if len(self._hasty) >= 2:
            yield WireHint(
                kind="elections-despite-heartbeats",
                text=f"{len(self._hasty):,} elections began within {HASTY_ELECTION_MS} ms after "
                "the candidate had answered its leader. A request may not reset the election "
                "timer (§5.2)",
                lines=next(iter(self._hasty.values())),
            )

    def _replication_hints(self) -> Iterator[WireHint]:
        """Yield hints on a slow log repair, on a follower that never catches up, and on a last
        leader without an entry of its own term."""
        if max(self._refusals.values(), default=0) >= MIN_REPEATS:
            [((server, term), count)] = self._refusals.most_common(1)
            mean = self._refusals.total() / len(self._refusals)
            yield WireHint(
                kind="many-rejections",
                text=f"a log that needed repair took {mean:.0f} rejections on average, and that of "
                f"server {server} took {count:,} in term {term}. "
                "The leader may back up too slowly, or not at all (§5.3)",
                lines=[self._last_refusal[server, term]],
            )
        term = max(self._tree.leaders, default=NO_TERM)
        log = self._tree.leaders.get(term)
        if log is None or not log.runs:
            return
        last = log.runs[log.last_term]
        progress = self._knowledge.progress[log.first.sender, term]
        for (server, reply_term), count in self._replies.items():
            if (
                reply_term == term
                and count >= MIN_REPEATS
                and progress.matches.get(server, NO_TERM) < last.high
            ):
                yield WireHint(
                    kind="follower-behind",
                    text=f"server {server} answered the last leader {count:,} times, but never "
                    f"caught up to index {last.high}. Look at nextIndex and snapshots (§5.3, §7)",
                    lines=[last.high_line, self._last_reply[server].line],
                )
        if log.last_term < term and last.high > self._knowledge.highest:
            yield WireHint(
                kind="only-old-entries",
                text=f"the last leader has no entry of its term {term}, so it may not commit the "
                "older ones until a new command arrives (§5.4.2)",
                lines=[last.high_line],
            )
