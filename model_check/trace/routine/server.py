"""Accepts a Raft server's ordinary steps by simple comparisons: the trace checker's fast path.

Nearly all of a *trace*, a real cluster's log of its steps, is *routine*: replication and reads
under a stable leader. The full check is far slower, since it runs every rule on each *belief*, a
state in which the server may be.

A server whose belief `is_settled` becomes a `RoutineServer`, which keeps only its last index,
commit index and a few more numbers; its entries are in the shared `Trunk`. `RoutineServer.take`
checks a step's new entries, reads and applied entries, and then its messages and commit as a leader
or as a follower. `RoutineServer.belief` turns the numbers back into a belief.

Each condition is sufficient for the rules that its comment names, and none is necessary. So False
means only that the full check must decide.

A belief's *evidence* is the history that the rules need, such as the acknowledgements received. Its
optional fields are None if no rule in force reads them, and are then left None.
"""

from dataclasses import replace

from model_check.trace.belief import Belief
from model_check.trace.cluster_properties import ClusterProperties
from model_check.trace.routine.reads import RoutineReads
from model_check.trace.routine.steps import PlainEntry, PlainMessage, PlainRequest, PlainStep
from model_check.trace.routine.trunk import Trunk
from raft_ref import Entry, Index, Members, NodeId
from raft_ref.types import IndexMap
from spec.observation.changed import changed
from spec.observation.shared_log import Chains

IMPLIED_RULES = frozenset(
    """
    LEADER-APPEND-ONLY LEADER-ENTRY-TERM LOG-SOURCE FOLLOWER-CURRENT-TERM FOLLOWER-PREV-MATCH
    FOLLOWER-SPLICE-SOURCE FOLLOWER-SPLICE-CONFLICT APPEND-LEADER APPEND-TRUTHFUL APPEND-COMMIT
    ACK-TERM ACK-CONFIRMED COMMIT-MONOTONIC COMMIT-QUORUM COMMIT-CURRENT-TERM COMMIT-CONFIRMED
    COMMIT-CLAIMED COMMIT-STABLE APPLY-COMMITTED APPLY-ORDER MESSAGE-WELL-FORMED SNAPSHOT-COMMITTED
    SNAPSHOT-APPLIED SNAPSHOT-SOURCE SNAPSHOT-AHEAD SNAPSHOT-KEEPS SNAPSHOT-MEMBERS READ-ROUND
    MEMBERS-ADJACENT MEMBERS-ONE MEMBERS-OWN-TERM MEMBERS-LATEST MEMBERS-APPLIED REMOVED-LEADER
    REJOIN TRANSFER-TARGET READ-LEADER READ-OWN-TERM READ-INDEX READ-CONFIRMED READ-APPLIED
    LEASE-GRANT LEASE-TRANSFER
    """.split()  # noqa: SIM905 - a list would take a line for each
)
"""The rules that concern a routine step, and that the conditions imply. A server that is bound by
another such rule takes no routine steps."""
ROUTINE_ASPECTS = frozenset(
    {
        *("log", "commit_index", "members", "Apply", "Send", "ReadReady"),
        *("Receive", "ClientRequest", "HeartbeatTimeout", "ReadRequest", "LeaseExpired"),
        *("receives_AppendEntries", "receives_AppendEntriesReply"),
        *("sends_AppendEntries", "sends_AppendEntriesReply"),
    }
)
"""The events, changes and outputs that a routine step can have; see `spec.observation.aspects`."""
ABSENT_QUANTITIES = frozenset(
    {
        *("sent.candidate", "sent.grant_is_due", "change.is_settled_in_term"),
        *("sent.commit_index", "sent.commit_is_in_log", "sent.commit_message_term"),
        *("election.refusal_keeps_term", "election.learns_term"),
        "sent.read_index_is_committed",
    }
)
"""The quantities that never occur in a routine step, so that a deviation's side conditions on them
hold trivially."""


