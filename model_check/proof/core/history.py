"""Events that lead a new server to a given state, and from there to a broken rule.

When ``raft-ref prove core`` cannot prove a goal, the solver offers a state in which it fails.
`refutation` calls this module to repeat that with the real code, on one server whose peers are
played by `_Peers`.

A state with the local invariant need not be reachable. So a failed goal only counts as a violation
once a server has really got there: its peers send it a log, votes and acknowledgements, as peers
that obey the rules may. If that fails, the verdict is ``unknown``.
"""

from collections.abc import Iterator
from dataclasses import astuple
from itertools import pairwise, starmap
from typing import Any

from model_check.proof.core.replay import MonitoredServerRun, RuleBreach
from raft_ref import Config, events, messages
from raft_ref.events import Event, Receive
from raft_ref.types import (
    Candidate,
    Entry,
    Follower,
    Leader,
    Log,
    Members,
    NodeId,
    NodeState,
    PreCandidate,
    Term,
)
from spec.extensions.membership.rules import are_adjacent

MOST_REPETITIONS = 2_000
"""The most rejections, rounds, and elections of a single server."""


def _within_reach(count: int) -> range:
    """The numbers from 1 to ``count``; only the first ones, if it is too high to be reached."""
    return range(1, (count if count <= MOST_REPETITIONS else 3) + 1)


def led_to(run: MonitoredServerRun, wanted: NodeState) -> MonitoredServerRun:
    """The run of a new server, continued to a state that is as close to ``wanted`` as it gets."""
    driver = _Peers(run, wanted)
    if run.config.peers:
        driver.lead()
    else:
        driver.lead_alone()
    return driver.run


def may_arrive(run: MonitoredServerRun, event: Event) -> bool:
    """Whether an event is anything but the consent of a server that was never asked for it. With
    changes, a server does not address all others."""
    message = event.message if isinstance(event, Receive) else None
    if isinstance(message, messages.ReadIndexReply):
        return message.id <= _last_request(run)
    is_consent = isinstance(message, messages.AppendEntriesReply) or getattr(
        message, "vote_granted", False
    )
    if message is None or not is_consent or not run.config.changes_members:
        return True
    return (message.source, message.term) in run.addressed


def _last_request(run: MonitoredServerRun) -> int:
    """The number of the server's last request for a read index; 0 if it has sent none."""
    reads = run.monitor.evidence.reads
    return reads.last_request if reads else 0


def has_orderly_changes(config: Config, state: NodeState, event: Event) -> bool:
    """Whether the configurations that a server holds and receives may follow each other."""
    logs = [state.log]
    message = event.message if isinstance(event, Receive) else None
    if isinstance(message, messages.AppendEntries):
        logs.append(state.log.truncate_from(message.prev_log_index + 1).append(*message.entries))
    for log in logs:
        first = log.snapshot_members or Members(config.servers)
        named = [first, *(each.members for each in log.entries if each.members)]
        if not all(map(_is_valid, named)) or not all(starmap(are_adjacent, pairwise(named))):
            return False
    sent = message.members if isinstance(message, messages.InstallSnapshot) else None
    return sent is None or _is_valid(sent)


def _is_valid(members: Members) -> bool:
    return bool(members.voters) and members.voters.isdisjoint(members.learners)


def breach_soon_after(run: MonitoredServerRun, depth: int) -> RuleBreach | None:
    """A broken rule within a few more events. A step that only breaks the local invariant shows
    its consequence later."""
    frontier = [run]
    seen = {run.state}
    for _ in range(depth):
        later = []
        for each in (
            it.after(event) for it in frontier for event in _probes(it) if may_arrive(it, event)
        ):
            if each.breach is not None:
                return each.breach
            if each.state not in seen:
                seen.add(each.state)
                later.append(each)
        frontier = later
    return None


def _received(
    run: MonitoredServerRun, kind: Any, source: NodeId, term: Term, **fields: object
) -> Event:
    return Receive(kind(source=source, destination=run.config.id, term=term, **fields))


