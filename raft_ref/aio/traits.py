"""What the kit has found out about a user's Raft, so that the user need not declare it.

Before a check, `calibration` runs a *trial*: a short run without faults, on servers that are then
thrown away. It fills in one `Traits`, which all servers of the check share. For example,
``election_timeout`` says how much time must pass for an election, and ``offsets`` whether the
Raft's indexes begin at 0. In the docstrings below, "it" is the Raft.
"""

from collections import Counter
from dataclasses import dataclass, field
from math import inf
from typing import NamedTuple

from raft_ref.aio.sleeps import Site, Sleeps


class Link(NamedTuple):
    """The two servers of a connection, and the port at which it is accepted."""

    dialer: int
    acceptor: int
    port: int


@dataclass
class ClientTraits:
    """The habits of a Raft that `client_trial` has found."""

    acknowledges: bool = False
    reports_applied: bool = False
    lists_commands: bool = False
    """Whether the state machine keeps all commands in order, and not the last one of each key."""
    appends_to_key: bool = False
    """Whether it does so in the value of a key."""
    applies_late: bool = False
    """Whether the state machine follows a commit only once time has passed."""
    answers_late: bool = False
    """Likewise, for the answers to clients."""
    has_lease: bool = False
    takeover: float = 0.0
    """If a new leader waits for the old lease: the time from the last heartbeat to its commit."""
    loyalty: float = inf
    """With `Server.clock_drift`: the time after a heartbeat for which a voter elects nobody."""
    disloyal_voter: int | None = None
    """A server that has helped to replace a leader during its lease."""
    idle_follower: int | None = None
    """A follower whose state machine has not followed the leader's."""


@dataclass
class StorageTraits:
    """How a Raft has used its storage in the trial."""

    most_calls: Counter[str] = field(default_factory=Counter)
    """For ``write``, ``sync`` and ``read``: the most calls in one event."""
    appends: bool = False
    needs_syncs: bool = False
    """Whether a power loss could take any of its files, databases or mappings."""
    unseen: str = ""
    """If it may sync where the kit cannot see that: a clause that says why."""
    syncs_keys: bool = False
    """Whether it calls `Server.try_sync`, so that its writes to `Server.disk` need that."""
    with_state: set[str] = field(default_factory=set)
    """The forms of the files that it syncs or reads back; see `FileUses`."""
    unmodelled: set[str] = field(default_factory=set)
    """The kinds of stores that it uses, and that get no faults."""


@dataclass
class Traits:
    """The traits of one Raft. They change only while `is_learning`."""

    is_learning: bool = True
    offsets: dict[str, int] = field(default_factory=dict)
    """The offset to add to each kind of index, so that the first entry has index 1."""
    election_timeout: float = 60.0
    """The shortest time from a start to an election."""
    warm_up: float = 0.0
    """The time after a start in which it answers nothing."""
    reads_clock: bool = True
    """False if it counts its wake-ups, so that late ones do not bring an election nearer."""
    why_idle: str = ""
    """If no server ever asks for a vote: a sentence that says where its tasks wait."""
    lacks_heartbeats: bool = False
    """Whether the trial's leader never sent anything, however long it waited."""
    uses_threads: bool = False
    has_busy_loops: bool = False
    catches_all: bool = False
    """Whether a file with a handler of requests has a clause such as ``except Exception``."""
    switch_points: dict[Site, int] = field(default_factory=dict)
    """The lines at which the trial's threads could have been preempted, numbered."""
    points_at_locks: list[int] = field(default_factory=list)
    passes_locks: set[Site] = field(default_factory=set)
    """The lines that acquire a lock which another thread may release."""
    shows_vote: bool = False
    lacks_vote: bool = False
    """Whether it has no votedFor, as when it votes only as its term rises."""
    lacks_terms: bool = False
    """Whether its entries show no terms, so that `entry_terms` supplies them."""
    shows_log: bool = False
    shows_commit_index: bool = False
    lacks_commit_index: bool = False
    """Whether a leader shows none even after it has replicated a command."""
    silent: set[Link] = field(default_factory=set)
    """The connections that a server has opened without writing to them."""
    accepted_early: frozenset[Link] = frozenset()
    """Those that are accepted without a message, since a server waits for them."""
    hides_entries: bool = False
    """Whether an entry is spread over its request, or the entries have an unusual name."""
    ports: dict[int, set[int]] = field(default_factory=dict)
    """The servers that have opened each port, such as one for clients."""
    listens: bool = False
    uses_streams: bool = False
    """Whether it reads frames from connections by itself, not through a library for HTTP."""
    sends_without_waiting: bool = False
    """Whether it calls ``send`` on a connection that has a timeout, or does not block."""
    uses_datagrams: bool = False
    dials: bool = False
    """Whether it sends its requests only on connections that it has opened, and awaits replies."""
    large_sizes: int = 0
    """The number of `LARGE_SIZES` that commands may have, from the smallest on."""
    why_no_larger: str = ""
    stores: bool = False
    means_to_recover: bool = False
    """If restarts are off: whether it writes `Server.disk`, or finds its term again after one."""
    writes_files: bool = False
    lists_directories: bool = False
    reads_threshold: bool = False
    limits: dict[str, tuple[int, int]] = field(default_factory=dict)
    """The least and the usual value of each `Server.limit`, by its name."""
    compacts_unasked: bool = False
    agreeing_codes: set[tuple[str, int]] = field(default_factory=set)
    """The numbers with which replies have agreed, each with the kind of its request."""
    appends_noop: bool = False
    awaits_replies: bool = False
    has_periodic_jobs: bool = False
    replies_on_connection: bool = False
    """Whether a reply uses the connection of its request."""
    polled: set[str] = field(default_factory=set)
    """The kinds of messages that a server acts on only after a short sleep."""
    answered: set[str] = field(default_factory=set)
    """The kinds of requests to which the trial has read a reply."""
    sleeps: Sleeps = field(default_factory=Sleeps)
    answers_late: bool = False
    """Whether it waits for a timer between a change and its reply, as for a group commit."""
    stores_commands_late: bool = False
    """Whether a leader appends a command to its log before it begins to store it."""
    has_sentinel: bool = False
    """Whether its log begins with a placeholder, which later stands for the snapshot."""
    begins_at_snapshot: bool = False
    """Whether its log keeps the snapshot's last entry, perhaps without the command."""
    clients: ClientTraits = field(default_factory=ClientTraits)
    storage: StorageTraits = field(default_factory=StorageTraits)

    def longest_lease(self, drift: float) -> float:
        """The time after a majority's answer within which no other leader can commit, on a clock
        that the others outrun by ``drift``."""
        unopposed = min(self.election_timeout, self.clients.loyalty)
        return max(unopposed, self.clients.takeover) / (1 + drift)

    def learn_offset(self, name: str, offset: int) -> None:
        """Keep the first plausible offset of a kind of index."""
        if self.is_learning and abs(offset) <= 1:
            self.offsets.setdefault(name, offset)