def is_settled(server: NodeId, belief: Belief, members: Members) -> bool:
    """Whether a server may begin to take routine steps: no election, transfer or change that
    takes effect on apply is under way."""
    evidence = belief.evidence
    log = belief.log
    if belief.role not in ("leader", "follower") or belief.current_term < max(1, log.last_term):
        return False
    if belief.commit_index < max(belief.base, log.beginning.last_index):
        return False
    if evidence.sent_timeout_now or (evidence.lease and not evidence.reads):
        return False  # a transfer of leadership, or a lease that `RoutineReads` would not follow
    # The fast path does not keep the history that some deviations need: the reads that have
    # begun (empty is fine for a follower), reported commit indexes, and a former candidacy.
    if evidence.begun_reads or (evidence.begun_reads is not None and belief.role == "leader"):
        return False
    if evidence.reported_commit is not None or evidence.candidacy:
        return False
    # Where members change on apply, the log's last configuration must be applied and committed.
    if (effective := evidence.effective_index) is not None:
        is_in_effect = log.configuration_index <= min(effective, evidence.last_applied)
        if not is_in_effect or effective > belief.commit_index:
            return False
    if belief.role == "leader":
        # The evidence must already be that of a leader, since routine steps will not update it.
        is_quiet = not evidence.in_contact and server in evidence.leaders
        has_led = evidence.reads is None or evidence.reads.inherited_index is not None
        return is_quiet and has_led and members.is_voter(server)
    # Nothing may be left over from a time as leader.
    return not evidence.silent_peers and not evidence.transfer_abandoned


