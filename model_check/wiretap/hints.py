"""Signs of what may be wrong. They prove nothing: a refusal and an election are always safe."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator

from model_check.wiretap.calls import NO_TERM, TappedReply, TappedRequest
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.knowledge import ClusterKnowledge
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.report import WireHint

RECENT = 100
"""Milliseconds. The paper's shortest election timeout is 150."""
MANY = 10
"""Refusals or replies from which on a pattern is no chance."""
OF_STALLS = (
    "terms-without-leader",
    "elections-despite-heartbeats",
    "many-rejections",
    "follower-behind",
    "only-old-entries",
)
"""The hints that are given only if nothing commits."""


class StallSigns:
    """Counts what hints are made of."""

    def __init__(self, tree: EntryTree, knowledge: ClusterKnowledge) -> None:
        self._tree, self._knowledge = tree, knowledge
        self.terms: dict[int, int] = {}
        """The terms that had a candidate, each with the first line."""
        self._contact: dict[ServerLabel, TappedReply] = {}
        self._hasty: dict[tuple[ServerLabel, int], tuple[int, int]] = {}
        self._refusals: Counter[tuple[ServerLabel, int]] = Counter()
        self._last_refusal: dict[tuple[ServerLabel, int], int] = {}
        self._replies: dict[tuple[ServerLabel, int], int] = defaultdict(int)
        self._last_line = 0

    def campaign(self, request: TappedRequest) -> None:
        """A RequestVote leaves."""
        self.terms.setdefault(request.term, request.line)
        self._last_line = request.line
        reply = self._contact.get(request.sender)
        if reply is None or reply.call.time is None or request.time is None:
            return
        is_next = reply.call.request.term < request.term and reply.call.life == request.life
        if is_next and request.time - reply.call.time < RECENT:
            self._hasty.setdefault((request.sender, request.term), (reply.line, request.line))

    def handled(self, reply: TappedReply) -> None:
        """A server answers a leader."""
        request = reply.call.request
        self._last_line = reply.line
        if reply.term > request.term:
            return
        key = request.receiver, request.term
        self._contact[request.receiver] = reply
        self._replies[key] += 1
        if not reply.success and request.kind == "append":
            self._refusals[key] += 1
            self._last_refusal[key] = reply.line

    def hints(self) -> Iterator[WireHint]:
        """The hints, if nothing was committed, or an entry waits through the last quarter."""
        knowledge, leaders = self._knowledge, self._tree.leaders
        ends = [run.high for log in leaders.values() for run in log.runs.values()]
        is_waiting = max(ends, default=NO_TERM) > knowledge.highest
        if not knowledge.highest_line or (
            is_waiting and 4 * knowledge.highest_line < 3 * self._last_line
        ):
            yield from self._of_elections()
            yield from self._of_replication()

    def _of_elections(self) -> Iterator[WireHint]:
        since = self._knowledge.highest_line
        terms = {term: line for term, line in self.terms.items() if line > since}
        vacant = [line for term, line in terms.items() if term not in self._tree.leaders]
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
                text=f"{len(self._hasty):,} elections began within {RECENT} ms after the candidate "
                "had answered its leader. A request may not reset the election timer (§5.2)",
                lines=next(iter(self._hasty.values())),
            )

    def _of_replication(self) -> Iterator[WireHint]:
        if self._refusals and (worst := self._refusals.most_common(1)[0])[1] >= MANY:
            (server, term), count = worst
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
        last, progress = log.runs[log.last_term], self._knowledge.progress[log.first.sender, term]
        for (server, each), count in self._replies.items():
            if each == term and count >= MANY and progress.matches.get(server, NO_TERM) < last.high:
                yield WireHint(
                    kind="follower-behind",
                    text=f"server {server} answered the last leader {count:,} times, but never "
                    f"caught up to index {last.high}. Look at nextIndex and snapshots (§5.3, §7)",
                    lines=[last.high_line, self._contact[server].line],
                )
        if log.last_term < term and last.high > self._knowledge.highest:
            yield WireHint(
                kind="only-old-entries",
                text=f"the last leader has no entry of its term {term}, so it may not commit the "
                "older ones until a new command arrives (§5.4.2)",
                lines=[last.high_line],
            )
