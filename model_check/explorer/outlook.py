"""Predicts which Raft servers could win an election now, and which entries can no longer be lost.

The explorer shows that beside a *position*, the cluster at one moment of the run that a reader
steps through. The *core* is raft-ref's own Raft.

Both answers follow from the core's voting rule, so other servers get none. They ignore the bounds
of the address: terms and logs may grow, and any timer may run out.

An entry is lost for good once a server without it, a *rival*, wins a new term. `_Future` decides
that from both sides: `can_lose` finds such an election, and `keeps` finds servers that will always
prevent it. Rarely, neither succeeds, and the outlook then says that it is incomplete.
"""

from collections.abc import Collection, Iterator
from math import inf
from typing import NamedTuple

from model_check.explorer.run import LivePosition
from raft_ref import AppendEntries, Candidate, Leader, NodeId, RequestVote, RequestVoteReply
from raft_ref.election import is_up_to_date
from raft_ref.extensions.membership import may_lead
from raft_ref.members import members

type _Terms = tuple[int, ...]
"""A log, as the terms of its entries. It also stands for its last entry (Log Matching)."""
type _Rank = tuple[int, float]
"""The last term and the length of a log. The higher rank is the more up-to-date."""


class Outlook(NamedTuple):
    """The possible futures of a position."""

    winners: tuple[NodeId, ...]
    """The servers that a quorum would elect in a new term, with all logs as they are."""
    kept: int | None = None
    """The number of entries that can no longer be lost; None if that is not computed."""
    is_complete: bool = True
    """Whether all other entries are known to be at risk."""


def outlook(position: LivePosition) -> Outlook | None:
    """The outlook of ``position``; None unless its servers run the reference core."""
    if position.subject.kind != "core":
        return None
    bounds = position.subject.setup.bounds
    winners = tuple(_winners(position))
    # `_Future` relies on fixed members, on whole logs that survive a crash, and on any order of
    # delivery.
    if (
        bounds.config(1).changes_members
        or bounds.snapshots
        or bounds.disk != "sync"
        or position.system.network.keeps_order
        or any(state.log.snapshot_index for state in position.servers)
    ):
        return Outlook(winners)
    future = _Future(position)
    entries = {log[:end] for log in future.logs.values() for end in range(1, len(log) + 1)}
    # The longest entry that is safe. All before it are safe, too, and all after it are at risk if
    # each entry that directly follows it is.
    kept = next(filter(future.keeps, sorted(entries, key=len, reverse=True)), ())
    following = (entry for entry in entries if entry[:-1] == kept)
    return Outlook(winners, len(kept), all(map(future.can_lose, following)))


def _winners(position: LivePosition) -> Iterator[NodeId]:
    servers = dict(enumerate(position.servers, start=1))
    for server, state in servers.items():
        config = position.subject.setup.bounds.config(server)
        last = state.log
        voters = frozenset(
            voter
            for voter, other in servers.items()
            if is_up_to_date(other.log, last.last_index, last.last_term)
        )
        if may_lead(config, state) and members(config, state).is_quorum(voters):
            yield server


def _rank(log: _Terms) -> _Rank:
    return (log[-1] if log else 0), len(log)


def _has(log: _Terms, entry: _Terms) -> bool:
    return log[: len(entry)] == entry


