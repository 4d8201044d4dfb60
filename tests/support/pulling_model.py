"""An exhaustive search of servers that pull, and replicate in every way that the rules allow.

The model does not restate those rules. It offers the rule checker every fetch, response, new log
and commit index within the bounds, and takes all that pass. A server sends all its allowed messages
at once, to everyone, and each may arrive at any later time, repeatedly, or never.

Pulling does not change elections, so an election is one step: a majority with logs that are no more
up-to-date enters a new term. Terms are durable at once. With ``disks``, a log is flushed at any
time, and a crash loses the rest. There are no snapshots, and the members are fixed. Reads, allowed
deviations and the commit index of followers are not modelled.

A log is the tuple of its entries' terms, since one leader makes one entry for each index.
"""

from collections import deque
from functools import cache
from itertools import combinations, combinations_with_replacement, product
from typing import NamedTuple

from raft_ref import (
    Entry,
    HeartbeatTimeout,
    Log,
    Members,
    NodeState,
    PersistentState,
    Receive,
    Send,
)
from raft_ref.disk import AsyncDisk
from spec.monitor.checker import STRICT
from spec.observation.extensions.pulling import Fetch, FetchDiverged, FetchReply
from spec.observation.monitor_state import MonitorState
from spec.observation.observed_step import BARE_ROLES, observe


class PullingServer(NamedTuple):
    term: int = 0
    leads: bool = False
    log: tuple = ()
    flushed: tuple = ()
    fetches: tuple = ()
    """Those that it has sent in terms whose leaders still lead, as (term, index, last term)."""


class Leadership(NamedTuple):
    """The history of a term."""

    inherited: int
    """The length of the log with which its leader was elected."""
    log: tuple
    committed: int = 0