def _probes(run: MonitoredServerRun) -> Iterator[Event]:
    """Yield events that may expose a corrupt state. Reads get an id that is not yet in use."""
    state = run.state
    log = run.state.log
    term = run.state.current_term
    yield from (events.HeartbeatTimeout(), events.ClientRequest("x"), events.ElectionTimeout())
    yield from (events.Restart(), events.Compact(state.last_applied), events.ReadRequest(10**6))
    position = {"last_log_index": log.last_index, "last_log_term": log.last_term}
    for peer in run.config.peers if term else ():
        yield _received(run, messages.RequestVote, peer, term, **position)
        if run.config.lease_reads:
            yield _received(run, messages.RequestVote, peer, term + 1, **position)
        if run.config.follower_reads and isinstance(state.role, Leader):
            yield _received(run, messages.ReadIndex, peer, term, id=10**6)
        elif number := _last_request(run):
            yield _received(
                run, messages.ReadIndexReply, peer, term, id=number, index=log.last_index
            )
        if isinstance(state.role, Candidate):
            yield _received(run, messages.RequestVoteReply, peer, term, vote_granted=True)
        elif isinstance(state.role, Leader):
            for index, number in ((0, 0), (log.last_index, 0), (0, state.role.reads.round)):
                answer = {"success": True, "match_index": index, "round": number}
                yield _received(run, messages.AppendEntriesReply, peer, term, **answer)
        elif isinstance(state.role, Follower) and state.role.leader == peer:
            yield _entries(run, peer, term, log, log.last_index)
            yield _entries(run, peer, term, log.append(Entry(term, "x")), log.last_index + 1)


def _entries(run: MonitoredServerRun, leader: NodeId, term: Term, log: Log, commit: int) -> Event:
    previous = {"prev_log_index": log.snapshot_index, "prev_log_term": log.snapshot_term}
    request = {**previous, "entries": log.entries, "leader_commit": min(commit, log.last_index)}
    number = int(run.config.lease_reads)  # the server then owes the leader its lease
    return _received(run, messages.AppendEntries, leader, term, **request, round=number)


