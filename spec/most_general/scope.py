"""The bounds on servers, terms and logs for a search that tests whether Raft's rules suffice.

The search explores the *most general server* (`server`), which tries every value of every field and
keeps what the rules allow. A `Scope` lists those values.

`candidates` and `participants` direct a search. Five servers and four terms are too many to try
everything, but a quorum that misses another quorum needs only few servers in each term.
"""

from dataclasses import dataclass
from itertools import chain, permutations, product

from raft_ref.types import NOOP, Command, Entry, Index, Log, Members, NodeId, Term


@dataclass(frozen=True, slots=True, kw_only=True)
class Scope:
    """The values that there are of everything.

    Raises:
        ValueError: if a bound is below its minimum or lacks one that it needs, or a candidate is
            not one of the servers.
    """

    servers: int = 3
    max_term: int = 2
    max_log: int = 1
    values: int = 1
    restarts: bool = True
    redirects: bool = False
    """Whether clients also ask non-leaders, which may name a leader to them."""
    asynchronous_disks: bool = False
    """Whether servers may go on while their disks write. A crash loses what is not written."""
    election_extensions: bool = False
    """Whether there are also pre-candidates, no-op entries, and the messages of pre-vote and
    leadership transfer."""
    snapshots: bool = False
    """Whether servers compact their logs and send snapshots."""
    rounds: int | None = None
    """If there are reads: the most rounds in a term."""
    leases: bool = False
    """Whether reads may rely on leases. Then the clock assumption limits the runs."""
    transfers: bool = False
    """Whether there is TimeoutNow beside the leases."""
    requests: int | None = None
    """If followers answer reads: the most requests for an index that a server sends."""
    relayed: bool = False
    """Whether each server sends these requests only to the one before it, and not to all."""
    configurations: tuple[tuple[NodeId, ...], ...] = ()
    """If the members change: the sets of voters that there are, the initial one first."""
    joint: bool = False
    """Whether the voters change through joint configurations, not one at a time."""
    on_apply: bool = False
    """Whether a configuration takes effect when it is applied."""
    direct_replies: bool = False
    """Whether a reply may depend on the request that has just arrived, as in some deviations."""
    commit_claims: bool = False
    """Whether vote messages may name a committed entry, which only deviations read."""
    read_commits: bool = False
    """Whether the reply to a ReadIndex may allow a commit, as in a deviation."""
    late_applying: bool = False
    """Whether a server may apply an entry later than it commits it, which a deviation reads."""
    candidates: tuple[NodeId, ...] = ()
    """The only server that may stand for election in term 1, in term 2, ...; in later terms, all
    may."""
    participants: tuple[tuple[NodeId, ...], ...] = ()
    """The only servers that may enter term 1, term 2, ...; later terms are open to all."""

    def __post_init__(self) -> None:
        minimums = {
            "servers": 1,
            "max_term": 1,
            "max_log": 0,
            "values": 0 if self.configurations else 1,
        }
        for bound, minimum in minimums.items():
            if getattr(self, bound) < minimum:
                value = getattr(self, bound)
                raise ValueError(f"{bound} must be at least {minimum}, not {value}")
        if (self.leases and not self.rounds) or (self.transfers and not self.leases):
            raise ValueError("leases need rounds, and transfers need leases")
        if self.requests and not self.rounds:
            raise ValueError("requests need rounds")
        if (self.joint or self.on_apply) and not self.configurations:
            raise ValueError("joint and on_apply need configurations")
        for server in chain(self.candidates, *self.participants, *self.configurations):
            if not 1 <= server <= self.servers:
                raise ValueError(f"there is no server {server}")

    @property
    def features(self) -> frozenset[str]:
        """The features that have rules or properties of safety (`raft_ref.features`)."""
        reads = "lease_reads" if self.leases else "read_index"
        changes = "joint_consensus" if self.joint else "single_server_changes"
        are_on = {
            "snapshots": self.snapshots,
            reads: self.rounds,
            "follower_reads": self.requests,
            changes: self.configurations,
            "members_on_apply": self.on_apply,
        }
        return frozenset(name for name, is_on in are_on.items() if is_on)

    @property
    def positions(self) -> tuple[tuple[Index, Term], ...]:
        """The index and term of every entry; first, those of an empty log."""
        return ((0, 0), *product(range(1, self.max_log + 1), self.terms[1:]))

    @property
    def terms(self) -> range:
        """All terms, including 0, before the first election."""
        return range(self.max_term + 1)

    @property
    def commands(self) -> tuple[Command, ...]:
        """``v1``, ``v2``, ..."""
        return tuple(f"v{number}" for number in range(1, self.values + 1))

    @property
    def members(self) -> tuple[Members, ...]:
        """All configurations, the initial one first. No rule of safety tells a learner from a
        server that is no member, so there are no learners."""
        sets = [frozenset(each) for each in self.configurations]
        joint = permutations(sets, 2) if self.joint else ()
        return (*map(Members, sets), *(Members(new, old) for old, new in joint))

    @property
    def initial_log(self) -> Log:
        """The empty log."""
        return Log(snapshot_members=next(iter(self.members), None))

    @property
    def entries(self) -> tuple[Entry, ...]:
        """All entries."""
        payloads = (*self.commands, NOOP) if self.election_extensions else self.commands
        contents = [*((each, None) for each in payloads), *((NOOP, each) for each in self.members)]
        return tuple(Entry(term, *content) for term, content in product(self.terms[1:], contents))

    @property
    def logs(self) -> tuple[Log, ...]:
        """All logs, with any entries in any order."""
        # Each is a snapshot's position and members (None if they are fixed), followed by entries.
        return tuple(
            Log(entries, index, term, members)
            for index, term in (self.positions if self.snapshots else self.positions[:1])
            for members in (self.members if index else self.members[:1]) or (None,)
            for length in range(self.max_log - index + 1)
            for entries in product(self.entries, repeat=length)
        )

    def may_enter(self, server: NodeId, term: Term) -> bool:
        """Whether a server may enter a term."""
        if not 1 <= term <= len(self.participants):
            return True
        return server in self.participants[term - 1]

    def may_start_election(self, server: NodeId, term: Term) -> bool:
        """Whether a server may be candidate, and leader, in a term."""
        if not 1 <= term <= len(self.candidates):
            return True
        return self.candidates[term - 1] == server
