"""The limits that make Raft's state space finite, so that a search can visit all of it.

Terms and logs can grow without end. `Bounds` says how many servers there are, how high a term and
how long a log may get, which faults happen, and which extensions are on. `system` offers a server
only the events that stay within them. Each field is also an option of ``raft-ref check``, such as
``--max-term``.
"""

from collections.abc import Hashable, Mapping
from dataclasses import dataclass
from itertools import combinations
from typing import Any, Literal, get_args

from model_check.kernel.option import check_least, option, options_of
from model_check.raft.counts import count_limits
from model_check.raft.feature_bounds import switched_on
from model_check.raft.scripts import check_line, script_limit
from raft_ref import Command, Config, Log, Members, NodeId, Window
from raft_ref.disk import WriteCompleted
from raft_ref.features import WAYS_TO_SEND, features_of
from raft_ref.support.limits import MAX_RUN_SERVERS, MAX_VALUES
from spec.extensions.disk.milestones import LOST_WRITE, OUTSTANDING_WRITE
from spec.extensions.leases.clocks import BoundedClockDrift
from spec.extensions.membership.milestones import LEARNER_PROMOTED
from spec.milestones import FIGURE_8, RaftMilestone, milestones_of
from spec.monitor.checker import RuleChecker
from spec.property_forms import Limit, Property

DiskKind = Literal["sync", "async"]
ReadKind = Literal["none", "index", "lease"]
MembershipKind = Literal["none", "single", "joint", "both"]
Effective = Literal["append", "apply"]
ClockKind = Literal["assumed", "arbitrary"]

ASYNC_DISK = "async_disk"
"""Names asynchronous disks where features are chosen. It is no field of `Config`."""


