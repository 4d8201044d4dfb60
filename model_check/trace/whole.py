"""A *trace* after reading: the logged steps of all servers of a real Raft cluster, ready for
`judge`.

A trace may have millions of steps, so `TraceSteps` keeps ordinary ones packed. The trace's *claims*
are what its header promises about the logging, such as that no line is missing. With more claims,
more can be checked.
"""

from abc import ABC, abstractmethod
from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from heapq import merge

from msgspec import UNSET

from model_check.trace.claims import ALL_CLAIMS, NO_CLAIMS, Claims
from model_check.trace.reading import Reading
from model_check.trace.spilling import SpillingList
from model_check.trace.steps import (
    NOTHING_OBSERVED,
    ElidedEntries,
    LogBase,
    ObservedFields,
    Place,
    Start,
    TraceStep,
)
from raft_ref import NodeId, ReadRequest, Restart
from raft_ref.disk import WriteCompleted
from raft_ref.features import MEMBERSHIP
from raft_ref.types import ReadRequestId
from spec.extensions.reads.rules import read_leader
from spec.extensions.snapshots.rules import snapshot_applied
from spec.rules import rules_of


@dataclass(frozen=True, slots=True)
class PackedSteps(ABC):
    """Consecutive steps of a server, in a compact form."""

    previous: TraceStep
    """An earlier step of the server, which shows the same fields as these."""
    count: int
    has_reads: bool

    @abstractmethod
    def unpacked(self) -> Iterator[TraceStep]:
        """The steps."""


def unpacked(items: Iterable[TraceStep | PackedSteps]) -> Iterator[TraceStep]:
    """All steps among ``items``."""
    for item in items:
        if isinstance(item, PackedSteps):
            yield from item.unpacked()
        else:
            yield item


class TraceSteps:
    """The steps of all servers, which may be more than fit into memory."""

    def __init__(self) -> None:
        self.by_server: dict[NodeId, SpillingList[TraceStep | PackedSteps]]
        self.by_server = defaultdict(SpillingList)
        self.starts: list[TraceStep] = []
        """The steps in which a server starts."""
        self.times_shown = dict.fromkeys(
            ("current_term", "voted_for", "role", "commit_index", "log"), 0
        )
        """For each field of a server's state, the number of steps that show it."""
        self.shows_bases = False
        """Whether a state shows a snapshot, other than at a start."""
        self.has_reads = False
        self.has_packed = False
        self.has_elided = False
        """Whether a request is shown without its entries."""
        self.has_restores = False
        self.has_writes = False
        self.has_torn_writes = False

    def append(self, step: TraceStep) -> None:
        """Add the next step of a server."""
        self.by_server[step.server].append(step)
        if isinstance(step.cause, Start):
            self.starts.append(step)
        elif isinstance(step.observed.base, LogBase) and step.observed.base.index:
            self.shows_bases = True
        if step.answered or isinstance(step.cause, ReadRequest):
            self.has_reads = True
        self.has_elided |= any(isinstance(each, ElidedEntries) for each in step.messages)
        self.has_restores |= bool(step.restored)
        self.has_writes |= isinstance(step.cause, WriteCompleted)
        self.has_torn_writes |= isinstance(step.cause, Restart) and step.stored != NOTHING_OBSERVED
        self._count_shown(step.observed, 1)

    def append_packed(self, steps: PackedSteps) -> None:
        """Add the next steps of a server."""
        self.by_server[steps.previous.server].append(steps, steps.count)
        self.has_packed = True
        self.has_reads |= steps.has_reads
        self._count_shown(steps.previous.observed, steps.count)

    def _count_shown(self, observed: ObservedFields, times: int) -> None:
        for name in self.times_shown:
            self.times_shown[name] += times * (getattr(observed, name) is not UNSET)

    @property
    def stay_packed(self) -> bool:
        """Whether packed steps are checked without unpacking. This is off if any request was logged
        without its entries, which may have to be looked up in those steps."""
        return self.has_packed and not self.has_elided

    def __iter__(self) -> Iterator[TraceStep]:
        """Yield the steps in the order of their lines."""
        return merge(*map(unpacked, self.by_server.values()), key=lambda step: step.place)

    def __len__(self) -> int:
        return sum(map(len, self.by_server.values()))


@dataclass(frozen=True, slots=True)
class Trace:
    """A trace that has been read."""

    servers: frozenset[NodeId]
    """The servers that have a vote, as long as a log names no others."""
    steps: TraceSteps
    lines: int
    names: Mapping[NodeId, str]
    """The names, in the trace, of all servers of the first line and all addresses of messages."""
    learners: frozenset[NodeId] = frozenset()
    """The servers without a vote that have steps in the trace."""
    claims: Mapping[NodeId, Claims] = field(default_factory=dict)
    """The trace's claims about each server; `ALL_CLAIMS` for servers that it does not name."""
    torn: tuple[Place, ...] = ()
    """Last lines of files that were cut off in the middle, and left out."""
    features: frozenset[str] = frozenset()
    """The features that the servers declare, whose rules bind them."""
    is_chronological: bool = False
    """Whether all lines before a read in its file show what happened before the read began."""
    joining: frozenset[NodeId] = frozenset()
    """The servers that have steps in the trace, and are no members at first."""
    notes: tuple[str, ...] = ()
    """Remarks on how it was read, as sentences."""
    reading: Reading = field(default_factory=Reading)
    has_unique_ids: bool = False
    """Whether the implementation requires that a removed server is never added again."""
    copies: Mapping[Place, ReadRequestId] = field(default_factory=dict)
    """For each arrival of a duplicated ReadIndex reply, the earlier request that it answers."""

    @property
    def listed(self) -> frozenset[NodeId]:
        """All servers that may have steps."""
        return self.servers | self.learners | self.joining

    @property
    def steps_by_server(self) -> dict[NodeId, int]:
        """The number of steps of each server that may have some."""
        return {each: len(self.steps.by_server.get(each, ())) for each in sorted(self.listed)}

    @property
    def changes_members(self) -> bool:
        """Whether the members can change."""
        return bool(self.features & MEMBERSHIP)

    @property
    def lacking_for_members(self) -> list[str]:
        """The missing claims that are needed to know the members in force. Every server's claims
        count, since one server's entries are inferred from the lines of others."""
        claims = map(self.claims_of, self.steps.by_server if self.changes_members else ())
        return sorted({name for each in claims for name in each.lacking_for_members(self.features)})

    def claims_of(self, server: NodeId) -> Claims:
        """The claims of the trace about a server that has steps in it."""
        return self.claims.get(server, ALL_CLAIMS)

    @property
    def unjudged(self) -> dict[str, tuple[str, ...]]:
        """The rules that cannot be checked for some server, each with the claims that it needs.
        Rules of snapshots and reads are listed only if the trace has snapshots or reads."""
        of_servers = (self.claims_of(each).unjudged(self.features) for each in self.steps.by_server)
        lacking = {rule: claims for each in of_servers for rule, claims in each.items()}
        if not self.steps.shows_bases:
            lacking.pop(snapshot_applied.id, None)
        if self.steps.has_reads and not read_leader.applies_with(self.features):
            rules = rules_of(frozenset({"read_index"}))
            lacking |= {rule.id: ("read_index",) for rule in rules if rule.group == "read"}
        return lacking

    def without_claims(self) -> Trace:
        """A copy of the trace without claims, so that any line may be missing."""
        return replace(self, claims=dict.fromkeys(self.names, NO_CLAIMS))

    @property
    def unlisted(self) -> frozenset[NodeId]:
        """The addresses of messages that are not `listed`."""
        return frozenset(self.names) - self.listed