class _Peers:
    """The environment of one server, which wants it in a certain state."""

    def __init__(self, run: MonitoredServerRun, wanted: NodeState) -> None:
        self.run = run
        self._wanted = wanted
        self._term = wanted.current_term
        self._peers = run.config.peers

    def _take(self, event: Event) -> None:
        self.run = self.run.after(event) if may_arrive(self.run, event) else self.run

    def _send(self, kind: type, source: NodeId, term: Term, **fields: object) -> None:
        self._take(_received(self.run, kind, source, term, **fields))

    def lead_alone(self) -> None:
        """A single server wins each election at once, and commits each entry."""
        for term in _within_reach(self._term):
            self._take(events.ElectionTimeout())
            self._append(self._wanted.log.last_index_of(term))
            if term < self._term or not isinstance(self._wanted.role, Leader):
                self._take(events.Restart())

    def lead(self) -> None:
        """Give the server its log of earlier terms, then its term and vote, and then its role."""
        wanted = self._wanted
        log = self._wanted.log
        role = self._wanted.role
        if log.snapshot_term < self._term:
            earlier = log.truncate_from(log.last_index_of(self._term - 1) + 1)
            self._replicate(self._peers[-1], earlier.last_term, earlier)
        self._enter_and_vote()
        if isinstance(role, Leader):
            self._grant(messages.RequestVoteReply, self._peers, Candidate)
            self._append(log.last_index)
            self._acknowledge(role)
        elif isinstance(role, Candidate):
            self._grant(messages.RequestVoteReply, role.votes_granted, Candidate)
        else:
            self._follow(role.leader if isinstance(role, Follower) else None)
            self._forward()
        if isinstance(wanted.role, PreCandidate):
            self._take(events.ElectionTimeout())
            self._grant(messages.PreVoteReply, wanted.role.votes_granted, PreCandidate)

    def _replicate(self, leader: NodeId, term: Term, log: Log) -> None:
        if log.snapshot_index:
            last: dict[str, object] = {
                "last_included_index": log.snapshot_index,
                "last_included_term": log.snapshot_term,
            }
            if self.run.config.changes_members:
                last["members"] = log.snapshot_members or Members(self.run.config.servers)
            self._send(messages.InstallSnapshot, leader, term, **last)
        if term:
            self._take(_entries(self.run, leader, term, log, self._wanted.commit_index))

    def _enter_and_vote(self) -> None:
        vote = self._wanted.voted_for
        log = self.run.state.log
        # A server that has voted for itself must enter the term by a timeout, from the one before.
        term = self._term - (vote == self.run.config.id)
        if vote in self._peers:
            self._lose_contact()
            position = {"last_log_index": log.last_index, "last_log_term": log.last_term}
            self._send(messages.RequestVote, vote or 0, term, **position)
        elif term > self.run.state.current_term:
            # A refused vote tells it the term, and has no other effect.
            self._send(messages.RequestVoteReply, self._peers[0], term, vote_granted=False)
        if term < self._term:
            self._take(events.ElectionTimeout())
            self._grant(messages.PreVoteReply, self._peers, PreCandidate)

    def _lose_contact(self) -> None:
        if getattr(self.run.state.role, "in_contact", False):
            self._take(events.ContactLost())

    def _grant(self, kind: type, voters: Any, role: type) -> None:
        """Send it the votes or pre-votes of ``voters``, for as long as it has this role."""
        for voter in sorted(set(voters).intersection(self._peers)):
            if isinstance(self.run.state.role, role):
                term = self.run.state.current_term + (role is PreCandidate)
                self._send(kind, voter, term, vote_granted=True)

    def _follow(self, leader: NodeId | None) -> None:
        log = self._wanted.log
        if leader is not None or (log.last_index and log.last_term == self._term):
            self._replicate(self._peers[-1] if leader is None else leader, self._term, log)
        role = self._wanted.role
        if isinstance(role, Follower) and leader is None and self.run.state.role != Follower():
            self._take(events.Restart())
        if not getattr(role, "in_contact", False):
            self._lose_contact()

    def _forward(self) -> None:
        """Give a follower its waiting reads, and the read indexes that it has got for them."""
        own = self._wanted.forwarding
        leader = getattr(self.run.state.role, "leader", None)
        for read in own.waiting[:MOST_REPETITIONS] if own and leader is not None else ():
            self._take(events.ReadRequest(read.id))
            if read.index is not None:
                given = {"id": _last_request(self.run), "index": read.index}
                self._send(messages.ReadIndexReply, leader or 0, self._term, **given)

    def _append(self, last: int) -> None:
        for index in range(self.run.state.log.last_index + 1, last + 1):
            entry = self._wanted.log.entry_at(index)
            if entry is None or entry.members is None:
                self._take(events.ClientRequest((entry and entry.payload) or "x"))
                continue
            for peer, match in getattr(self._wanted.role, "match_index", {}).items():
                self._reply(peer, index=min(match, self.run.state.log.last_index))
            self._take(events.ChangeRequest(entry.members))  # it may need what they have committed

    def _reply(
        self, peer: NodeId, *, success: bool = True, index: int = 0, number: int = 0
    ) -> None:
        answer = {"success": success, "match_index": index, "round": number}
        self._send(messages.AppendEntriesReply, peer, self._term, **answer)

    def _acknowledge(self, leader: Leader) -> None:
        """Bring a new leader to the wanted match indexes, next indexes, reads and transfer."""
        for peer in self._peers:
            if match := min(leader.match_index[peer], self.run.state.log.last_index):
                self._reply(peer, index=match)
            for _ in range(MOST_REPETITIONS):
                before = getattr(self.run.state.role, "next_index", {}).get(peer, 0)
                if before <= leader.next_index[peer] or self.run.breach:
                    break
                self._reply(peer, success=False)
        self._read(leader)
        if not getattr(self.run.state.role, "active", leader.active) <= leader.active:
            checked = self.run.after(events.QuorumCheck())  # it forgets who has answered
            self.run = checked if isinstance(checked.state.role, Leader) else self.run
        for peer in sorted(leader.active.intersection(self._peers)):
            self._reply(peer)
        if leader.transferee is not None:
            self._take(events.TransferRequest(leader.transferee))

    def _read(self, leader: Leader) -> None:
        """Start the wanted rounds of heartbeats, by one read each, and answer them. Reads that the
        wanted state does not name get large ids, to differ from the others.
        """
        reads = leader.reads
        ids = {each.round: each.id for each in reads.waiting}
        for number in _within_reach(reads.round):
            self._take(events.ReadRequest(ids.get(number, 1_000 + number)))
        for peer in self._peers:
            if number := reads.answered.get(peer, reads.confirmed):
                self._reply(peer, number=number)
        role = self.run.state.role  # a model may have several reads in a round, and no run has
        lacking = len(reads.waiting) - len(role.reads.waiting) if isinstance(role, Leader) else 0
        for number in _within_reach(lacking):
            self._take(events.ReadRequest(2 * 10**6 + number))
        if reads.expired > 0:
            self._take(events.LeaseExpired(reads.expired))
        for follower, request in (*reads.served.pairs, *(astuple(it)[:2] for it in reads.asked)):
            self._send(messages.ReadIndex, follower, self._term, id=request)