class RoutineServer:
    """A server on the fast path. It keeps the changing part of its belief as plain numbers."""

    def __init__(
        self,
        server: NodeId,
        belief: Belief,
        members: Members,
        trunk: Trunk,
        chains: Chains,
        cluster: ClusterProperties,
    ) -> None:
        """``belief`` is settled, and its log is a prefix of ``trunk``."""
        self._id = server
        self._initial = belief
        self._members = members
        self.trunk = trunk
        self._chains = chains
        self._cluster = cluster
        evidence = belief.evidence
        self._leads = belief.role == "leader"
        self._term = belief.current_term
        self._base = max(belief.base, belief.log.beginning.last_index)
        self._last = belief.log.last_index
        self._commit = belief.commit_index
        self._applied = evidence.last_applied
        self._match = dict(evidence.match_index.items())
        self._confirmed = evidence.confirmed_index
        self._claimed = evidence.leader_commit
        """How far requests have matched a follower's log, and the highest leaderCommit in them."""
        self._highest_claimed = 0
        self._acknowledged = -1
        """On the fast path only: the highest leaderCommit in any request, even one that does not
        match; and the highest index that the server has acknowledged."""
        self._heard: set[NodeId] = set()
        """The servers from which it has received messages on the fast path."""
        self._reads = evidence.reads and RoutineReads(
            server, members, evidence.reads, evidence.lease, leads=self._leads
        )
        self._quorums: dict[frozenset[NodeId], bool] = {}
        self.has_stepped = False
        self.promised: PlainMessage | None = None
        """The server's highest acknowledgement; for a leader, one of its requests."""

    def take(self, step: PlainStep) -> bool:
        """Apply ``step`` and return True if it is routine. Otherwise, leave the server
        unchanged."""
        added = step.entries if step.start == self._last + 1 else self._added_in(step)
        if added is None:
            return False
        end = self._last + len(added)
        commit = step.commit_index
        if not self._commit <= commit <= end:  # COMMIT-MONOTONIC
            return False
        source = None if step.received is None else step.received.source
        if source is not None and source not in self._heard and not self._may_hear(source):
            return False
        applied = step.applied[-1].index if step.applied else self._applied
        reads = self._reads
        # Rounds of heartbeats confirm reads. None means that the step's reads are not routine, or
        # that reads are not followed, in which case the step may answer none.
        rounds = reads and reads.rounds_after(step, min(applied, commit))
        if rounds is None and (reads or step.answered):
            return False
        if added and not self._try_append(added):
            return False
        if step.applied and not self._may_apply(step):
            return False
        as_role = self._as_leader if self._leads else self._as_follower
        if not as_role(step, added):
            return False
        self._last = end
        self._commit = commit
        self._applied = applied
        self.has_stepped = True
        if source is not None:
            self._heard.add(source)
        if reads and rounds:
            reads.take(step, rounds, self._term)
        return True

    # --- any server ---

    def _may_hear(self, source: NodeId) -> bool:
        """Whether ``source`` is this leader's peer, or the only leader this follower knows."""
        if self._leads:
            return source in self._members.servers
        return not self._heard and self._initial.evidence.leaders <= {source}

    def _added_in(self, step: PlainStep) -> list[PlainEntry] | None:
        """The new entries in a line that also repeats old entries; None unless the log grows."""
        # COMMIT-STABLE, LEADER-APPEND-ONLY, FOLLOWER-SPLICE-CONFLICT
        if not self._base < step.start <= self._last:
            return None
        held = self.trunk.between(step.start - 1, self._last)
        return step.entries[len(held) :] if step.entries[: len(held)] == held else None

    def _try_append(self, added: list[PlainEntry]) -> bool:
        """Extend the trunk by the entries that it lacks. Return False if ``added`` conflicts with
        the trunk, or violates Log Matching. New entries stay even if the step is then refused."""
        trunk = self.trunk
        last = self._last
        held = min(trunk.last - last, len(added))
        if held and added[:held] != trunk.between(last, last + held):
            return False
        log = trunk.prefix(last + held)
        for entry in added[held:]:
            if not log.last_term <= entry.term <= self._term:
                return False
            log = self._chains.extended(log, Entry(entry.term, entry.command))
            if not self._cluster.matches(log):
                return False
            trunk.grow(log, entry)
        return True

    def _may_apply(self, step: PlainStep) -> bool:
        # APPLY-ORDER, APPLY-COMMITTED
        index = step.applied[0].index - 1
        if index < self._base or index + len(step.applied) > step.commit_index:
            return False
        if index != self._applied and not self._may_skip_to(index):
            return False
        held = self.trunk.between(index, index + len(step.applied))
        for applied, entry in zip(step.applied, held, strict=True):
            index += 1
            if applied.index != index or (applied.entry is not None and applied.entry != entry):
                return False
        return True

    def _may_skip_to(self, index: Index) -> bool:
        """Whether its state machine may have the entries up to ``index`` from a snapshot, or from
        before a restart."""
        evidence = self._initial.evidence
        if not self._applied:
            return index == self._base or index <= evidence.highest_applied
        return index == self._base and index > max(self._applied, evidence.snapshot_at_start)

    def _try_commit(self, commit: Index) -> bool:
        """Record the entries up to ``commit`` as committed; return False if that may violate a
        property. This changes shared state, so it must be a step's last condition."""
        trunk = self.trunk
        term = self._term
        # Nothing is new if some server has committed as much, in this term or an earlier one.
        if commit == self._commit or (commit <= trunk.committed and trunk.committed_in <= term):
            return True
        if not self._cluster.commits(self._id, self._commit, trunk.prefix(commit), term):
            return False
        if commit > trunk.committed:
            trunk.committed = commit
            trunk.committed_in = term
        return True

    # --- a leader ---

    def _as_leader(self, step: PlainStep, added: list[PlainEntry]) -> bool:
        term = self._term
        commit = step.commit_index
        match = self._match
        if added and any(each.term != term for each in added):  # LEADER-ENTRY-TERM
            return False
        if (received := step.received) is not None:
            reply = received.reply
            if reply is None or reply.term != term:
                return False
            if reply.success and reply.match_index > match.get(received.source, -1):
                match = match | {received.source: reply.match_index}
        if commit > self._commit and not self._is_counted(commit, match):
            return False
        end = self._last + len(added)
        for sent in step.sent:
            if not self._may_request(sent, end, commit):
                return False
        if not self._try_commit(commit):
            return False
        self._match = match
        if step.sent:
            self.promised = step.sent[0]
        return True

    def _is_counted(self, commit: Index, match: dict[NodeId, Index]) -> bool:
        # COMMIT-QUORUM, COMMIT-CURRENT-TERM
        holders = frozenset([each for each, index in match.items() if index >= commit])
        is_quorum = self._quorums.get(holders)
        if is_quorum is None:
            is_quorum = self._quorums[holders] = self._members.is_quorum(holders | {self._id})
        return is_quorum and self.trunk.prefix(commit).last_term == self._term

    def _may_request(self, sent: PlainMessage, end: Index, commit: Index) -> bool:
        request = sent.request
        # APPEND-LEADER, APPEND-COMMIT
        if request is None or request.term != self._term or request.leader_commit > commit:
            return False
        # APPEND-TRUTHFUL
        first = request.prev_log_index
        entries = request.entries
        if not (first or entries):  # every log matches this
            return not request.prev_log_term
        if first < self._base or first + len(entries) > end:
            return False
        if self.trunk.prefix(first).last_term != request.prev_log_term:
            return False
        if entries and entries != self.trunk.between(first, first + len(entries)):
            return False
        # MESSAGE-WELL-FORMED
        terms = [request.prev_log_term, *[each.term for each in entries], self._term]
        return first > 0 and request.prev_log_term > 0 and terms == sorted(terms)

    # --- a follower ---

    def _as_follower(self, step: PlainStep, added: list[PlainEntry]) -> bool:
        confirmed = self._confirmed
        claimed = self._claimed
        commit = step.commit_index
        request = None if step.received is None else step.received.request
        if step.received and (request is None or request.term != self._term):
            return False  # FOLLOWER-CURRENT-TERM, REJOIN
        if request is not None and self._holds_all(request, len(added)):
            confirmed = max(confirmed, request.prev_log_index + len(request.entries))
            claimed = max(claimed, request.leader_commit)
        elif added or (request is not None and request.prev_log_index <= self._last):
            return False  # LOG-SOURCE, FOLLOWER-PREV-MATCH, FOLLOWER-SPLICE-SOURCE
        if commit > self._commit and commit > min(confirmed, claimed):
            return False  # COMMIT-CONFIRMED, COMMIT-CLAIMED
        for sent in step.sent:
            # ACK-TERM, ACK-CONFIRMED, MESSAGE-WELL-FORMED
            reply = sent.reply
            if reply is None or reply.term != self._term:
                return False
            if reply.match_index > (confirmed if reply.success else 0):
                return False
            if reply.hint and (reply.success or (reply.hint.term or 0) > self._term):
                return False
        if not self._try_commit(commit):
            return False
        self._confirmed = confirmed
        self._claimed = claimed
        self._note(request, step.sent)
        return True

    def _holds_all(self, request: PlainRequest, added: int) -> bool:
        """Whether the log has all entries of ``request``, and has grown by no others."""
        first = request.prev_log_index
        trunk = self.trunk
        end = first + len(request.entries)
        if not end:
            return not (added or request.prev_log_term)
        return (
            self._base <= first <= self._last
            and max(self._last, end) == self._last + added
            and trunk.prefix(first).last_term == request.prev_log_term
            and (end == first or request.entries == trunk.between(first, end))
        )

    def _note(self, request: PlainRequest | None, replies: list[PlainMessage]) -> None:
        if request is not None and request.leader_commit > self._highest_claimed:
            self._highest_claimed = request.leader_commit
        for sent in replies:
            if sent.reply and sent.reply.success and sent.reply.match_index > self._acknowledged:
                self.promised = sent
                self._acknowledged = sent.reply.match_index

    # --- back to the rules ---

    @property
    def belief(self) -> Belief:
        """The server's state after its steps on the fast path."""
        before = self._initial.evidence
        has_applied = self._applied != before.last_applied
        applied = self._applied if has_applied else 0
        highest = before.highest_commit
        effective = before.effective_index
        reads = self._reads
        silent = before.silent_peers
        contact = before.in_contact
        leaders = set() if self._leads else self._heard
        by_log = before.in_log_contact
        evidence = changed(
            before,
            reads=reads and reads.reads,
            lease=reads and reads.lease,
            leaders=before.leaders | leaders,
            in_contact=None if contact is None else contact or bool(leaders),
            in_log_contact=None if by_log is None else by_log or bool(leaders),
            contact_expired=before.contact_expired and not leaders,
            silent_peers=silent and silent - self._heard,
            match_index=IndexMap(tuple(sorted(self._match.items()))),
            confirmed_index=self._confirmed,
            leader_commit=self._claimed,
            last_applied=self._applied,
            highest_applied=max(before.highest_applied, applied),
            highest_commit=None if highest is None else max(highest, self._highest_claimed),
            effective_index=None if effective is None else max(effective, self._base, applied),
        )
        log = self.trunk.prefix(self._last)
        return replace(self._initial, log=log, commit_index=self._commit, evidence=evidence)