class _Future:
    """The logs of a position, and those that its leaders and messages in flight can still make."""

    def __init__(self, position: LivePosition) -> None:
        self._states = dict(enumerate(position.servers, start=1))
        self._members = members(position.subject.setup.bounds.config(1), position.servers[0])
        self.logs = {
            server: tuple(entry.term for entry in state.log.entries)
            for server, state in self._states.items()
        }
        self._messages = [
            message
            for own in position.state.in_flight
            for message in position.system.network.messages(own)
            if message.term >= self._states[message.destination].current_term
        ]
        self._now = {server: {log} for server, log in self.logs.items()}
        """The logs that a server has, or gets from one message."""
        self._ever = {server: {log} for server, log in self.logs.items()}
        """Those, and the logs that messages give it if it first gets the entries before theirs."""
        appends = [each for each in self._messages if isinstance(each, AppendEntries)]
        for append in sorted(appends, key=lambda each: each.prev_log_index):
            start = append.prev_log_index
            receiver = append.destination
            # After a request of a later term, the receiver would reject this one.
            leaders = (
                self.logs[server]
                for server, state in self._states.items()
                if state.current_term <= append.term and self._can_lead(server, self._states)
            )
            for base in {log[:start] for log in (*self._ever[receiver], *leaders)}:
                log = (*base, *(entry.term for entry in append.entries))
                fits = _rank(base) == (append.prev_log_term, start)
                if fits and append.entries and not _has(self.logs[receiver], log):
                    self._ever[receiver].add(log)
                    if _has(self.logs[receiver], base):
                        self._now[receiver].add(log)

    def can_lose(self, entry: _Terms) -> bool:
        """Whether a rival can win a new term, after at most one message to each voter."""
        ranks = [
            (server, _rank(log))
            for server, logs in self._now.items()
            for log in logs
            if not _has(log, entry)
        ]
        for server in self._rivals(entry):
            own = _rank(self.logs[server])
            willing = [voter for voter, log in self.logs.items() if _rank(log) <= own]
            if self._can_lead(server, willing):
                # A rival that leads its term can append any number of entries of that term.
                ranks.append((server, (self._states[server].current_term, inf)))
        return any(self._members.is_quorum(self._voters(rank) | {each}) for each, rank in ranks)

    def keeps(self, entry: _Terms) -> bool:
        """Whether every quorum has a server that will always hold ``entry``, and refuse all rivals.

        A rival that leads its term can append entries of that term, and so outrank more voters.
        That may let another candidate complete its election, so the rank is raised until it stays.
        """
        logs = {log for own in self._ever.values() for log in own}
        holding = {log for log in logs if _has(log, entry)}
        # A leader with the entry may replace all that follows it by a single entry of its own log.
        floor = min((_rank(log[: len(entry) + 1]) for log in holding - {entry}), default=(0, 0))
        best = None
        raised = max(map(_rank, logs - holding), default=(0, 0))
        while raised != best:
            best = raised
            # The servers that may lose the entry, or vote for a rival of the rank `best`.
            weak = frozenset(
                server
                for server, own in self._ever.items()
                if not own <= holding or (_rank(entry) if entry in own else floor) <= best
            )
            if self._members.is_quorum(weak):
                return False
            leaders = (each for each in self._rivals(entry) if self._can_lead(each, weak))
            raised = max([best, *((self._states[each].current_term, inf) for each in leaders)])
        return True

    def _rivals(self, entry: _Terms) -> list[NodeId]:
        return [server for server, log in self.logs.items() if not _has(log, entry)]

    def _voters(self, rank: _Rank) -> frozenset[NodeId]:
        """The servers whose logs can be made no more up-to-date than ``rank``."""
        return frozenset(each for each, logs in self._now.items() if min(map(_rank, logs)) <= rank)

    def _can_lead(self, server: NodeId, willing: Collection[NodeId]) -> bool:
        """Whether ``server`` leads its term, or still can if the ``willing`` accept its log."""
        state = self._states[server]
        if not isinstance(state.role, Candidate):
            return isinstance(state.role, Leader)
        votes = set(state.role.votes_granted)
        for each in self._messages:
            if each.term != state.current_term:
                continue
            if isinstance(each, RequestVoteReply) and each.destination == server:
                votes |= {each.source} if each.vote_granted else set()
            elif isinstance(each, RequestVote) and each.source == server:
                voter = self._states[each.destination]
                is_free = voter.current_term < each.term or voter.voted_for in (None, server)
                votes |= {each.destination} if is_free and each.destination in willing else set()
        return self._members.is_quorum(frozenset(votes))
