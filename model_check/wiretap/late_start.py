"""What may have happened before a wire began.

The checks run as usual. Only if evidence seems to be missing do they ask here whether it can be
older than the wire.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from model_check.wiretap.calls import NO_TERM, TappedRequest
from model_check.wiretap.checks import WireFindings
from model_check.wiretap.format import ServerLabel
from model_check.wiretap.logs import EntryTree
from model_check.wiretap.recording import WireRecording
from model_check.wiretap.voters import ANY_INDEX


@dataclass(slots=True)
class _Link:
    """The requests of a leader to one follower, until they show what it had acknowledged."""

    bound: int = NO_TERM
    answered: int = 0
    """The line in which the first reply has returned."""
    is_settled: bool = False


class LateStart:
    """The unrecorded past of a cluster."""

    def __init__(self, wire: WireRecording, tree: EntryTree, findings: WireFindings) -> None:
        self._tree, self._findings, first = tree, findings, wire.survey.first
        self.was_running = wire.survey.has_past
        self.first_campaign = first.line if first and not self.was_running else 0
        """A RequestVote in this line begins the wire, as if the servers had just been started."""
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
        """A server has been in this term, or an earlier one, since the start."""
        if term < self._lowest.get(server, ANY_INDEX):
            self._lowest[server] = term

    def was_below(self, server: ServerLabel, term: int) -> bool:
        """Whether all that a server did in ``term`` is on the wire."""
        return self._lowest.get(server, ANY_INDEX) < term

    def elected(self, term: int) -> None:
        """The leader of a term has been elected since the start."""
        self._recorded.add(term)

    def is_older(self, term: int) -> bool:
        """Whether a term may have had a leader before the start."""
        return term not in self._recorded

    def request(self, request: TappedRequest) -> None:
        """A leader's request leaves. An entry that it names, but has not sent, is older."""
        term = request.term
        if term in self._steady or not self.is_older(term):
            return
        carried, commit = self._carried.get(term, NO_TERM), request.commit or NO_TERM
        if request.index > carried or commit > carried:
            self.index = max(self.index, request.end, commit)
        self._carried[term] = max(carried, request.end)

    def acknowledges(self, term: int, index: int) -> None:
        """A one-way acknowledgement leaves."""
        is_open = term not in self._steady and self.is_older(term)
        if is_open and index > self._carried.get(term, NO_TERM):
            self.index = max(self.index, index)

    def deliver(self, request: TappedRequest) -> None:
        """A leader's request arrives. If it follows a reply, it begins behind the match."""
        if request.index_term == NO_TERM or not self.is_older(request.term):
            return
        link = self._links.setdefault((request.term, request.receiver), _Link())
        if not link.is_settled:
            link.is_settled = 0 < link.answered < request.line
            link.bound = max(link.bound, request.index if link.is_settled else request.end)

    def answered(self, term: int, follower: ServerLabel, line: int) -> None:
        """A follower's acknowledgement reaches its leader."""
        if (link := self._links.get((term, follower))) and not link.answered:
            link.answered = line

    def commits(self, term: int, index: int) -> None:
        """Recorded acknowledgements justify a commit."""
        if index > self.index:
            self._steady.add(term)

    def unseen(self, term: int, servers: Iterable[ServerLabel]) -> dict[ServerLabel, int]:
        """By server, the most that it can have acknowledged in ``term`` before the start."""
        links = {it: self._links.get((term, it)) for it in servers if not self.was_below(it, term)}
        return {
            it: link.bound if link and link.is_settled else ANY_INDEX for it, link in links.items()
        }

    def excuses(self, leader_term: int, index: int, line: int) -> bool:
        """Whether missing evidence on an entry of a leader's log can be older than the wire. If the
        entry may as well be new, the line is withheld."""
        if index <= self.index:
            return True
        log, found = self._tree.leaders.get(leader_term), self._tree.term_at(leader_term, index)
        is_beyond = log and log.last_term == leader_term and index > log.runs[leader_term].high
        term = found[0] if found else leader_term if is_beyond else NO_TERM
        if not self.is_older(term):
            return False
        if term in self._tree.leaders:
            self.withhold(line, f"entry {index}")
        else:
            self.index = index
        return True

    def withhold(self, line: int, what: str) -> None:
        """A line cannot be judged."""
        self._findings.withhold(
            "start",
            f"line {line} lacks evidence on {what}, which may be older than the wire: record from "
            "before an election",
        )

    def note(self, *, has_origins: bool) -> str:
        """What was not checked."""
        terms = ", ".join(map(str, list(self.unelected)[:3]))
        election = f"the election of term {terms}, and " * bool(terms)
        alike = "; all indexes are taken to count alike" * (not has_origins)
        return (
            f"the wire begins late: not checked are {election}how entries up to index {self.index} "
            f"were replicated and committed{alike}"
        )
