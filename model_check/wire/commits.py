"""Checks on a recording of Raft messages that nothing is committed or applied too early.

In a *one-way* protocol such as etcd's, an acknowledgement is a message of its own that names an
index, so it is checked too. A *line* is a line number in the recording.

`CommitChecks` has three entry points: `send` for a leader's request, `acknowledges` for a one-way
acknowledgement, and `apply`. Each compares the index with bounds that `ClusterKnowledge` computes
from the messages that have reached the server (§5.3, §5.4). For example, a leader of three servers
sends leaderCommit=5, although no follower has acknowledged more than index 4 to it: COMMIT-QUORUM.
The bounds are:

- ``told``: the highest commit index that the server has heard of.
- ``confirmed``: the highest index at which it can know its own entry to be committed.
- ``justified``: the highest index that acknowledgements have allowed it to commit as leader.
- ``known_to_all``: the highest index that any server may have learnt from a ReadIndex request.

An index beyond its bounds is reported unless `_lacks_evidence`: the acknowledgements may predate
the recording, or the voters are uncertain.

A commit needs a ``share`` of the voters: a majority, or half if they never change. ``found`` is an
entry's term and a line that shows it. Fields may number entries differently; adding
``origins.FIELD.least`` converts an index to the lowest prevLogIndex that it can mean.
"""

from typing import Any, Literal

from model_check.wire.calls import NO_TERM, TappedApply, TappedRequest
from model_check.wire.checks import COMMITTED_BY_ALL, WireFindings
from model_check.wire.elections import ShownTerms
from model_check.wire.format import ServerLabel
from model_check.wire.knowledge import ClusterKnowledge, CommitKnowledge
from model_check.wire.late_start import LateStart
from model_check.wire.logs import EntryTree
from model_check.wire.membership import Membership
from model_check.wire.recording import WireRecording
from model_check.wire.replaced_voters import ReplacedVoterChecks
from model_check.wire.storage import BLOCK_BITS, PackedTable
from model_check.wire.voters import ANY_INDEX, HALF, MAJORITY, Matches
from raft_ref.support.text import shortened

type _CommitSign = Literal["announce", "snapshot", "apply"]
"""The ways in which a recording shows that a leader has committed an index."""
_VERBS: dict[_CommitSign, str] = {
    "announce": "announces commit",
    "snapshot": "sends a snapshot to",
    "apply": "applies",
}