@dataclass(frozen=True, slots=True, kw_only=True)
class Bounds:
    """The part of Raft's infinite state space that is explored; within it, everything is.

    Raises:
        ValueError: if a bound is below its least value, or names a server that does not exist.
    """

    servers: int = option(3, least=1, help="Number of servers.")
    max_term: int = option(
        1, least=0, help="Highest term: a server in it does not start another election."
    )
    max_log: int = option(
        1, least=0, help="Longest log: a leader with this many entries gets no more requests."
    )
    values: int = option(2, least=1, help="Number of different commands that clients send.")
    """With one alone, two servers could never hold different entries at the same index and term."""
    max_entries: int = option(
        1, least=1, help="Most entries in one AppendEntries.", is_of_core=True
    )
    max_size: int | None = option(
        None,
        least=1,
        help="Most characters of commands in one AppendEntries, and in a window; a command has "
        "two. Unlimited by default.",
        is_of_core=True,
    )
    conflict_hints: bool = option(
        False,
        help="A follower that rejects entries says where its log conflicts (end of §5.3).",
        is_of_core=True,
    )
    """See `raft_ref.extensions.conflict_hints`."""
    window: int | None = option(
        None,
        least=1,
        help="Pipelining: a leader may send this many entries to a server before it is "
        "acknowledged. Off by default.",
        is_of_core=True,
    )
    """See `raft_ref.extensions.pipelining`."""
    noop: bool = option(
        False,
        help="A new leader appends a no-op entry (§8), even to a log of --max-log entries.",
        is_of_core=True,
    )
    pre_vote: bool = option(
        False,
        help="A server asks for pre-votes before an election (dissertation §9.6).",
        is_of_core=True,
    )
    sticky: bool = option(
        False,
        help="Leader stickiness: a server that has a leader ignores candidates (dissertation "
        "§4.2.3).",
        is_of_core=True,
    )
    check_quorum: bool = option(
        False,
        help="A leader that no quorum answers steps down (dissertation §6.2).",
        is_of_core=True,
    )
    transfer: bool = option(
        False,
        help="Leaders are asked to transfer leadership (dissertation §3.10).",
        is_of_core=True,
    )
    snapshots: bool = option(
        False,
        help="Servers compact their logs at any moment, and leaders send snapshots (§7).",
        is_of_core=True,
    )
    reads: ReadKind = option(
        "none",
        choices=get_args(ReadKind),
        help="Clients read without an entry in the log. index: the leader answers after a round of "
        "heartbeats (dissertation §6.4). lease: it needs none while it has a lease (§6.4.1).",
        is_of_core=True,
    )
    max_rounds: int = option(
        1,
        least=1,
        help="Most rounds of heartbeats that a leader begins in its term, and most "
        "reads that wait at once. With leases, every heartbeat timeout begins a round. With "
        "--follower-reads, also the most reads that a follower forwards; their rounds are extra.",
        needs=("reads",),
    )
    follower_reads: bool = option(
        False,
        help="Followers answer reads, too, with an index from the leader (dissertation §6.4).",
        needs=("reads",),
        is_of_core=True,
    )
    clocks: ClockKind = option(
        "assumed",
        choices=get_args(ClockKind),
        help="assumed: a lease expires before any server on which it depends times out. "
        "arbitrary: timers fire in any order, which makes leases unsafe.",
        needs=("reads lease",),
    )
    membership: MembershipKind = option(
        "none",
        choices=get_args(MembershipKind),
        help="Leaders are asked to change the members. single: one voter at a time (dissertation "
        "§4.1). joint: through a joint configuration (§6). both: either way.",
        is_of_core=True,
    )
    effective: Effective = option(
        "append",
        choices=get_args(Effective),
        help="When a configuration takes effect at a server. append: as soon as it is in the log, "
        "as in the paper. apply: when it is applied, as in etcd; that is safe, but can leave a "
        "cluster unable to elect a leader.",
        needs=("membership",),
        is_of_core=True,
    )
    auto_leave: bool = option(
        False,
        help="A leader leaves a committed joint configuration without being asked, even if its log "
        "has --max-log entries.",
        needs=("membership joint or both",),
        is_of_core=True,
    )
    voters: int | None = option(
        None,
        least=1,
        help="Number of voters at the start: S1, S2, ... The others may join. By default, all.",
        needs=("membership",),
    )
    configurations: tuple[str, ...] = option(
        (),
        help="The only sets of voters that changes ask for, such as 1+2+3,1+2+4. By default, all.",
        needs=("membership",),
    )
    learners: bool = option(
        False, help="A configuration may have one learner.", needs=("membership",)
    )
    restarts: bool = option(False, help="Any server may crash and restart at any moment.")
    """Any number of times. This multiplies the states by four to ten."""
    disk: DiskKind = option(
        "sync",
        choices=get_args(DiskKind),
        help="How servers write their persistent state. sync: each step is durable at once. async: "
        "writes are completed later, in order; messages wait for them, and a crash loses what is "
        "not written.",
        is_of_core=True,
    )
    """See `raft_ref.disk`."""
    max_writes: int = option(
        1,
        least=1,
        help="Most outstanding writes of a server with an asynchronous disk; with more, it waits.",
        needs=("disk async",),
    )
    heartbeats: bool = option(True, help="The heartbeat timers of leaders fire.")
    redirects: bool = option(
        False,
        help="Clients also ask servers that are not leader, which may name the leader. Leaders are "
        "also asked for changes of the members that they refuse.",
    )
    """This changes no server, so it adds transitions and no states."""
    leader_timeouts: bool = option(False, help="The election timers of leaders fire, too.")
    """The reference core ignores them; another core or implementation may not."""
    only_timeout: tuple[NodeId, ...] = option(
        (), help="Only the election timers of these servers fire, such as 1,3. By default, all."
    )
    max_election_timeouts: int | None = option(
        None, least=0, help="Most election timeouts in a run. Unlimited by default."
    )
    max_heartbeats: int | None = option(
        None,
        least=0,
        help="Most heartbeat timeouts in a run. Unlimited by default.",
        needs=("heartbeats",),
    )
    max_client_requests: int | None = option(
        None, least=0, help="Most client requests in a run. Unlimited by default."
    )
    max_restarts: int | None = option(
        None, least=0, help="Most restarts in a run. Unlimited by default.", needs=("restarts",)
    )
    max_compactions: int | None = option(
        None, least=0, help="Most compactions in a run. Unlimited by default.", needs=("snapshots",)
    )
    max_reads: int | None = option(
        None, least=0, help="Most reads in a run. Unlimited by default.", needs=("reads",)
    )
    max_changes: int | None = option(
        None,
        least=0,
        help="Most changes of the members in a run. Unlimited by default.",
        needs=("membership",),
    )
    script: tuple[str, ...] = option(
        (),
        help="The only timeouts, requests and restarts of a run, in this order, such as 'timeout "
        "1, request 1, heartbeat 1, restart 1'. Messages still arrive in any order. Add "
        "'heartbeats' to allow heartbeat timeouts at any time. With --disk async, 'write 1' "
        "completes a write of server 1, and 'writes' allows that at any time. Likewise 'compact 1' "
        "and 'compactions', 'read 1' and 'reads', 'change 1' and 'changes'. The events of "
        "pre-vote, stickiness, check-quorum, transfers and leases may always happen.",
    )

    def __post_init__(self) -> None:
        check_least(self)
        if self.disk == "async" and self.servers == 1:
            raise ValueError(
                "disk async needs at least 2 servers: one alone commits in memory, and only its "
                "answers to clients wait for the disk"
            )
        # For a word of the script: the bound that it needs, and whether that is on.
        needs = {
            "write": ("disk async", self.disk == "async"),
            "restart": ("restarts", self.restarts),
            "heartbeat": ("heartbeats", self.heartbeats),
        }
        lacking = {word: need for word, (need, is_met) in needs.items() if not is_met}
        for line in self.script:
            check_line(line, self.servers, lacking)
        self._check_members()
        for server in self.only_timeout:
            if not 1 <= server <= self.servers:
                raise ValueError(f"only_timeout: there is no server {server}")

    def _check_members(self) -> None:
        if (self.voters or 0) > self.servers:
            raise ValueError(
                f"voters must be at most the {self.servers} servers, not {self.voters}"
            )
        for text in self.configurations:
            if not {*text.split("+")} <= {*map(str, range(1, self.servers + 1))}:
                raise ValueError(
                    f"configurations: {text!r} must be servers 1 to {self.servers}, joined by +"
                )
        if self.disk == "async" and self.membership != "none" and self.fewest_voters < 2:
            raise ValueError(
                "disk async needs at least 2 voters in every configuration: one alone commits in "
                "memory, and only its answers to clients wait for the disk"
            )

    @property
    def initial_voters(self) -> frozenset[NodeId]:
        """The voters at the start."""
        return frozenset(range(1, (self.voters or self.servers) + 1))

    @property
    def initial_log(self) -> Log:
        """The empty log; it names the first members if they can change."""
        can_change = self.membership != "none"
        return Log(snapshot_members=Members(self.initial_voters) if can_change else None)

    @property
    def voter_sets(self) -> list[frozenset[NodeId]]:
        """The sets of voters that changes ask for; with asynchronous disks, none of one alone."""
        if self.configurations:
            return [frozenset(map(int, text.split("+"))) for text in self.configurations]
        servers = range(1, self.servers + 1)
        sizes = servers[1:] if self.disk == "async" else servers
        return [frozenset(each) for size in sizes for each in combinations(servers, size)]

    @property
    def fewest_voters(self) -> int:
        """The size of the smallest configuration."""
        return min(map(len, [self.initial_voters, *self.voter_sets]))

    def config(self, server: NodeId) -> Config:
        """The configuration of ``server`` within these bounds."""
        return Config(
            id=server,
            servers=frozenset(range(1, self.servers + 1)),
            max_entries_per_append=self.max_entries,
            max_size_per_append=self.max_size,
            pipelining=None if self.window is None else Window(self.window, self.max_size),
            **switched_on(self),
        )

    @property
    def features(self) -> frozenset[str]:
        """The names of the features that are on (`raft_ref.features`)."""
        return frozenset(features_of(self.config(1)))

    @property
    def needed_features(self) -> frozenset[str]:
        """The features that an implementation needs for these runs. The others are ways to send
        entries, which it need not declare."""
        return self.features - WAYS_TO_SEND

    @property
    def checker(self) -> RuleChecker:
        """Checks the rules that bind a core with these features."""
        return RuleChecker(features=self.features)

    @property
    def limits(self) -> tuple[Limit[Hashable], ...]:
        """The limits on how often events may happen in a run, and in which order."""
        at_most = count_limits(self)
        if not self.script:
            return at_most
        # An implementation behind an adapter may have writes even so.
        free = frozenset({WriteCompleted} if self.disk == "sync" else ())
        return (*at_most, script_limit(self.script, free))

    @property
    def assumptions(self) -> tuple[Property, ...]:
        """The assumptions about runs; a step that would violate one is not explored."""
        return (BoundedClockDrift(),) if (self.reads, self.clocks) == ("lease", "assumed") else ()

    @property
    def milestones(self) -> tuple[RaftMilestone, ...]:
        """The milestones of Figure 2, and those of the extensions that are on."""
        others = {
            FIGURE_8: True,
            LEARNER_PROMOTED: self.learners,
            OUTSTANDING_WRITE: self.disk == "async",
            LOST_WRITE: self.disk == "async" and self.restarts,
        }
        return (*milestones_of(self.features), *(each for each, is_on in others.items() if is_on))

    @property
    def commands(self) -> tuple[Command, ...]:
        """The commands that clients send: ``v1``, ``v2``, ..."""
        return tuple(f"v{number}" for number in range(1, self.values + 1))


def following(script: str, **others: object) -> Bounds:
    """The bounds that ``script`` needs, with one command; ``others`` are further bounds."""
    needed: dict[str, Any] = {
        "max_term": script.count("timeout"),
        "max_log": script.count("request") + script.count("change "),
        "values": 1,
        "heartbeats": "heartbeat" in script,
        "restarts": "restart" in script,
        **others,
    }
    return Bounds(script=tuple(script.split(", ")), **needed)


OF_THE_CORE = tuple(name for name, each in options_of(Bounds).items() if each.is_of_core)
"""The bounds that configure the reference core."""


def bounds_in_file(values: Mapping[str, Any]) -> Bounds:
    """The bounds that a file gives.

    Raises:
        ValueError: if they are past a limit, or as `Bounds`.
    """
    for name, most in ("servers", MAX_RUN_SERVERS), ("values", MAX_VALUES):
        if values.get(name, 0) > most:
            cause = f"too many {name}: {values[name]:,}, and the limit is {most:,}"
            raise ValueError(f"{cause}; correct it")
    return Bounds(**values)
