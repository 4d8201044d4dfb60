"""The bounds within which Raft is explored."""

from __future__ import annotations

from collections.abc import Hashable
from dataclasses import dataclass
from functools import partial
from typing import Any, Literal, TypeAlias, get_args

from model_check.raft.option import check_least, option, options_of
from raft_ref import (
    ClientRequest,
    Command,
    Compact,
    Config,
    ElectionTimeout,
    HeartbeatTimeout,
    NodeId,
    ReadRequest,
    Restart,
    Window,
)
from raft_ref.disk import WriteCompleted
from raft_ref.features import features_of
from spec.milestones import (
    LOST_WRITE,
    OUTSTANDING_WRITE,
    RaftMilestone,
    milestones_of,
)
from spec.monitor.checker import RuleChecker
from spec.properties.clocks import BoundedClockDrift
from spec.property_forms import AtMost, InOrder, Limit, Property

DiskKind: TypeAlias = Literal["sync", "async"]
ReadKind: TypeAlias = Literal["none", "index", "lease"]
ClockKind: TypeAlias = Literal["assumed", "arbitrary"]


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
        "reads that wait at once. With leases, every heartbeat timeout begins a round.",
        needs=("reads",),
    )
    clocks: ClockKind = option(
        "assumed",
        choices=get_args(ClockKind),
        help="assumed: a lease expires before any server on which it depends times out. "
        "arbitrary: timers fire in any order, which makes leases unsafe.",
        needs=("reads lease",),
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
        False, help="Clients also ask servers that are not leader, which may name the leader."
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
    script: tuple[str, ...] = option(
        (),
        help="The only timeouts, requests and restarts of a run, in this order, such as 'timeout "
        "1, request 1, heartbeat 1, restart 1'. Messages still arrive in any order. Add "
        "'heartbeats' to allow heartbeat timeouts at any time. With --disk async, 'write 1' "
        "completes a write of server 1, and 'writes' allows that at any time. Likewise 'compact 1' "
        "and 'compactions', 'read 1' and 'reads'. The events of pre-vote, stickiness, "
        "check-quorum, transfers and leases may always happen.",
    )

    def __post_init__(self) -> None:
        check_least(self)
        if self.disk == "async" and self.servers == 1:
            raise ValueError(
                "disk async needs at least 2 servers: one alone commits in memory, and only its "
                "answers to clients wait for the disk"
            )
        for line in self.script:
            self._check_script(line)
        for server in self.only_timeout:
            if not 1 <= server <= self.servers:
                raise ValueError(f"only_timeout: there is no server {server}")

    def _check_script(self, line: str) -> None:
        match line.split():
            case ["write", _] | ["writes"] if self.disk == "sync":
                raise ValueError(f"{line!r} in the script needs disk async")
            case ["restart", _] if not self.restarts:
                raise ValueError(f"{line!r} in the script needs restarts")
            case ["heartbeat", _] | ["heartbeats"] if not self.heartbeats:
                raise ValueError(f"{line!r} in the script needs heartbeats")
            case [word] if word in _FREE:
                pass
            case [word, number] if word in _SCRIPTED.values() and number.isdecimal():
                # Written as `scripted` writes it, or no event would ever match it.
                if number not in map(str, range(1, self.servers + 1)):
                    raise ValueError(f"script: there is no server {number}")
            case _:
                words = ", ".join(_SCRIPTED.values())
                raise ValueError(
                    f"{line!r} in the script must be one of {words} and a server, such as "
                    f"'timeout 1', or one of {', '.join(_FREE)}"
                )

    def config(self, server: NodeId) -> Config:
        """The configuration of ``server`` within these bounds."""
        return Config(
            id=server,
            servers=frozenset(range(1, self.servers + 1)),
            max_entries_per_append=self.max_entries,
            conflict_hints=self.conflict_hints,
            pipelining=None if self.window is None else Window(self.window),
            noop=self.noop,
            pre_vote=self.pre_vote,
            sticky=self.sticky,
            check_quorum=self.check_quorum,
            transfer=self.transfer,
            snapshots=self.snapshots,
            read_index=self.reads == "index",
            lease_reads=self.reads == "lease",
        )

    @property
    def features(self) -> frozenset[str]:
        """The names of the features that are on (`raft_ref.features`)."""
        return frozenset(features_of(self.config(1)))

    @property
    def needed_features(self) -> frozenset[str]:
        """The features that an implementation needs for these runs. The others are ways to send
        entries, which it need not declare."""
        return self.features - {"conflict_hints", "pipelining"}

    @property
    def checker(self) -> RuleChecker:
        """Checks the rules that bind a core with these features."""
        return RuleChecker(features=self.features)

    @property
    def limits(self) -> tuple[Limit[Hashable], ...]:
        """The limits on how often events may happen in a run, and in which order."""
        at_most = (
            AtMost(name, most, partial(_is_of, kind))
            for name, kind in _LIMITED.items()
            if (most := getattr(self, name)) is not None
        )
        if not self.script:
            return tuple(at_most)
        free = frozenset(_FREE[line] for line in self.script if line in _FREE)
        if self.disk == "sync":  # an implementation behind an adapter may still have writes
            free |= {WriteCompleted}
        ordered = tuple(line for line in self.script if line not in _FREE)
        return (*at_most, InOrder(ordered, partial(_scripted_but, free)))

    @property
    def assumptions(self) -> tuple[Property, ...]:
        """The assumptions about runs; a step that would violate one is not explored."""
        return (BoundedClockDrift(),) if (self.reads, self.clocks) == ("lease", "assumed") else ()

    @property
    def milestones(self) -> tuple[RaftMilestone, ...]:
        """The milestones of Figure 2, and those of the extensions that are on."""
        of_disks = {
            OUTSTANDING_WRITE: self.disk == "async",
            LOST_WRITE: self.disk == "async" and self.restarts,
        }
        return (*milestones_of(self.features), *(each for each, is_on in of_disks.items() if is_on))

    @property
    def commands(self) -> tuple[Command, ...]:
        """The commands that clients send: ``v1``, ``v2``, ..."""
        return tuple(f"v{number}" for number in range(1, self.values + 1))


def following(script: str, **others: object) -> Bounds:
    """The bounds that ``script`` needs, with one command; ``others`` are further bounds."""
    needed: dict[str, Any] = {
        "max_term": script.count("timeout"),
        "max_log": script.count("request"),
        "values": 1,
        "heartbeats": "heartbeat" in script,
        "restarts": "restart" in script,
        **others,
    }
    return Bounds(script=tuple(script.split(", ")), **needed)


OF_THE_CORE = tuple(name for name, each in options_of(Bounds).items() if each.is_of_core)
"""The bounds that configure the reference core."""


_LIMITED: dict[str, type] = {
    "max_election_timeouts": ElectionTimeout,
    "max_heartbeats": HeartbeatTimeout,
    "max_client_requests": ClientRequest,
    "max_restarts": Restart,
    "max_compactions": Compact,
    "max_reads": ReadRequest,
}


_FREE: dict[str, type] = {
    "heartbeats": HeartbeatTimeout,
    "writes": WriteCompleted,
    "compactions": Compact,
    "reads": ReadRequest,
}
"""By the word that allows them at any time: events that a script need not mention."""


_SCRIPTED: dict[type, str] = {
    ElectionTimeout: "timeout",
    HeartbeatTimeout: "heartbeat",
    ClientRequest: "request",
    Restart: "restart",
    WriteCompleted: "write",
    Compact: "compact",
    ReadRequest: "read",
}


def scripted(node: NodeId, event: Hashable) -> str | None:
    """The line of a script for an event at a server; None if scripts do not mention it."""
    word = _SCRIPTED.get(type(event))
    return None if word is None else f"{word} {node}"


def _scripted_but(free: frozenset[type], node: NodeId, event: Hashable) -> str | None:
    """As `scripted`, but events of the types ``free`` may happen at any time."""
    return None if type(event) in free else scripted(node, event)


def _is_of(kind: type, event: Hashable) -> bool:
    return isinstance(event, kind)