class CommitChecks:
    """Checks commit indexes, acknowledgements and applied commands, in the order of the
    recording."""

    def __init__(
        self,
        wire: WireRecording,
        tree: EntryTree,
        members: Membership,
        late_start: LateStart | None,
        findings: WireFindings,
    ) -> None:
        self._origins = wire.origins
        self._tree = tree
        self._members = members
        self._late_start = late_start
        self._findings = findings
        self._is_one_way = wire.messages.is_one_way
        self.knowledge = knowledge = ClusterKnowledge(wire, tree, members, late_start)
        self._known = knowledge.known
        self._progress = knowledge.progress
        self.replaced_voters = ReplacedVoterChecks(wire.origins, members, knowledge, findings)
        self._may_be_half = members.share == HALF and len(members.at(0, 0).everyone) % 2 == 0
        """Whether exactly half of the voters may commit, and the user has not been told of such a
        commit yet."""
        self._applied: PackedTable[tuple[Any, int]] = PackedTable(tuple[Any, int])
        """By index, the first command that any server applied, and its line."""

    def send(self, request: TappedRequest) -> None:
        """Check the index that a leader's request shows as committed, by leaderCommit or a
        snapshot."""
        known = self._known[request.sender]
        origins = self._origins
        if request.term > known.led:
            known.led = request.term
        if request.commit is not None:
            index = request.commit + origins.commit.least
            self._check_commit(request.sender, request.term, index, request.line, "announce")
        if request.kind == "snapshot":
            index = request.index + origins.snapshot.least
            self._check_commit(request.sender, request.term, index, request.line, "snapshot")
        if self._members.changes:
            self.replaced_voters.send(request)

    def acknowledges(self, ack: TappedRequest) -> bool:
        """Check a one-way acknowledgement, such as etcd's MsgAppResp. Return whether it is
        justified.

        For example, a follower that was only sent entries up to 4, and knows of no later commit,
        must not acknowledge index 6.
        """
        known = self._known[ack.sender]
        term = ack.term
        index = ack.index
        most = self.knowledge.responds(ack)
        if index <= most or self._may_know(ack.sender, term, index, ack.line):
            self.knowledge.holds(ack)
            return True
        reached = known.matched_line, f"the furthest request that has reached server {ack.sender}"
        if not known.matched_line:
            reached = self._first_line(term), "its leader's first request"
        self._findings.add(
            "ACK-CONFIRMED",
            ack.line,
            f"server {ack.sender} acknowledges index {index}, but no request of term {term} that "
            "has reached it goes that far",
            (ack.line, f"it acknowledges index {index}"),
            reached,
            key="ack-index",
        )
        return False

    def apply(self, applied: TappedApply, terms: ShownTerms) -> None:
        """Check that an applied command is the same on all servers, and is known to be committed.

        ``terms`` has the terms in the server's messages. If the server has ``led`` the latest of
        them, and was not told of this commit, it has committed the index itself.
        """
        server = applied.server
        line = applied.line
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
        # A server that is not committing by itself must stay within at least one bound. The method
        # `confirmed` also counts the requests that it is still handling.
        known = self._known[server]
        index = applied.index + self._origins.apply.least
        if index > known.told and known.led >= terms.shown.term > NO_TERM:
            # A sole voter may lead a later term, without any message.
            if server not in self._members.sole_voters or self._tree.term_at(known.led, index):
                self._check_commit(server, known.led, index, line, "apply")
        elif (
            index > known.confirmed
            and index > known.justified
            and index > self.knowledge.known_to_all
            and index > self.knowledge.confirmed(known)
        ):
            self._report_early_apply(known, applied, index, terms.started)
        if self._members.changes:
            self.replaced_voters.apply(applied, known.led)

    def _quorum_index(self, term: int, matches: Matches) -> int:
        """Return the highest index that a quorum holds, given these match indexes in ``term``."""
        return self._members.quorum_index(term, matches, self._members.share)

    def _first_line(self, term: int) -> int:
        """Return the line of the first request of the leader of ``term``; 0 if there is none."""
        log = self._tree.leaders.get(term)
        return log.first.line if log else 0

    def _check_commit(
        self, server: ServerLabel, term: int, index: int, line: int, sign: _CommitSign
    ) -> None:
        """Check that ``server``, the leader of ``term``, may treat ``index`` as committed.

        Also record whether the quorum needs the leader's own copy, as when only one of two
        followers has acknowledged. The leader must then keep the entry across a restart.
        """
        progress = self._progress[server, term]
        # `announced` is the highest index that this leader has already shown as committed.
        if index <= progress.announced[0] or index <= self._origins.empty:
            return
        known = self._known[server]
        members = self._members
        knowledge = self.knowledge
        progress.announced = (index, line)
        found = self._tree.term_at(term, index)
        if index > knowledge.highest:
            knowledge.highest = index
            knowledge.highest_line = line
        if index > known.justified and index > known.told and index > knowledge.known_to_all:
            known.justified = index  # so that later messages do not repeat the finding
            # The leader may be a quorum by itself, and then needs no acknowledgement. Those of
            # followers do not count for an entry of an earlier term (§5.4.2).
            matches = {server: ANY_INDEX} if found and found[0] != term else progress.matches
            if self._quorum_index(term, matches) < index:
                is_allowed = self._may_commit_what_all_hold(server, term, index)
                if not (is_allowed or self._lacks_evidence(term, index, line)):
                    self._report_early_commit(server, term, index, line, sign)
                return
        # The commit is allowed. For an entry of this term, see which voters it has relied on.
        if found and found[0] == term and not members.inconclusive_reason:
            if members.changes and not self._may_have_learnt(known, term, index, line):
                self.replaced_voters.commit(server, term, index, line)
            matches = self.knowledge.highest_possible_matches(server, term)
            # Count again as if the leader held no entry.
            if members.quorum_index(term, matches | {server: NO_TERM}, members.least_share) < index:
                progress.own_copy = (index, term), line
            may_need_note = self._may_be_half and index > known.told
            if may_need_note and index > members.quorum_index(term, matches, MAJORITY):
                self._may_be_half = False
                self._findings.note(
                    f"line {line} commits with half of the voters. That is no majority, but safe "
                    "while the members never change"
                )

    def _may_commit_what_all_hold(self, server: ServerLabel, term: int, index: int) -> bool:
        """Return whether all servers have acknowledged an entry, and a deviation allows that to
        commit it."""
        matches = self._progress[server, term].matches
        others = self._members.at(term, index).everyone - {server}
        is_on_all = all(matches.get(other, NO_TERM) >= index for other in others)
        is_fixed = not self._members.changes
        return is_on_all and is_fixed and self._findings.allowance.allows(COMMITTED_BY_ALL)

    def _may_have_learnt(self, known: CommitKnowledge, term: int, index: int, line: int) -> bool:
        """Return whether the leader of ``term`` may know of a commit without a recorded quorum:
        from before the recording, or from a later leader's request or read index."""
        if index <= known.told or (self._late_start and index <= self._late_start.index):
            return True
        return index <= self.knowledge.known_to_all and any(
            later > term and log.first.line < line for later, log in self._tree.leaders.items()
        )

    def _lacks_evidence(self, term: int, index: int, line: int) -> bool:
        """Return whether the recording cannot tell if the leader of ``term`` could commit
        ``index``.

        Either the voters may differ from the known ones, or the acknowledgements may predate the
        recording. Unless the entry is clearly that old, the verdict becomes inconclusive.
        """
        members = self._members
        late_start = self._late_start
        if late_start and index <= late_start.index:
            return True
        log = self._tree.leaders.get(term)
        found = self._tree.term_at(term, index)
        matches = self._progress[log.first.sender, term].matches if log else {}
        # Other voters could excuse a missing quorum: two of four suffice if an unsent entry removes
        # a third. Such an entry is no excuse for committing an entry of an earlier term.
        is_own_term = bool(found and found[0] == term)
        lacks_quorum = self._quorum_index(term, matches) < index
        reason = members.inconclusive_reason_in(
            term,
            lambda membership: (
                lacks_quorum and membership.quorum_index(term, matches, membership.share) >= index
            ),
        )
        if (
            lacks_quorum
            and (is_own_term or found is None)
            and members.may_hold(term, matches, index)
        ):
            reason = (
                reason or "its leader may have appended a change of the members, and not sent it"
            )
        if reason:
            self._findings.withhold(
                members.inconclusive_topic, f"line {line} may commit too early, but {reason}"
            )
            return True
        if late_start is None:
            return False
        # The violation stands if even all possible unrecorded acknowledgements give no quorum.
        if log and is_own_term:
            best_matches = self.knowledge.highest_possible_matches(log.first.sender, term)
            if self._quorum_index(term, best_matches) < index:
                return False
        return late_start.may_predate_recording(term, index, line)

    def _may_know(self, server: ServerLabel, term: int, index: int, line: int) -> bool:
        """Return whether a server can know of an index that no recorded message has brought it."""
        # A sole voter may have committed the index alone, before sending any request as leader.
        return server in self._members.sole_voters or self._lacks_evidence(term, index, line)

    def _report_early_commit(
        self, server: ServerLabel, term: int, index: int, line: int, sign: _CommitSign
    ) -> None:
        """Report an unjustified commit, and cite the acknowledgements that decide the quorum.

        If a majority holds the index but no entry of the leader's term, as in Figure 8, the rule is
        COMMIT-CURRENT-TERM. Otherwise it is COMMIT-QUORUM.
        """
        action = f"{_VERBS[sign]} index {index}"
        progress = self._progress[server, term]
        voters = self._members.at(term, index).everyone
        held = self._quorum_index(term, progress.matches)
        best = sorted(progress.lines, key=progress.matches.__getitem__, reverse=True)
        # A quorum needs this many followers (`share` is 0 for half, and 1 for a majority). Cite the
        # last two of them, and then non-voters that the leader may have counted.
        needed = (len(voters) + 1 + self._members.share) // 2 - (server in voters)
        shown = [follower for follower in best if follower in voters][max(needed - 2, 0) : needed]
        shown += [
            follower
            for follower in best
            if follower not in voters and progress.matches[follower] >= index
        ]
        does = f"server {server}, leader of term {term}, {action}"
        citations = [(line, f"it {action}")]
        states = "an acknowledgement of" if self._is_one_way else "a request that ends at"
        for follower in shown[:2]:
            stated, returned = progress.lines[follower]
            whose = f"server {follower}{'' if follower in voters else ', which is no voter'}"
            citations.append((stated, f"{states} {progress.matches[follower]}"))
            citations.append((returned, f"the highest acknowledgement of {whose}"))
        if len(citations) == 1:
            of_voter = " of a voter" if best else ""
            leads = f"it leads, and no acknowledgement{of_voter} has arrived since"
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
            holds_none = held <= self._origins.empty
            reached = "no entry" if holds_none else f"only index {held}"
            summary = f"{does}, but a majority has acknowledged {reached} to it in this term"
            self._findings.add(
                "COMMIT-QUORUM",
                line,
                summary,
                *citations,
                key=f"no-quorum/{sign}" if holds_none else f"beyond-quorum/{sign}",
            )

    def _report_early_apply(
        self, known: CommitKnowledge, applied: TappedApply, index: int, started: int
    ) -> None:
        """Report a follower that applies an entry too early, unless evidence may be missing.

        For example, it applies index 5. If it has only heard leaderCommit=4, the rule is
        APPLY-COMMITTED. If it has heard 5, but requests have matched its log only up to 3, the rule
        is COMMIT-CONFIRMED.
        """
        is_told = index <= known.told
        most = self.knowledge.confirmed(known) if is_told else max(known.told, known.justified)
        if self._may_know(applied.server, known.newest_term, index, applied.line):
            return
        but = "the requests that it accepted confirm" if is_told else "it can know of"
        self._findings.add(
            "COMMIT-CONFIRMED" if is_told else "APPLY-COMMITTED",
            applied.line,
            f"server {applied.server} applies index {index}, but {but} commits only up to {most}",
            (applied.line, f"it applies index {index}"),
            (known.told_line, "the highest commit index that has reached it"),
            (known.matched_line, "the furthest request that it has accepted"),
            None if known.told_line or known.matched_line else (started, "it starts"),
            key="applied-index",
        )