class PullingModel:
    """The servers ignore the part of a rule whose `Mismatch.key` is ``without``."""

    def __init__(self, servers=3, terms=2, entries=1, disks=False, without=None):
        self.count, self.terms, self.entries = servers, terms, entries
        self.disks, self.without = disks, without
        self.members = Members.all_voting(range(1, servers + 1))
        for name in "monitored", "fetches", "responses", "logs_on", "next_logs", "committable":
            setattr(self, name, cache(getattr(self, name)))

    def search(self):
        """The first property that is violated, or None; and the number of states, up to the names
        of servers."""
        initial = (PullingServer(),) * self.count, ()
        seen, queue = {initial}, deque([initial])
        while queue:
            for successor in self.successors(*queue.popleft()):
                if (state := self.settled(*successor)) not in seen:
                    if violated := violation(*state):
                        return violated, len(seen)
                    seen.add(state)
                    queue.append(state)
        return None, len(seen)

    def successors(self, servers, history):
        for place, server in enumerate(servers):
            others = servers[:place] + servers[place + 1 :]
            for after in self.local_steps(server, history):
                yield (after, *others), history
            if (term := len(history) + 1) > self.terms:
                continue
            willing = [at for at, it in enumerate(others) if recency(it.log) <= recency(server.log)]
            for voters in combinations(willing, self.count // 2):
                rest = (following(it, term) if at in voters else it for at, it in enumerate(others))
                leader = server._replace(term=term, leads=True)
                yield (leader, *rest), (*history, Leadership(len(server.log), server.log))

    def local_steps(self, server, history):
        yield server._replace(leads=False, log=server.flushed)  # a restart
        yield server._replace(flushed=server.log)
        yield from (following(server, term) for term in range(server.term, len(history) + 1))
        logs = set()
        if not server.leads:
            for term, past in enumerate(history[: server.term], start=1):
                logs |= self.next_logs(server.term, server.log, term, past.inherited, past.log)
        elif len(server.log) < self.entries:
            logs = {(*server.log, server.term)}
        for log in logs:
            yield server._replace(log=log, flushed=server.flushed if self.disks else log)

    def settled(self, servers, history):
        """The state once all have sent their fetches, and leaders have committed all they may."""
        led, history, after = {it.term for it in servers if it.leads}, [*history], []
        for it in servers:
            sent = {*it.fetches, *self.fetches(it.term, it.leads, it.log, it.flushed)}
            after.append(it._replace(fetches=tuple(sorted(f for f in sent if f[0] in led))))
        after.sort()
        for leader in (it for it in after if it.leads):
            fetches = tuple(it.fetches for it in after if it is not leader)
            index = self.committable(leader.term, leader.log, leader.flushed, fetches)
            past = history[leader.term - 1]
            history[leader.term - 1] = Leadership(
                past.inherited, leader.log, max(index, past.committed)
            )
        return tuple(after), tuple(history)

    # --- questions to the rule checker -----------------------------------------------------------

    def monitored(self, term, leads, log, flushed=None, commit=0):
        """A leader as server 1, or a follower as server 2."""
        role = BARE_ROLES["leader" if leads else "follower"]
        state = NodeState(persistent=stored(term, log), role=role, commit_index=commit)
        disk = AsyncDisk(stored(term, flushed)) if self.disks and flushed is not None else None
        return MonitorState(1 if leads else 2, self.members, state, disk=disk)

    def allows(self, before, event, state, *outputs):
        verdicts = STRICT.verdicts(observe(before, event, state, outputs, before.disk))
        return all(mismatch.key == self.without for _, mismatch in verdicts)

    def may_send(self, sender, message):
        return self.allows(sender, HeartbeatTimeout(), sender.state, Send(message))

    def positions(self, term):
        return [(0, 0), *product(range(1, self.entries + 1), range(1, term + 1))]

    def logs(self, term):
        lengths, terms = range(self.entries + 1), range(1, term + 1)
        return [log for length in lengths for log in combinations_with_replacement(terms, length)]

    def fetches(self, term, leads, log, flushed):
        sender = self.monitored(term, leads, log, flushed)
        every = ((named, *at) for named in range(term + 1) for at in self.positions(term))
        return [] if leads else [it for it in every if self.may_send(sender, fetch(2, *it))]

    def responses(self, term, log):
        header, positions = {"source": 1, "destination": 2, "term": term}, self.positions(term)
        replies = [
            FetchReply(
                **header,
                prev_log_index=index,
                prev_log_term=last,
                entries=entries_of(new),
                leader_commit=0,
            )
            for (index, last), new in product(positions, self.logs(term))
        ]
        divergences = [
            FetchDiverged(
                **header, last_log_index=index, last_log_term=last, end_index=end, end_term=end_term
            )
            for (index, last), (end, end_term) in product(positions, repeat=2)
        ]
        leader = self.monitored(term, True, log)
        return [each for each in replies + divergences if self.may_send(leader, each)]

    def logs_on(self, term, log, response):
        """The other logs that a follower may have after ``response``."""
        before, event = self.monitored(term, False, log), Receive(response)
        others = (it for it in self.logs(term) if it != log)
        return [
            it for it in others if self.allows(before, event, self.monitored(term, False, it).state)
        ]

    def next_logs(self, term, log, leaders_term, inherited, leaders_log):
        """Those after any response that a leader has sent while its log grew."""
        return {
            after
            for length in range(inherited, len(leaders_log) + 1)
            for response in self.responses(leaders_term, leaders_log[:length])
            for after in self.logs_on(term, log, response)
        }

    def committable(self, term, log, flushed, fetches):
        leader = self.monitored(term, True, log, flushed)
        for source, sent in enumerate(fetches, start=2):
            for each in sent:
                event = Receive(fetch(source, *each))
                leader = observe(leader, event, leader.state, (), leader.disk).after
        states = (self.monitored(term, True, log, commit=it).state for it in range(len(log) + 1))
        return max(it.commit_index for it in states if self.allows(leader, HeartbeatTimeout(), it))


def violation(servers, history):
    """The name of a property that the state violates, or None."""
    for earlier, later in combinations(history, 2):
        if later.log[: earlier.committed] != earlier.log[: earlier.committed]:
            return "LeaderCompleteness"
    for log in (server.log for server in servers if server.log):
        if history[log[-1] - 1].log[: len(log)] != log:
            return "LogMatching"
    return None


def following(server, term):
    return server._replace(term=term, leads=False)


def recency(log):
    return log[-1:], len(log)


def entries_of(log):
    return tuple(Entry(term, "v") for term in log)


def stored(term, log):
    return PersistentState(current_term=term, log=Log(entries_of(log)))


def fetch(source, term, index, last):
    return Fetch(source=source, destination=1, term=term, last_log_index=index, last_log_term=last)
