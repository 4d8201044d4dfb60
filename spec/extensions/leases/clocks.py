"""The assumption about clocks without which a Raft leader's lease is unsafe (dissertation §6.4.1).

A leader's lease begins with a *round*, a numbered heartbeat, and must expire before any follower
that has received it may elect another leader. A search fires timers in any order, so it uses this
class to leave out the runs that break the assumption. The class has the form of a property: each
step may add a *fact* to a *memory* (`spec.property_forms`).

It holds if the lease time, multiplied by the bound on clock drift, is below the minimum election
timeout, and a leader checks its lease timer before it handles a read. No time appears here: the
assumption only orders timers.
"""

from dataclasses import dataclass, replace
from operator import itemgetter

from raft_ref.events import ContactLost, ElectionTimeout, Event, LeaseExpired, Output, Receive
from raft_ref.messages import AppendEntries, InstallSnapshot
from raft_ref.types import Leader, NodeId, NodeState, Round, Term
from spec.observation.extensions.reads import ALL_ROUNDS
from spec.observation.observed_step import stays_leader
from spec.properties.figure_3 import RaftStep
from spec.property_forms import Assumption, Renaming


@dataclass(frozen=True, slots=True)
class LeaseTimers:
    """The memory of `BoundedClockDrift`, and the fact that it finds in a step."""

    expired: frozenset[tuple[Term, Round]] = frozenset()
    """For each term, the last round whose lease has expired."""
    received: frozenset[tuple[NodeId, Term, Round]] = frozenset()
    """The later rounds that servers have received."""
    timed_out: frozenset[NodeId] = frozenset()
    """The servers that have timed out too early. In a fact, the server that times out."""


_NO_FACT = LeaseTimers()


class BoundedClockDrift(Assumption[NodeState, Event, Output, LeaseTimers, LeaseTimers]):
    """The lease of a round expires at the leader before the minimum election timeout expires at any
    server that has received that round (dissertation §6.4.1)."""

    def initial(self) -> LeaseTimers:
        return LeaseTimers()

    def fact(self, step: RaftStep) -> LeaseTimers | None:
        fact = _NO_FACT
        term = step.after.current_term
        match step.event:
            case LeaseExpired(number) if isinstance(step.after.role, Leader):
                fact = LeaseTimers(expired=frozenset({(term, number)}))
            case Receive(AppendEntries() | InstallSnapshot() as it) if it.round and it.term == term:
                fact = LeaseTimers(received=frozenset({(step.node, term, it.round)}))
            case ContactLost() | ElectionTimeout():
                fact = LeaseTimers(timed_out=frozenset({step.node}))
            case _:
                pass
        before = step.last_observed
        if isinstance(before.role, Leader) and not stays_leader(before, step.after):
            # Its timers no longer fire. To assume nothing about them only allows more runs.
            fact = replace(fact, expired=frozenset({(before.current_term, ALL_ROUNDS)}))
        return None if fact is _NO_FACT else fact

    def remember(self, memory: LeaseTimers, fact: LeaseTimers) -> LeaseTimers:
        expired = dict(sorted(memory.expired | fact.expired))
        # Thousands of rounds may be running, and they end only if a lease expires.
        running = memory.received
        unchecked = fact.received
        if fact.expired:
            unchecked = running | unchecked
            running = frozenset()
        new = [each for each in unchecked if each[2] > expired.get(each[1], 0)]
        received = running.union(new) if new else running
        early = fact.timed_out and fact.timed_out.intersection(map(itemgetter(0), received))
        return LeaseTimers(frozenset(expired.items()), received, memory.timed_out | early)

    def violation(self, memory: LeaseTimers) -> str | None:
        for server in sorted(memory.timed_out):
            return f"S{server} timed out before a lease that depends on it had expired"
        return None

    def rename(self, memory: LeaseTimers, renaming: Renaming) -> LeaseTimers:
        received = ((renaming.node(each), term, number) for each, term, number in memory.received)
        timed_out = map(renaming.node, memory.timed_out)
        return LeaseTimers(memory.expired, frozenset(received), frozenset(timed_out))
